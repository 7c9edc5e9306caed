//! Bugs that let two clusters mix, or make a node discard a journal it should keep.

use crate::patched::Patch;

const CENSUS: &str = "src/full_node/cluster/census.rs";
const NODE: &str = "src/full_node/node/cluster.rs";
const ROLL_CALL: &str = "src/full_node/cluster/roll_call.rs";
const JOIN: &str = "src/full_node/ordered/voter/join.rs";
const FOUNDING: &str = "src/full_node/consensus/founding.rs";

pub const CLUSTERS: &[Patch] = &[
    Patch {
        name: "a cluster is founded without its last voter",
        file: ROLL_CALL,
        right: "self.agreed.len() == self.epochs.len()",
        wrong: "self.agreed.len() + 1 >= self.epochs.len()",
    },
    Patch {
        name: "an old greeting counts in a roll call",
        file: ROLL_CALL,
        right: "} else if self.is_own_roll(roll) {",
        wrong: "} else if !roll.is_empty() {",
    },
    Patch {
        name: "a process vouches for two rolls",
        file: ROLL_CALL,
        right: "if !self.is_complete() {",
        wrong: "if true {",
    },
    Patch {
        name: "a latecomer counts as a founder",
        file: JOIN,
        right: "Some(Standing::Latecomer) => self.start(self.node.epoch),",
        wrong: "Some(Standing::Latecomer) => self.start(0),",
    },
    Patch {
        name: "founders accept the entries of earlier founders",
        file: JOIN,
        right: "epoch < *first",
        wrong: "epoch < *first && false",
    },
    Patch {
        name: "a voter accepts requests for ever while another is absent",
        file: JOIN,
        right: "now >= at + PATIENCE",
        wrong: "now >= at + PATIENCE * 1000",
    },
    Patch {
        name: "roll call: a voter greets at init",
        file: JOIN,
        right: "GREETING_DELAY: Duration = Duration::from_secs(1)",
        wrong: "GREETING_DELAY: Duration = Duration::ZERO",
    },
    Patch {
        name: "roll call: a request waits for the first greeting",
        file: JOIN,
        right: "self.has_contact || !self.waiting.is_empty()",
        wrong: "self.has_contact",
    },
    Patch {
        name: "roll call: a greeting prompts no other",
        file: JOIN,
        right: "self.has_contact || !self.waiting.is_empty()",
        wrong: "!self.waiting.is_empty()",
    },
    Patch {
        name: "roll call: greetings never back off",
        file: JOIN,
        right: "MAX_RETRY_DELAY: Duration = Duration::from_secs(5)",
        wrong: "MAX_RETRY_DELAY: Duration = RETRY_DELAY",
    },
    Patch {
        name: "init_ok does not wait for the roll call",
        file: "src/full_node/node/init.rs",
        right: "self.status().is_some()",
        wrong: "true",
    },
    Patch {
        name: "the first of two voters commits alone without a journal",
        file: "src/full_node/consensus/replication.rs",
        right: "self.has_disk && peer.contact",
        wrong: "peer.contact",
    },
    Patch {
        name: "clusters without journals stay split",
        file: CENSUS,
        right: "self.breaks_ties && ",
        wrong: "self.breaks_ties && false && ",
    },
    Patch {
        name: "a voter without a vote breaks a tie",
        file: CENSUS,
        right: "min_by_key(|claim| !claim.has_vote)",
        wrong: "min_by_key(|_| 0)",
    },
    Patch {
        name: "a message from another cluster is handled",
        file: NODE,
        right: "&& self.cluster() != Some(id)",
        wrong: "&& self.cluster() != Some(id) && false",
    },
    Patch {
        name: "the journal does not store the cluster ID",
        file: NODE,
        right: "journal::write_cluster(&mut self.core.records, &self.core.workload);",
        wrong: "journal::write_cluster(&mut Vec::new(), &self.core.workload);",
    },
    Patch {
        name: "a node serves clients during a conflict",
        file: "src/full_node/node/dispatch.rs",
        right: "self.reject_in_conflict()?;",
        wrong: "let _ = self.reject_in_conflict();",
    },
    Patch {
        name: "a stale journal is overwritten",
        file: "src/full_node/journal/mod.rs",
        right: "self.keep_copy(label)?;",
        wrong: "format!(\"journal.{label}\");",
    },
    Patch {
        name: "a majority of any one node list decides",
        file: CENSUS,
        right: "lists.all(|voters| has_majority(*id, *voters))",
        wrong: "lists.any(|voters| has_majority(*id, *voters))",
    },
    Patch {
        name: "a voter without its memory counts in a census",
        file: CENSUS,
        right: ".filter(|(_, claim)| claim.has_vote)",
        wrong: ".filter(|(_, claim)| claim.has_vote || true)",
    },
    Patch {
        name: "answers from an earlier round count in a census",
        file: CENSUS,
        right: "conflict.replies.clear();",
        wrong: "",
    },
    Patch {
        name: "commands commit together with the founding entry",
        file: FOUNDING,
        right: "matches!(self.founding, Founding::Proposing(_))",
        wrong: "false",
    },
    Patch {
        name: "a new leader proposes a second cluster ID",
        file: FOUNDING,
        right: "entry.cluster().is_none()",
        wrong: "entry.cluster() != Some(id)",
    },
    Patch {
        name: "a voter keeps a log with another cluster ID",
        file: FOUNDING,
        right: "if self.is_dead(self.durable.uncommitted()) {",
        wrong: "if self.is_dead(self.durable.uncommitted()) && false {",
    },
    Patch {
        name: "a voter accepts a log with another cluster ID",
        file: "src/full_node/consensus/receive.rs",
        right: "if self.is_dead(message.body.entries().iter()) {",
        wrong: "if self.is_dead(message.body.entries().iter()) && false {",
    },
    Patch {
        name: "incarnations from another cluster are believed",
        file: FOUNDING,
        right: "if !self.has_history() {",
        wrong: "if !self.has_history() && false {",
    },
    Patch {
        name: "a late reply starts another census",
        file: CENSUS,
        right: "if claim.id != own && !is_late {",
        wrong: "if claim.id != own && (!is_late || true) {",
    },
];
