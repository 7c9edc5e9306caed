//! The options of a run, with Maelstrom's names and definitions.

mod checks;
mod concurrency;
mod faults;
mod limits;
mod names;
mod nodes;
mod set;
#[cfg(test)]
mod tests;

use std::time::Duration;

use hubcast::config::{self, Config, UsageError};
use hubcast::workload::Name;

use crate::args::{self, caller};
use crate::nodes::cluster;
use crate::nodes::processes::DATA_DIR;
use crate::nodes::program::{Kind, Program};
use crate::story::Action;
use crate::workloads::transactions::Consistency;
use crate::workloads::{self, Load};
use crate::world::nemesis::Tool;
use crate::world::network::NetworkConfig;
use crate::world::topology::Topology;

pub use checks::NOT_IN_MEMORY;
pub use concurrency::Concurrency;

/// The help for all options of a run. It also tells the parser which options exist.
pub const HELP: &str = include_str!("../../cli/run-options.txt");

/// The text that lists every option that a run accepts: its own, then the node's.
pub fn accepted() -> String {
    HELP.to_owned() + &args::node_options()
}

/// The default seed.
pub const DEFAULT_SEED: u64 = 1;

/// The mean time from the start or end of a fault to the next one, as in Maelstrom.
const NEMESIS_INTERVAL: Duration = Duration::from_secs(10);

/// The same time in `partition`.
///
/// There are five partitions in its 20 s. Each is long enough for most links to become suspect: this
/// takes 1.6 s, at 100 ms and with the default promise. The time after each is long enough for the
/// recovery, which takes 0.6 s.
const PARTITION_INTERVAL: Duration = Duration::from_secs(2);

/// The same time in `crash`.
///
/// There are twenty starts and ends in its 30 s. So there are several faults of each of the three
/// tools, and time for most recoveries.
const CRASH_INTERVAL: Duration = Duration::from_millis(1500);

/// The mean time from the end of a node's stall to its next one.
///
/// Each of 25 nodes has about ten stalls in a run of 20 s, and two nodes rarely stall at the same
/// time.
const STALL_EVERY: Duration = Duration::from_secs(2);

/// The option of hubcast with the name of the workload.
const WORKLOAD: &str = "--workload";

/// A kind of run, with its own defaults and limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Job {
    /// Compares messages per operation and latencies with the limits of the challenges 3d and 3e.
    Efficient,
    /// The same with partitions.
    Partition,
    /// The same with partitions, and with nodes that are killed and paused.
    Crash,
    /// Any workload, without limits.
    Workload,
    /// Any workload, with the command line and the defaults of Maelstrom.
    Test,
    /// The challenge of Gossip Glomers with this number, with its own limits.
    Challenge(&'static str),
}

impl Job {
    /// The name of the command.
    pub fn name(self) -> &'static str {
        match self {
            Job::Efficient => "efficient",
            Job::Partition => "partition",
            Job::Crash => "crash",
            Job::Workload => "workload",
            Job::Test => "test",
            Job::Challenge(_) => "challenges",
        }
    }
}

