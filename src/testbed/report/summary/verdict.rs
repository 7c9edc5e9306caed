//! The end of the report: warnings, the verdict, and what went wrong.

use hubcast::workload::Name;

use super::{Layout, millis, percent};
use crate::explain::ExplainedRun;
use crate::explain::causes::Cause;
use crate::explain::causes::timeline::Timeline;
use crate::run::options::Job;
use crate::run::result::{Check, Metric, Outcome, Validity, deciding, limits};
use crate::sim::world::nemesis::FaultType;
use crate::support::screen::{Part, Rank};
use crate::support::terminal::Style;
use crate::support::words::{list, plural};
use crate::workloads::Rule;

impl Outcome {
    /// The style of the verdict's label.
    pub fn style(self) -> Style {
        match self {
            Outcome::Pass => Style::Pass,
            Outcome::Inconclusive => Style::Warning,
            Outcome::Fail => Style::Fail,
        }
    }
}

impl ExplainedRun {
    /// The sentence after the verdict's label, plus any other problems if the run failed.
    pub(super) fn reasons(&self) -> (String, Vec<String>) {
        match self.outcome() {
            Outcome::Pass => (self.describe_success(), Vec::new()),
            Outcome::Inconclusive if !self.fails() => {
                let mut parts = self.describe_excesses(Outcome::Inconclusive);
                parts.push(self.describe_guarantee() + &self.describe_faults());
                (parts.join("; "), Vec::new())
            }
            Outcome::Inconclusive => (self.describe_delay(), Vec::new()),
            Outcome::Fail => {
                let mut failures = self.failures().into_iter();
                let first = failures.next().unwrap_or("the run is invalid".into());
                (first, failures.collect())
            }
        }
    }

    /// The verdict as a single plain line.
    pub fn verdict_line(&self) -> String {
        format!("{}: {}", self.outcome().label(), self.reasons().0)
    }

    /// The warnings and the verdict. A failed run also lists its other problems, their causes, and
    /// the commands that trace them.
    pub fn verdict_text(&self, layout: Layout) -> String {
        let outcome = self.outcome();
        let (summary, problems) = self.reasons();

        let mut text: String = self
            .stall_warning()
            .into_iter()
            .chain(self.warnings())
            .map(|warning| layout.warning(&warning))
            .collect();
        text += &layout.labeled(outcome.style(), outcome.label(), &summary);
        for problem in &problems {
            text += &layout.labeled(outcome.style(), "problem", problem);
        }

        // Otherwise the causes appear among the warnings.
        if self.fails() {
            text += &self.explanations(layout);
        }
        text
    }

    /// Why the run failed, one indented paragraph per cause, and the commands that trace them.
    fn explanations(&self, layout: Layout) -> String {
        let paragraphs = self.paragraphs(layout).join("\n");
        let commands: String = self.trace_commands().collect();
        if paragraphs.is_empty() {
            return commands;
        }
        format!("\n{paragraphs}\n{commands}")
    }

    /// The causes, unless they may just be consequences of a busy machine.
    pub(super) fn causes_to_show(&self) -> &[Cause] {
        if self.is_failure_due_to_delay() {
            &[]
        } else {
            &self.causes
        }
    }

