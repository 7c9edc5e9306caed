//! The nodes' environment: the network, faults, Maelstrom's services, CPU stalls, and the
//! randomness that drives them.

pub mod nemesis;
pub mod network;
pub mod rng;
pub mod services;
pub mod stalls;
pub mod topology;
