//! Nodes in memory, on a virtual clock.
//!
//! The nodes, their messages and the engine are the same as in a real run. But nothing waits: when
//! all nodes are idle, the clock jumps to the next event. So a run is as fast as the machine, and
//! the same seed produces the same run, byte for byte.

use std::path::Path;
use std::time::Duration;

use hubcast::time::Instant;

use super::cluster::{Cluster, Next};
use crate::nodes::{Host, NodeLog, Overdue};
use crate::run::options::{self, Options};
use crate::support::failure::Failure;
use crate::world::stalls::StallTimes;
use hubcast::config::Config;
use hubcast::event::Event;

/// The start of 2021 in Unix microseconds.
const WALL_CLOCK_AT_ZERO: u64 = 1_609_459_200_000_000;

/// A cluster driven by the engine's event queue.
#[derive(Debug)]
pub struct Simulation {
    /// The engine keeps its events to itself, so the cluster's event type has no values.
    pub cluster: Cluster<!>,
    names: Vec<String>,
    /// One log per node, or none if the run has no directory.
    logs: Vec<NodeLog>,
    /// Each node's events for the operator that no log has yet, such as who won the election during
    /// a warm-up.
    unlogged: Vec<Vec<Event>>,
    /// When the current run began, on the cluster's clock.
    pub began: Duration,
    /// Whether a restarted node reads a wall clock that follows virtual time. Otherwise its clock
    /// stands in 1970, which keeps the epochs in its messages short.
    pub has_wall_clock: bool,
}

impl Simulation {
    /// Creates the nodes. Their logs go to `dir`, if given.
    ///
    /// # Errors
    ///
    /// [`Failure`] if a log cannot be created.
    pub fn new(
        names: Vec<String>,
        config: &Config,
        dir: Option<&Path>,
    ) -> Result<Simulation, Failure> {
        let mut simulation = Simulation {
            cluster: Cluster::new(names.len(), config),
            unlogged: vec![Vec::new(); names.len()],
            names,
            logs: Vec::new(),
            began: Duration::ZERO,
            has_wall_clock: false,
        };
        simulation.begin_run(dir)?;
        Ok(simulation)
    }

    /// Creates the nodes that `options` describe. It fails as [`Simulation::new`] does, and if the
    /// full node rejects its options.
    pub fn for_run(
        options: &Options,
        is_story: bool,
        dir: Option<&Path>,
    ) -> Result<Simulation, Failure> {
        let config = options::node_config(&options.program_args())
            .map_err(|e| Failure::new(e.to_string()))?;
        let mut nodes = Simulation::new(options.node_ids(), &config, dir)?;

        // Without a journal, a restarted node's epoch is the wall clock. A story keeps its epochs
        // short, and a workload that reads the clock adds the simulation's time by itself.
        let adds_time = config.workload.reads_wall_clock();
        nodes.has_wall_clock = config.data_dir.is_none() && !is_story && !adds_time;

        if !options.faults.stall.is_zero() {
            let times = StallTimes {
                max_stall: options.faults.stall,
                mean_gap: options.faults.stall_every,
            };
            nodes.cluster.set_stalls(times, options.seed);
        }
        Ok(nodes)
    }

    /// Starts another run on the same nodes, with its clock at 0. Logs go to `dir`, if given.
    ///
    /// # Errors
    ///
    /// [`Failure`] if a log cannot be created.
    pub fn begin_run(&mut self, dir: Option<&Path>) -> Result<(), Failure> {
        let mut logs = Vec::new();
        if let Some(dir) = dir {
            for name in &self.names {
                let log = NodeLog::open(dir, name).map_err(Failure::cannot_write)?;
                logs.push(log);
            }
        }
        self.logs = logs;

        self.began = self.cluster.now() - Instant::ZERO;
        Ok(())
    }

    /// Drains the node's new events and writes them to its log.
    pub fn take_events(&mut self, node: usize) -> Result<Vec<Event>, Failure> {
        let now = self.now();
        let events: Vec<Event> = std::iter::from_fn(|| self.cluster.poll_event(node)).collect();
        let (for_operator, mut to_log): (Vec<_>, Vec<_>) =
            events.iter().partition(|event| event.is_for_operator());
        self.unlogged[node].extend(for_operator.into_iter().cloned());

        let Some(log) = self.logs.get_mut(node) else {
            return Ok(events);
        };

        let unlogged = std::mem::take(&mut self.unlogged[node]);
        to_log.extend(&unlogged);

        let level = self.cluster.log_level();
        for line in to_log.iter().flat_map(|event| event.lines(level)) {
            let starts_line = true;
            log.write(now, format!("{line}\n").as_bytes(), starts_line)
                .map_err(Failure::cannot_write)?;
        }
        Ok(events)
    }

    /// Delivers a line to a node and returns the resulting events.
    ///
    /// # Errors
    ///
    /// [`Failure`] if the node rejects its journal, or if its log cannot be written.
    pub fn deliver(&mut self, node: usize, line: &[u8]) -> Result<Vec<Event>, Failure> {
        self.cluster.deliver(node, line);
        if let Some(error) = self.cluster.journal_error() {
            return Err(Failure::new(error));
        }
        self.take_events(node)
    }

    /// Advances the clock to the next step or to `until`, whichever comes first.
    pub fn next(&mut self, until: Instant) -> Option<Next<!>> {
        // Convert from the run's clock to the cluster's.
        let until = until + self.began;
        if self.cluster.due().is_some_and(|due| due <= until) {
            return self.cluster.next();
        }

        self.cluster.advance_clock(until);
        None
    }
}

impl Host for Simulation {
    fn now(&self) -> Instant {
        self.cluster.now() - self.began
    }

    fn send(&mut self, node: usize, line: &[u8]) -> Result<(), Failure> {
        self.deliver(node, line)?;
        Ok(())
    }

    fn wait(&mut self, until: Instant) -> Result<Option<(usize, Vec<u8>)>, Failure> {
        while let Some(step) = self.next(until) {
            match step {
                Next::Sent(node, line) => return Ok(Some((node, line))),
                Next::Timer(node) => {
                    self.take_events(node)?;
                }
                Next::Event(never) => match never {},
            }
        }
        Ok(None)
    }

    fn is_idle(&self) -> bool {
        self.cluster.due().is_none()
    }

    fn has_deadline(&self) -> bool {
        !self.is_idle()
    }

    fn kill(&mut self, node: usize) -> Result<(), Failure> {
        // The 0 seeds which unsynced data survives. Between turns there is none.
        self.cluster.kill(node, 0);
        Ok(())
    }

    fn start(&mut self, node: usize) -> Result<(), Failure> {
        if self.has_wall_clock {
            let epoch = WALL_CLOCK_AT_ZERO + self.cluster.now().as_micros();
            self.cluster.start_at(node, epoch);
        } else {
            self.cluster.start(node);
        }
        Ok(())
    }

    fn pause(&mut self, node: usize) -> Result<(), Failure> {
        self.cluster.pause(node);
        Ok(())
    }

    fn resume(&mut self, node: usize) -> Result<(), Failure> {
        self.cluster.resume(node);
        self.take_events(node)?;
        Ok(())
    }

    fn exit_report(&mut self, _node: usize, _overdue: Option<Overdue>) -> String {
        "the node runs in memory; its log is in the run's directory".into()
    }
}
