//! The runs that are repeated without each mechanism. Each one has some columns of the table.

use crate::metrics::Metric;

/// A command, and the neighbouring columns of the table that it measures.
pub struct Group {
    pub name: &'static str,
    /// The command of the testbed and its options.
    pub args: &'static str,
    pub columns: &'static [Metric],
}

/// The columns of a run without partitions.
const LATENCY: &[Metric] = &[Metric::Messages, Metric::Max];
/// The columns of a run with faults.
const RECOVERY: &[Metric] = &[Metric::Messages, Metric::Recovery, Metric::MaxRecovery];
/// The columns of a run in which the hub is away for a while.
const SPREAD: &[Metric] = &[Metric::Messages, Metric::Spread];

const fn group(name: &'static str, args: &'static str, columns: &'static [Metric]) -> Group {
    Group {
        name,
        args,
        columns,
    }
}

/// Runs without faults: three promises, on ideal machines and on machines that stall.
pub const WITHOUT_FAULTS: &[Group] = &[
    group("400 ms", "efficient -- --within-ms 400", LATENCY),
    group("585 ms", "efficient -- --within-ms 585", LATENCY),
    group("1700 ms", "efficient -- --within-ms 1700", LATENCY),
    group(
        "400 stall",
        "efficient --stall-ms 25 --latency-dist jvm -- --within-ms 400",
        LATENCY,
    ),
    group(
        "585 stall",
        "efficient --stall-ms 25 --latency-dist jvm -- --within-ms 585",
        LATENCY,
    ),
    group(
        "1700 stall",
        "efficient --stall-ms 25 --latency-dist jvm -- --within-ms 1700",
        LATENCY,
    ),
];

/// Runs with uneven networks, losses and faults. The torture test has the last column of this table.
pub const WITH_FAULTS: &[Group] = &[
    group("uneven", "efficient --latency-dist exponential", LATENCY),
    group(
        "5 % loss",
        "efficient --loss 0.05",
        &[Metric::Messages, Metric::P99],
    ),
    group("partition", "partition", RECOVERY),
    group("crash", "crash", RECOVERY),
    group("volatile", "crash --nemesis kill --volatile", LATENCY),
    group(
        "hub",
        "partition --nemesis-kind hub --nemesis-interval 8",
        SPREAD,
    ),
    group(
        "ring",
        "partition --nemesis-kind majorities-ring --nemesis-interval 8",
        SPREAD,
    ),
];
