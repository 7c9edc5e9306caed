//! A replicated log as its operator sees it: machines, journals, log lines and clients.
//!
//! A seed decides all that the operator cannot control. The network is cut at every step, and
//! heals only when the cut holds up a wait.

use std::collections::BTreeSet;
use std::ops::Range;

use super::clusters::{await_reply, read_key, start};
use super::network::{Network, ms};
use crate::consensus::MAX_VOTERS;
use crate::event::{Event, Level};
use crate::limits::{Limit, Limits};
use crate::test_random::Random;
use crate::workload_name::Name;

/// Enough for all the voters, and one node that is not a voter.
pub const MACHINES: usize = MAX_VOTERS + 1;

/// What [`Network::write`] stores, given this length.
const VALUE: &str = "xxxx";

/// How long a wait may last after the heal: twice the minute that finding a route can take.
const PATIENCE_MS: u64 = 120_000;

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Failure {
    LostWrite,
    /// A write that the operator had given up is back.
    RevivedWrite,
    /// The wait for this never ended.
    EndlessWait(&'static str),
}

pub type Outcome = Result<(), Failure>;

/// A copy of every machine's journal, with the length of the list at that time.
pub struct Backup {
    pub journals: Vec<Vec<u8>>,
    size: usize,
}

pub struct Deployment {
    pub network: Network,
    pub random: Random,
    /// The length of the list that a node gets when it starts.
    pub size: usize,
    /// The nodes that have logged an admission since they started.
    admitted: BTreeSet<usize>,
    /// Whether a node has logged an error since all were stopped.
    pub has_error: bool,
    running: BTreeSet<usize>,
    /// The number of each write's request. Its index is its key.
    writes: Vec<usize>,
    /// The writes that the operator has given up.
    pub abandoned: Range<usize>,
}

impl Deployment {
    /// Stopped machines with empty disks.
    pub fn new(workload: Name, size: usize, seed: u64) -> Deployment {
        let mut random = Random::new(seed);
        let mut network = start(workload, 1, &[b""; MACHINES]);
        network.latency = ms(random.pick(&[2, 20, 100]));
        network.jitter = (0..7).map(|_| ms(random.pick(&[0, 0, 3, 30]))).collect();
        if random.chance(50) {
            network.limits = Limits::with_one(Limit::CompactionBytes, 300);
        }

        let mut deployment = Deployment {
            network,
            random,
            size,
            admitted: BTreeSet::new(),
            has_error: false,
            running: BTreeSet::new(),
            writes: Vec::new(),
            abandoned: 0..0,
        };
        deployment.stop_all();
        (0..MACHINES).for_each(|node| deployment.wipe(node));
        deployment
    }

    pub fn stop(&mut self, node: usize) {
        self.network.stop(node);
        self.running.remove(&node);
        self.admitted.remove(&node);
    }

    pub fn stop_all(&mut self) {
        (0..MACHINES).for_each(|node| self.stop(node));
        self.network.run(ms(1000));
        self.has_error = false;
    }

    /// Starts or restarts these nodes in any order, and calls `meanwhile` after each.
    pub fn start(&mut self, nodes: Range<usize>, meanwhile: fn(&mut Deployment)) {
        let mut rest = Vec::from_iter(nodes);
        while !rest.is_empty() {
            let node = rest.remove(self.random.below(rest.len()));
            self.stop(node);
            self.cut();
            self.network.restart_with_list(node, self.size);
            self.running.insert(node);
            meanwhile(self);
        }
    }

    pub fn wipe(&mut self, node: usize) {
        self.network.disks[node].file.take();
    }

    pub fn back_up(&self) -> Backup {
        Backup {
            journals: (0..MACHINES)
                .map(|node| self.network.journal(node))
                .collect(),
            size: self.size,
        }
    }

    /// Stops all nodes, and replaces every journal and the list.
    pub fn restore(&mut self, backup: &Backup) {
        self.stop_all();
        for (disk, journal) in self.network.disks.iter().zip(&backup.journals) {
            disk.file.replace(journal.clone());
        }
        self.size = backup.size;
    }

    /// Replaces the cuts with a split, some one-way cuts, or nothing.
    fn cut(&mut self) {
        let Deployment {
            network, random, ..
        } = self;
        network.cuts.clear();
        if random.chance(60) {
            let (left, right): (Vec<_>, Vec<_>) = (0..MACHINES).partition(|_| random.chance(50));
            network.cut(&left, &right);
        } else if random.chance(50) {
            let direction = |_| (random.below(MACHINES), random.below(MACHINES));
            let half_of_all = MACHINES * MACHINES / 2;
            network.cuts.extend((0..half_of_all).map(direction));
        }
    }

    /// Lets some time pass without clients.
    pub fn idle(&mut self) {
        self.network
            .run(ms(self.random.pick(&[10, 100, 500, 3000, 9000])));
    }

    /// Lets clients write at any running node.
    pub fn serve(&mut self) {
        for _ in 0..1 + self.random.below(3) {
            self.write();
            self.idle();
        }
    }

    /// Writes under a new cut, so that some voters are likely to lag.
    pub fn serve_past_laggards(&mut self) -> Outcome {
        self.cut();
        self.serve();
        self.await_write()
    }

    fn write(&mut self) -> usize {
        let node = *self.random.pick(&Vec::from_iter(&self.running));
        let key = self.writes.len();
        let number = self.network.write(node, key, VALUE.len());
        self.writes.push(number);
        number
    }

    pub fn count_writes(&self) -> usize {
        self.writes.len()
    }

    pub fn await_write(&mut self) -> Outcome {
        self.wait("a write", |it| {
            let number = it.write();
            await_reply(&mut it.network, number);
            it.network.is_acknowledged(number)
        })
    }

    /// Whether every voter among these nodes has logged its admission.
    pub fn is_admitted(&self, mut nodes: impl Iterator<Item = usize>) -> bool {
        nodes.all(|node| node >= MAX_VOTERS || self.admitted.contains(&node))
    }

    /// Watches the logs until a condition holds.
    pub fn wait(&mut self, what: &'static str, is_done: impl Fn(&mut Self) -> bool) -> Outcome {
        let heal_at = self.network.now + ms(self.random.pick(&[500, 6000, 15_000]));
        while self.network.now < heal_at + ms(PATIENCE_MS) {
            self.read_logs();
            if is_done(self) {
                return Ok(());
            }

            if self.network.now >= heal_at {
                self.network.cuts.clear();
            }
            self.network.run(ms(100));
        }
        Err(Failure::EndlessWait(what))
    }

    fn read_logs(&mut self) {
        for (index, node) in self.network.nodes.iter_mut().enumerate() {
            while let Some(event) = node.poll_event() {
                if event == Event::Admitted {
                    self.admitted.insert(index);
                }
                self.has_error |= event.level() == Level::Error;
            }
        }
    }

    /// Checks that a node returns every acknowledged write, except for the abandoned ones.
    pub fn check_reads(&mut self, node: usize) -> Outcome {
        for (key, &write) in self.writes.iter().enumerate() {
            if !self.network.is_acknowledged(write) {
                continue;
            }

            let is_present = read_key(&mut self.network, node, key).contains(VALUE);
            match (is_present, self.abandoned.contains(&key)) {
                (false, false) => return Err(Failure::LostWrite),
                (true, true) => return Err(Failure::RevivedWrite),
                _ => {}
            }
        }
        Ok(())
    }
}
