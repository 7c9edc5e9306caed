//! A page in the browser: the actions of a reader, screenshots, and the results of the checks.

mod protocol;

use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::sync::mpsc::Receiver;

use hubcast::json::Json;

use crate::test_size::full_or_reduced;
use protocol::{quote, text};

/// The folder of the pages and screenshots.
pub const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/target/runs/test-page");

/// The maximum size of a page. Unit: megabytes. Larger pages load slowly.
const MAX_PAGE: f64 = 5.0;

/// The maximum CPU time until a page is drawn, in seconds.
///
/// The limits are on CPU time, because other work on the machine affects it less than wall time.
const MAX_LOADING: f64 = 2.5;

/// The maximum processor time for a frame of a playing page. Unit: milliseconds. So there can be 30
/// frames a second, and readers notice less.
const MAX_FRAME: f64 = 33.0;

/// The window of a desktop computer.
pub const WIDE: &str = r#"{"width":1280,"height":900,"deviceScaleFactor":1,"mobile":false}"#;

/// The window of a telephone, which draws each CSS pixel with two dots.
pub const NARROW: &str = r#"{"width":390,"height":844,"deviceScaleFactor":2,"mobile":true}"#;

/// A running browser with one open page, and the results of the checks.
pub struct Page {
    child: Child,
    answers: Receiver<Vec<u8>>,
    /// The `sessionId` of the page, as a JSON member that each call contains.
    session: String,
    last_id: i64,
    /// Errors, warnings and exceptions in the page's console.
    pub problems: Vec<String>,
    pub checks: usize,
    pub failed: usize,
}

