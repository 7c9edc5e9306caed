//! Says where the time or the messages went in a run that misses a limit.
//!
//! Each sentence states a figure that holds for many values. None guesses at a node's algorithm.

use std::collections::BTreeSet;
use std::time::Duration;

use super::ExplainedRun;
use super::causes::{TypicalJourney, Values};
use crate::nodes::cpu::CpuUsage;
use crate::run::result::{Check, Limits, Metric, Outcome, Source, deciding};
use crate::support::words::{duration, list, plural};
use crate::workloads::StableItem;

/// A shorter time is just what a node takes to handle a message.
const MIN_DELAY: Duration = Duration::from_millis(20);

/// A hop that takes this many times the network's latency has waited for the machine.
const SLOW_HOP: f64 = 1.25;

/// The nodes use the suggested topology if they send values over this share of its links, and over
/// no others.
const MIN_LINKS_USED: f64 = 0.9;

impl ExplainedRun {
    /// The checks that are over a limit which decides the run.
    pub(super) fn missed_checks(&self) -> Vec<Check> {
        let findings = self.ranking().findings.into_iter();
        let checks = findings.filter_map(|it| match it.finding.source {
            Source::Limit(check) => Some(check),
            _ => None,
        });
        checks.collect()
    }

    /// The checks that a high latency is explained for: the median's, and a maximum's if that alone
    /// misses some challenge.
    fn find_missed_latencies(&self) -> Vec<Check> {
        let mut checks = self.missed_checks();
        checks.retain(|check| check.metric != Metric::Messages);
        let Some(&median) = checks.iter().find(|check| check.metric == Metric::Median) else {
            checks.truncate(1);
            return checks;
        };

        let maximum = deciding(&self.options)
            .iter()
            .filter(|limits| median.measured < limits.median as f64)
            .flat_map(|limits| self.check_limits(&[*limits]))
            .find(|check| check.metric == Metric::Maximum && check.outcome != Outcome::Pass);
        [median].into_iter().chain(maximum).collect()
    }

    /// Whether the [`late_value`](Self::late_value) is one of the slowest, and not a typical one.
    pub fn is_maximum_explained(&self) -> bool {
        self.find_missed_latencies()
            .iter()
            .any(|it| it.metric == Metric::Maximum)
    }

    /// The values that stand for a missed latency: all of them if the median is over its limit, and
    /// otherwise those that are over it themselves.
    fn list_late_values(&self, check: Check) -> Vec<StableItem> {
        let mut values = self.verdict.stable.clone();
        if check.metric != Metric::Median {
            values.retain(|value| value.latency_ms() as f64 >= check.limit);
        }
        values
    }

    /// Sets the [`missed_limits`](Self::missed_limits): one paragraph for too many messages and one
    /// for each high latency, as far as they apply.
    pub(super) fn explain_limits(&mut self, values: &Values<'_>) {
        let checks = self.missed_checks();
        let has_too_many = checks.iter().any(|it| it.metric == Metric::Messages);
        let breakdown = self.breakdown.as_ref().filter(|_| has_too_many);
        let mut paragraphs = Vec::from_iter(breakdown.map(ToString::to_string));

        let latencies = self.find_missed_latencies();
        for &check in &latencies {
            let journey = values.find_typical_journey(&self.list_late_values(check));
            paragraphs.push(self.explain_latency(values, journey, check));
            self.late_value = journey.map(|journey| journey.example);
        }
        paragraphs.dedup();

        // The topology is no reason for too many messages, unless it offers several routes.
        let may_matter = !latencies.is_empty() || breakdown.is_some_and(|it| it.has_detours());
        if let Some(last) = paragraphs.last_mut()
            && may_matter
            && self.uses_suggested_topology(values)
        {
            *last += &format!(
                ". The nodes use the suggested topology, {}; they may ignore it, or get another with \
                 --topology",
                self.options.nodes.topology.name()
            );
        }
        self.missed_limits = paragraphs;
    }

