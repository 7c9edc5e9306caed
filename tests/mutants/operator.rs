//! Bugs that only show when disks are replaced, the node list changes, or a voter is far away.

use crate::patched::Patch;

pub const OPERATOR: &[Patch] = &[
    Patch {
        name: "a blank voter counts after hearing the cluster's ID",
        file: "src/full_node/ordered/voter/turn.rs",
        right: "if self.cluster().is_some() {",
        wrong: "if self.cluster().is_some() && false {",
    },
    Patch {
        name: "a blank voter counts beside a log that has no ID",
        file: "src/full_node/ordered/voter/packets.rs",
        right: "packet.letter.commit() > 0",
        wrong: "packet.letter.commit() == u64::MAX",
    },
    Patch {
        name: "only a bare majority gets the founding entry",
        file: "src/full_node/consensus/turn.rs",
        right: "if self.awaits_founding() {\n            // A voter that misses",
        wrong: "if false {\n            // A voter that misses",
    },
    Patch {
        name: "a voter joins the terms of another node list",
        file: "src/full_node/consensus/receive.rs",
        right: "if self.is_from_other_list(&message) {",
        wrong: "if self.is_from_other_list(&message) && false {",
    },
    Patch {
        name: "a new voter accepts appends from another node list",
        file: "src/full_node/consensus/configuration.rs",
        right: "voters_in_term(message.term).or(listed)",
        wrong: "voters_in_term(message.term).and(listed)",
    },
    Patch {
        name: "a shrink forgets incarnations that the log admits",
        file: "src/full_node/consensus/start.rs",
        right: "replica.update_incarnation(voter, incarnation);",
        wrong: "replica.update_incarnation(voter, incarnation.min(0));",
    },
    Patch {
        name: "an old term's leader comes from the new node list",
        file: "src/full_node/consensus/memory.rs",
        right: "match (log_term % voters as u64) as usize {",
        wrong: "match self.leader_of(log_term) {",
    },
    Patch {
        name: "an old leader disowns terms from after a resize",
        file: "src/full_node/consensus/memory.rs",
        right: "|listed| listed == voters",
        wrong: "|listed| listed > 0",
    },
    Patch {
        name: "the leader ignores commands from a distant voter",
        file: "src/full_node/consensus/replication.rs",
        right: "if self.is_log_full() {",
        wrong: "if commit < self.durable.log.first() || self.is_log_full() {",
    },
    Patch {
        name: "a kafka voter is admitted without its messages",
        file: "src/full_node/workload/log/gaps.rs",
        right: "set_caught_up(now, self.gaps.keys.is_empty())",
        wrong: "set_caught_up(now, true)",
    },
    Patch {
        name: "the leader admits a voter that has not asked",
        file: "src/full_node/consensus/mod.rs",
        right: "is_allowed && !self.durable.is_admitted(voter)",
        wrong: "!self.durable.is_admitted(voter)",
    },
    Patch {
        name: "lost messages leave a gap forever",
        file: "src/full_node/workload/log/gaps.rs",
        right: "agreeing >= other_voters",
        wrong: "agreeing > other_voters",
    },
    Patch {
        name: "a majority declares messages lost",
        file: "src/full_node/workload/log/gaps.rs",
        right: "agreeing >= other_voters",
        wrong: "agreeing >= other_voters / 2",
    },
    Patch {
        name: "polls return tombstones",
        file: "src/full_node/workload/log/mod.rs",
        right: "*origin != TOMBSTONE",
        wrong: "*origin != TOMBSTONE || true",
    },
    Patch {
        name: "the repair for format 3 applies to every format",
        file: "src/full_node/journal/reader.rs",
        right: "if self.may_be_format_3",
        wrong: "if (self.may_be_format_3 || true)",
    },
    Patch {
        name: "committed entries are discarded without a copy",
        file: "src/full_node/node/voter_log.rs",
        right: "log.discarded = Some(before.commit);",
        wrong: "log.discarded = None;",
    },
    Patch {
        name: "resize: a blocked shrink is not logged",
        file: "src/full_node/node/voter_log.rs",
        right: "&& !was_blocked",
        wrong: "&& was_blocked",
    },
    Patch {
        name: "resize: a lost log takes its configuration with it",
        file: "src/full_node/consensus/start.rs",
        right: "replica.records = replica.durable.records().into();",
        wrong: "",
    },
];

/// Bugs that the random runs with changes of the node list must find by themselves.
pub const RESIZES: &[Patch] = &[
    Patch {
        name: "resize: a lost disk speaks for a removed voter",
        file: "src/full_node/consensus/configuration.rs",
        right: "find_undecided(configurations, replies.clone()).is_none()",
        wrong: "configurations.iter().all(|former| min_voters(*former) <= current)",
    },
    Patch {
        name: "resize: replay drops an added voter's admission",
        file: "src/full_node/consensus/durable.rs",
        right: "is_new && voter < MAX_VOTERS",
        wrong: "is_new && voter < admitted.len()",
    },
    Patch {
        name: "resize: a removed voter loses its admission",
        file: "src/full_node/consensus/log.rs",
        right: "voters.max(used)",
        wrong: "voters.max(used).min(voters)",
    },
];

/// Bugs in the order in which the node's process stores records and logs notices.
pub const NOTICES: &[Patch] = &[
    Patch {
        name: "notices: one is logged before its records are stored",
        file: "src/full_node/bin/main.rs",
        right: "self.notices.push(line);",
        wrong: "self.log.push(&line);",
    },
    Patch {
        name: "notices: one waits for the next message",
        file: "src/full_node/bin/main.rs",
        right: " && self.notices.is_empty();",
        wrong: ";",
    },
];
