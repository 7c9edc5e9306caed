//! The state of each node's process, and what has passed through its stdin and stdout.
//!
//! While a node is down or paused, the first few messages sent to it are buffered until it runs
//! again.

use std::collections::BTreeSet;
use std::ops::{Index, IndexMut};
use std::time::Duration;

use super::INIT_TIMEOUT;
use super::addresses::RequestId;
use super::encoding::{acknowledged_type, type_of};
use super::events::Origin;
use super::lines::Output;
use super::setbacks::no_reply;
use crate::run::options::Options;
use crate::support::failure::{Failure, FailureKind};
use crate::support::ids;
use crate::support::rng::Rng;
use crate::support::words::{abridge, article, plural};
use hubcast::json::Json;
use hubcast::time::Instant;

/// How many messages are buffered for a node that is down or paused, as in Maelstrom.
const MAX_BUFFERED: usize = 10;

/// The maximum delay between a restart and its `init`.
///
/// Long enough for a client request to get in first, but short compared to crash recovery.
const INIT_DELAY: Duration = Duration::from_millis(50);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum State {
    #[default]
    Up,
    Paused,
    Down,
    /// The node was restarted, and has not replied to `init` yet.
    Starting,
}

/// Per-node state that survives restarts.
#[derive(Debug, Default)]
pub struct NodeSlot {
    pub name: String,
    pub output: Output,
    state: State,
    restarts: i64,
    started_at: Instant,
    /// When the node was last started or resumed.
    up_since: Instant,
    /// Whether the node was restarted and has not been sent its `init` yet.
    needs_init: bool,
    /// Whether the restarted node has written to a server since it got its `init`.
    has_spoken: bool,
    /// The `topology` after a restart, while a story's clients wait for its reply. A node that
    /// handles messages concurrently might otherwise handle their requests first.
    open_topology: Option<RequestId>,
    /// How many requests it got before its `init`.
    early_requests: usize,
    /// The last line sent to it.
    last_line: Vec<u8>,
    /// The length of the longest line sent to it, in bytes.
    longest_line: usize,
    /// Messages buffered while the node is not up.
    buffered: Vec<BufferedLine>,
    /// The type of the last message the node sent to a peer without a `msg_id`.
    last_type_without_id: String,
    /// Whether the node has sent itself a request.
    has_called_itself: bool,
    /// The first reply that the node got to a message without a `msg_id`.
    unrequested_reply: Option<UnrequestedReply>,
}

/// A reply to a message that had no `msg_id`, and so expected none.
#[derive(Debug)]
struct UnrequestedReply {
    /// The reply's type.
    kind: String,
    /// A sentence that says who sent it, in case the node fails because of it.
    explanation: String,
}

/// A message for a node that is down or paused.
#[derive(Debug)]
pub struct BufferedLine {
    pub origin: Origin,
    pub line: Vec<u8>,
}

/// The default limit of Go's `bufio.Scanner` and Python's `asyncio.StreamReader`, in bytes.
const COMMON_LINE_LIMIT: usize = 64 << 10;

/// What becomes of a line that reaches a node.
pub enum Admission {
    Write(Vec<u8>),
    Buffered,
    /// The node is not up, and its buffer is full.
    Dropped,
}

impl NodeSlot {
    pub fn is_up(&self) -> bool {
        self.state == State::Up
    }

    pub fn is_paused(&self) -> bool {
        self.state == State::Paused
    }

    pub fn is_down(&self) -> bool {
        self.state == State::Down
    }

    pub fn is_starting(&self) -> bool {
        self.state == State::Starting || self.open_topology.is_some()
    }

    /// The number of the node's current process: 1 at first, and one more after each restart.
    pub fn incarnation(&self) -> i64 {
        self.restarts + 1
    }

    /// Whether the node has run without interruption since `time`.
    pub fn was_up_since(&self, time: Instant) -> bool {
        self.state == State::Up && self.up_since <= time
    }

    /// Whether the same process has been alive since `time`, paused or not.
    pub fn was_alive_since(&self, time: Instant) -> bool {
        self.state != State::Down && self.started_at <= time
    }

    /// Whether this incarnation is still expected to reply to its `init`.
    pub fn awaits_init_ok(&self, incarnation: i64) -> bool {
        self.state == State::Starting && self.incarnation() == incarnation
    }