    /// Says what the late values typically spent their time on, without a final full stop.
    fn explain_latency(
        &self,
        values: &Values<'_>,
        journey: Option<TypicalJourney>,
        check: Check,
    ) -> String {
        if let Some([early, late]) = values.find_growing_backlog() {
            return format!(
                "the nodes fall ever further behind: early in the run they held values for up to \
                 about {}, and late in it for {}",
                duration(early),
                duration(late)
            );
        }

        let Some(journey) = journey else {
            return "the testbed cannot follow the late values through the nodes' messages".into();
        };
        let subject = match (check.metric, self.list_late_values(check).len()) {
            (Metric::Median, _) => "a typical value".into(),
            (_, 1) => "the slowest value".into(),
            (_, count) => format!("the {count} slowest values typically"),
        };

        let mut sentences = vec![format!("{subject} {}", self.describe_route(&journey))];
        let is_short_of_cpu = self.is_short_of_cpu(&journey);
        if is_short_of_cpu {
            sentences.push("Busy CPUs lengthened both times".into());
        }
        sentences.extend(self.blame_hops(&journey, check.metric));
        if journey.read_lag >= MIN_DELAY && !is_short_of_cpu {
            let lag = duration(journey.read_lag);
            sentences.push(format!(
                "Reads went on missing it for {lag} after it had arrived"
            ));
        }
        sentences.join(". ")
    }

    fn describe_route(&self, journey: &TypicalJourney) -> String {
        let mut text = format!(
            "took {} to the last node (see value {}): {} on the wire, and {} held per hop",
            plural(journey.hops, "hop"),
            journey.example,
            duration(journey.on_wire),
            duration(journey.held_per_hop)
        );
        if let Some(node) = journey.main_holder
            && journey.held_per_hop >= MIN_DELAY
        {
            text += &format!(", mostly by {}", self.options.node_ids()[node]);
        }
        text
    }

    /// Whether the nodes filled the CPUs, or left the testbed too little to deliver on time.
    fn is_short_of_cpu(&self, journey: &TypicalJourney) -> bool {
        let expected = self.options.network.latency * journey.hops as u32;
        let is_delivery_late = journey.on_wire > expected.mul_f64(SLOW_HOP) + MIN_DELAY;
        let is_real = !self.options.virtual_time;
        let is_bottleneck = self
            .counts
            .cpu
            .as_ref()
            .is_some_and(CpuUsage::is_bottleneck);
        is_bottleneck || (is_real && is_delivery_late)
    }

    /// Names the challenges whose limit on this metric is missed even without any time held, and
    /// without late deliveries.
    fn blame_hops(&self, journey: &TypicalJourney, metric: Metric) -> Option<String> {
        let on_network = self.options.network.latency * journey.hops as u32;
        let lateness = journey.on_wire.saturating_sub(on_network);
        let remainder = journey.unheld_latency.saturating_sub(lateness);
        let unavoidable = remainder.min(on_network).as_millis() as u64;

        let is_missed = |limits: &&Limits| match metric {
            Metric::Median => unavoidable >= limits.median,
            Metric::Maximum => unavoidable >= limits.maximum,
            _ => false,
        };

        let missed = deciding(&self.options).iter().filter(is_missed);
        let names = list(missed.map(|limits| limits.name));
        (!names.is_empty()).then(|| format!("The hops alone are too many for {names}"))
    }

    fn uses_suggested_topology(&self, values: &Values<'_>) -> bool {
        let nodes = &self.options.nodes;
        let undirected = |(one, other): (usize, usize)| (one.min(other), one.max(other));
        let links_of = |node| {
            let neighbours = nodes.topology.neighbours(nodes.count, node).into_iter();
            neighbours.map(move |other| undirected((node, other)))
        };

        let suggested = BTreeSet::from_iter((0..nodes.count).flat_map(links_of));
        let used = BTreeSet::from_iter(values.links().map(undirected));
        let share = used.len() as f64 / suggested.len() as f64;
        self.options.nodes.bin.is_some() && used.is_subset(&suggested) && share >= MIN_LINKS_USED
    }
}
