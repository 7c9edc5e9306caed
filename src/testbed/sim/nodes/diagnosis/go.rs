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

/// How many of the user's frames are kept of each stack.
const MAX_FRAMES: usize = 10;

/// A line in a source file.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Location {
    pub path: String,
    /// Counted from 1.
    pub line: usize,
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
        let starts_with_package = |text: &str| {
            let first = text.split(['/', '.']).next();
            STANDARD.split(' ').any(|package| Some(package) == first)
        };
        let is_go = |dir: &str| {
            let name = dir.trim_end_matches(|c: char| !c.is_alphabetic());
            ["go", "golang"].contains(&name)
        };

        let Some((root, file)) = self.path.rsplit_once("/src/") else {
            let dir = self.path.split('/').next().unwrap_or_default();
            return !dir.contains('.') && starts_with_package(dir) && !self.is_in_main_file();
        };
        let is_runtime = function == "panic" || starts_with_package(function);
        let is_goroot = is_runtime || root.split('/').any(is_go);
        is_goroot && file.contains('/') && starts_with_package(file) && !self.is_in_main_file()
    }

    /// Whether it is in a `main.go`. A user's module may well be called `log` or `unique`.
    fn is_in_main_file(&self) -> bool {
        self.path.ends_with("/main.go")
    }
}

impl std::fmt::Display for Location {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let name = self.path.rsplit('/').next().unwrap_or_default();
        write!(f, "{}:{}", strip_controls(name), self.line)
    }
}

/// Removes the arguments or the code offset from a line of a stack. Both are mostly addresses.
pub fn abbreviate(line: &str) -> String {
    match line.rsplit_once('(') {
        Some((name, args)) if args.ends_with(')') && args.len() > 1 => format!("{name}(...)"),
        _ => line.split(" +0x").next().unwrap_or_default().into(),
    }
}

/// One stack, read from the innermost frame outwards.
#[derive(Clone, Debug, Default)]
struct Stack {
    /// What its heading says: a wait reason, or a kind of access.
    heading: String,
    is_main: bool,
    /// The function whose location comes next.
    function: String,
    /// The frames in the user's own code.
    frames: Vec<Location>,
    /// The method of `sync` or of a library that the first of them called.
    callee: Option<String>,
    /// How many named functions of the user's are on the stack.
    depth: usize,
    /// Whether Maelstrom's library is on the stack, for a request or for an RPC.
    has_request: bool,
    /// Whether it waits in a `range` over a channel.
    is_range: bool,
}

impl Stack {
    fn read_line(&mut self, line: &str) {
        let Some(location) = Location::parse(line) else {
            return line.trim().clone_into(&mut self.function);
        };

        let is_creator = self.function.starts_with("created by ");
        let function = self.function.trim_start_matches("created by ");
        let name = function.rsplit_once('(').map_or(function, |(name, _)| name);
        let is_maelstrom = name.contains("jepsen-io/maelstrom/");
        let is_library = is_maelstrom || location.path.contains("@v") || name.contains("vendor/");

        self.has_request |= is_maelstrom && !self.is_main;
        self.is_range |= name == "runtime.chanrecv2";

        if !is_library && !location.is_standard(name) {
            let is_wrapper = [".func", "wrap", "main.main"]
                .iter()
                .any(|it| name.contains(it));
            if !is_wrapper && !is_creator {
                self.depth += 1;
            }
            if self.frames.is_empty() || !is_creator && self.frames.len() < MAX_FRAMES {
                self.frames.push(location);
            }
        } else if self.frames.is_empty() && !is_creator {
            if let Some(method) = name.strip_prefix("sync.(*") {
                self.callee = Some(method.replace(')', ""));
            } else if name.ends_with(".SyncRPC") {
                self.callee = Some("SyncRPC".into());
            }
        }
    }

