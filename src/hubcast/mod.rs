//! The full node. Its modules are re-exported at the crate root, as in `hubcast::gossip`.
//!
//! `main.rs` and `disk.rs` form the node's binary, which uses the library like any other program.

pub mod cluster;
pub mod config;
pub mod consensus;
mod deprecated;
pub mod event;
pub mod gossip;
pub mod item;
pub mod journal;
pub mod limits;
pub mod link;
#[cfg(test)]
mod model_checker;
pub mod node;
pub mod ordered;
pub mod os;
pub mod workload;
