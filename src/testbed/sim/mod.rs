//! What a run is made of.
//!
//! | module | content |
//! |---|---|
//! | [`nodes`] | the nodes: processes, or nodes in memory with their disks |
//! | [`story`] | story files: scripted requests and faults |
//! | [`world`] | the network, the nemesis, the services and the topology |

pub mod nodes;
pub mod story;
pub mod world;