    fn suspicion(&self) -> Suspicion {
        let reason = self.heading.as_str();
        let is_blocked = reason.starts_with("chan send") || reason.contains("nil chan");
        let ordinary = ["chan receive", "select", "sleep", "running", "runnable"];

        match self.callee.as_deref() {
            Some("WaitGroup.Wait") if self.is_main => Suspicion::Idle,
            Some("Cond.Wait") if !self.has_request => Suspicion::MayHoldLock,
            Some(_) => Suspicion::Stuck,
            None if is_blocked => Suspicion::Stuck,
            None if !ordinary.contains(&reason) => Suspicion::Idle,
            None if self.has_request => Suspicion::Stuck,
            None if self.is_range => Suspicion::Idle,
            None if reason == "chan receive" && !self.is_main => Suspicion::MayAwaitReply,
            None if reason == "chan receive" || self.depth > 1 => Suspicion::MayHoldLock,
            None => Suspicion::MayBeLoop,
        }
    }
}

/// How likely it is that a goroutine is part of a hang, going by its stack alone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Suspicion {
    /// It waits for a lock or a full channel, or in the middle of a request.
    Stuck,
    /// It receives without a timeout: its next job, or a reply that may never come.
    MayAwaitReply,
    /// It waits as an idle loop might, but it could be what stuck goroutines are waiting for.
    MayHoldLock,
    /// It waits at the top of its own function, as tickers and event loops do.
    MayBeLoop,
    /// It waits for input.
    Idle,
}

/// A place where goroutines wait.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    /// The frames in the user's code, innermost first. Never empty.
    pub frames: Vec<Location>,
    /// What they wait in, such as "chan send" or "Mutex.Lock".
    pub reason: String,
    pub suspicion: Suspicion,
}

impl Place {
    /// The innermost line of the user's code.
    pub fn location(&self) -> &Location {
        &self.frames[0]
    }

    /// Whether the goroutines wait for a mutex.
    pub fn is_on_lock(&self) -> bool {
        self.reason.ends_with("Lock")
    }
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
    /// Returns whether the line belongs to one of a dump's stacks.
    pub fn read_line(&mut self, line: &str) -> bool {
        if DUMP_STARTS.iter().any(|start| line.starts_with(start)) {
            *self = Goroutines::default();
            self.stacks = Some(0);
        }
        let Some(stacks) = &mut self.stacks else {
            return false;
        };
        let heading = line
            .strip_prefix("goroutine ")
            .and_then(|rest| rest.split_once('['));
        match (heading, &mut self.current) {
            (Some((id, state)), _) => {
                *stacks += 1;
                self.current = Some(Stack {
                    heading: state.split([',', ']']).next().unwrap_or_default().into(),
                    is_main: id.starts_with("1 "),
                    ..Stack::default()
                });
            }
            (None, None) => return line.is_empty() && *stacks > 0,
            (None, Some(_)) if line.is_empty() => self.end_stack(),
            (None, Some(stack)) => {
                stack.read_line(line);
                if *stacks == 1 && stack.heading == "running" {
                    self.crash_site = stack.frames.first().cloned();
                }
            }
        }
        true
    }

    fn end_stack(&mut self) {
        let stack = self.current.take().unwrap_or_default();
        let suspicion = stack.suspicion();
        if !stack.frames.is_empty() && self.places.len() < MAX_PLACES {
            let reason = strip_controls(&stack.callee.unwrap_or(stack.heading));
            let place = Place {
                frames: stack.frames,
                reason,
                suspicion,
            };
            *self.places.entry(place).or_default() += 1;
        }
    }

    /// Whether a dump has begun to list stacks.
    pub fn has_dump(&self) -> bool {
        self.stacks > Some(0)
    }

    pub fn is_in_first_stack(&self) -> bool {
        self.stacks == Some(1)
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
        self.is_in_report =
            line == "WARNING: DATA RACE" || self.is_in_report && !line.starts_with("====");
        if !self.is_in_report || self.is_complete {
            return self.is_in_report;
        }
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
        let describe = |stack: &Stack| match stack.frames.first() {
            Some(location) => format!("{} at {location}", stack.heading),
            None => format!("{} in a library", stack.heading),
        };
        let accesses: Vec<String> = self.accesses.iter().map(describe).collect();
        (!accesses.is_empty()).then(|| accesses.join(" and "))
    }
}
