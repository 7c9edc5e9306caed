//! Reads what Go's runtime writes to stderr: goroutine dumps and reports of data races.
//!
//! ```text
//! goroutine 19 [chan send]:
//! main.(*server).broadcast(0xc000010000)
//!         /home/me/node/broadcast.go:27 +0x25
//! ```

use std::collections::BTreeMap;

use crate::support::terminal::strip_controls;

/// The top-level directories of the standard library's source.
const STANDARD: &str = "archive bufio bytes cmp compress container context crypto database debug \
                        embed encoding errors expvar flag fmt go hash html image index internal io \
                        iter log maps math mime net os path plugin reflect regexp runtime slices \
                        sort strconv strings sync syscall testing text time unicode unique vendor \
                        weak";

/// The first words of the lines that start a dump.
const DUMP_STARTS: [&str; 3] = ["SIGQUIT: ", "fatal error: ", "panic: "];

/// How many different places are counted.
const MAX_PLACES: usize = 1000;

/// A line in a source file.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Location {
    path: String,
    /// Counted from 1.
    line: usize,
}

impl Location {
    fn parse(text: &str) -> Option<Location> {
        let (stem, rest) = text.trim().rsplit_once(".go:")?;
        Some(Location {
            line: rest.split(' ').next()?.parse().ok()?,
            path: format!("{stem}.go"),
        })
    }

    /// Whether it is in the standard library: in `GOROOT/src/`, or at the start of a path that
    /// `-trimpath` has made relative.
    ///
    /// The name of its `function` cannot decide that, since an inlined closure is named after its
    /// caller. It only vouches for a `GOROOT` that is not named after Go.
    fn is_standard(&self, function: &str) -> bool {
        // A user's module may well be called `log` or `unique`.
        if self.path.ends_with("/main.go") {
            return false;
        }

        let Some((root, file)) = self.path.rsplit_once("/src/") else {
            // A dot marks a module's domain, as in `go.example.com/node/set.go`.
            let dir = self.path.split('/').next().unwrap_or_default();
            return !dir.contains('.') && starts_with_package(dir);
        };
        let has_standard_name = function == "panic" || starts_with_package(function);
        let is_goroot = has_standard_name || root.split('/').any(is_named_after_go);
        is_goroot && file.contains('/') && starts_with_package(file)
    }
}

/// Whether a path or a function's name starts with one of the [`STANDARD`] directories.
fn starts_with_package(text: &str) -> bool {
    let first = text.split(['/', '.']).next();
    STANDARD.split(' ').any(|package| Some(package) == first)
}

/// Whether a directory has a name such as `go`, `golang` or `go-1.23`.
fn is_named_after_go(dir: &str) -> bool {
    let name = dir.trim_end_matches(|c: char| !c.is_alphabetic());
    ["go", "golang"].contains(&name)
}

impl std::fmt::Display for Location {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let name = self.path.rsplit('/').next().unwrap_or_default();
        write!(f, "{}:{}", strip_controls(name), self.line)
    }
}

/// Removes the arguments or the code offset from a line of a stack. Both are mostly addresses.
fn abbreviate(line: &str) -> String {
    match line.rsplit_once('(') {
        Some((name, args)) if args.ends_with(')') && args.len() > 1 => format!("{name}(...)"),
        _ => line.split(" +0x").next().unwrap_or_default().into(),
    }
}

/// One entry of a stack, which takes two lines: a function, and then a location in it.
struct Frame {
    /// The function's name without its arguments, such as `main.(*server).broadcast`.
    function: String,
    location: Location,
    /// Whether this is the closing "created by" entry. It shows the `go` statement that started the
    /// goroutine, and not a call in progress.
    is_creator: bool,
}

impl Frame {
    fn new(function_line: &str, location: Location) -> Frame {
        let call = function_line.trim_start_matches("created by ");
        let function = call.rsplit_once('(').map_or(call, |(name, _)| name);
        Frame {
            function: function.into(),
            location,
            is_creator: function_line.starts_with("created by "),
        }
    }