    /// Fails if a restarted node has not replied to `init`.
    pub fn check_init_ok(&self, node: usize, incarnation: i64) -> Result<(), Failure> {
        if self.awaits_init_ok(incarnation) {
            // The node may have replied after the testbed stopped reading its output.
            let reason = self.output.why_ignored.as_ref();
            return Err(no_reply(node, "init after a restart", INIT_TIMEOUT, reason));
        }
        Ok(())
    }

    pub fn kill(&mut self) {
        self.state = State::Down;
        self.open_topology = None;
    }

    pub fn pause(&mut self) {
        self.state = State::Paused;
    }

    /// Returns the new incarnation.
    pub fn restart(&mut self, now: Instant) -> i64 {
        // Maelstrom starts a new reader thread for each new process.
        self.output.why_ignored = None;
        self.state = State::Starting;
        self.started_at = now;
        self.needs_init = true;
        self.has_spoken = false;
        self.early_requests = 0;
        self.restarts += 1;
        self.incarnation()
    }

    /// Marks the node as up and returns its buffered messages.
    pub fn come_up(&mut self, now: Instant) -> Vec<BufferedLine> {
        self.state = State::Up;
        self.up_since = now;
        std::mem::take(&mut self.buffered)
    }

    /// Notes that the node has written to a server. If it is starting, its `init_ok` may depend on
    /// the reply, so this returns its buffered messages, and later ones are let through.
    pub fn note_send(&mut self) -> Vec<BufferedLine> {
        if self.state != State::Starting || self.needs_init {
            return Vec::new();
        }
        self.has_spoken = true;
        std::mem::take(&mut self.buffered)
    }

    pub fn note_init_sent(&mut self) {
        self.needs_init = false;
    }

    /// Keeps a restarted node [starting](Self::is_starting) until the `topology` request `id` ends.
    pub fn begin_topology(&mut self, id: RequestId) {
        self.open_topology = Some(id);
    }

    /// Ends the wait for the request `id`. Returns whether there was one.
    pub fn end_topology(&mut self, id: RequestId) -> bool {
        self.open_topology.take_if(|open| *open == id).is_some()
    }

    /// Lets a line through to the node, or keeps it until the node is up.
    pub fn admit(&mut self, origin: Origin, line: Vec<u8>) -> Admission {
        match (self.state, origin) {
            (State::Up, _) => Admission::Write(line),
            // As in Maelstrom, a client's request does not wait for a restarted node's `init_ok`.
            // It may even arrive before `init`, which the report mentions if the node then fails.
            (State::Starting, Origin::Client) => {
                self.early_requests += usize::from(self.needs_init);
                Admission::Write(line)
            }
            (State::Starting, _) if self.has_spoken => Admission::Write(line),
            _ if self.buffered.len() < MAX_BUFFERED => {
                self.buffered.push(BufferedLine { origin, line });
                Admission::Buffered
            }
            _ => Admission::Dropped,
        }
    }

    /// Notes a line that is written to the node's stdin.
    pub fn note_input(&mut self, line: &[u8]) {
        line.clone_into(&mut self.last_line);
        self.longest_line = self.longest_line.max(line.len());
    }

    pub fn last_line(&self) -> &[u8] {
        &self.last_line
    }

    /// Lists what was unusual about a failed node's input, each item after a newline. `exit_report`
    /// includes the end of the node's stderr.
    pub fn describe_unusual_input(&self, failure: &Failure, exit_report: &str) -> String {
        let mut text = String::new();
        let longest = self.longest_line;

        // Many nodes harmlessly ignore a reply that they did not ask for. So such a reply is blamed
        // only if the node's stderr mentions the reply's type.
        if let Some(reply) = &self.unrequested_reply
            && exit_report.contains(&reply.kind)
        {
            text += &format!("\n{}", reply.explanation);
        }

        if failure.kind == FailureKind::Died && longest > COMMON_LINE_LIMIT {
            text += &format!(
                "\nhint: it was sent a line of {longest} bytes; some line readers, such as Go's \
                 bufio.Scanner, stop at 64 KiB"
            );
        }

        if self.state == State::Starting && self.early_requests > 0 {
            text += &format!(
                "\nit was restarted and received {} before init, as it can in Maelstrom: until \
                 init, a node must ignore messages or reply with error 11, and keep running",
                plural(self.early_requests, "message")
            );
        }
        text
    }
}