/// The options of a run. They determine the whole run, if it is in virtual time.
#[derive(Clone, Debug)]
pub struct Options {
    /// The kind of run.
    pub job: Job,
    /// The workload.
    pub workload: Name,
    /// The number of nodes.
    pub nodes: usize,
    /// The names of the nodes; `None`: n0, n1 and so on.
    pub names: Option<Vec<String>>,
    /// The time of the load. No operation starts after it.
    pub time_limit: Duration,
    /// The maximum number of runs, one after the other.
    pub test_count: u64,
    /// Operations a second.
    pub rate: f64,
    /// The number of clients.
    pub concurrency: Concurrency,
    /// Whether the command line has the number of clients.
    pub has_concurrency: bool,
    /// The share of operations that must succeed, from 0 to 1.
    pub availability: f64,
    /// The limits for random keys and transactions.
    pub draws: workloads::Draws,
    /// The models that transactions must follow; `None`: the workload's default.
    pub consistency: Option<Consistency>,
    /// The network between the nodes.
    pub network: NetworkConfig,
    /// The neighbours that the nodes are advised to use.
    pub topology: Topology,
    /// The faults, in the order of [`Tool::ALL`].
    pub nemesis: Vec<Tool>,
    /// The kind of all faults; `None`: random kinds.
    pub nemesis_kind: Option<&'static str>,
    /// The mean time from the start or end of a fault to the next one.
    pub nemesis_interval: Duration,
    /// Whether the partitions must expose a node that cannot tolerate them, whatever the seed: they
    /// separate nodes, and the last one lasts until the load ends.
    pub has_decisive_partitions: bool,
    /// The maximum time for which a node gets no processor.
    pub stall: Duration,
    /// The mean time from the end of a node's stall to its next one.
    pub stall_every: Duration,
    /// The steps of a story, each with its time after the beginning of the load. They replace the
    /// random operations and faults.
    pub steps: Vec<(Duration, Action)>,
    /// When the story begins, after the beginning of the load. The steps before warm the
    /// cluster up.
    pub warm_up: Duration,
    /// The time without load before the final reads.
    pub quiet: Duration,
    /// The seed of all random choices.
    pub seed: u64,
    /// Whether the command line has `--seed`.
    pub has_seed: bool,
    /// The node's program; `None`: hubcast, next to the testbed.
    pub bin: Option<Program>,
    /// Whether the nodes are in memory, on a virtual clock.
    pub virtual_time: bool,
    /// Whether a program other than hubcast must follow the rules that are stricter than
    /// Maelstrom's.
    pub strict: bool,
    /// Whether the run imitates side effects of how Maelstrom is built; `None`: only for processes
    /// of another program than hubcast.
    pub accidents: Option<bool>,
    /// Whether the real Maelstrom carries out the run.
    pub maelstrom: bool,
    /// Whether the nodes' stderr is printed to stderr.
    pub log_stderr: bool,
    /// Whether the report includes reply times, link counters and other details.
    pub verbose: bool,
    /// Whether each message is printed to stderr when it is sent.
    pub log_net_send: bool,
    /// Whether each message is printed to stderr when it is received.
    pub log_net_recv: bool,
    /// The options of Maelstrom on the command line that have no effect.
    pub without_effect: Vec<&'static str>,
    /// The options as the user typed them, without `--seed`, `--test-count` and `--verbose`.
    pub typed: Vec<String>,
    /// The arguments for the nodes: `words`, and those after `--`.
    pub node_args: Vec<String>,
    /// The words that belong to no option. As in Maelstrom, the program of `--bin` gets them.
    pub words: Vec<String>,
    /// Whether nodes keep no journals, even if they are killed.
    pub volatile: bool,
    /// The folder of the nodes' journals, if the run has chosen one.
    pub data_dir: Option<String>,
}

impl Options {
    /// The defaults: those of Maelstrom for [`Job::Test`], and those of the challenges 3d and 3e for
    /// all other kinds of runs.
    pub fn new(job: Job) -> Options {
        let is_test = job == Job::Test;
        Options {
            job,
            workload: Name::Broadcast,
            nodes: if is_test { 5 } else { 25 },
            names: is_test.then(|| (1..=5).map(|index| format!("n{index}")).collect()),
            time_limit: match job {
                Job::Crash => Duration::from_secs(30),
                Job::Test => Duration::from_secs(60),
                _ => Duration::from_secs(20),
            },
            test_count: 1,
            rate: if is_test { 5.0 } else { 100.0 },
            concurrency: Concurrency::EachNode(1),
            has_concurrency: false,
            availability: if job == Job::Efficient { 1.0 } else { 0.0 },
            draws: workloads::Draws::default(),
            consistency: None,
            network: NetworkConfig {
                latency: Duration::from_millis(if is_test { 0 } else { 100 }),
                ..NetworkConfig::default()
            },
            topology: Topology::Grid,
            nemesis: match job {
                Job::Partition => vec![Tool::Partition],
                Job::Crash => Tool::ALL.to_vec(),
                _ => Vec::new(),
            },
            nemesis_kind: None,
            nemesis_interval: match job {
                Job::Partition => PARTITION_INTERVAL,
                Job::Crash => CRASH_INTERVAL,
                _ => NEMESIS_INTERVAL,
            },
            has_decisive_partitions: false,
            stall: Duration::ZERO,
            stall_every: STALL_EVERY,
            steps: Vec::new(),
            warm_up: Duration::ZERO,
            quiet: Duration::from_secs(10),
            seed: DEFAULT_SEED,
            has_seed: false,
            bin: None,
            virtual_time: false,
            strict: false,
            accidents: None,
            maelstrom: false,
            log_stderr: false,
            verbose: false,
            log_net_send: false,
            log_net_recv: false,
            without_effect: Vec::new(),
            typed: Vec::new(),
            node_args: Vec::new(),
            words: Vec::new(),
            volatile: false,
            data_dir: None,
        }
    }

