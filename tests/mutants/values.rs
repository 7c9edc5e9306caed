//! Mutants of the set of JSON values.

use crate::patched::Patch;

pub const VALUES: &[Patch] = &[
    Patch {
        name: "two spellings of a JSON value count twice",
        file: "src/hubcast/workload/json_set/mod.rs",
        right: "&other.to_canonical()",
        wrong: "other",
    },
    Patch {
        name: "a snapshot omits the JSON values",
        file: "src/hubcast/workload/json_set/mod.rs",
        right: "self.others().iter().cloned()",
        wrong: "self.others().iter().take(0).cloned()",
    },
    Patch {
        name: "a digest omits the JSON values",
        file: "src/hubcast/workload/json_set/mod.rs",
        right: "others: self.others.digest(),",
        wrong: "others: self.others.digest().filter(|_| false),",
    },
    Patch {
        name: "an empty neighbour gets no JSON values",
        file: "src/hubcast/workload/json_set/others.rs",
        right: "is_none_or(",
        wrong: "is_some_and(",
    },
];
