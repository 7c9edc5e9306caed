//! Bugs that mistake a stall for a slow network, or the reverse.

use crate::patched::Patch;

pub const STALLS: &[Patch] = &[
    Patch {
        name: "the hub forgets its fastest trip",
        file: "src/full_node/gossip/receive.rs",
        right: "self.batches.handle_sample(trip);",
        wrong: "self.batches.handle_sample(trip.max(self.target * 2));",
    },
    Patch {
        name: "the wait for a slot ignores the fastest trip",
        file: "src/full_node/gossip/schedule/children_schedule.rs",
        right: "network.smoothed.max(self.fastest_trip.unwrap_or_default())",
        wrong: "network.smoothed",
    },
    Patch {
        name: "the fastest trip counts although the network has slowed",
        file: "src/full_node/gossip/schedule/network.rs",
        right: "floor.max(trip.floor())",
        wrong: "floor.min(trip.floor())",
    },
    Patch {
        name: "one slow sample outweighs the fastest trip",
        file: "src/full_node/link/round_trip.rs",
        right: "if self.samples < SMOOTHED_SAMPLES {",
        wrong: "if self.samples < 1 {",
    },
    Patch {
        name: "a burst of slow samples outweighs the fastest trip",
        file: "src/full_node/link/round_trip.rs",
        right: "self.smoothed.saturating_sub(self.variation())",
        wrong: "self.smoothed",
    },
    Patch {
        name: "one slow first sample counts as seconds of jitter",
        file: "src/full_node/link/round_trip.rs",
        right: "self.samples == 1 && is_outlier",
        wrong: "self.samples == 0 && is_outlier",
    },
];
