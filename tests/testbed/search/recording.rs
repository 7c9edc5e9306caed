//! Runs a command, and reads what it recorded, without any of the testbed's code.

use std::fs;
use std::path::Path;
use std::process::Command;

use hubcast::json::Json;

/// A line of one of a run's files.
pub type Line = Json<'static>;

/// What a command printed and recorded. Times are in microseconds, and a story's count from its
/// beginning.
pub struct Recording {
    /// When the story began on the clock of `results.json`, which omits only a star's handshake.
    pub begin_in_results: i64,
    status: Option<i32>,
    pub screen: String,
    pub results: Line,
    history: Vec<Line>,
    messages: Vec<Line>,
}

/// A client's operation.
pub struct Operation<'a> {
    pub invoke: &'a Line,
    /// Its last line, if it succeeded.
    pub ok: Option<&'a Line>,
}

impl Recording {
    /// Runs a `command` whose run is kept under this `name`. Returns its stderr if it has no result.
    pub fn of(command: &mut Command, name: &str) -> Result<Recording, String> {
        let dir = command.get_current_dir().unwrap();
        let dir = dir.join("target/runs").join(name);
        let _ = fs::remove_dir_all(&dir);

        let output = command.output().unwrap();
        if !dir.join("results.json").exists() {
            return Err(String::from_utf8(output.stderr).unwrap());
        }
        let screen = String::from_utf8(output.stdout).unwrap();
        Ok(Recording::read(&dir, output.status.code(), screen))
    }

    /// Reads the run in `dir`, whose command has ended with this `status` and `screen`.
    pub fn read(dir: &Path, status: Option<i32>, screen: String) -> Recording {
        let mut recording = Recording {
            begin_in_results: 0,
            status,
            screen,
            results: read_lines(&dir.join("results.json")).remove(0),
            history: read_lines(&dir.join("history.jsonl")),
            messages: read_lines(&dir.join("messages.jsonl")),
        };
        recording.start_clock_with_story();
        recording
    }

    fn start_clock_with_story(&mut self) {
        let begin = self.times(&["begin"]).next().unwrap_or(0);
        let omitted = self.times(&["reset-counts"]).next().unwrap_or(0);
        self.begin_in_results = begin - omitted;

        for line in self.history.iter_mut().chain(&mut self.messages) {
            let shifted = time(line) - begin;
            if let Json::Object(members) = line {
                members.retain(|(name, _)| name != "t");
                members.push(("t".into(), Json::Int(shifted)));
            }
        }
    }

    pub fn has_passed(&self) -> bool {
        text(&self.results, "verdict") == "PASS"
    }

    /// The screen's line with the PASS, if it has one.
    pub fn pass_line(&self) -> Option<&str> {
        self.screen.lines().find(|it| it.starts_with("PASS:"))
    }

    pub fn problems(&self) -> impl Iterator<Item = &str> {
        list(&self.results, "problems")
            .iter()
            .flat_map(Json::as_str)
    }

    /// Whether the screen, the exit code and `results.json` agree. Nothing stalls in virtual time,
    /// so no run is inconclusive.
    pub fn has_one_verdict(&self) -> bool {
        let labels = self.screen.lines().filter_map(|it| it.split(':').next());
        let shown = labels.filter(|it| ["PASS", "FAIL", "INCONCLUSIVE"].contains(it));
        let has_problems = self.problems().next().is_some();

        let (verdict, status) = if has_problems {
            ("FAIL", 1)
        } else {
            ("PASS", 0)
        };
        shown.eq([verdict])
            && text(&self.results, "verdict") == verdict
            && self.status == Some(status)
    }

    /// The lines of `messages.jsonl` with one of these events.
    pub fn events(&self, kinds: &[&str]) -> impl Iterator<Item = &Line> {
        let lines = self.messages.iter();
        lines.filter(|it| kinds.contains(&text(it, "event")))
    }

    /// When these events happened.
    pub fn times(&self, kinds: &[&str]) -> impl Iterator<Item = i64> {
        self.events(kinds).map(time)
    }

    /// When these events, such as kills, happened to `node`.
    pub fn times_of(&self, kinds: &[&str], node: usize) -> impl Iterator<Item = i64> {
        let has_node = move |it: &&Line| list(it, "nodes").contains(&Json::Int(node as i64));
        self.events(kinds).filter(has_node).map(time)
    }

    pub fn timeouts(&self) -> impl Iterator<Item = &Line> {
        let lines = self.history.iter();
        lines.filter(|it| text(it, "event") == "timeout")
    }

    /// The operations of these types. A client has one at a time.
    pub fn operations(&self, kinds: &[&str]) -> Vec<Operation<'_>> {
        let mut operations = Vec::new();
        for (index, invoke) in self.history.iter().enumerate() {
            if text(invoke, "event") == "invoke" && kinds.contains(&text(invoke, "op")) {
                let mut later = self.history[index + 1..].iter();
                let end = later.find(|it| text(it, "client") == text(invoke, "client"));
                let ok = end.filter(|it| text(it, "event") == "ok");
                operations.push(Operation { invoke, ok });
            }
        }
        operations
    }
}

fn read_lines(path: &Path) -> Vec<Line> {
    let parse = |line: &str| Json::parse(line.as_bytes()).unwrap().to_static();
    fs::read_to_string(path)
        .unwrap()
        .lines()
        .map(parse)
        .collect()
}

/// A field that the line must have. Otherwise a renamed field would turn off a rule unnoticed.
pub fn field<'a>(line: &'a Line, name: &str) -> &'a Line {
    line.get(name)
        .unwrap_or_else(|| panic!("no field {name} in {line}"))
}

pub fn text<'a>(line: &'a Line, name: &str) -> &'a str {
    field(line, name).as_str().unwrap()
}

pub fn int(line: &Line, name: &str) -> i64 {
    field(line, name).as_int().unwrap()
}

pub fn list<'a>(line: &'a Line, name: &str) -> &'a [Line] {
    field(line, name).as_array().unwrap()
}

pub fn time(line: &Line) -> i64 {
    int(line, "t")
}

/// The body of the message in a `send` event.
pub fn body(send: &Line) -> &Line {
    field(field(send, "message"), "body")
}

/// The `src` or `dest` of that message.
pub fn party<'a>(send: &'a Line, end: &str) -> &'a str {
    text(field(send, "message"), end)
}