    fn is_in_maelstrom_library(&self) -> bool {
        self.function.contains("jepsen-io/maelstrom/")
    }

    /// Whether it is in the user's own code.
    fn is_own(&self) -> bool {
        // A downloaded module has its version in its path, as in `uuid@v1.6.0/`.
        let is_dependency = self.location.path.contains("@v") || self.function.contains("vendor/");
        let is_library = is_dependency || self.is_in_maelstrom_library();
        !is_library && !self.location.is_standard(&self.function)
    }

    /// The function's name without its package's path, such as "Node.Send" or "log.Printf". `None`
    /// for those that merely do the waiting.
    fn library_name(&self) -> Option<String> {
        let mut packages = ["runtime.", "sync.", "internal/", "time."].iter();
        let is_primitive = packages.any(|it| self.function.starts_with(it));
        if is_primitive || self.blocking_method().is_some() {
            return None;
        }

        let name = self.function.rsplit('/').next()?;
        let name = name.split_once("(*").map_or(name, |(_, method)| method);
        Some(strip_controls(&name.replace(')', "")))
    }

    /// The function's short name if it is a method of `sync`, such as "Mutex.Lock", or Maelstrom's
    /// "SyncRPC".
    fn blocking_method(&self) -> Option<String> {
        if let Some(method) = self.function.strip_prefix("sync.(*") {
            return Some(method.replace(')', ""));
        }
        let is_rpc = self.function.ends_with(".SyncRPC");
        is_rpc.then(|| "SyncRPC".into())
    }
}

/// One stack, read from the innermost frame outwards.
#[derive(Clone, Debug, Default)]
struct Stack {
    /// What its heading says: a wait reason, or a kind of access.
    heading: String,
    is_main: bool,
    /// The line that names the function whose location comes next.
    function_line: String,
    /// The innermost line of the user's own code.
    location: Option<Location>,
    /// The outermost [blocking method](Frame::blocking_method) that was called from there.
    callee: Option<String>,
    /// The [library's function](Frame::library_name) that this line called.
    library_call: Option<String>,
    /// Whether Maelstrom's library is on the stack, for a request or for an RPC.
    has_request: bool,
    /// Whether it waits in a `range` over a channel.
    is_range: bool,
}

impl Stack {
    /// Begins a stack if the line is a heading, such as `goroutine 19 [select, 2 minutes]:`.
    fn parse_heading(line: &str) -> Option<Stack> {
        let (id, state) = line.strip_prefix("goroutine ")?.split_once('[')?;
        let reason = state.split([',', ']']).next().unwrap_or_default();
        Some(Stack {
            heading: reason.into(),
            is_main: id.starts_with("1 "),
            ..Stack::default()
        })
    }

    /// Reads one of a frame's two lines. Returns whether it ends a frame in the user's code.
    fn read_line(&mut self, line: &str) -> bool {
        let Some(location) = Location::parse(line) else {
            line.trim().clone_into(&mut self.function_line);
            return false;
        };

        let frame = Frame::new(&self.function_line, location);
        let is_own = frame.is_own();
        self.add_frame(frame);
        is_own
    }

    fn add_frame(&mut self, frame: Frame) {
        // The main goroutine is in the library all the time, to read stdin.
        self.has_request |= frame.is_in_maelstrom_library() && !self.is_main;
        self.is_range |= frame.function == "runtime.chanrecv2";

        if self.location.is_some() {
            return;
        }

        if frame.is_own() {
            // This is the `go` statement if the goroutine runs none of the user's code.
            self.location = Some(frame.location);
        } else if !frame.is_creator {
            // Outer frames overwrite inner ones, which leaves what the user called: `Mutex.Lock`
            // rather than `Mutex.lockSlow`.
            self.callee = frame.blocking_method().or(self.callee.take());
            self.library_call = frame.library_name();
        }
    }

