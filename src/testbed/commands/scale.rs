//! Compares clusters of different sizes, with one hub and with several.
//!
//! `src/docs/measurements.md` has the table, and explains why one hub serves so many nodes.

use std::fmt::Write;
use std::path::Path;

use super::open_folder;
use super::series::{efficient, measure, metrics};
use crate::nodes::Failure;
use crate::run::options::Options;
use hubcast::tree;

/// The sizes of the clusters. Unit: nodes.
const SIZES: [usize; 5] = [25, 100, 400, 1000, 2000];

/// Measures all clusters, and returns the table.
///
/// # Errors
///
/// [`Failure`] if a run or its files fail.
pub fn main() -> Result<String, Failure> {
    measure_all(&open_folder("scale", "scale")?.path)
}

/// Runs each cluster with one hub, and with as many hubs as the square root of its size.
///
/// # Errors
///
/// [`Failure`] if the run's files cannot be written.
fn measure_all(folder: &Path) -> Result<String, Failure> {
    let mut text = format!(
        "{:>6}{:>6}{:>13}{:>17}{:>17}{:>10}{:>10}\n",
        "nodes", "hubs", "msgs/op", "msgs/s per node", "busiest node", "median", "maximum"
    );
    for nodes in SIZES {
        for hubs in [1, (nodes as f64).sqrt().round() as usize] {
            let options = Options {
                nodes,
                ..efficient(&format!("--hubs {hubs}"))
            };
            let result = measure(&options, folder)?;
            let (messages, [median, _, max]) = metrics(&result);
            let seconds = options.time_limit.as_secs_f64();
            let counts = &result.counts;
            let busiest = counts.busiest_node as f64 / seconds;
            let _ = writeln!(
                text,
                "{nodes:>6}{hubs:>6}{messages:>13.2}{:>17.2}{busiest:>17.0}{median:>7} ms{max:>7} ms",
                counts.server.total as f64 / seconds / nodes as f64,
            );
        }
    }
    let _ = writeln!(
        text,
        "default: one hub for up to {} nodes",
        tree::ONE_HUB_LIMIT
    );
    Ok(text)
}
