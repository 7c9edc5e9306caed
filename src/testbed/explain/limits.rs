//! Says where the time or the messages went in a run that misses a limit.
//!
//! Each sentence states figures from the recording. None guesses at a node's algorithm.

use std::collections::BTreeSet;
use std::time::Duration;

use super::ExplainedRun;
use super::causes::{Journey, Values};
use crate::run::result::{Check, Metric, Outcome, Source, deciding};
use crate::support::words::{duration, list, plural};
use crate::workloads::StableItem;

/// A shorter time is just what a node takes to handle a message.
const MIN_DELAY: Duration = Duration::from_millis(20);

/// A shorter delay in the testbed is lost in the rounding.
const MIN_OWN_DELAY: Duration = Duration::from_millis(1);

/// The nodes use the suggested topology if they send values over this share of its links, and over
/// no others.
const MIN_LINKS_USED: f64 = 0.9;

impl ExplainedRun {
    /// The checks that are over a limit which decides the run.
    pub fn missed_checks(&self) -> Vec<Check> {
        let findings = self.ranking().findings.iter();
        let checks = findings.filter_map(|it| match it.finding.source {
            Source::Limit(check) => Some(check),
            _ => None,
        });
        checks.collect()
    }

    pub(super) fn has_missed_message_limit(&self) -> bool {
        let checks = self.missed_checks();
        checks.iter().any(|it| it.metric == Metric::Messages)
    }

    /// The checks that a high latency is explained for: the median's, and a maximum's if that alone
    /// misses some challenge.
    fn find_missed_latencies(&self) -> Vec<Check> {
        // Such a testbed's times say nothing about the nodes.
        if self.is_testbed_overloaded() || self.is_testbed_starved() {
            return Vec::new();
        }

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
        let mut late = self.verdict.stable.clone();
        if check.metric != Metric::Median {
            late.retain(|value| value.latency_ms() as f64 >= check.limit);
        }
        late
    }

    /// Sets the [`missed_limits`](Self::missed_limits): one paragraph for too many messages and one
    /// for each high latency, as far as they apply.
    pub(super) fn explain_limits(&mut self, values: &Values<'_>) {
        let has_too_many = self.has_missed_message_limit();
        let breakdown = self.breakdown.as_ref().filter(|_| has_too_many);
        let mut paragraphs = Vec::from_iter(breakdown.map(ToString::to_string));

        let latencies = self.find_missed_latencies();
        for &check in &latencies {
            let late = self.list_late_values(check);
            let journey = values.find_typical_journey(&late);
            let role = match (check.metric, late.len()) {
                (Metric::Median, _) => "typical".into(),
                (_, 1) => "the slowest".into(),
                (_, count) => format!("typical of the {count} slowest"),
            };

            paragraphs.push(self.explain_latency(values, journey, &role));
            self.late_value = journey.map(|journey| journey.value.value);
        }
        paragraphs.dedup();

        // The topology is no reason for too many messages, unless it offers several routes.
        let advised = if !latencies.is_empty() {
            paragraphs.last_mut()
        } else {
            let has_detours = breakdown.is_some_and(|it| it.has_detours());
            paragraphs.first_mut().filter(|_| has_detours)
        };
        if let Some(paragraph) = advised
            && self.uses_suggested_topology(values)
        {
            *paragraph += &format!(
                ". The nodes use the suggested topology, {}; they may ignore it, or get another with \
                 --topology",
                self.options.nodes.topology.name()
            );
        }
        self.missed_limits = paragraphs;
    }

    /// Says what the late values typically spent their time on, without a final full stop.
    fn explain_latency(&self, values: &Values<'_>, journey: Option<Journey>, role: &str) -> String {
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
        let (value, route) = (journey.value.value, self.describe_route(&journey));
        format!("value {value} is {role}: {route}")
    }

    /// Gives a value's time to its last node, and its stable latency, which depends on the reads.
    fn describe_route(&self, journey: &Journey) -> String {
        let mut terms = vec![format!("{} on the wire", duration(journey.on_wire))];
        if journey.in_testbed >= MIN_OWN_DELAY {
            terms.push(format!(
                "{} waiting for the testbed",
                duration(journey.in_testbed)
            ));
        }
        terms.push(format!("{} held in nodes", duration(journey.held)));

        let hops = plural(journey.hops, "hop");
        let mut text = format!("it reached its last node in {hops}, with {}", list(terms));
        if let Some(node) = journey.main_holder.filter(|_| journey.held >= MIN_DELAY) {
            text += &format!(", mostly in {}", self.options.node_ids()[node]);
        }

        text += &format!(". Its stable latency was {} ms", journey.value.latency_ms());
        if journey.read_lag >= MIN_DELAY {
            let lag = duration(journey.read_lag);
            text += &format!(". Reads went on missing it for {lag} after it had arrived");
        }
        text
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
        self.options.nodes.bin.needs_topology()
            && used.is_subset(&suggested)
            && share >= MIN_LINKS_USED
    }
}