    fn suspicion(&self) -> Suspicion {
        match self.callee.as_deref() {
            // This is how `main` waits for the other goroutines.
            Some("WaitGroup.Wait") if self.is_main => Suspicion::Idle,
            // Outside a request, this may be a worker that waits for its next job.
            Some("Cond.Wait") if !self.has_request => Suspicion::MayBeLoop,
            Some(_) => Suspicion::Stuck,
            None => self.suspicion_by_reason(),
        }
    }

    /// Rates a goroutine that is in no blocking method, by the wait reason in its heading.
    fn suspicion_by_reason(&self) -> Suspicion {
        let reason = self.heading.as_str();
        let is_blocked = reason.starts_with("chan send") || reason.contains("nil chan");
        // Reasons such as "syscall" and "force gc (idle)" are left out: input and housekeeping.
        let may_hang = ["chan receive", "select", "sleep", "running", "runnable"].contains(&reason);

        if is_blocked || (may_hang && self.has_request) {
            Suspicion::Stuck
        } else if !may_hang || self.is_range {
            Suspicion::Idle
        } else {
            Suspicion::MayBeLoop
        }
    }
}

/// How likely it is that a goroutine is part of a hang, going by its stack alone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Suspicion {
    /// It waits for a lock or a full channel, or in the middle of a request.
    Stuck,
    /// It waits as a ticker or an event loop does, but could also hold a lock.
    MayBeLoop,
    /// It waits for input.
    Idle,
}

/// A place where goroutines wait.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    /// The innermost line of the user's code.
    pub location: Location,
    /// What they wait in, such as "chan send" or "Mutex.Lock".
    pub reason: String,
    /// The library's function in which they do so, such as "Node.Send".
    pub library_call: Option<String>,
    pub suspicion: Suspicion,
}

impl Place {
    /// Whether the goroutines wait for a mutex.
    pub fn is_on_lock(&self) -> bool {
        self.reason.ends_with("Lock")
    }
}

/// What a line of stderr is to a goroutine dump.
pub enum DumpLine {
    /// It belongs to none of the stacks.
    Outside,
    /// It ends a frame of the user's code in the first stack, which after a crash is that of the
    /// goroutine that crashed. This has both lines of the frame, without addresses.
    OwnFrame(String),
    /// Any other line of a stack.
    Other,
}

/// The goroutines in the last dump.
#[derive(Clone, Debug, Default)]
pub struct Goroutines {
    /// How many stacks the dump has had so far; `None` if there is no dump.
    stacks: Option<usize>,
    current: Option<Stack>,
    places: BTreeMap<Place, usize>,
    /// Where the first goroutine was, if it was running.
    crash_site: Option<Location>,
}

impl Goroutines {
    /// Reads a line of stderr.
    ///
    /// A dump starts with its reason, such as `panic: ...`, and replaces any earlier dump in
    /// `self`. It then lists one stack per goroutine, from a heading such as `goroutine 19 [chan
    /// send]:` to a blank line. This collects those stacks, and notes where the program crashed.
    pub fn read_line(&mut self, line: &str) -> DumpLine {
        if DUMP_STARTS.iter().any(|start| line.starts_with(start)) {
            *self = Goroutines::default();
            self.stacks = Some(0);
        }
        let Some(stack_count) = self.stacks else {
            // No dump has started yet.
            return DumpLine::Outside;
        };

        if let Some(stack) = Stack::parse_heading(line) {
            self.stacks = Some(stack_count + 1);
            self.current = Some(stack);
            return DumpLine::Other;
        }
        // After a stack overflow, for example, the runtime lists its own stack first.
        if line == "runtime stack:" {
            self.current = Some(Stack::default());
            return DumpLine::Other;
        }

        let Some(stack) = &mut self.current else {
            return DumpLine::Outside;
        };
        if line.is_empty() {
            self.end_stack();
            return DumpLine::Other;
        }

        let is_own_frame = stack.read_line(line);
        if !is_own_frame || stack_count != 1 {
            return DumpLine::Other;
        }

        // After a crash, Go lists the goroutine that crashed first, as "running".
        if stack.heading == "running" {
            self.crash_site.clone_from(&stack.location);
        }
        let frame = [&stack.function_line, line].map(abbreviate);
        DumpLine::OwnFrame(frame.join("\n"))
    }

