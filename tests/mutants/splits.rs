//! Mutants that make a split dearer, or the recovery from one slower.

use crate::patched::Patch;

pub const SPLITS: &[Patch] = &[
    Patch {
        name: "split: every member probes all it can",
        file: "src/full_node/gossip/search/mod.rs",
        right: ".clamp(MIN_PROBES, MAX_PROBES)",
        wrong: ".max(MAX_PROBES)",
    },
    Patch {
        name: "split: every probe leaves a link behind",
        file: "src/full_node/gossip/neighbours.rs",
        right: "if neighbour.is_unused(now) {",
        wrong: "if neighbour.is_unused(now) && false {",
    },
    Patch {
        name: "split: nobody waits for a witness",
        file: "src/full_node/gossip/search/stages.rs",
        right: "if has_witness &&",
        wrong: "if false && has_witness &&",
    },
    Patch {
        name: "split: a backup hub is not watched",
        file: "src/full_node/gossip/detector/mod.rs",
        right: "self.above = above;",
        wrong: "self.above = above.filter(|above| *above == PARENT);",
    },
    Patch {
        name: "split: adopted nodes are still searched for",
        file: "src/full_node/gossip/backup_hub/scope.rs",
        right: "&& !is_adopted[position]",
        wrong: "",
    },
    Patch {
        name: "split: jitter counts twice",
        file: "src/full_node/link/round_trip.rs",
        right: ".max(self.expected_variation)",
        wrong: " + self.expected_variation",
    },
    Patch {
        name: "split: a restart passes for jitter",
        file: "src/full_node/gossip/detector/pulse.rs",
        right: "self.change_sender();",
        wrong: "self.uncounted = 0;",
    },
    Patch {
        name: "split: an abandoned ping stays routine",
        file: "src/full_node/link/prober.rs",
        right: "self.is_watch_ping = false;\n        self.asked_at = None;\n        self.watch_at",
        wrong: "self.asked_at = None;\n        self.watch_at",
    },
    Patch {
        name: "split: every flap causes a failover",
        file: "src/full_node/gossip/detector/mod.rs",
        right: "self.flapping_until = now + FLAP_PAUSE;",
        wrong: "",
    },
    Patch {
        name: "split: a dead leaf sets the pace",
        file: "src/full_node/gossip/batches.rs",
        right: "!is_gone(now, n)",
        wrong: "n.kind.is_open()",
    },
    Patch {
        name: "split: a resolved conflict lasts until the next census",
        file: "src/full_node/cluster/census.rs",
        right: "self.outbox.entry(node).or_default().asks = Some(start);",
        wrong: "let _ = (node, start);",
    },
    Patch {
        name: "split: jitter passes for congestion",
        file: "src/full_node/link/window.rs",
        right: "self.min_bytes = REORDERING_BYTES;",
        wrong: "",
    },
    Patch {
        name: "split: only outgoing flights show reordering",
        file: "src/full_node/link/retransmission.rs",
        right: "is_reordered || self.incoming.has_gaps()",
        wrong: "is_reordered",
    },
    Patch {
        name: "split: rounding passes for jitter",
        file: "src/full_node/gossip/schedule/children_schedule.rs",
        right: ".filter(|network| !network.is_steady())",
        wrong: "",
    },
    Patch {
        name: "split: a probe from the root's group is not followed up",
        file: "src/full_node/gossip/backup_hub/receive.rs",
        right: "(is_offer || is_way_out)",
        wrong: "(is_offer || is_way_out && false)",
    },
    Patch {
        name: "split: an idle cluster still counts as busy",
        file: "src/full_node/gossip/detector/pulse.rs",
        right: " && now - self.measured_at < LOAD_LIFETIME",
        wrong: "",
    },
];

/// The torture test must not excuse this as the time that a long route takes.
pub const CHAINS: &[Patch] = &[Patch {
    name: "split: the search stops after a minute",
    file: "src/full_node/gossip/search/mod.rs",
    right: "if neighbours[index].kind.is_open() {\n        return false;",
    wrong: "if neighbours[index].kind.is_open() || now.as_micros() > 60_000_000 { return false;",
}];
