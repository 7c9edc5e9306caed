//! The runs to repeat with each mechanism disabled.

use crate::metrics::Metric;

/// A command, and the adjacent table columns that it fills.
pub struct Group {
    pub name: &'static str,
    /// The testbed's command and options.
    pub args: &'static str,
    pub columns: &'static [Metric],
}

/// Columns for a run without partitions.
const LATENCY: &[Metric] = &[Metric::Messages, Metric::Max];
/// Columns for a run with faults.
const RECOVERY: &[Metric] = &[Metric::Messages, Metric::Recovery, Metric::MaxRecovery];
/// Columns for a run with a hub outage.
const SPREAD: &[Metric] = &[Metric::Messages, Metric::Spread];

const fn group(name: &'static str, args: &'static str, columns: &'static [Metric]) -> Group {
    Group {
        name,
        args,
        columns,
    }
}

/// Three latency targets, on ideal machines and on stalling ones.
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

/// Runs with jitter, packet loss and faults. The torture test fills this table's last column.
pub const WITH_FAULTS: &[Group] = &[
    group("uneven", "efficient --latency-dist exponential", LATENCY),
    group("slow", "efficient --latency 800", LATENCY),
    group(
        "slow uneven",
        "efficient --latency 800 --latency-dist exponential",
        LATENCY,
    ),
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
