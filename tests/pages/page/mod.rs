//! Drives a page in the browser: user actions, screenshots and check results.

mod browser;
mod protocol;

use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::MutexGuard;

use hubcast::json::Json;

use crate::processes::{shell, testbed};
use crate::test_size::full_or_reduced;
use browser::Browser;
use protocol::{quote, text};

/// The output directory for reports and screenshots.
pub const DIR: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/target/runs/test-page");

/// The maximum page size, in megabytes. Larger pages load slowly.
const MAX_PAGE_MB: f64 = 5.0;

/// The maximum CPU time to draw a page, in seconds.
///
/// The limits use CPU time because it is less sensitive to machine load than wall time.
const MAX_LOAD_SECS: f64 = 2.5;

/// The maximum CPU time per frame during playback, in milliseconds. This allows 30 frames per
/// second; readers notice anything slower.
const MAX_FRAME_MS: f64 = 33.0;

/// Triples a CPU time limit in CI, where the speed of the shared cores varies by a factor of two.
fn relaxed(limit: f64) -> f64 {
    limit * full_or_reduced(1.0, 3.0)
}

/// A desktop window's width and height, in pixels.
pub const WIDE: [u32; 2] = [1280, 900];
pub const LAPTOP: [u32; 2] = [1280, 800];
/// A mobile viewport, with two device pixels per CSS pixel.
pub const NARROW: [u32; 2] = [390, 844];
/// Projector resolutions.
pub const SCREENS: [[u32; 2]; 2] = [LAPTOP, [1920, 1080]];

/// An open page, and the check results so far. A failed check fails the test once the page is
/// dropped, so that the later checks still run.
pub struct Page {
    /// `None` only while the page is being dropped.
    browser: Option<Browser>,
    /// The test's `browserContextId`, as JSON.
    context: String,
    /// The page's `sessionId`.
    session: String,
    /// Errors, warnings and exceptions in the page's console.
    pub problems: Vec<String>,
    checks: usize,
    failed: usize,
    /// Where the browser goes after the test.
    idle_browser: MutexGuard<'static, Option<Browser>>,
}

/// Checks.
impl Page {
    /// Prints and counts the result of a check.
    pub fn record(&mut self, what: &str, passed: bool, detail: &str) {
        self.checks += 1;
        self.failed += usize::from(!passed);
        let mark = if passed { "ok  " } else { "FAIL" };
        let colon = if detail.is_empty() { "" } else { ": " };
        println!("{mark}  {what}{colon}{detail}");
    }

    /// Fails the test if any check has failed.
    fn finish(&self) {
        let (checks, failed) = (self.checks, self.failed);
        let saved = full_or_reduced("; screenshots: target/runs/test-page/*.png", "");
        println!("\n{checks} checks{saved}");
        assert!(failed == 0, "{failed} of {checks} checks failed");
    }

    /// Checks that an expression is `true`. Any other value is printed as the failure's detail.
    pub fn check(&mut self, what: &str, expression: &str) {
        self.check_equal(what, expression, &Json::Bool(true));
    }

    /// Checks that an expression returns an empty list of problems. Wrap what it searches in
    /// `nonEmpty`, or a stale selector would pass.
    pub fn check_none(&mut self, what: &str, expression: &str) {
        self.check_equal(what, expression, &Json::Array(Vec::new()));
    }

    fn check_equal(&mut self, what: &str, expression: &str, expected: &Json<'static>) {
        let value = self.eval(expression);
        if value == *expected {
            self.record(what, true, "");
        } else {
            self.record(what, false, &value.to_string());
        }
    }

    pub fn check_range(&mut self, what: &str, measured: f64, range: Range<f64>, unit: &str) {
        let detail = format!("{measured:.2} {unit}");
        self.record(what, range.contains(&measured), &detail);
    }

    /// Checks that playback is smooth.
    pub fn check_frames(&mut self, what: &str) {
        let before = self.cpu_times();
        self.eval("watch()");
        let time = self.cpu_time_since(&before) / self.eval_number("seen.count");
        self.check_range(what, time * 1e3, 0.0..relaxed(MAX_FRAME_MS), "ms a frame");
    }

