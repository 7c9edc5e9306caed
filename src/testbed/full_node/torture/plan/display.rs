//! Describes a plan, for the report of a failed run.

use std::fmt;

use super::{FaultEffect, Kill, Plan, Restart};
use crate::nodes::wire;

/// The maximum number of cut directions printed per partition.
const MAX_SHOWN_DIRECTIONS: usize = 24;

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write_cluster(f)?;
        self.write_network(f)?;
        self.write_limits_and_stalls(f)?;
        self.write_load(f)?;
        self.write_journals(f)?;
        self.write_faults(f)
    }
}

impl Plan {
    fn write_cluster(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let config = &self.config;
        writeln!(
            f,
            "  {}: {} nodes, hubs: {}, --within-ms {} ({:?})",
            config.workload.name(),
            self.nodes,
            self.hubs(),
            config.latency_target.as_millis(),
            config.batch_mode,
        )
    }

    fn write_network(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            f,
            "  latency {:?} {:?}; messages: {:.1}% dropped, {:.1}% duplicated, {:.1}% delayed",
            self.network.latency,
            self.network.latency_dist,
            self.network.loss * 100.0,
            self.network.duplicate * 100.0,
            self.reorder * 100.0
        )?;

        if let Some(bandwidth) = self.bandwidth {
            let rate = bandwidth.bytes_per_second / 1000;
            let start = bandwidth.start;
            let unit = if bandwidth.is_shared {
                "receiver"
            } else {
                "direction"
            };
            writeln!(f, "  from {start} s: {rate} kB/s per {unit}")?;
        }
        Ok(())
    }

    fn write_limits_and_stalls(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let limits: Vec<_> = self
            .small_limits
            .iter()
            .map(|(limit, value)| format!("{limit:?} {value}"))
            .collect();
        for limits in limits.chunks(3) {
            writeln!(f, "  {}", limits.join(", "))?;
        }

        if !self.max_stall.is_zero() {
            writeln!(
                f,
                "  each node stalls for up to {:?}, on average every {:?}",
                self.max_stall, self.mean_stall_gap
            )?;
        }
        Ok(())
    }

    fn write_load(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            f,
            "  {} requests; the network heals at {} s",
            self.requests.len(),
            self.heal
        )?;
        if let count @ 1.. = self.substitutes.count() {
            writeln!(f, "  up to {count} of the values are not integers")?;
        }

        for stream in &self.streams {
            writeln!(f, "  {stream}")?;
        }
        if self.has_large_state {
            writeln!(f, "  a large state, in several parts")?;
        }
        Ok(())
    }

    fn write_journals(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.has_journals() {
            let room = self.compaction_room.map_or(String::new(), |room| {
                format!("; each disk has room for a new one of {room} bytes")
            });
            writeln!(
                f,
                "  journals, compacted from {} bytes up{room}",
                self.min_compaction_length
            )?;
        }

        if self.compaction_chance > 0.0 {
            let chance = self.compaction_chance * 100.0;
            writeln!(f, "  journals compacted after {chance:.0}% of turns")?;
        }
        Ok(())
    }

    /// Writes the faults, the resizes and the rolling restarts.
    fn write_faults(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for fault in &self.faults {
            write!(f, "  {} s to {} s: ", fault.start, fault.end)?;
            if fault.end > self.heal {
                f.write_str("dead until the others have been checked; ")?;
            }
            writeln!(f, "{}", fault.effect)?;
        }

        if let Some(nodes) = self.first_nodes {
            writeln!(f, "  the first node list has {nodes} nodes")?;
        }
        for resize in &self.resizes {
            writeln!(f, "  {resize}")?;
        }

        for Restart { pause, kill } in &self.restarts {
            writeln!(f, "  when all is quiet, for {pause:?}: {kill}")?;
        }
        Ok(())
    }
}

impl fmt::Display for FaultEffect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FaultEffect::Pause(node) => write!(f, "n{node} is paused"),
            FaultEffect::Partition(name, directions) => {
                write!(f, "partition {name}, {} directions", directions.len())?;
                if directions.len() > MAX_SHOWN_DIRECTIONS {
                    return Ok(());
                }

                // A link that is cut both ways appears once.
                f.write_str(":")?;
                directions.iter().try_for_each(|&(a, b)| {
                    if !directions.contains(&(b, a)) {
                        write!(f, " n{a}>n{b}")
                    } else if a <= b {
                        write!(f, " n{a}-n{b}")
                    } else {
                        Ok(())
                    }
                })
            }
            FaultEffect::Kill(kill) => kill.fmt(f),
        }
    }
}

impl fmt::Display for Kill {
    /// Writes who is killed and how, then what happens to their journals and their clocks. For
    /// example: `killed: n0 n2, after 3 more operations on the disk, journals lost`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names: Vec<String> = self.nodes.iter().copied().map(wire::name).collect();
        write!(f, "killed: {}", names.join(" "))?;
        if let Some(steps) = self.crash_after {
            write!(f, ", after {steps} more operations on the disk")?;
            if self.is_disk_error {
                f.write_str(", of which the next one fails")?;
            }
        }

        // A planned kill is an operator's disk replacement, which always loses the journal.
        if self.is_planned {
            f.write_str(", to replace its disk if the other voters allow")?;
        } else if self.is_journal_lost {
            f.write_str(", journals lost")?;
        }
        for (&node, time) in &self.copies {
            let name = wire::name(node);
            write!(f, ", {name} with a copy of its journal from {time} s")?;
        }
        if let Some(time) = self.stale_at {
            write!(f, ", with the journals of an earlier cluster at {time} s")?;
        }

        if let Some(epoch) = self.earlier_epoch {
            write!(f, ", clocks set back to epoch {epoch}")?;
        }
        Ok(())
    }
}
