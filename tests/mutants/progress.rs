//! Bugs that stall the replicated log on a broken, slow or low-bandwidth network, or make catching
//! up expensive. The transport tests and the whole-node tests must catch them.

use crate::patched::Patch;

const ROUTES: &str = "src/full_node/ordered/transport/routes.rs";
const TRANSPORT: &str = "src/full_node/ordered/transport/mod.rs";
const TRANSFERS: &str = "src/full_node/ordered/transport/transfers.rs";
const PREVOTE: &str = "src/full_node/ordered/voter/prevote.rs";
const REQUESTS: &str = "src/full_node/ordered/requests.rs";

pub const PROGRESS: &[Patch] = &[
    Patch {
        name: "packets never leave the tree",
        file: ROUTES,
        right: "self.0.get(&to)?.relays.as_deref()",
        wrong: "self.0.get(&to)?.relays.as_deref().filter(|_| false)",
    },
    Patch {
        name: "no ping goes via all voters",
        file: ROUTES,
        right: "return Some(Reach::AllVoters);",
        wrong: "return Some(Reach::Direct);",
    },
    Patch {
        name: "a detour outlasts the fault",
        file: ROUTES,
        right: "if !route.has_relays() || now < route.next_shortcut {",
        wrong: "if true || now < route.next_shortcut {",
    },
    Patch {
        name: "an overtaken packet is discarded",
        file: TRANSPORT,
        right: "!self.seen.insert(id)",
        wrong: "self.seen.range(id..).any(|seen| seen.from == id.from) || !self.seen.insert(id)",
    },
    Patch {
        name: "a part is resent as soon as a receipt lacks it",
        file: TRANSFERS,
        right: "|round| round < acked",
        wrong: "|round| round <= acked",
    },
    Patch {
        name: "a lost round is repeated at the same size",
        file: TRANSFERS,
        right: "self.window = sent.div_ceil(2);",
        wrong: "self.window = sent;",
    },
    Patch {
        name: "a transfer sends all its parts at once",
        file: TRANSFERS,
        right: "bytes += part.weight();",
        wrong: "bytes += part.weight().min(0);",
    },
    Patch {
        name: "a long message is resent while it is in flight",
        file: "src/full_node/consensus/send.rs",
        right: "self.peers[voter].is_receiving = is_receiving;",
        wrong: "self.peers[voter].is_receiving = is_receiving && false;",
    },
    Patch {
        name: "a voter begins terms without reaching a majority",
        file: PREVOTE,
        right: "is_majority(self.voters, replied.chain(own))",
        wrong: "is_majority(self.voters, replied.chain(own).chain(0..self.voters))",
    },
    Patch {
        name: "elections ignore the round trip",
        file: PREVOTE,
        right: "const ROUND_TRIPS: u32 = 4;",
        wrong: "const ROUND_TRIPS: u32 = 0;",
    },
    Patch {
        name: "a leader is deposed in the middle of a transfer",
        file: PREVOTE,
        right: "self.excused_until = now + TRANSFER_PATIENCE;",
        wrong: "self.excused_until = now;",
    },
    Patch {
        name: "a non-voter never returns to the leader",
        file: REQUESTS,
        right: "self.target = leader % VOTERS;",
        wrong: "let _ = leader;",
    },
    Patch {
        name: "the timeout error ignores the latency",
        file: REQUESTS,
        right: "timeout.saturating_sub(round_trip.min(self.max_round_trip) / 2)",
        wrong: "timeout",
    },
    Patch {
        name: "a stale round trip makes every request expire",
        file: REQUESTS,
        right: "self.max_round_trip = time * 2;",
        wrong: "",
    },
    Patch {
        name: "a paused node sends its timeout errors late",
        file: REQUESTS,
        right: "&& effects.now <= request.created + self.patience",
        wrong: "",
    },
    Patch {
        name: "kafka entries only ever travel down",
        file: "src/full_node/workload/log/mod.rs",
        right: "effects.may_parent_lack_items = true;",
        wrong: "",
    },
    Patch {
        name: "retries ignore the size of the commands",
        file: REQUESTS,
        right: "Duration::from_micros(10);",
        wrong: "Duration::ZERO;",
    },
    Patch {
        name: "a repeated command never lengthens the timeout",
        file: REQUESTS,
        right: "at_least.max(time * 5 / 4)",
        wrong: "at_least",
    },
    Patch {
        name: "only the timer repeats a long command",
        file: "src/full_node/ordered/voter/turn.rs",
        right: "self.timer.retry_stuck_commands(now, replica);",
        wrong: "",
    },
    Patch {
        name: "other nodes' commands crowd out a voter's own",
        file: "src/full_node/ordered/voter/turn.rs",
        right: "command, self.reserve())",
        wrong: "command, 0)",
    },
    Patch {
        name: "a voter in a transfer supports an election",
        file: PREVOTE,
        right: "if !is_in_transfer {",
        wrong: "if true {",
    },
    Patch {
        name: "a repeated end marker delays an election",
        file: TRANSPORT,
        right: "if !is_new || transfers",
        wrong: "if false && !is_new || transfers",
    },
    Patch {
        name: "every transfer starts with a small window",
        file: TRANSFERS,
        right: "let is_one_round = bytes <=",
        wrong: "let is_one_round = false && bytes <=",
    },
    Patch {
        name: "a candidate that is far behind gets the whole log from every voter",
        file: "src/full_node/ordered/voter/turn.rs",
        right: "replica.stand_for_election()",
        wrong: "false",
    },
    Patch {
        name: "reads compact the log during a transfer",
        file: TRANSPORT,
        right: "!self.outgoing.is_empty() && now < self.busy_until",
        wrong: "false && now < self.busy_until",
    },
    Patch {
        name: "a busy leader never hands the lead back",
        file: "src/full_node/ordered/voter/turn.rs",
        right: "self.hand_back.update(now, timeout, replica);",
        wrong: "let _ = timeout;",
    },
    Patch {
        name: "a new leader sends its whole log to voters that have not voted",
        file: "src/full_node/consensus/election.rs",
        right: "&& may_lack_much {",
        wrong: "&& may_lack_much && false {",
    },
    Patch {
        name: "a command waits for the long timer of a watch",
        file: "src/full_node/ordered/voter/timer.rs",
        right: "*expires_at = (now + time).min(*expires_at);",
        wrong: "let _ = expires_at;",
    },
    Patch {
        name: "answers from before an outage count towards a pre-vote",
        file: PREVOTE,
        right: "Duration::from_millis(3500)",
        wrong: "Duration::from_secs(3500)",
    },
    Patch {
        name: "timeouts repeat commands that have been delivered",
        file: "src/full_node/ordered/voter/timer.rs",
        right: "self.echo_until = now + ECHO_TIME;",
        wrong: "self.echo_until = now - ECHO_TIME;",
    },
    Patch {
        name: "all registers share one hash",
        file: "src/full_node/item/verbatim.rs",
        right: "words.fold(0, |hash, word| mix(hash ^ word))",
        wrong: "words.fold(0, |hash, word| mix(hash ^ word)) << 16",
    },
    Patch {
        name: "a receipt without any part pins the route",
        file: TRANSPORT,
        right: "if has_progressed {",
        wrong: "if has_progressed || true {",
    },
    Patch {
        name: "commands for a leader without a log delay its replacement",
        file: TRANSPORT,
        right: "|| transfers::has_commands::<M>(&packet.letter) {",
        wrong: "|| transfers::has_commands::<M>(&packet.letter) && false {",
    },
];