    /// A cause's timeline. For a hang, the stuck goroutines replace it.
    pub(super) fn timeline_of<'a>(&self, cause: &'a Cause) -> Option<&'a Timeline> {
        let is_replaced = cause.is_hang && self.describe_stuck_goroutines().is_some();
        cause.timeline.as_ref().filter(|_| !is_replaced)
    }

    pub(super) fn trace_commands(&self) -> impl Iterator<Item = String> {
        self.causes_to_show()
            .iter()
            .map(|cause| &cause.command)
            .chain(&self.trace_command)
            .map(|command| format!("trace:  {command}\n"))
    }

    /// Each cause with its timeline, then the findings in stderr and the closing remarks.
    fn paragraphs(&self, layout: Layout) -> Vec<String> {
        let mut paragraphs: Vec<String> = Vec::new();
        for (index, cause) in self.causes_to_show().iter().enumerate() {
            paragraphs.extend(self.describe_cause(index, layout));
            let timeline = self.timeline_of(cause).map(|it| it.text(layout.width));
            paragraphs.extend(timeline.filter(|text| !text.is_empty()));
        }

        let mut rest = self.findings_in_stderr(layout);
        rest.extend(self.closing_paragraphs(layout));
        paragraphs.extend(rest.into_iter().map(|part| part.text));
        paragraphs
    }

    /// Formats a cause as a paragraph, unless the verdict already quotes it.
    pub(super) fn describe_cause(&self, index: usize, layout: Layout) -> Option<String> {
        let (_, quoted) = self.ranked_problems();
        let is_quoted = quoted == Some(index) || self.causes[index].is_about_input();
        let text = self.omit_quoted_exception(&self.causes[index].to_string(), self.fails());
        (!is_quoted).then(|| layout.paragraph(2, 2, &text))
    }

    /// What follows the causes: histories that are not linearizable, the message breakdown, and
    /// whether Maelstrom would disagree.
    pub(super) fn closing_paragraphs(&self, layout: Layout) -> Vec<Part> {
        let indented = |text: &str| layout.paragraph(2, 2, text);
        let mut paragraphs = Vec::new();
        for violation in &self.verdict.linearizability_violations {
            let text: String = violation
                .text()
                .lines()
                .map(|line| format!("  {line}\n"))
                .collect();
            paragraphs.push(Rank::Detail.of(text));
        }

        if let Some(breakdown) = &self.breakdown
            && self.exceeds_message_limit()
        {
            paragraphs.push(Rank::Detail.of(indented(&breakdown.to_string())));
        }

        // A comparison with Maelstrom would distract from a busy machine, a flood or unread input.
        if self.is_failure_due_to_delay() || self.input_cause().is_some() {
            return paragraphs;
        }
        if self.lacks_evidence && self.is_available() {
            let text = "Maelstrom would accept this run, but it proves too little.";
            paragraphs.push(Rank::Cause.of(indented(text)));
        } else if self.verdict.may_pass_maelstrom && !self.options.is_strict() {
            let text = "Maelstrom may accept this run, because it only checks the very last read.";
            paragraphs.push(Rank::Detail.of(indented(text)));
        }
        paragraphs
    }

    /// Why the run failed, most important first. Problems that a cause explains are omitted, unless
    /// there are no others.
    fn failures(&self) -> Vec<String> {
        let (mut failures, _) = self.ranked_problems();
        if failures.is_empty() && self.validity != Validity::Valid {
            failures.extend(self.problems.first().cloned());
        }

        failures.extend(self.describe_low_availability());
        if self.lacks_latency() {
            failures.push("no value became stable, so there is no latency to check".into());
        }
        failures.extend(self.describe_excesses(Outcome::Fail));

        if let Some(cause) = self.input_cause() {
            failures.retain(|failure| !self.counts.unread_nodes.contains(failure));
            failures.insert(0, cause.headline());
        }
        failures
    }

    /// Says that too few operations succeeded, and by which rule. `None` if enough did.
    fn describe_low_availability(&self) -> Option<String> {
        let share = self.availability?;
        if self.is_available() {
            return None;
        }

        let options = &self.options;
        let rule = match options.job {
            Job::Efficient => "efficient".into(),
            _ => format!("--availability {}", options.availability_name()),
        };

        // An invalid run has listed unmatched replies among its problems.
        let unmatched = self
            .counts
            .kinds
            .iter()
            .find_map(|kind| kind.unmatched.as_ref());
        let why = match unmatched {
            Some(why) if self.validity == Validity::Valid => format!(": {why}"),
            _ => String::new(),
        };
        Some(format!(
            "{rule} requires {} of operations to succeed, but {} did{why}",
            percent(options.rules.availability),
            percent(share)
        ))
    }

    /// The unexplained problems, ranked. Among the violated rules, the one with a witness comes
    /// first. Only a problem that could explain them all, such as rejected replies, ranks higher,
    /// and nothing ranks above a node that was ignored.
    ///
    /// A witness is a few operations that together break a rule. Also returns the index of the
    /// cause that the problems now quote, so that it is not printed twice.
    fn ranked_problems(&self) -> (Vec<String>, Option<usize>) {
        let mut problems = self.unexplained_problems();
        if self.validity != Validity::NotValid {
            return (problems, None);
        }

        if let Some(cause) = self.causes.first()
            && cause.is_about_ignored_node()
        {
            problems.retain(|problem| !self.counts.unread_nodes.contains(problem));
            problems.insert(0, cause.why.trim_end_matches('.').into());
            return (problems, Some(0));
        }

        let witness = self
            .causes
            .iter()
            .enumerate()
            .find_map(|(index, cause)| Some((index, cause.rule()?)));
        let Some((index, (id, rule))) = witness else {
            return (problems, None);
        };

        // Prefer the checker's own summary of the problem, if it is in the list.
        let summary = id.and_then(|id| self.verdict.problems.summary_of(id));
        let same = summary.and_then(|text| problems.iter().position(|each| *each == text));
        let text = match same {
            Some(same) => problems.remove(same),
            None => format!("{rule}{}", self.causes[index].others),
        };

        let broken = [&self.verdict.problems, &self.counts.problems]
            .map(|problems| problems.select(Rule::STRICT))
            .concat();
        let first_broken = problems.iter().position(|each| broken.contains(each));
        problems.insert(first_broken.unwrap_or(problems.len()), text);
        (problems, Some(index))
    }

    /// Describes each exceeded limit with this outcome, one sentence per limit.
    pub fn describe_excesses(&self, outcome: Outcome) -> Vec<String> {
        self.checks()
            .iter()
            .filter(|check| check.outcome == outcome)
            .map(|check| self.describe_excess(check))
            .collect()
    }

    fn describe_excess(&self, check: &Check) -> String {
        let Check {
            measured, limit, ..
        } = *check;
        match check.metric {
            Metric::Messages => {
                format!("{measured:.2} messages per operation, over the limit of {limit}")
            }
            Metric::Median => {
                format!("median latency of {measured} ms, over the limit of {limit} ms")
            }
            Metric::Maximum => {
                format!("maximum latency of {measured} ms, over the limit of {limit} ms")
            }
            Metric::Target => {
                let target = match self.options.latency_target() {
                    Some(target) if target.allowed > Some(target.within) => {
                        format!("{} (up to {limit} ms passes)", millis(target.within))
                    }
                    _ => format!("{limit} ms"),
                };
                format!("a value took {measured} ms, over the latency target of {target}")
            }
            Metric::FirstRoundTrip => format!(
                "a value of the first round trip took {measured} ms, over the {limit} ms allowed"
            ),
        }
    }

    /// What a passing run has shown.
    fn describe_success(&self) -> String {
        let limits_that = |are_met| {
            let names: Vec<&str> = limits(&self.options)
                .iter()
                .filter(|limits| (self.outcome_under(limits) == Outcome::Pass) == are_met)
                .map(|limits| limits.name)
                .collect();
            (!names.is_empty()).then(|| list(&names))
        };

        let mut parts = Vec::new();
        parts.extend(limits_that(true).map(|names| format!("meets {names}")));
        parts.push(self.describe_guarantee() + &self.describe_faults());
        if let Some(names) = limits_that(false) {
            let why = match deciding(&self.options) {
                [] => "not enforced by test",
                _ => "not required with these settings",
            };
            parts.push(format!("misses {names} ({why})"));
        }
        parts.join("; ")
    }

    /// The guarantee that the workload's checker verified.
    fn describe_guarantee(&self) -> String {
        let options = &self.options;
        let verdict = &self.verdict;
        if options.maelstrom || !verdict.lost.is_empty() || !self.stricter_notes().is_empty() {
            return "valid by Maelstrom's rules".into();
        }

        // "Reached all nodes" is a stronger claim, which needs successful reads on every node.
        let was_read_everywhere = self.availability == Some(1.0)
            && options.clients() >= options.nodes.count
            && verdict.never_read == 0
            && verdict.warnings.is_empty();
        match options.workload {
            Name::Broadcast | Name::GSet
                if was_read_everywhere && !self.counts.faults.is_empty() =>
            {
                let values = verdict.stable.len();
                let nodes = plural(options.nodes.count, "node");
                return format!("no values lost; all {values} reached all {nodes}");
            }
            Name::Broadcast | Name::GSet => "no values lost",
            Name::Echo => "every echo matched its request",
            Name::UniqueIds => "no duplicate ids",
            Name::GCounter | Name::PnCounter => "the final reads add up",
            Name::Kafka => "no messages lost or reordered",
            Name::LinKv => "the history is linearizable",
            Name::Txn | Name::TxnListAppend => "no forbidden anomalies found",
        }
        .into()
    }

    /// A suffix such as " despite 6 partitions and 2 kills", matching the fault table; empty if
    /// there were no faults. Partitions are left out if none separated any nodes, as they prove
    /// nothing.
    fn describe_faults(&self) -> String {
        let mut counts = Vec::new();
        for fault_type in FaultType::ALL {
            let faults = self.counts.faults.iter();
            let count = faults.filter(|it| it.fault_type == fault_type).count();
            if count > 0 && (fault_type != FaultType::Partition || self.counts.separations > 0) {
                counts.push(plural(count, fault_type.name()));
            }
        }

        match counts[..] {
            [] => String::new(),
            _ => format!(" despite {}", list(&counts)),
        }
    }
}