/// The [`NodeSlot`] of each node.
#[derive(Debug)]
pub struct Nodes {
    all: Vec<NodeSlot>,
    /// How many lines the nodes have received.
    delivered_lines: i64,
    start_rng: Rng,
}

impl Nodes {
    pub fn new(options: &Options) -> Nodes {
        let create_slot = |name| NodeSlot {
            name,
            ..NodeSlot::default()
        };
        Nodes {
            all: options.node_ids().into_iter().map(create_slot).collect(),
            delivered_lines: 0,
            start_rng: Rng::new(options.seed, "starts"),
        }
    }

    pub fn iter(&self) -> impl Iterator<Item = &NodeSlot> {
        self.all.iter()
    }

    /// The nodes that are neither down nor paused.
    pub fn running(&self) -> BTreeSet<usize> {
        let is_running =
            |node: &usize| matches!(self.all[*node].state, State::Up | State::Starting);
        (0..self.all.len()).filter(is_running).collect()
    }

    /// Draws the time between a restart and its `init`.
    pub fn draw_init_delay(&mut self) -> Duration {
        INIT_DELAY.mul_f64(self.start_rng.fraction())
    }

    /// Adds an `id` to the envelope of a line for a node, as Maelstrom does.
    pub fn number_line(&mut self, line: &[u8]) -> Vec<u8> {
        self.delivered_lines += 1;
        let start = line
            .iter()
            .position(|&byte| byte == b'{')
            .map_or(0, |at| at + 1);
        let mut numbered = format!("{{\"id\":{},", self.delivered_lines).into_bytes();
        numbered.extend_from_slice(&line[start..]);
        numbered
    }

    /// Watches the messages between servers. Returns whether this one can only be meant for a
    /// client.
    ///
    /// Nodes may send each other, and themselves, the same request types with any `msg_id`. So the
    /// only definite bugs are a node replying to itself unasked, and an `init_ok` or `topology_ok`
    /// sent to any server.
    pub fn is_meant_for_client(&mut self, src: usize, dest: usize, body: &Json<'_>) -> bool {
        let Some(slot) = self.all.get_mut(src) else {
            // Services reply correctly.
            return false;
        };
        let Some(kind) = acknowledged_type(body) else {
            if dest == src {
                slot.has_called_itself = true;
            }
            return false;
        };

        let is_unasked_self_reply = dest == src && !slot.has_called_itself;
        let is_only_for_clients = ["init", "topology"].contains(&kind);
        is_unasked_self_reply || is_only_for_clients
    }

    /// Watches the messages between nodes for a reply that nobody asked for: n0 sends `gossip`
    /// without a `msg_id`, and n1 sends back `gossip_ok` anyway. Maelstrom's Go library has no
    /// callback for that reply and exits, so the first one is kept to explain a failure of n0.
    pub fn note_unrequested_reply(&mut self, src: usize, dest: usize, body: &Json<'_>) {
        // Some encoders write a missing ID as 0.
        let in_reply_to = body.get("in_reply_to").and_then(Json::as_int);
        let is_requested_reply = in_reply_to.is_some_and(|id| id != 0);
        let is_to_service = dest >= self.all.len();
        if is_to_service || is_requested_reply {
            return;
        }

        // If this is like n0's `gossip`, neither a reply nor expecting one, remember its type.
        let kind = type_of(body).unwrap_or_default();
        let Some(request_kind) = kind.strip_suffix("_ok") else {
            if ids::msg_id(body).is_none() {
                kind.clone_into(&mut self.all[src].last_type_without_id);
            }
            return;
        };

        // This is a reply, like n1's `gossip_ok`. Compare it with the type remembered for `dest`.
        let receiver = &self.all[dest];
        if receiver.last_type_without_id == request_kind && receiver.unrequested_reply.is_none() {
            let kind = abridge(kind);
            let explanation = format!(
                "{} sent it {} `{kind}`, although {}'s `{}` had no msg_id and so expected no reply",
                self.all[src].name,
                article(&kind),
                receiver.name,
                abridge(request_kind)
            );
            self.all[dest].unrequested_reply = Some(UnrequestedReply { kind, explanation });
        }
    }
}

impl Index<usize> for Nodes {
    type Output = NodeSlot;

    fn index(&self, node: usize) -> &NodeSlot {
        &self.all[node]
    }
}

impl IndexMut<usize> for Nodes {
    fn index_mut(&mut self, node: usize) -> &mut NodeSlot {
        &mut self.all[node]
    }
}
