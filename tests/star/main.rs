//! The star's tests. They need only std and the star.
//!
//! | file | what it tests |
//! |---|---|
//! | `protocol.rs` | `star.rs` and `star/link.rs`: one node, in timelines of messages. Start here. |
//! | `restart.rs` | `star/restart.rs`: more timelines, for hellos and starting over |
//! | `cluster.rs` | the star's promises, with several nodes on a faulty network |
//! | `message.rs` | `star/message.rs`: requests, replies, errors and values |
//! | `json.rs` | `star/json.rs`: the parser and the writer |
//! | `stdio.rs` | `star/stdio.rs` and `main`: the real process, over sockets |
//!
//! The other files support them:
//!
//! | file | what it has |
//! |---|---|
//! | `timeline.rs` | one star on a simulated clock |
//! | `wire.rs` | messages as typed values |
//! | `grammar.rs` | samples of valid and invalid JSON |
//! | `story.rs` | a cluster's run as a list of events, a *story* |
//! | `simulator.rs` | the network on which a story is played |
//! | `shrink.rs` | the search for a shorter story that fails in the same way |
//! | `quiet.rs` | what silences all runs but the last |

// This comes first, so that the star gets its macros.
#[macro_use]
mod quiet;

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
    mod restart;
    mod stdio;
}
