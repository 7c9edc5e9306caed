//! Mutants of JSON values: which are equal, how a set keeps them, and which write wins.

use crate::patched::Patch;

pub const VALUES: &[Patch] = &[
    Patch {
        name: "two spellings of a JSON value count twice",
        file: "src/full_node/workload/json_set/mod.rs",
        right: "&other.to_canonical()",
        wrong: "other",
    },
    Patch {
        name: "a snapshot omits the JSON values",
        file: "src/full_node/workload/json_set/mod.rs",
        right: "self.others().iter().cloned()",
        wrong: "self.others().iter().take(0).cloned()",
    },
    Patch {
        name: "a digest omits the JSON values",
        file: "src/full_node/workload/json_set/mod.rs",
        right: "others: self.others.digest(),",
        wrong: "others: self.others.digest().filter(|_| false),",
    },
    Patch {
        name: "an empty neighbour gets no JSON values",
        file: "src/full_node/workload/json_set/others.rs",
        right: "is_none_or(",
        wrong: "is_some_and(",
    },
    Patch {
        name: "two spellings of a key are two keys",
        file: "src/full_node/item/spelling.rs",
        right: "if equality == Equality::Text {",
        wrong: "if true {",
    },
    Patch {
        name: "a cas compares its values as text",
        file: "src/full_node/workload/lin_kv.rs",
        right: "!equality.is_equal(value, from)",
        wrong: "value != from",
    },
    Patch {
        name: "an old command is replayed by value",
        file: "src/full_node/workload/service/item.rs",
        right: "_ => Equality::Text,",
        wrong: "_ => Equality::Value,",
    },
    Patch {
        name: "one old key hides an equal one",
        file: "src/full_node/item/spelling.rs",
        right: "[key, &canonical]",
        wrong: "[&canonical]",
    },
    Patch {
        name: "the network may respell a key",
        file: "src/full_node/item/spelling.rs",
        right: "contents.is_ok_and(may_have_other_spellings)",
        wrong: "contents.is_err()",
    },
    Patch {
        name: "a write's timestamp ignores the wall clock",
        file: "src/full_node/workload/txn.rs",
        right: "wall_clock.max(self.clock + 1)",
        wrong: "self.clock + 1",
    },
    Patch {
        name: "a write's wall clock stands still at the start",
        file: "src/full_node/workload/txn.rs",
        right: "self.epoch.saturating_add(effects.now.as_micros())",
        wrong: "self.epoch",
    },
    Patch {
        name: "a write's timestamp ignores those seen",
        file: "src/full_node/workload/txn.rs",
        right: "wall_clock.max(self.clock + 1)",
        wrong: "wall_clock",
    },
];