    /// Counts the current stack under its place, unless it has none of the user's code.
    fn end_stack(&mut self) {
        let stack = self.current.take().unwrap_or_default();
        let suspicion = stack.suspicion();
        if let Some(location) = stack.location
            && self.places.len() < MAX_PLACES
        {
            let reason = strip_controls(&stack.callee.unwrap_or(stack.heading));
            let place = Place {
                location,
                reason,
                library_call: stack.library_call,
                suspicion,
            };
            *self.places.entry(place).or_default() += 1;
        }
    }

    /// Whether a dump has begun to list stacks.
    pub fn has_dump(&self) -> bool {
        self.stacks > Some(0)
    }

    /// The line in the user's code at which the program crashed.
    pub fn crash_site(&self) -> Option<String> {
        self.crash_site.as_ref().map(Location::to_string)
    }

    /// Whether any goroutine waits for a lock or a full channel, and so for its own node.
    pub fn has_local_wait(&self) -> bool {
        self.places
            .keys()
            .any(|place| place.is_on_lock() || place.reason == "chan send")
    }

    /// How many goroutines wait in each place, including a last stack that no blank line has ended.
    pub fn count_by_place(&self) -> BTreeMap<Place, usize> {
        let mut all = self.clone();
        all.end_stack();
        all.places
    }
}

/// The first report of the race detector.
#[derive(Clone, Debug, Default)]
pub struct Races {
    /// The stacks of the two accesses.
    accesses: Vec<Stack>,
    is_in_report: bool,
    /// Whether both accesses have been read.
    is_complete: bool,
}

impl Races {
    /// Returns whether the line belongs to a report.
    pub fn read_line(&mut self, line: &str) -> bool {
        if line == "WARNING: DATA RACE" {
            self.is_in_report = true;
        } else if line.starts_with("====") {
            self.is_in_report = false;
        }
        if !self.is_in_report || self.is_complete {
            return self.is_in_report;
        }

        // Each access has a heading such as "Write at 0x00c0 by goroutine 9:", and then a stack.
        if let Some((access, _)) = line.split_once(" at 0x") {
            self.accesses.push(Stack {
                heading: strip_controls(access).to_lowercase(),
                ..Stack::default()
            });
            self.accesses.truncate(2);
        } else if let Some(stack) = self.accesses.last_mut() {
            stack.read_line(line);
            self.is_complete = line.is_empty() && self.accesses.len() == 2;
        }
        true
    }

    /// Names both accesses and their lines; `None` if there was no report.
    pub fn describe(&self) -> Option<String> {
        let describe = |stack: &Stack| match &stack.location {
            Some(location) => format!("{} at {location}", stack.heading),
            None => format!("{} in a library", stack.heading),
        };
        let accesses: Vec<String> = self.accesses.iter().map(describe).collect();
        (!accesses.is_empty()).then(|| accesses.join(" and "))
    }
}

#[cfg(test)]
mod tests {
    use crate::nodes::diagnosis::tests::last_lines;

    const OWN: &str = "main.read(0xc000010000)\n\t/me/node.go:31 +0x25\n";
    const LIBRARY: &str = "encoding/json.Marshal(0x1)\n\t/go/src/encoding/json/encode.go:7 +0x1\n";

    fn quote(stderr: &str) -> String {
        let text = last_lines(stderr);
        text.split_once("stderr:\n").unwrap().1.replace('\t', "")
    }

    #[test]
    fn a_crash_deep_in_a_library_is_quoted_with_the_users_frames() {
        let library = LIBRARY.repeat(8);
        let stack = format!("goroutine 7 [running]:\n{library}{OWN}{library}");
        let system_stack = format!("runtime stack:\n{library}\n");

        for stacks in [stack.clone(), system_stack + &stack] {
            assert_eq!(
                quote(&format!("fatal error: oops\n\n{stacks}")),
                "  fatal error: oops\n  main.read(...)\n  /me/node.go:31"
            );
        }
    }
}
