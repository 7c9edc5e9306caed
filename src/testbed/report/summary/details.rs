//! The parts of the report that `--verbose` adds.

use super::Layout;
use super::text::{nonzero, plural_name};
use crate::explain::ExplainedRun;
use crate::support::words::plural;
use crate::workloads::{Role, quantile};

impl ExplainedRun {
    /// Outcomes and reply times for each kind of operation.
    pub(super) fn operations_table(&self) -> String {
        let row = |[name, ok, failed, unknown, median, max]: [&str; 6]| {
            format!("{name:<23}{ok:>8}{failed:>8}{unknown:>9}{median:>15}{max:>15}\n")
        };
        let mut text = row([
            "operation",
            "ok",
            "failed",
            "unknown",
            "median reply",
            "slowest reply",
        ]);
        for kind in &self.counts.kinds {
            if kind.role == Role::Optional {
                continue;
            }
            let (outcomes, sorted) = (kind.outcomes, kind.sorted_latency());
            let time = |p| {
                quantile(&sorted, p).map_or("-".into(), |time| {
                    format!("{:.1} ms", time.as_secs_f64() * 1e3)
                })
            };
            text += &row([
                &plural_name(kind.name),
                &outcomes.ok.to_string(),
                &outcomes.failed.to_string(),
                &outcomes.indeterminate.to_string(),
                &time(0.5),
                &time(1.0),
            ]);
        }
        text
    }

    /// Counts of messages, link events, stale reads and replaced clients. Zeros are left out.
    pub(super) fn counters(&self, layout: Layout) -> String {
        let counts = &self.counts;
        let list = |label: &str, mut parts: Vec<String>| match parts.first_mut() {
            Some(first) => {
                first.insert_str(0, label);
                layout.list(&parts)
            }
            None => String::new(),
        };

        let mut text = String::new();
        // Other programs have their own message types.
        if self.options.nodes.bin.is_none() {
            let server = counts.server;
            let kinds = nonzero(&[
                (server.delta, "deltas"),
                (server.retransmitted, "of them without new items"),
                (server.ack, "standalone acks"),
                (server.sync, "digests"),
            ]);
            text += &list("messages: ", kinds);
        }

        let links = counts
            .links
            .iter()
            .filter(|&(_, &count)| count != 0)
            .map(|(name, count)| format!("{count} {name}"));
        text += &list("link counters: ", links.collect());

        if self.verdict.stale() > 0 {
            let stale = plural(self.verdict.stale(), self.verdict.item);
            text += &layout.sentence(&format!("{stale} missed by a read while still propagating"));
        }

        // The testbed crashes these clients on purpose, so they are not the node's failures.
        let replaced: u64 = counts
            .kinds_with(Role::Optional)
            .map(|kind| kind.outcomes.all())
            .sum();
        if replaced > 0 {
            let clients = plural(replaced as usize, "client");
            text += &layout.sentence(&format!("{clients} replaced by new ones, as in Maelstrom"));
        }

        if let Some(time) = self.format_quiet_after() {
            text += &layout.sentence(&format!(
                "the last message between nodes was sent {time} after the last operation"
            ));
        }
        text.extend(self.stall_note().map(|note| layout.sentence(&note)));
        text
    }
}
