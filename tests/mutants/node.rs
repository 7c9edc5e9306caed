//! Mutants of the check of a peer's options, of unique IDs, and of `echo`.

use crate::patched::Patch;

pub const NODE: &[Patch] = &[
    Patch {
        name: "nodes with different workloads accept each other",
        file: "src/full_node/node/options.rs",
        right: "(self.workload, hubs.clamp(1, nodes))",
        wrong: "(Name::Echo, hubs.clamp(1, nodes))",
    },
    Patch {
        name: "nodes with different hubs accept each other",
        file: "src/full_node/node/options.rs",
        right: "(self.workload, hubs.clamp(1, nodes))",
        wrong: "(self.workload, hubs.clamp(1, 1))",
    },
    Patch {
        name: "a restarted node does not state its options",
        file: "src/full_node/node/options.rs",
        right: "self.unchecked.contains_key(peer)",
        wrong: "self.unchecked.contains_key(peer) && false",
    },
    Patch {
        name: "a restarted node merges its predecessor's items",
        file: "src/full_node/node/segments.rs",
        right: "segment.items.clear();",
        wrong: "segment.items.shrink_to_fit();",
    },
    Patch {
        name: "the deltas of a g-set pass for those of broadcast",
        file: "src/full_node/node/options.rs",
        right: "options.is_set() && !segment.items.is_empty()",
        wrong: "options.is_set() && false",
    },
    Patch {
        name: "ids lack the nonce",
        file: "src/full_node/workload/unique_ids.rs",
        right: "self.nonce = nonce;",
        wrong: "self.nonce = nonce.min(0);",
    },
    Patch {
        name: "an echo before init is rejected",
        file: "src/full_node/node/dispatch.rs",
        right: r#"if kind == "echo" =>"#,
        wrong: r#"if kind == "echo" && false =>"#,
    },
];
