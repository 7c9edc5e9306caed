//! Reads what Go's runtime writes to stderr: goroutine dumps and reports of data races.
//!
//! ```text
//! goroutine 19 [chan send]:
//! main.(*server).broadcast(0xc000010000)
//!         /home/me/node/broadcast.go:27 +0x25
//! ```

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::path::Path;

use crate::support::terminal::strip_controls;
use crate::support::words::plural;

/// The top-level packages of the standard library that a node may be waiting in.
const STANDARD: [&str; 24] = [
    "runtime",
    "internal",
    "sync",
    "time",
    "os",
    "syscall",
    "io",
    "bufio",
    "context",
    "log",
    "fmt",
    "encoding",
    "net",
    "reflect",
    "sort",
    "slices",
    "maps",
    "iter",
    "bytes",
    "strings",
    "strconv",
    "container",
    "math",
    "panic",
];

/// The first words of the lines that start a dump.
const DUMP_STARTS: [&str; 3] = ["SIGQUIT: ", "fatal error: ", "panic: "];

/// How many different places are counted, and how many are reported.
const MAX_PLACES: usize = 1000;
const MAX_REPORTED: usize = 6;

/// The largest source file that is searched for a timer, in bytes.
const MAX_SOURCE: u64 = 1 << 20;

/// A line in a source file.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Location {
    path: String,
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

    /// Whether the source line waits for a timer. A dump shows that as an ordinary receive.
    fn is_timer(&self) -> bool {
        let path = Path::new(&self.path);
        let is_source = path
            .metadata()
            .is_ok_and(|it| it.is_file() && it.len() <= MAX_SOURCE);
        let source = is_source.then(|| std::fs::read_to_string(path).ok());
        let source = source.flatten().unwrap_or_default().to_lowercase();
        let line = source.lines().nth(self.line.saturating_sub(1));
        line.is_some_and(|line| line.contains("tick") || line.contains("time"))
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
    /// The first frame in the user's own code.
    location: Option<Location>,
    /// The method of `sync` or of a library that this frame called.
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
        let package = name.split(['.', '/']).next().unwrap_or_default();
        let is_maelstrom = name.contains("jepsen-io/maelstrom/");
        let is_library = is_maelstrom || location.path.contains("@v") || name.contains("vendor/");
        self.has_request |= is_maelstrom && !self.is_main;
        self.is_range |= name == "runtime.chanrecv2";
        if !is_library && !STANDARD.contains(&package) {
            let is_wrapper = [".func", "wrap", "main.main"]
                .iter()
                .any(|it| name.contains(it));
            self.depth += usize::from(!is_wrapper && !is_creator);
            self.location.get_or_insert(location);
        } else if self.location.is_none() && !is_creator {
            if let Some(method) = name.strip_prefix("sync.(*") {
                self.callee = Some(method.replace(')', ""));
            } else if name.ends_with(".SyncRPC") {
                self.callee = Some("SyncRPC".into());
            }
        }
    }

    /// How likely it is that this goroutine is part of a hang; `None` if it is not.
    fn suspicion(&self) -> Option<Suspicion> {
        let is_sync = self.callee.as_ref().is_some_and(|it| it != "SyncRPC");
        let is_waiting_for_all = self.is_main && self.callee.as_deref() == Some("WaitGroup.Wait");
        let is_idle = ["chan receive", "select", "sleep", "running", "runnable"];
        match self.heading.as_str() {
            _ if is_waiting_for_all => None,
            reason if is_sync || reason.starts_with("chan send") || reason.contains("nil chan") => {
                Some(Suspicion::Stuck)
            }
            reason if !is_idle.contains(&reason) => None,
            _ if self.has_request || self.callee.is_some() => Some(Suspicion::Stuck),
            _ if self.is_range => None,
            reason if reason == "chan receive" || self.depth > 1 => Some(Suspicion::MayHoldLock),
            _ => Some(Suspicion::MayBeLoop),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Suspicion {
    /// It waits for a lock or a full channel, or in the middle of a request.
    Stuck,
    /// It waits as an idle loop might, but it could be what stuck goroutines are waiting for.
    MayHoldLock,
    /// It waits at the top of its own function, as tickers and event loops do.
    MayBeLoop,
}

/// A place where goroutines wait.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Place {
    location: Location,
    reason: String,
    suspicion: Suspicion,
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
                    self.crash_site.clone_from(&stack.location);
                }
            }
        }
        true
    }

    fn end_stack(&mut self) {
        let stack = self.current.take().unwrap_or_default();
        if let Some((suspicion, location)) = stack.suspicion().zip(stack.location)
            && self.places.len() < MAX_PLACES
        {
            let reason = strip_controls(&stack.callee.unwrap_or(stack.heading));
            let place = Place {
                location,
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

    /// One line for each place where goroutines are stuck, the most crowded first. A node has at
    /// most one idle loop per peer in one place, so more than `nodes` are not idle loops.
    pub fn describe(&self, nodes: usize) -> Vec<String> {
        let mut all = self.clone();
        all.end_stack();
        let mut places: Vec<(Place, usize)> = all.places.into_iter().collect();
        let is_stuck =
            |(place, count): &(Place, usize)| place.suspicion == Suspicion::Stuck || *count > nodes;
        let is_any_stuck = places.iter().any(is_stuck);
        places.retain(|each| {
            let may_hold_lock = each.0.suspicion == Suspicion::MayHoldLock;
            is_stuck(each) || is_any_stuck && may_hold_lock && !each.0.location.is_timer()
        });
        places.sort_by_key(|(_, count)| Reverse(*count));
        if places.len() > MAX_REPORTED {
            // The crowds show the symptom, and the lone goroutines the cause.
            places.drain(MAX_REPORTED / 2..places.len() - MAX_REPORTED / 2);
        }
        let describe = |(place, count): &(Place, usize)| {
            let (goroutines, location) = (plural(*count, "goroutine"), &place.location);
            let ending = if *count == 1 { "s" } else { "" };
            match place.reason.as_str() {
                "running" | "runnable" => format!("{goroutines} run{ending} at {location}"),
                reason => format!("{goroutines} wait{ending} in {reason} at {location}"),
            }
        };
        places.iter().map(describe).collect()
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
        let describe = |stack: &Stack| match &stack.location {
            Some(location) => format!("{} at {location}", stack.heading),
            None => format!("{} in a library", stack.heading),
        };
        let accesses: Vec<String> = self.accesses.iter().map(describe).collect();
        (!accesses.is_empty()).then(|| accesses.join(" and "))
    }
}
