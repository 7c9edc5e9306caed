//! Mutants of the failover with large values and large sets.

use crate::patched::Patch;

pub const LARGE: &[Patch] = &[
    Patch {
        name: "the search waits for the end of the grace period",
        file: "src/hubcast/link/retransmission.rs",
        right: "is_in_grace && !self.is_silence_expected(now)",
        wrong: "is_in_grace && !self.is_silence_expected(now) && false",
    },
    Patch {
        name: "an announced value is fetched from a backup hub too",
        file: "src/hubcast/link/retransmission.rs",
        right: "(is_announced && can_wait)",
        wrong: "(is_announced && can_wait && false)",
    },
    Patch {
        name: "an announcement holds up the receiver's items",
        file: "src/hubcast/link/retransmission.rs",
        right: "self.unacked() == 0 && !self.is_fault_reported",
        wrong: "!self.is_fault_reported",
    },
    Patch {
        name: "an announcement outweighs a reported fault",
        file: "src/hubcast/link/retransmission.rs",
        right: "self.is_fault_reported = true;",
        wrong: "",
    },
    Patch {
        name: "a stalled backup link is closed",
        file: "src/hubcast/gossip/backup_hub/links.rs",
        right: "&& !neighbour.contact.may_be_slow",
        wrong: "",
    },
    Patch {
        name: "a stalled backup link is no longer needed",
        file: "src/hubcast/gossip/backup_hub/links.rs",
        right: "kind.is_needed() && !contact.may_be_slow",
        wrong: "kind.is_needed()",
    },
    Patch {
        name: "a stalled backup hub is not replaced",
        file: "src/hubcast/gossip/backup_hub/choice.rs",
        right: "is_earlier && is_replying &&",
        wrong: "is_earlier &&",
    },
    Patch {
        name: "a stalled bridge is not replaced",
        file: "src/hubcast/gossip/backup_hub/choice.rs",
        right: "if neighbour.contact.unreachable_since.is_some() {",
        wrong: "if false {",
    },
    Patch {
        name: "a slow backup link gives way to its stand-in",
        file: "src/hubcast/gossip/neighbours.rs",
        right: "contact.has_stalled |= may_be_slow;",
        wrong: "",
    },
    Patch {
        name: "a large digest is sent unasked",
        file: "src/hubcast/link/comparison.rs",
        right: "is_hash: !is_owed &&",
        wrong: "is_hash: false && !is_owed &&",
    },
    Patch {
        name: "any hash passes for a match",
        file: "src/hubcast/node/digests.rs",
        right: "(DigestHash::of(&own.text()) == hash)",
        wrong: "(DigestHash::of(&own.text()) == hash || true)",
    },
    Patch {
        name: "a request for the whole digest is ignored",
        file: "src/hubcast/link/comparison.rs",
        right: "self.comparison.owes_whole_digest = true;",
        wrong: "",
    },
    Patch {
        name: "the first hash that differs brings the whole digest",
        file: "src/hubcast/link/comparison.rs",
        right: "const MAX_MISMATCHES: u8 = 3;",
        wrong: "const MAX_MISMATCHES: u8 = 1;",
    },
    Patch {
        name: "recent items wait for the comparison",
        file: "src/hubcast/link/comparison.rs",
        right: "recent.for_each(|item| self.outgoing.push(item));",
        wrong: "drop(recent);",
    },
    Patch {
        name: "a hash overtakes the recent items",
        file: "src/hubcast/link/transmit.rs",
        right: "if self.is_comparing()",
        wrong: "if self.is_comparing() && false",
    },
];
