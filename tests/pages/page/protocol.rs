//! Gives each test a page in the shared browser, and evaluates expressions in it.

use std::collections::BTreeMap;
use std::sync::{Mutex, Once, PoisonError};
use std::{fs, thread};

use hubcast::json::Json;

use super::browser::Browser;
use super::{DIR, Page};

/// The browser that the last test has left for the next, because starting one costs more CPU time
/// than many a test.
///
/// A test holds the lock until it ends. Tests cannot overlap, because they write files of the same
/// names into [`DIR`], and take the busiest renderer's CPU time for their own.
static IDLE_BROWSER: Mutex<Option<Browser>> = Mutex::new(None);

/// JavaScript helpers available to every expression. `drawn` waits two frames, so that a change has
/// certainly been drawn. `watch` measures frame rate and speed over at least two seconds. Like the
/// page, it counts at most 250 ms per frame, so a stalled machine does not lower the speed.
const HELPERS: &str = r"
const $ = id => document.getElementById(id);
const all = selector => [...document.querySelectorAll(selector)];
const nonEmpty = list => { if (!list.length) throw new Error('nothing to check'); return list; };
const sleep = ms => new Promise(done => setTimeout(done, ms));
const frame = () => new Promise(done => requestAnimationFrame(done));
const drawn = () => frame().then(frame);
const until = async test => {
  const deadline = Date.now() + 90000;
  while (!test()) {
    if (Date.now() > deadline) throw new Error(`timed out waiting for ${test}`);
    await sleep(20);
  }
  return test();
};
const follow = hash => new Promise(done => {
  addEventListener('hashchange', () => done(), {once: true});
  location.hash = hash;
}).then(drawn);
const resized = width => until(() => document.documentElement.clientWidth === width).then(drawn).then(drawn);
const choose = (id, value) => {
  $(id).value = value;
  for (const type of ['input', 'change']) $(id).dispatchEvent(new Event(type));
};
const watch = async () => {
  const start = await frame(), {time, state: {frames}} = hubcast;
  let last = start, played = 0;
  while (last - start < 2000 || hubcast.state.frames === frames) {
    const now = await frame();
    played += Math.min(250, now - last);
    last = now;
  }
  const count = hubcast.state.frames - frames;
  window.seen = {count, frames: count * 1000 / (last - start), speed: (hubcast.time - time) / 1000 / played};
};";

impl Page {
    /// Opens an empty page, once the previous test has ended. It has a browser context of its own,
    /// so it shares no storage, cache or renderer with other tests.
    pub fn start() -> Page {
        static CLEAR_DIR: Once = Once::new();
        CLEAR_DIR.call_once_force(|_| {
            let _ = fs::remove_dir_all(DIR);
            fs::create_dir_all(DIR).unwrap();
        });

        let mut idle_browser = IDLE_BROWSER.lock().unwrap_or_else(PoisonError::into_inner);
        let mut page = Page {
            browser: Some(idle_browser.take().unwrap_or_else(Browser::start)),
            context: String::new(),
            session: String::new(),
            problems: Vec::new(),
            checks: 0,
            failed: 0,
            idle_browser,
        };

        let context = page.call_browser("Target.createBrowserContext", "{}");
        page.context = quote(text(&context, "browserContextId"));
        page.open_tab();
        page
    }

    /// Opens an empty tab, to which the later calls go.
    fn open_tab(&mut self) {
        let context = &self.context;
        let params = format!(r#"{{"url":"about:blank","browserContextId":{context}}}"#);
        let target = self.call_browser("Target.createTarget", &params);

        let target = quote(text(&target, "targetId"));
        let params = format!(r#"{{"targetId":{target},"flatten":true}}"#);
        let attached = self.call_browser("Target.attachToTarget", &params);
        self.session = text(&attached, "sessionId").to_owned();

        self.call("Runtime.enable", "{}");
        self.call("Log.enable", "{}");
    }

    /// Calls a method of the page, and waits for its result. `params` is JSON.
    pub fn call(&mut self, method: &str, params: &str) -> Json<'static> {
        let session = self.session.clone();
        self.call_in(Some(&session), method, params)
    }

    fn call_browser(&mut self, method: &str, params: &str) -> Json<'static> {
        self.call_in(None, method, params)
    }