/// The checks.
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
    pub fn finish(self) {
        let (checks, failed) = (self.checks, self.failed);
        let saved = full_or_reduced("; screenshots: target/runs/test-page/*.png", "");
        println!("\n{checks} checks{saved}");
        assert!(failed == 0, "{failed} of {checks} checks failed");
    }

    /// Checks that an expression is true, or an empty list. Some expressions return a list of
    /// faults.
    pub fn check(&mut self, what: &str, expression: &str) {
        let value = self.eval(expression);
        let passed = value == Json::Bool(true) || value == Json::Array(Vec::new());
        let detail = if passed {
            String::new()
        } else {
            value.to_string()
        };
        self.record(what, passed, &detail);
    }

    /// Checks that the page has notes of all these kinds.
    pub fn check_notes(&mut self, what: &str, kinds: &[&str]) {
        let noted = "!hubcast.notes.some(note => note.what === what)";
        self.check(what, &format!("{kinds:?}.filter(what => {noted})"));
    }

    pub fn check_range(&mut self, what: &str, figure: f64, range: Range<f64>, unit: &str) {
        let detail = format!("{figure:.2} {unit}");
        self.record(what, range.contains(&figure), &detail);
    }

    /// Checks that a playing page moves smoothly.
    pub fn check_frames(&mut self, what: &str) {
        let before = self.processor_times();
        self.eval("watch()");
        let time = self.processor_time_since(&before) / self.eval_number("seen.count");
        self.check_range(what, time * 1e3, 0.0..MAX_FRAME, "ms a frame");
    }

    pub fn check_console(&mut self) {
        let problems = std::mem::take(&mut self.problems).join("; ");
        let what = "the console has no errors, warnings or exceptions";
        self.record(what, problems.is_empty(), &problems);
    }

    /// Makes a page with the testbed, opens it in a wide window with light colours, and checks its
    /// size and the time that the browser needs for it. Returns the size in megabytes.
    pub fn open(&mut self, name: &str, command: &str) -> f64 {
        let megabytes = self.open_run(name, command, 0);
        self.check_command(name, command, 0);
        megabytes
    }

    /// Does the same for a run that must fail.
    pub fn open_failed(&mut self, name: &str, command: &str) {
        self.open_run(name, command, 1);
        self.check_command(name, command, 1);
    }

    /// Does the same for an expensive run. With `REDUCED=1`, the command on its page is not checked,
    /// since that would repeat the run.
    pub fn open_large(&mut self, name: &str, command: &str) {
        self.open_run(name, command, 0);
        if full_or_reduced(true, false) {
            self.check_command(name, command, 0);
        }
    }

    fn open_run(&mut self, name: &str, command: &str, status: i32) -> f64 {
        println!("\n{name}: {command}");
        let path = make_page(name, command, status);
        self.problems.clear();
        self.call("Emulation.setDeviceMetricsOverride", WIDE);
        self.set_media("light", "no-preference");
        let megabytes = fs::metadata(&path).expect("the page is a file").len() as f64 / 1e6;
        self.check_range("the page is small", megabytes, 0.0..MAX_PAGE, "MB");
        let url = quote(&format!("file://{}", path.display()));
        let before = self.processor_times();
        self.call("Page.navigate", &format!(r#"{{"url":{url}}}"#));
        self.eval("until(() => document.readyState === 'complete' && (typeof hubcast === 'object' || typeof run === 'object'))");
        self.eval("drawn()");
        let time = self.processor_time_since(&before);
        self.check_range("the page appears soon", time, 0.0..MAX_LOADING, "s");
        self.check(
            "the page loads no other file",
            "performance.getEntriesByType('resource').map(each => each.name)",
        );
        megabytes
    }

    /// Checks that the command on the page gives the same run. Only runs in virtual time can be the
    /// same, so only those are repeated.
    fn check_command(&mut self, name: &str, command: &str, status: i32) {
        let shown = self.eval("$('command').textContent");
        let shown = shown.as_str().expect("a text").to_owned();
        let what = "the page's command has the options of the run";
        let has_all = command.split_whitespace().all(|word| shown.contains(word));
        self.record(what, has_all, &shown);
        if !command.contains("--virtual") {
            return;
        }
        let folder = Path::new(FOLDER).join(name);
        let again = folder.join("again");
        fs::create_dir_all(&again).expect("a folder for the run");
        let script = shown.replace("./run.sh", r#""$0""#);
        let output = Command::new("sh")
            .args(["-c", &script, env!("CARGO_BIN_EXE_testbed")])
            .env("RUN_SH", "./run.sh")
            .current_dir(&again)
            .output()
            .expect("a shell");
        let results =
            |folder: &Path| fs::read(folder.join(folder_of_run(command)).join("results.json"));
        let is_same = output.status.code() == Some(status)
            && results(&again).expect("results") == results(&folder).expect("results");
        self.record("it gives the same run", is_same, "");
    }
}

/// The actions of a reader, and screenshots.
impl Page {
    /// Goes to a moment. It is an expression, in microseconds.
    pub fn seek(&mut self, moment: &str) {
        self.eval(&format!("hubcast.seek({moment}); drawn()"));
    }

    /// Clicks into the middle of an element.
    pub fn click(&mut self, id: &str) {
        self.click_at(id, "[box.width / 2, box.height / 2]");
    }

    /// Clicks into an element. The expression `place` is the distance from its upper left corner.
    pub fn click_at(&mut self, id: &str, place: &str) {
        let point = self.eval(&format!(
            "$('{id}').scrollIntoView({{block: 'center', behavior: 'instant'}});
             const box = $('{id}').getBoundingClientRect(), [x, y] = {place};
             [box.left + x, box.top + y]"
        ));
        let Some([x, y]) = point.as_array() else {
            panic!("the page has no {id}");
        };
        for kind in ["mousePressed", "mouseReleased"] {
            let params = format!(
                r#"{{"type":"{kind}","x":{x},"y":{y},"button":"left","buttons":1,"clickCount":1}}"#
            );
            self.call("Input.dispatchMouseEvent", &params);
        }
        self.eval("drawn()");
    }

    /// Moves the mouse to a point of the window. The point is an expression.
    pub fn hover(&mut self, point: &str) {
        let point = self.eval(point);
        let Some([x, y]) = point.as_array() else {
            panic!("no point: {point}");
        };
        let params = format!(r#"{{"type":"mouseMoved","x":{x},"y":{y}}}"#);
        self.call("Input.dispatchMouseEvent", &params);
        self.eval("drawn()");
    }

    /// Presses a key. `key` is its name in the DOM, or `Shift+` and that name.
    pub fn press(&mut self, key: &str) {
        let (modifiers, key) = match key.strip_prefix("Shift+") {
            Some(key) => (8, key),
            None => (0, key),
        };
        let (number, text) = match key {
            "Enter" => (13, "\r"),
            "Escape" => (27, ""),
            "ArrowRight" => (39, ""),
            "ArrowLeft" => (37, ""),
            "." => (190, "."),
            "PageDown" => (34, ""),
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

    /// Sets the preferences of the reader's system: light or dark colours, and reduced motion or
    /// not.
    pub fn set_media(&mut self, scheme: &str, motion: &str) {
        let features = [("color-scheme", scheme), ("reduced-motion", motion)]
            .map(|(name, value)| format!(r#"{{"name":"prefers-{name}","value":"{value}"}}"#));
        let params = format!(r#"{{"features":[{}]}}"#, features.join(","));
        self.call("Emulation.setEmulatedMedia", &params);
    }

    /// Saves a picture of the whole page.
    pub fn save_picture(&mut self, name: &str) {
        self.eval("drawn()");
        let clip = self.eval(
            "const {clientWidth: width, scrollHeight: height} = document.documentElement;
             ({x: 0, y: 0, width, height, scale: 1})",
        );
        let params = format!(r#"{{"captureBeyondViewport":true,"clip":{clip}}}"#);
        self.save_screenshot(name, &params);
    }

    /// Saves a picture of the visible part.
    pub fn save_screen(&mut self, name: &str) {
        self.eval("drawn()");
        self.save_screenshot(name, "{}");
    }

    /// Saves a screenshot, except with `REDUCED=1`: they are slow, and only people look at them.
    pub fn save_screenshot(&mut self, name: &str, params: &str) {
        if !full_or_reduced(true, false) {
            return;
        }
        let shot = self.call("Page.captureScreenshot", params);
        let png = decode_base64(text(&shot, "data"));
        assert!(png.starts_with(b"\x89PNG"), "the screenshot is a PNG");
        fs::write(Path::new(FOLDER).join(format!("{name}.png")), png).expect("a file");
    }
}

/// Runs the testbed, which must exit with this status, and returns the path of the page. Each page has
/// a folder of its own, so the files of the user's last run stay.
fn make_page(name: &str, command: &str, status: i32) -> PathBuf {
    let folder = Path::new(FOLDER).join(name);
    fs::create_dir_all(&folder).expect("a folder for the run");
    let output = Command::new(env!("CARGO_BIN_EXE_testbed"))
        .env("RUN_SH", "./run.sh")
        .args(command.split_whitespace())
        .current_dir(&folder)
        .output()
        .expect("the testbed starts");
    assert_eq!(output.status.code(), Some(status), "{command}: {output:?}");
    folder.join(folder_of_run(command)).join("report.html")
}

/// The folder in which a command leaves its files.
fn folder_of_run(command: &str) -> PathBuf {
    let words: Vec<&str> = command.split_whitespace().collect();
    // Each workload and each challenge has a folder of its own.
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
        bits = bits << 6 | digit.expect("base64") as u32;
        count += 6;
        if count >= 8 {
            count -= 8;
            out.push((bits >> count) as u8);
        }
    }
    out
}
