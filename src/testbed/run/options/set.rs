//! The effect of each command-line option of a run. The help text ([`HELP`](super::HELP)) explains
//! them.

use std::time::Duration;

use hubcast::config::UsageError;
use hubcast::workload::Name;

use super::nodes::NodeOptions;
use super::{Concurrency, Job, Options};
use crate::args::Given;
use crate::nodes::program::Program;
use crate::workloads;
use crate::workloads::transactions::Consistency;
use crate::world::nemesis::Tool;
use crate::world::network::Distribution;
use crate::world::topology::Topology;

impl Options {
    /// Sets one option. Those that name nodes are collected in `nodes`.
    pub(super) fn set(
        &mut self,
        given: Given<'_>,
        nodes: &mut NodeOptions,
    ) -> Result<(), UsageError> {
        match given.name {
            "-w" => self.workload = given.one_of(Name::ALL)?,
            "--node-count" => nodes.set_count(given)?,
            "--nodes" => nodes.set_list(given)?,
            "--nodes-file" => nodes.read_file(given)?,
            "-n" => nodes.add_single(given)?,
            "--time-limit" => self.time_limit = given.seconds(1.0)?,
            "--test-count" => self.test_count = given.whole(1, u32::MAX as u64)?,
            "--rate" => self.rate = given.number(0.0, 100_000.0)?,
            "--concurrency" => {
                self.concurrency = Concurrency::parse(given.value)?;
                self.has_concurrency = true;
            }
            "--key-count" => self.draws.keys = given.whole(1, workloads::Draws::MAX_KEYS)? as usize,
            "--max-writes-per-key" => self.draws.max_writes = given.whole(1, u32::MAX as u64)?,
            "--max-txn-length" => self.draws.max_steps = given.whole(1, 1000)?,
            "--latency" => self.network.latency = Duration::from_millis(given.whole(0, 60_000)?),
            "--latency-dist" => {
                let all = Distribution::ALL.map(|each| (each.name(), each));
                self.network.latency_dist = given.one_of(all)?;
            }
            "--loss" => self.network.loss = given.number(0.0, 1.0)?,
            "--duplicate" => self.network.duplicate = given.number(0.0, 1.0)?,
            "--service-ms" => self.network.service = given.millis()?,
            "--topology" => self.topology = given.one_of(Topology::ALL)?,
            "--nemesis" => {
                self.nemesis = given.some_of(|| Tool::ALL.map(|tool| (tool.name(), tool)))?;
            }
            "--nemesis-kind" => {
                let kinds = fault_kinds().into_iter().map(|kind| (kind, kind));
                self.nemesis_kind = Some(given.one_of(kinds)?);
            }
            "--nemesis-interval" => self.nemesis_interval = given.seconds(0.1)?,
            "--stall-ms" => self.stall = given.millis()?,
            "--stall-every" => self.stall_every = given.seconds(0.001)?,
            "--volatile" => self.volatile = true,
            "--availability" if given.value == "total" => self.availability = 1.0,
            "--availability" => {
                self.availability = given.number(0.0, 1.0).map_err(|_| {
                    UsageError(format!(
                        "--availability takes total or a fraction from 0 to 1, such as 0.9, not '{}'",
                        given.value
                    ))
                })?;
            }
            "--consistency-models" => self.consistency = Some(Consistency::parse(given.value)?),
            "--quiet" => self.quiet = given.seconds(0.0)?,
            "--virtual" => self.virtual_time = true,
            "--seed" => {
                self.seed = given.whole(0, u64::MAX)?;
                self.has_seed = true;
            }
            "--bin" => self.bin = Some(Program::resolve(given.text()?)),
            "--strict" => self.strict = true,
            "--accidents" => self.accidents = Some(given.one_of([("yes", true), ("no", false)])?),
            "--log-net-send" => self.log_net_send = true,
            "--log-net-recv" => self.log_net_recv = true,
            "--log-stderr" => self.log_stderr = true,
            "--verbose" => self.verbose = true,
            "--maelstrom" => self.maelstrom = true,
            other => unreachable!("{other} is in the help text alone; a test sets all options"),
        }
        // The command that repeats the run has its own seed, and there is one for each run.
        // `workload` and `test` have the workload in front.
        let is_first = given.name == "-w" && matches!(self.job, Job::Workload | Job::Test);
        if !is_first && !["--seed", "--test-count", "--verbose"].contains(&given.name) {
            let words = [given.name, given.value].into_iter();
            self.typed
                .extend(words.filter(|word| !word.is_empty()).map(String::from));
        }
        Ok(())
    }
}

/// The kinds of faults of all tools, without duplicates.
fn fault_kinds() -> Vec<&'static str> {
    let mut kinds = Tool::Partition.kinds();
    let victims = Tool::Kill.kinds().into_iter();
    kinds.extend(victims.filter(|kind| !Tool::Partition.kinds().contains(kind)));
    kinds
}
