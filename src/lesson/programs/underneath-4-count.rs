mod json;

use std::collections::BTreeSet;
use std::error::Error;
use std::ffi::{c_int, c_short};
use std::fs::File;
use std::io::{self, Read};
use std::os::fd::AsFd;
use std::time::{Duration, Instant};

use json::{Json, array, number, object, string};

fn send(me: &str, dest: &str, body: Json) {
    let message = object([("src", string(me)), ("dest", string(dest)), ("body", body)]);
    println!("{message}");
}

#[derive(Default)]
struct Neighbour {
    name: String,
    acked: usize,
    unacked: Vec<Json>,
    received: usize,
    owes_ack: bool,
    due: Option<Instant>,
}

impl Neighbour {
    fn new(name: &Json) -> Neighbour {
        Neighbour {
            name: name.text().to_owned(),
            ..Neighbour::default()
        }
    }

    fn plan(&mut self, delay_ms: u64) {
        let time = Instant::now() + Duration::from_millis(delay_ms);
        self.due = Some(self.due.map_or(time, |due| due.min(time)));
    }

    fn tell(&mut self, me: &str) {
        self.due = None;
        if self.unacked.is_empty() && !self.owes_ack {
            return;
        }

        let body = object([
            ("type", string("values")),
            ("values", array(&self.unacked)),
            ("ack", number(self.received)),
        ]);
        send(me, &self.name, body);

        self.owes_ack = false;
        if !self.unacked.is_empty() {
            self.plan(1400);
        }
    }

    fn take_ack(&mut self, ack: usize) {
        if self.acked < ack && ack <= self.acked + self.unacked.len() {
            self.unacked.drain(..ack - self.acked);
            self.acked = ack;
        }
    }
}

#[derive(Default)]
struct Node {
    me: String,
    is_hub: bool,
    values: BTreeSet<Json>,
    neighbours: Vec<Neighbour>,
}

impl Node {
    fn neighbour(&mut self, name: &str) -> &mut Neighbour {
        let found = self.neighbours.iter_mut().find(|each| each.name == name);
        found.expect("only neighbours send gossip")
    }

    fn add(&mut self, value: &Json, src: &str) {
        if !self.values.insert(value.clone()) {
            return;
        }
        for neighbour in &mut self.neighbours {
            if neighbour.name != src {
                neighbour.unacked.push(value.clone());
                neighbour.plan(if self.is_hub { 190 } else { 0 });
            }
        }
    }

    fn handle(&mut self, message: &Json) {
        let (src, body) = (message["src"].text(), &message["body"]);
        let kind = body["type"].text();
        match kind {
            "init" => {
                self.me = body["node_id"].text().to_owned();
                let (hub, leaves) = body["node_ids"].items().split_at(1);
                self.is_hub = hub[0].text() == self.me;
                let names = if self.is_hub { leaves } else { hub };
                self.neighbours = names.iter().map(Neighbour::new).collect();
            }
            "broadcast" => self.add(&body["message"], src),
            "values" => {
                let values = body["values"].items();
                let neighbour = self.neighbour(src);
                neighbour.take_ack(body["ack"].count());
                neighbour.received += values.len();
                if !values.is_empty() {
                    neighbour.owes_ack = true;
                    neighbour.plan(1000);
                }

                for value in values {
                    self.add(value, src);
                }
            }
            _ => {}
        }

        // Only clients number their messages.
        if body["msg_id"] == Json::Null {
            return;
        }
        let mut reply = vec![
            ("type", string(&format!("{kind}_ok"))),
            ("in_reply_to", body["msg_id"].clone()),
        ];
        if kind == "read" {
            reply.push(("messages", array(&self.values)));
        }
        send(&self.me, src, object(reply));
    }

    fn tell_those_due(&mut self) {
        for neighbour in &mut self.neighbours {
            if neighbour.due.is_some_and(|due| due <= Instant::now()) {
                neighbour.tell(&self.me);
            }
        }
    }

    /// How long the node may sleep: until the earliest `due`, or else forever.
    fn timeout(&self) -> Duration {
        match self.neighbours.iter().filter_map(|each| each.due).min() {
            Some(due) => due.saturating_duration_since(Instant::now()),
            None => Duration::MAX,
        }
    }
}

/// C's `struct pollfd`: a file descriptor, what to wait for, and what happened.
#[repr(C)]
struct PollFd {
    fd: c_int,
    events: c_short,
    revents: c_short,
}

/// C's `nfds_t`, which is wider on Linux than on macOS and the BSDs.
#[cfg(target_os = "linux")]
type Nfds = std::ffi::c_ulong;
#[cfg(not(target_os = "linux"))]
type Nfds = std::ffi::c_uint;

/// The event "there is something to read".
const POLLIN: c_short = 1;

unsafe extern "C" {
    fn poll(fds: *mut PollFd, count: Nfds, timeout_ms: c_int) -> c_int;
}

/// Sleeps until standard input can be read, or at most for `timeout`. Says whether it can.
fn wait_for_input(timeout: Duration) -> io::Result<bool> {
    let milliseconds = timeout.as_nanos().div_ceil(1_000_000);
    // For `poll`, -1 means forever.
    let timeout_ms = c_int::try_from(milliseconds).unwrap_or(-1);
    let mut stdin = PollFd {
        fd: 0,
        events: POLLIN,
        revents: 0,
    };

    // SAFETY: the pointer is to one `PollFd`, as the count says, and it outlives the call.
    let ready = unsafe { poll(&mut stdin, 1, timeout_ms) };
    if ready < 0 {
        // A signal may end the sleep early, which does no harm.
        let error = io::Error::last_os_error();
        if error.kind() != io::ErrorKind::Interrupted {
            return Err(error);
        }
    }
    Ok(ready > 0)
}

fn main() -> Result<(), Box<dyn Error>> {
    // The same pipe as `io::stdin()`, but a `File` has no buffer.
    let mut input = File::from(io::stdin().as_fd().try_clone_to_owned()?);
    let mut chunk = [0; 65536];
    let mut line = Vec::new();

    let mut node = Node::default();
    loop {
        node.tell_those_due();
        if !wait_for_input(node.timeout())? {
            continue;
        }

        let count = input.read(&mut chunk)?;
        if count == 0 {
            // The last line may lack its line break.
            if !line.is_empty() {
                node.handle(&json::parse(str::from_utf8(&line)?)?);
            }
            return Ok(());
        }
        for &byte in &chunk[..count] {
            line.push(byte);
            if byte == b'\n' {
                node.handle(&json::parse(str::from_utf8(&line)?)?);
                line.clear();
            }
        }
    }
}