    /// The options of one of the runs of `--test-count`. `index` starts at 0. Each run has its own
    /// seed, so no two runs are the same. `test` may [skip seeds](Options::chooses_seed).
    pub fn nth_run(&self, index: u64) -> Options {
        Options {
            test_count: 1,
            seed: self.seeds().nth(index as usize).unwrap_or(self.seed),
            ..self.clone()
        }
    }

    /// The arguments of the node's program.
    pub fn program_args(&self) -> Vec<String> {
        let mut args = Vec::new();
        // hubcast's default is broadcast, and another program may not have the option.
        let is_hubcast = self
            .bin
            .as_ref()
            .is_none_or(|bin| bin.kind == Kind::Hubcast);
        let is_given = self.node_args.iter().any(|arg| arg.starts_with(WORKLOAD));
        if is_hubcast && !is_given && !self.is_broadcast() {
            args.extend([WORKLOAD, self.workload.name()].map(String::from));
        }
        args.extend_from_slice(&self.node_args);
        if let Some(folder) = &self.data_dir {
            args.extend([DATA_DIR.into(), folder.clone()]);
        }
        args
    }

    /// The names of the nodes.
    pub fn node_ids(&self) -> Vec<String> {
        let default = || (0..self.nodes).map(cluster::name).collect();
        self.names.clone().unwrap_or_else(default)
    }

    /// The number of clients.
    pub fn clients(&self) -> usize {
        match self.concurrency {
            Concurrency::All(clients) => clients,
            Concurrency::EachNode(clients) => clients * self.nodes,
        }
    }

    /// The models that transactions must follow. `None`: the workload has no transactions.
    pub fn consistency(&self) -> Option<Consistency> {
        let usual = workloads::entry(self.workload).consistency?;
        Some(self.consistency.unwrap_or(usual))
    }

    /// Creates the load of the run.
    pub fn create_load(&self) -> Box<dyn Load> {
        let models = self.consistency().unwrap_or_default();
        workloads::create(self.workload, models, self.draws, self.nodes)
    }

    /// Whether the workload is `broadcast`. The limits are for this workload only.
    pub fn is_broadcast(&self) -> bool {
        self.workload == Name::Broadcast
    }

    /// Whether a run is invalid if it breaks a rule that is stricter than Maelstrom's. If not, the
    /// report only notes it.
    pub fn is_strict(&self) -> bool {
        self.strict || self.bin.is_none()
    }

    /// Whether the run imitates side effects of how Maelstrom is built. They concern late answers,
    /// delayed messages, and old states of `seq-kv`.
    pub fn has_accidents(&self) -> bool {
        self.accidents.unwrap_or(self.has_other_processes())
    }

    /// Whether the run also imitates the quirks that can fail a correct node: `lww-kv` never
    /// converges, and a late reply silences a node even if a pause delayed it. This takes an
    /// explicit `--accidents yes`.
    pub fn has_all_quirks(&self) -> bool {
        self.accidents == Some(true)
    }

    /// Whether the nodes are processes of another program than hubcast.
    fn has_other_processes(&self) -> bool {
        self.bin.is_some() && !self.virtual_time
    }

    /// Whether the run prints lines to stderr. Then a progress line there would be in the way.
    pub fn logs_to_stderr(&self) -> bool {
        self.log_stderr || self.log_net_send || self.log_net_recv
    }

    /// The `--data-dir` among the node's arguments.
    pub fn given_data_dir(&self) -> Option<&str> {
        let mut args = self.node_args.iter().map(String::as_str);
        match args.find_map(|arg| {
            arg.strip_prefix(DATA_DIR)
                .filter(|rest| !rest.starts_with('-'))
        })? {
            "" => args.next(),
            rest => rest.strip_prefix('='),
        }
    }

    /// Whether the run must choose a folder for the nodes' journals.
    pub fn needs_data_dir(&self) -> bool {
        let is_given = self.given_data_dir().is_some();
        // Another program may not have the option.
        self.may_kill_nodes() && !self.volatile && self.bin.is_none() && !is_given
    }

    fn may_kill_nodes(&self) -> bool {
        self.job == Job::Crash || self.nemesis.contains(&Tool::Kill)
    }
}

/// The settings of hubcast with these arguments.
///
/// # Errors
///
/// [`UsageError`] if hubcast refuses them.
pub fn node_config(args: &[String]) -> Result<Config, UsageError> {
    match config::parse_args(args) {
        Ok(config::Command::Run(config)) => Ok(config),
        Ok(_) => Err(UsageError(caller::adapt_text(
            "only node options may follow --; see ./run.sh help node",
        ))),
        Err(UsageError(text)) => Err(UsageError(format!("node option: {text}"))),
    }
}