    fn call_in(&mut self, session: Option<&str>, method: &str, params: &str) -> Json<'static> {
        let browser = self.browser.as_mut().unwrap();
        let result = browser.call(session, method, params, |event| {
            if event.get("sessionId").and_then(Json::as_str) == Some(&self.session) {
                self.problems.extend(find_problem(event));
            }
        });

        result.unwrap_or_else(|error| panic!("{error}\n{}", self.problems.join("; ")))
    }

    /// Evaluates an expression in the page, awaiting it if it is a promise.
    pub fn eval(&mut self, expression: &str) -> Json<'static> {
        // The block limits the scope of each `const` to this expression.
        let block = quote(&format!("{{ {HELPERS} {expression} }}"));
        let params =
            format!(r#"{{"expression":{block},"returnByValue":true,"awaitPromise":true}}"#);
        let reply = self.call("Runtime.evaluate", &params);
        if let Some(details) = reply.get("exceptionDetails") {
            panic!("evaluating `{expression}` threw an exception: {details}");
        }
        let value = reply.get("result").and_then(|result| result.get("value"));
        value.map_or(Json::Null, Json::to_static)
    }

    /// Each renderer process's CPU time in seconds, by process ID.
    pub fn cpu_times(&mut self) -> BTreeMap<i64, f64> {
        let reply = self.call_browser("SystemInfo.getProcessInfo", "{}");
        let processes = reply.get("processInfo").and_then(Json::as_array).unwrap();
        let cpu_time = |process: &Json<'_>| {
            let [id, time] = ["id", "cpuTime"].map(|name| process.get(name).unwrap().to_string());
            (id.parse().unwrap(), time.parse().unwrap())
        };
        let is_renderer = |process: &&Json<'_>| text(process, "type") == "renderer";
        processes.iter().filter(is_renderer).map(cpu_time).collect()
    }

    /// The page's CPU time since `before`, in seconds.
    pub fn cpu_time_since(&mut self, before: &BTreeMap<i64, f64>) -> f64 {
        let deltas = self
            .cpu_times()
            .into_iter()
            .map(|(id, time)| time - before.get(&id).unwrap_or(&0.0));
        // Take the busiest renderer; the others are near-idle spares for later pages.
        deltas.fold(0.0, f64::max)
    }

    pub fn eval_number(&mut self, expression: &str) -> f64 {
        let value = self.eval(expression).to_string();
        value.parse().unwrap_or(f64::NAN)
    }
}

impl Drop for Page {
    fn drop(&mut self) {
        // After a panic, the browser may have hung or crashed, so the next test starts another.
        let mut browser = self.browser.take().unwrap();
        if thread::panicking() {
            return;
        }

        let params = format!(r#"{{"browserContextId":{}}}"#, self.context);
        let closed = browser.call(None, "Target.disposeBrowserContext", &params, |_| {});
        *self.idle_browser = closed.is_ok().then_some(browser);

        self.finish();
    }
}

/// Describes a browser event if it is an error, a warning or an exception.
fn find_problem(event: &Json<'_>) -> Option<String> {
    let params = event.get("params")?;
    let (details, level) = match event.get("method")?.as_str()? {
        "Runtime.exceptionThrown" => (params.get("exceptionDetails")?, "error"),
        "Runtime.consoleAPICalled" => (params.get("args")?, text(params, "type")),
        "Log.entryAdded" => (params.get("entry")?, text(params.get("entry")?, "level")),
        _ => return None,
    };
    let is_problem = ["error", "warning", "assert"].contains(&level);
    is_problem.then(|| details.to_string().chars().take(400).collect())
}

/// Encodes a string as JSON.
pub fn quote(text: &str) -> String {
    Json::String(text.into()).to_string()
}

/// Returns a string field.
pub fn text<'a>(json: &'a Json<'_>, name: &str) -> &'a str {
    json.get(name)
        .and_then(Json::as_str)
        .unwrap_or_else(|| panic!("expected a string field {name:?} in {json}"))
}
