//! Talks to the browser over two pipes (`--remote-debugging-pipe`), in NUL-terminated JSON
//! messages. This needs no port or handshake, and if the pipe closes for any reason, the browser
//! and all its processes exit.
//!
//! ```text
//! test                                             chromium
//!  |--- {"id":1,"method":"Runtime.evaluate",...} 0 -->|  descriptor 3
//!  |<-- {"method":"Runtime.exceptionThrown",...} 0 ---|  descriptor 4; an event
//!  |<-- {"id":1,"result":{...}} 0 --------------------|
//! ```

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::{Mutex, PoisonError, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use hubcast::json::Json;

use super::{DIR, Page};

/// Starts the first browser it finds, with the two pipes as descriptors 3 and 4.
const START_SCRIPT: &str = r#"
browser=${CHROMIUM:-$(command -v chromium || command -v chromium-browser ||
    command -v google-chrome || command -v google-chrome-stable || command -v chrome)}
: "${browser:?"needs a Chromium browser (Debian's package chromium) on the PATH or in CHROMIUM"}"
exec "$browser" "$@" 3<&0 4>&1 </dev/null >/dev/null"#;

/// The sandbox is off because it works neither in containers nor as root, and the page is our own.
/// Nothing may contact a server.
const ARGUMENTS: &str = "--headless --no-sandbox --disable-gpu --disable-quic --no-first-run \
    --disable-background-networking --disable-component-update --disable-sync \
    --hide-scrollbars --remote-debugging-pipe";

/// How long the browser may take to start or to reply. On a busy machine, 140 presentation steps
/// take over half a minute.
const TIMEOUT: Duration = Duration::from_secs(180);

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
const choose = (id, value) => { $(id).value = value; $(id).dispatchEvent(new Event('change')); };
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

/// The protocol: <https://chromedevtools.github.io/devtools-protocol/>.
impl Page {
    /// Starts the browser, once the previous test has ended.
    pub fn start() -> Page {
        /// Allows one browser at a time, and tracks whether the screenshots have been cleared.
        static BROWSER: Mutex<bool> = Mutex::new(false);
        let mut is_cleared = BROWSER.lock().unwrap_or_else(PoisonError::into_inner);
        if !std::mem::replace(&mut *is_cleared, true) {
            let _ = fs::remove_dir_all(DIR);
            fs::create_dir_all(DIR).unwrap();
        }
        let log = File::create(Path::new(DIR).join("chromium.log")).unwrap();
        let mut child = Command::new("sh")
            .args(["-c", START_SCRIPT, "test-page"])
            .args(ARGUMENTS.split_whitespace())
            .arg(format!("--user-data-dir={DIR}/profile"))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(log)
            .spawn()
            .unwrap();
        let pipe = child.stdout.take().unwrap();
        let (sender, replies) = mpsc::channel();
        thread::spawn(move || {
            BufReader::new(pipe)
                .split(0)
                .map_while(Result::ok)
                .try_for_each(|message| sender.send(message))
        });
        let mut page = Page {
            child,
            replies,
            session: String::new(),
            last_id: 0,
            problems: Vec::new(),
            checks: 0,
            failed: 0,
            _lock: is_cleared,
        };
        let target = page.call("Target.createTarget", r#"{"url":"about:blank"}"#);
        let target = quote(text(&target, "targetId"));
        let params = format!(r#"{{"targetId":{target},"flatten":true}}"#);
        let attached = page.call("Target.attachToTarget", &params);
        page.session = format!(r#","sessionId":{}"#, quote(text(&attached, "sessionId")));
        page.call("Runtime.enable", "{}");
        page.call("Log.enable", "{}");
        page
    }

    /// Calls a method and waits for its result. `params` is JSON.
    pub fn call(&mut self, method: &str, params: &str) -> Json<'static> {
        self.last_id += 1;
        let (id, session) = (self.last_id, &self.session);
        let request = format!(r#"{{"id":{id},"method":"{method}","params":{params}{session}}}"#);
        let pipe = self.child.stdin.as_mut().unwrap();
        // If the browser has exited, no reply comes, and the panic below shows its log.
        let _ = pipe.write_all(format!("{request}\0").as_bytes());
        let started = Instant::now();
        loop {
            let remaining = TIMEOUT.saturating_sub(started.elapsed());
            let message = self
                .replies
                .recv_timeout(remaining)
                .unwrap_or_else(|error| {
                    let log = fs::read_to_string(format!("{DIR}/chromium.log"));
                    let console = self.problems.join("; ");
                    panic!(
                        "the browser did not reply to {method}: {error}\n{console}\nlog: {log:?}"
                    )
                });
            let json = Json::parse(&message).unwrap();
            if json.get("id").and_then(Json::as_int) == Some(id) {
                let result = json.get("result").map(Json::to_static);
                return result.unwrap_or_else(|| panic!("expected a result for {request}: {json}"));
            }
            self.problems.extend(find_problem(&json));
        }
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
        // This call goes to the browser, not to the page.
        let session = std::mem::take(&mut self.session);
        let reply = self.call("SystemInfo.getProcessInfo", "{}");
        self.session = session;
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
        // The browser exits when its input closes, which closes its output. If not, kill it.
        drop(self.child.stdin.take());
        while self.replies.recv_timeout(TIMEOUT).is_ok() {}
        let _ = self.child.kill();
        let _ = self.child.wait();
        let _ = fs::remove_dir_all(Path::new(DIR).join("profile"));

        if !thread::panicking() {
            self.finish();
        }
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
