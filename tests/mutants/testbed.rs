//! Bugs in `flood` and in the testbed.

use crate::patched::Patch;

/// Mutants of `flood` and of the checker. The testbed's tests must catch them.
pub const TESTBED: &[Patch] = &[
    Patch {
        name: "flood: values go back to their sender",
        file: "src/flood.rs",
        right: "self.neighbours.iter().filter(|name| *name != sender)",
        wrong: "self.neighbours.iter().filter(|_| !sender.is_empty())",
    },
    Patch {
        name: "the latency ends with the last read that shows the value",
        file: "src/testbed/workloads/broadcast/element.rs",
        right: "Fate::Stable => self.last_absent.map(|read| read.begun),",
        wrong: "Fate::Stable => self.last_present,",
    },
];