/// Bugs that need a message to arrive at an awkward moment.
pub const RACES: &[Patch] = &[
    Patch {
        name: "a new disk takes the founding entry of its predecessor",
        file: "src/full_node/node/segments.rs",
        right: "if self.has_unchecked_items(message) {",
        wrong: "if self.has_unchecked_items(message) && self.cluster().is_some() {",
    },
    Patch {
        name: "a missed probe leaves a timer in the past",
        file: "src/full_node/gossip/detector/yardstick.rs",
        right: "            self.probe_at = now + PAUSE;",
        wrong: "            self.probe_at = self.probe_at.min(now + PAUSE);",
    },
];

/// Bugs that torture runs expose too rarely to rely on, so each has a test of its own.
pub const LIVELOCKS: &[Patch] = &[
    Patch {
        name: "a voter without its memory counts its own pre-vote",
        file: PREVOTE,
        right: "replica.is_admitted().then_some(self.own)",
        wrong: "(replica.is_admitted() || true).then_some(self.own)",
    },
    Patch {
        name: "a transfer of commands carries a stale ack",
        file: TRANSFERS,
        right: "*end = stored;",
        wrong: "*end = stored.min(*end);",
    },
    Patch {
        name: "a change of clusters leaves a timer in the past",
        file: "src/full_node/node/cluster.rs",
        right: "                self.run_workload(now);\n",
        wrong: "",
    },
    Patch {
        name: "handing back the lead repeats large entries",
        file: "src/full_node/consensus/election.rs",
        right: " && !self.is_long(self.durable.commit)",
        wrong: "",
    },
    Patch {
        name: "a request that expires at the last instant gets no error",
        file: "src/full_node/ordered/requests.rs",
        right: "effects.now <= request.created + self.patience",
        wrong: "effects.now < request.created + self.patience",
    },
];
