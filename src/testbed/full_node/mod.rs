//! The parts of the testbed that look inside the full node. The rest of the testbed uses only
//! `src/common/`, apart from the four files that `src/testbed/tests/layers.rs` names.
//!
//! | module | content |
//! |---|---|
//! | [`torture`] | short runs with random faults, which check the nodes' internal state |
//! | [`narrator`] | describes a story's run, event by event |
//! | [`bench`](mod@bench) | the `bench` command |
//! | [`simulation`] | makes a cluster the [host](crate::nodes::Host) of a run |
//! | [`cluster`] | the nodes in memory, with a [`disk`] that can crash |

pub mod bench;
pub mod cluster;
mod disk;
pub mod narrator;
pub mod simulation;
pub mod torture;