    /// Checks that voice control can find each button by its text (WCAG 2.2, 2.5.3).
    pub fn check_button_names(&mut self) {
        self.check_none(
            "each button's name contains its visible text",
            r"const words = text => ` ${text} `.replace(/\W+/g, ' ');
              const textOf = button => button.innerText ?? [...button.querySelectorAll('text')].map(each => each.textContent).join(' ');
              nonEmpty(all(':is(button, [role=button])[aria-label]')).map(each => [each.ariaLabel, textOf(each)])
                .filter(([name, text]) => !words(name).includes(words(text)))",
        );
    }

    /// Checks that a bracket changes the speed also with Option or AltGr, but not with Cmd.
    pub fn check_speed_keys(&mut self) {
        self.check(
            "a bracket may be typed with Option or AltGr",
            "const presses = [{key: '[', altKey: true}, {key: ']', altKey: true, ctrlKey: true}, {key: '[', metaKey: true}];
             const changes = presses.map(keys => {
               const before = $('speed').value;
               document.body.dispatchEvent(new KeyboardEvent('keydown', {bubbles: true, ...keys}));
               return $('speed').value !== before;
             });
             changes.join() === 'true,true,false' || changes",
        );
    }

    pub fn check_console(&mut self) {
        let problems = std::mem::take(&mut self.problems).join("; ");
        let what = "the console has no errors, warnings or exceptions";
        self.record(what, problems.is_empty(), &problems);
    }

    /// Generates a report, opens it in a wide window in light mode, and checks its size and load
    /// time. Returns the size in megabytes.
    pub fn open(&mut self, name: &str, command: &str) -> f64 {
        let megabytes = self.open_run(name, command, 0);
        self.check_command(name, command, 0);
        megabytes
    }

    /// Like [`Page::open`], for a run that must fail.
    pub fn open_failed(&mut self, name: &str, command: &str) {
        self.open_run(name, command, 1);
        self.check_command(name, command, 1);
    }

    /// Like [`Page::open`], for an expensive run. `REDUCED=1` skips checking the report's command,
    /// since that would repeat the run.
    pub fn open_large(&mut self, name: &str, command: &str) {
        self.open_run(name, command, 0);
        if full_or_reduced(true, false) {
            self.check_command(name, command, 0);
        }
    }

    fn open_run(&mut self, name: &str, command: &str, status: i32) -> f64 {
        println!("\n{name}: {command}");
        let path = generate_report(name, command, status);
        self.problems.clear();
        self.resize(WIDE);
        self.set_media("light", "no-preference");
        let megabytes = fs::metadata(&path).unwrap().len() as f64 / 1e6;
        self.check_range("the page is small", megabytes, 0.0..MAX_PAGE_MB, "MB");
        let url = format!("file://{}", path.display());
        let before = self.cpu_times();
        self.navigate(&url);
        self.eval("until(() => document.readyState === 'complete' && (typeof hubcast === 'object' || typeof run === 'object'))");
        self.eval("drawn()");
        let time = self.cpu_time_since(&before);
        let limit = relaxed(MAX_LOAD_SECS);
        self.check_range("the page appears soon", time, 0.0..limit, "s");
        self.check_none(
            "the page loads no other file",
            "performance.getEntriesByType('resource').map(each => each.name)",
        );
        megabytes
    }

