//! Tests of the testbed as a whole: [`misbehaving`] checks its verdicts on buggy nodes, and
//! [`scenarios`] runs whole clusters of hubcast.

mod latency_target;
mod layers;
pub mod misbehaving;
pub mod scenarios;
mod senseless;
