//! Mutants of the failover with large values and large sets.

use crate::patched::Patch;

pub const LARGE: &[Patch] = &[
    Patch {
        name: "the search waits for the end of the grace period",
        file: "src/full_node/link/retransmission.rs",
        right: "is_in_grace && self.congested_until <= now",
        wrong: "is_in_grace && self.congested_until <= now && false",
    },
    Patch {
        name: "slow links: a neighbour that can send never stalls",
        file: "src/full_node/link/receive.rs",
        right: "self.track_announcement_reply(segment);",
        wrong: "self.track_announcement_reply(segment);
            if self.busy_until(now) > now { self.allow_ack_delay(now) }",
    },
    Patch {
        name: "slow links: the sender defers nothing",
        file: "src/full_node/link/announcement.rs",
        right: "sending_until.max(",
        wrong: "sending_until.filter(|_| false).max(",
    },
    Patch {
        name: "slow links: the receiver defers nothing",
        file: "src/full_node/link/announcement.rs",
        right: ".max(self.announced_until(now));",
        wrong: ";",
    },
    Patch {
        name: "slow links: any segment replies to an announcement",
        file: "src/full_node/link/announcement.rs",
        right: "if is_reply && transfer_time",
        wrong: "if (is_reply || true) && transfer_time",
    },
    Patch {
        name: "slow links: a stall defers nothing",
        file: "src/full_node/gossip/backup_hub/deferrals.rs",
        right: "neighbour.link.is_stalled() || ",
        wrong: "",
    },
    Patch {
        name: "slow links: a deferral ends while the item is passed on",
        file: "src/full_node/gossip/backup_hub/deferrals.rs",
        right: " || !neighbour.contact.reach.deferral.is_zero()",
        wrong: "",
    },
    Patch {
        name: "slow links: the nodes below ignore a deferral",
        file: "src/full_node/gossip/backup_hub/deferrals.rs",
        right: "self.by_link.push((index, neighbour.contact.defer_until()));",
        wrong: "",
    },
    Patch {
        name: "slow links: a suspect is not asked to defer",
        file: "src/full_node/gossip/backup_hub/deferrals.rs",
        right: "if neighbour.link.is_suspect() {",
        wrong: "if neighbour.link.is_suspect() && false {",
    },
    Patch {
        name: "slow links: a backup hub ignores a deferral",
        file: "src/full_node/gossip/backup_hub/receive.rs",
        right: "if neighbour.kind.is_needed_by_peer() {",
        wrong: "if false {",
    },
    Patch {
        name: "slow links: deferred items are never sent",
        file: "src/full_node/link/deferral.rs",
        right: "self.outgoing.extend_backlog(deferral.items);",
        wrong: "drop(deferral);",
    },
    Patch {
        name: "slow digests: a hash gets no grace period",
        file: "src/full_node/gossip/transmit.rs",
        right: "link.record_digest(bytes);",
        wrong: "link.record_digest(bytes * usize::from(!form.is_hash));",
    },
    Patch {
        name: "slow digests: a new link waits only for a round trip",
        file: "src/full_node/gossip/transmit.rs",
        right: "self.neighbours[index].link.allow_ack_delay(self.now);",
        wrong: "",
    },
    Patch {
        name: "slow digests: each is computed afresh",
        file: "src/full_node/node/segments.rs",
        right: "self.own_digest.get_or_insert_with(compute)",
        wrong: "self.own_digest.insert(compute())",
    },
    Patch {
        name: "slow digests: one outlasts a neighbour's item",
        file: "src/full_node/node/segments.rs",
        right: "self.own_digest = None;",
        wrong: "",
    },
    Patch {
        name: "a stalled backup link is closed",
        file: "src/full_node/gossip/backup_hub/links.rs",
        right: "&& !neighbour.contact.may_be_slow",
        wrong: "",
    },
    Patch {
        name: "a stalled backup link is no longer needed",
        file: "src/full_node/gossip/backup_hub/links.rs",
        right: "kind.is_needed() && !contact.may_be_slow",
        wrong: "kind.is_needed()",
    },
    Patch {
        name: "a stalled backup hub is not replaced",
        file: "src/full_node/gossip/backup_hub/choice.rs",
        right: "is_earlier && is_replying &&",
        wrong: "is_earlier &&",
    },
    Patch {
        name: "a stalled bridge is not replaced",
        file: "src/full_node/gossip/backup_hub/choice.rs",
        right: "if neighbour.contact.unreachable_since.is_some() {",
        wrong: "if false {",
    },
    Patch {
        name: "a slow backup link gives way to its stand-in",
        file: "src/full_node/gossip/neighbours.rs",
        right: "contact.has_stalled |= may_be_slow;",
        wrong: "",
    },
    Patch {
        name: "a large digest is sent unasked",
        file: "src/full_node/link/comparison.rs",
        right: "is_hash: !is_owed &&",
        wrong: "is_hash: false && !is_owed &&",
    },
    Patch {
        name: "any hash passes for a match",
        file: "src/full_node/node/segments.rs",
        right: "if own.hash != hash {",
        wrong: "if own.hash != hash && false {",
    },
    Patch {
        name: "a request for the whole digest is ignored",
        file: "src/full_node/link/comparison.rs",
        right: "self.comparison.owes_whole_digest = true;",
        wrong: "",
    },
    Patch {
        name: "the first hash that differs brings the whole digest",
        file: "src/full_node/link/comparison.rs",
        right: "const MAX_MISMATCHES: u8 = 3;",
        wrong: "const MAX_MISMATCHES: u8 = 1;",
    },
    Patch {
        name: "recent items wait for the comparison",
        file: "src/full_node/link/comparison.rs",
        right: "recent.for_each(|item| self.outgoing.push(item));",
        wrong: "drop(recent);",
    },
    Patch {
        name: "a hash overtakes the recent items",
        file: "src/full_node/link/transmit.rs",
        right: "if self.is_comparing()",
        wrong: "if self.is_comparing() && false",
    },
];
