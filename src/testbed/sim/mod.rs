//! The building blocks of a run.
//!
//! | module | content |
//! |---|---|
//! | [`nodes`] | the nodes: processes, or nodes in memory with their disks |
//! | [`story`] | story files: scripted requests and faults |
//! | [`world`] | the network, the nemesis, the services and the topology |

pub mod nodes;
pub mod story;
pub mod world;