    /// Checks that the command in the report reproduces the run. Only virtual runs are
    /// deterministic, so only those are repeated.
    fn check_command(&mut self, name: &str, command: &str, status: i32) {
        let shown = self.eval("$('command').textContent");
        let shown = shown.as_str().unwrap().to_owned();
        let what = "the page's command has the options of the run";
        let has_all = command.split_whitespace().all(|word| shown.contains(word));
        self.record(what, has_all, &shown);
        if !command.contains("--virtual") {
            return;
        }
        let dir = Path::new(DIR).join(name);
        let rerun_dir = dir.join("again");
        fs::create_dir_all(&rerun_dir).unwrap();
        let script = shown.replace("./run.sh", r#""$0""#);
        let mut rerun = shell(&script, env!("CARGO_BIN_EXE_testbed"));
        rerun.env("RUN_SH", "./run.sh").current_dir(&rerun_dir);
        let output = rerun.output().unwrap();
        let results = |dir: &Path| fs::read(dir.join(run_dir(command)).join("results.json"));
        let is_same = output.status.code() == Some(status)
            && results(&rerun_dir).unwrap() == results(&dir).unwrap();
        self.record("it gives the same run", is_same, "");
    }
}

/// User actions and screenshots.
impl Page {
    pub fn navigate(&mut self, url: &str) {
        self.call("Page.navigate", &format!(r#"{{"url":{}}}"#, quote(url)));
    }

    /// Navigates, and waits until the page has loaded.
    pub fn visit(&mut self, url: &str) {
        self.navigate(url);
        self.eval("until(() => document.readyState === 'complete')");
    }

    pub fn resize(&mut self, size @ [width, height]: [u32; 2]) {
        let (scale, is_mobile) = if size == NARROW {
            (2, true)
        } else {
            (1, false)
        };
        let device = format!(r#""deviceScaleFactor":{scale},"mobile":{is_mobile}"#);
        let params = format!(r#"{{"width":{width},"height":{height},{device}}}"#);
        self.call("Emulation.setDeviceMetricsOverride", &params);
    }

    /// Seeks to `time_expr`, a JavaScript expression in microseconds.
    pub fn seek(&mut self, time_expr: &str) {
        self.eval(&format!("hubcast.seek({time_expr}); drawn()"));
    }

    /// Clicks the centre of an element.
    pub fn click(&mut self, id: &str) {
        self.click_at(id, "[box.width / 2, box.height / 2]");
    }

    /// Clicks an element at `offset`, an expression for the offset from its top left corner.
    pub fn click_at(&mut self, id: &str, offset: &str) {
        // A smooth scroll may still be running, and would move the target away from the mouse.
        let point = self.eval(&format!(
            "(async () => {{
               let top;
               do {{
                 $('{id}').scrollIntoView({{block: 'center', behavior: 'instant'}});
                 top = scrollY;
                 await drawn();
               }} while (scrollY !== top);
               const box = $('{id}').getBoundingClientRect(), [x, y] = {offset};
               return [box.left + x, box.top + y];
             }})()"
        ));
        let Some([x, y]) = point.as_array() else {
            panic!("expected a point in the element #{id}, got {point}");
        };
        for kind in ["mousePressed", "mouseReleased"] {
            let params = format!(
                r#"{{"type":"{kind}","x":{x},"y":{y},"button":"left","buttons":1,"clickCount":1}}"#
            );
            self.call("Input.dispatchMouseEvent", &params);
        }
        self.eval("drawn()");
    }

    /// Moves the mouse to `point`, an expression in window coordinates.
    pub fn hover(&mut self, point: &str) {
        let point = self.eval(point);
        let Some([x, y]) = point.as_array() else {
            panic!("expected a point, got {point}");
        };
        let params = format!(r#"{{"type":"mouseMoved","x":{x},"y":{y}}}"#);
        self.call("Input.dispatchMouseEvent", &params);
        self.eval("drawn()");
    }

    /// Presses a key. `key` is its name in the DOM, or `Shift+` and that name.
    pub fn press(&mut self, key: &str) {
        let (modifiers, key) = match key.split_once('+') {
            Some(("Ctrl", key)) => (2, key),
            Some(("Cmd", key)) => (4, key),
            Some(("Shift", key)) => (8, key),
            _ => (0, key),
        };
        let (number, text) = match key {
            "Enter" => (13, "\r"),
            "Escape" => (27, ""),
            "ArrowRight" => (39, ""),
            "ArrowLeft" => (37, ""),
            "ArrowDown" => (40, ""),
            "Backspace" => (8, ""),
            "." => (190, "."),
            "PageUp" => (33, ""),
            "PageDown" => (34, ""),
            "z" => (b'Z', ""),
            one => (one.as_bytes()[0], one),
        };
        let (key, text) = (quote(key), quote(text));
        for (kind, text) in [("keyDown", text.as_str()), ("keyUp", r#""""#)] {
            let params = format!(
                r#"{{"type":"{kind}","key":{key},"windowsVirtualKeyCode":{number},"text":{text},"modifiers":{modifiers}}}"#
            );
            self.call("Input.dispatchKeyEvent", &params);
        }
        self.eval("drawn()");
    }

    /// Sets the system's colour scheme and reduced-motion preferences.
    pub fn set_media(&mut self, scheme: &str, motion: &str) {
        let features = [("color-scheme", scheme), ("reduced-motion", motion)]
            .map(|(name, value)| format!(r#"{{"name":"prefers-{name}","value":"{value}"}}"#));
        let params = format!(r#"{{"features":[{}]}}"#, features.join(","));
        self.call("Emulation.setEmulatedMedia", &params);
    }

    /// Saves a screenshot of the whole page.
    pub fn save_full_page(&mut self, name: &str) {
        self.eval("drawn()");
        let clip = self.eval(
            "const {clientWidth: width, scrollHeight: height} = document.documentElement;
             ({x: 0, y: 0, width, height, scale: 1})",
        );
        let params = format!(r#"{{"captureBeyondViewport":true,"clip":{clip}}}"#);
        self.save_screenshot(name, &params);
    }

    /// Saves the whole page in light mode and then in dark mode, which stays on.
    pub fn save_light_and_dark(&mut self, name: &str) {
        self.save_full_page(&format!("{name}-light"));
        self.set_media("dark", "no-preference");
        self.save_full_page(&format!("{name}-dark"));
    }

    /// Saves a screenshot of the viewport.
    pub fn save_viewport(&mut self, name: &str) {
        self.eval("drawn()");
        self.save_screenshot(name, "{}");
    }

    /// Saves a screenshot, except with `REDUCED=1`: they are slow, and no check depends on them.
    pub fn save_screenshot(&mut self, name: &str, params: &str) {
        if !full_or_reduced(true, false) {
            return;
        }
        let shot = self.call("Page.captureScreenshot", params);
        let png = decode_base64(text(&shot, "data"));
        assert!(png.starts_with(b"\x89PNG"));
        fs::write(Path::new(DIR).join(format!("{name}.png")), png).unwrap();
    }
}

/// Runs the testbed, checks its exit status, and returns the report's path. Each report gets its
/// own directory, so the user's last run is left alone.
fn generate_report(name: &str, command: &str, status: i32) -> PathBuf {
    let dir = Path::new(DIR).join(name);
    fs::create_dir_all(&dir).unwrap();
    let output = testbed(&dir, command)
        .env("RUN_SH", "./run.sh")
        .output()
        .unwrap();
    assert_eq!(
        output.status.code(),
        Some(status),
        "wrong exit status of `{command}`: {output:?}"
    );
    dir.join(run_dir(command)).join("report.html")
}

/// The directory a command writes its files to.
fn run_dir(command: &str) -> PathBuf {
    let words: Vec<&str> = command.split_whitespace().collect();
    // Each workload and each challenge has its own directory.
    let name = match words[..] {
        ["workload", name, ..] => format!("workload-{name}"),
        ["challenges", "--only", id, ..] => format!("challenges/{id}"),
        _ => words[0].to_owned(),
    };
    Path::new("target/runs").join(name)
}

/// Decodes base64 (RFC 4648, section 4).
fn decode_base64(text: &str) -> Vec<u8> {
    const DIGITS: &[u8] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    let (mut out, mut bits, mut count) = (Vec::new(), 0, 0);
    for byte in text.trim_end_matches('=').bytes() {
        let digit = DIGITS.iter().position(|&digit| digit == byte);
        bits = bits << 6 | digit.unwrap() as u32;
        count += 6;
        if count >= 8 {
            count -= 8;
            out.push((bits >> count) as u8);
        }
    }
    out
}
