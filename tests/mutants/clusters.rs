//! Bugs that let two clusters mix, or make a node discard a journal it should keep.

use crate::patched::Patch;

const CENSUS: &str = "src/hubcast/cluster/census.rs";
const NODE: &str = "src/hubcast/node/cluster.rs";
const FOUNDING: &str = "src/hubcast/consensus/founding.rs";

pub const CLUSTERS: &[Patch] = &[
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
        file: "src/hubcast/node/dispatch.rs",
        right: "self.reject_in_conflict()?;",
        wrong: "let _ = self.reject_in_conflict();",
    },
    Patch {
        name: "a stale journal is overwritten",
        file: "src/hubcast/journal/mod.rs",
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
        file: "src/hubcast/consensus/receive.rs",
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
