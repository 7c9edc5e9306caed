//! Compares clusters of different sizes, with one hub and with several.
//!
//! `src/docs/measurements.md` has the table, and explains why one hub serves so many nodes.

use super::open_run_dir;
use super::series::{efficient, measure, metrics};
use crate::report::store::entry::Status;
use crate::support::failure::Failure;
use hubcast::tree::ONE_HUB_LIMIT;

/// Cluster sizes, in nodes.
const SIZES: [usize; 5] = [25, 100, 400, 1000, 2000];

/// Runs each cluster size n with one hub and with sqrt(n) hubs. Returns the table.
///
/// # Errors
///
/// [`Failure`] if a run fails or its files cannot be written.
pub fn main() -> Result<String, Failure> {
    let dir = open_run_dir("scale", "scale")?;
    let mut text = format!(
        "{:>6}{:>6}{:>13}{:>17}{:>17}{:>10}{:>10}\n",
        "nodes", "hubs", "msgs/op", "msgs/s per node", "busiest node", "median", "maximum"
    );
    for nodes in SIZES {
        for hubs in [1, (nodes as f64).sqrt().round() as usize] {
            let mut options = efficient(&format!("--hubs {hubs}"));
            options.nodes.count = nodes;
            let result = measure(&options, &dir.path)?;
            let (messages, [median, _, max]) = metrics(&result);
            let seconds = options.load.time_limit.as_secs_f64();
            let counts = &result.counts;
            let busiest = counts.busiest_node as f64 / seconds;
            text += &format!(
                "{nodes:>6}{hubs:>6}{messages:>13.2}{:>17.2}{busiest:>17.0}{median:>7} ms{max:>7} ms\n",
                counts.server.total as f64 / seconds / nodes as f64,
            );
        }
    }

    dir.list_series("scale", Status::Finished)?;
    Ok(text + &format!("default: one hub for up to {ONE_HUB_LIMIT} nodes\n"))
}
