//! Tests each workload's replies to clients. Messages arrive instantly, unless a test cuts a node
//! off or uses journals.

mod counters_and_sets;
mod documented_limits;
mod ids;
mod limits;
mod log;
mod rejected_requests;
mod spellings;
mod transactions;

use super::network::{Network, config, ms};
use crate::config::Config;
use crate::json::Json;
use crate::limits::Limits;
use crate::test_text::Text;
use crate::workload_name::Name;

/// A node's clock reading at its first start, in microseconds.
const CLOCK: u64 = 1_800_000_000_000_000;

/// The node's time after its clock is set back.
const EARLIER_CLOCK: u64 = 1_700_000_000_000_000;

fn start(workload: Name, nodes: usize) -> Network {
    Network::new(workload, nodes, ms(0))
}

/// Starts nodes whose clocks read [`CLOCK`], so that a restart can set one back.
fn start_with_clock(workload: Name, nodes: usize) -> Network {
    let config = Config {
        epoch: CLOCK,
        ..config(workload)
    };
    Network::with_config(config, Limits::default(), nodes, ms(0))
}
