//! The full node. Its modules are re-exported at the crate root, as in `hubcast::gossip`.
//!
//! Each module uses only those below it, and a test checks that. A link carries items without
//! knowing their workload, and a workload never sees a link. Only `bin` calls the operating system.
//! Below them all is `src/common/`, which the testbed uses too.
//!
//! | module | job |
//! |---|---|
//! | `bin` | the executable, which uses the library like any other program |
//! | `node` | `init`, dispatch and turns |
//! | `journal` | durable state |
//! | `workload` | the services that clients use |
//! | `ordered` | drives the replicated log for the workloads that need one order |
//! | `cluster` | the cluster's ID |
//! | `consensus` | the replicated log |
//! | `gossip` | the tree, batches and backup hubs |
//! | `config` | options |
//! | `event` | log events |
//! | `link` | a reliable stream between two neighbours |
//! | `item` | what those streams carry |
//! | `limits` | size thresholds |
//! | `model_checker` | the search behind the model tests |
//!
//! Read `src/star.rs` first. Then read `workload`, `node`, `gossip`, `link`, `journal` and
//! `consensus`, each from its `mod.rs`, which defines its terms.
#![allow(
    rustdoc::private_intra_doc_links,
    reason = "the hidden modules are documented for readers of the source"
)]

pub mod cluster;
pub mod config;
pub mod consensus;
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
pub mod workload;
