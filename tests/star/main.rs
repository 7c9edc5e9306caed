//! The star's tests. They need only std and the star.
//!
//! | file | what it tests |
//! |---|---|
//! | `protocol.rs` | `star.rs` and `star/link.rs`: one node, in timelines of messages. Start here. |
//! | `cluster.rs` | the star's promises, with several nodes on a faulty network |
//! | `message.rs` | `star/message.rs`: requests, replies, errors and values |
//! | `json.rs` | `star/json.rs`: the parser and the writer |
//! | `stdio.rs` | `star/stdio.rs` and `main`: the real process, over sockets |
//!
//! `cluster.rs` draws its runs as stories (`story.rs`), which `simulator.rs` plays and `shrink.rs`
//! shortens if they fail.

#[path = "../../src/star.rs"]
#[allow(unused)] // No test calls `main`.
mod star;
// This lets `crate::message` resolve, as it does in the real program.
use star::*;

mod grammar;
mod shrink;
mod simulator;
mod story;
mod timeline;
mod wire;

// In a module of their own, these can have the names of the star's modules.
#[path = "."]
mod tests {
    mod cluster;
    mod json;
    mod message;
    mod protocol;
    mod stdio;
}
