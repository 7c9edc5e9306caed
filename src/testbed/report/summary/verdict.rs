//! The end of the report: warnings, the verdict, and what went wrong.

use hubcast::workload::Name;

use super::Layout;
use super::reasons::Reason;
use crate::explain::ExplainedRun;
use crate::explain::causes::Cause;
use crate::explain::causes::timeline::Timeline;
use crate::run::options::Job;
use crate::run::result::{Outcome, deciding, limits};
use crate::support::screen::{Part, Rank};
use crate::support::terminal::Style;
use crate::support::words::{list, plural};
use crate::world::nemesis::FaultType;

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
    /// The sentence after the verdict's label, and the other problems.
    pub(super) fn reasons(&self) -> (String, Vec<Reason>) {
        let ranking = self.ranking();
        let mut reasons = self.reasons_with(ranking.outcome());
        match ranking.outcome() {
            Outcome::Pass => (self.describe_success(), reasons),
            Outcome::Inconclusive if ranking.has_only_limits() => {
                let mut parts: Vec<String> = reasons.into_iter().map(|it| it.text).collect();
                parts.push(self.describe_guarantee() + &self.describe_faults());
                (parts.join("; "), Vec::new())
            }
            Outcome::Inconclusive => (self.describe_delay(), reasons),
            Outcome::Fail => (reasons.remove(0).text, reasons),
        }
    }

    /// The verdict as a single plain line.
    pub fn verdict_line(&self) -> String {
        let (summary, _) = self.reasons();
        format!("{}: {summary}", self.outcome().label())
    }

    /// The warnings and the verdict. A failed run also lists its other problems, their causes, and
    /// the commands that trace them.
    pub(super) fn verdict_parts(&self, layout: Layout) -> Vec<Part> {
        let warn = |rank: Rank| move |text: String| rank.of(layout.warning(&text));
        let mut parts = Vec::from_iter(self.stall_warning().map(warn(Rank::Cause)));
        parts.extend(self.warnings().into_iter().map(warn(Rank::Detail)));
        parts.extend(self.rank_reasons(layout));
        for part in self.rank_missed_limits(layout) {
            parts.push(part.rank.of(format!("\n{}", part.text)));
        }

        // Otherwise the causes appear among the warnings.
        if self.fails() {
            let paragraphs = self.paragraphs(layout);
            let has_paragraphs = !paragraphs.is_empty() || !self.missed_limits.is_empty();
            let space = if has_paragraphs { "\n" } else { "" };
            parts.extend(paragraphs);
            parts.push(Rank::Aside.of(space));

            // The first command leads to whatever the screen has no room for.
            let mut commands = self.trace_commands();
            parts.extend(commands.next().map(|command| Rank::Cause.of(command)));
            parts.extend(commands.map(|command| Rank::Aside.of(command)));
        } else if let Some(text) = self.describe_cpu_usage() {
            parts.push(Rank::Cause.of(layout.indented(&text)));
        }
        parts
    }

    /// The causes with their indices, except for what may just follow from a busy machine.
    pub(super) fn causes_to_show(&self) -> Vec<(usize, &Cause)> {
        let delays = self.ranking().delays;
        let causes = self.causes.iter().enumerate();
        causes
            .filter(|(_, cause)| !delays.explain_kind(cause.kind))
            .collect()
    }

    /// A cause's timeline. For a hang, the stuck goroutines replace it.
    pub(super) fn timeline_of<'a>(&self, cause: &'a Cause) -> Option<&'a Timeline> {
        let is_replaced = cause.is_hang && self.describe_stuck_goroutines().is_some();
        cause.timeline.as_ref().filter(|_| !is_replaced)
    }

    pub(super) fn trace_commands(&self) -> impl Iterator<Item = String> {
        self.causes_to_show()
            .into_iter()
            .map(|(_, cause)| &cause.command)
            .chain(&self.trace_command)
            .map(|command| format!("trace:  {command}\n"))
    }

    /// Each cause with its timeline, then the findings in stderr and the closing remarks. A blank
    /// line precedes each paragraph.
    fn paragraphs(&self, layout: Layout) -> Vec<Part> {
        let mut parts = Vec::new();
        for (position, (index, cause)) in self.causes_to_show().into_iter().enumerate() {
            // The screen has room for the evidence of one cause.
            let rank = |rank| if position == 0 { rank } else { Rank::Aside };
            let sentence = self.describe_cause(index, layout);
            parts.extend(sentence.map(|text| rank(Rank::Cause).of(text)));

            if let Some(timeline) = self.timeline_of(cause) {
                let facts: String = timeline.fact_texts(layout.width).collect();
                parts.push(rank(Rank::Rows).of(timeline.rows_text(layout.width)));
                parts.push(rank(Rank::Detail).of(facts));
            }
        }
        parts.extend(self.findings_in_stderr(layout));
        parts.extend(self.closing_paragraphs(layout));

        parts.retain(|part| !part.text.is_empty());
        for part in &mut parts {
            part.text.insert(0, '\n');
        }
        parts
    }

    /// Formats a cause as a paragraph, unless the verdict already quotes it.
    pub(super) fn describe_cause(&self, index: usize, layout: Layout) -> Option<String> {
        let text = self.omit_quoted_exception(&self.causes[index].to_string(), self.fails());
        (!self.is_quoted(index)).then(|| layout.indented(&text))
    }

    /// What follows the causes: the CPU time of busy nodes, histories that are not linearizable,
    /// and whether Maelstrom would disagree.
    pub(super) fn closing_paragraphs(&self, layout: Layout) -> Vec<Part> {
        let mut paragraphs = Vec::new();
        if let Some(cpu_usage) = self.describe_cpu_usage() {
            paragraphs.push(Rank::Cause.of(layout.indented(&cpu_usage)));
        }

        for violation in &self.verdict.linearizability_violations {
            let text: String = violation
                .text()
                .lines()
                .map(|line| format!("  {line}\n"))
                .collect();
            paragraphs.push(Rank::Detail.of(text));
        }

        paragraphs.extend(self.compare_with_maelstrom(layout));
        paragraphs
    }

    /// A paragraph for a failed run that Maelstrom would or might accept.
    fn compare_with_maelstrom(&self, layout: Layout) -> Option<Part> {
        // The comparison would distract from a busy machine, a flood or unread input.
        if self.ranking().is_spoilt_by_stalls() || self.input_cause().is_some() {
            return None;
        }

        if self.fails_by_last_partition {
            let text = "Only the last partition cost data. It outlasts the requests, which is \
                        stricter than Fly.io's run. For the official one:";
            let command = self.options.official_command();
            Some(Rank::Cause.of(format!("{}    {command}\n", layout.indented(text))))
        } else if self.lacks_evidence && self.is_available() {
            let text = "Maelstrom would accept this run anyway, because its rules are less strict.";
            Some(Rank::Detail.of(layout.indented(text)))
        } else if self.verdict.may_pass_maelstrom && !self.options.is_strict() {
            let text = "Maelstrom may accept this run, because it only checks the very last read.";
            Some(Rank::Detail.of(layout.indented(text)))
        } else {
            None
        }
    }

    /// What a passing run has shown.
    fn describe_success(&self) -> String {
        let limits_with = |outcome| {
            let names: Vec<&str> = limits(&self.options)
                .iter()
                .filter(|limits| self.outcome_under(limits) == outcome)
                .map(|limits| limits.name)
                .collect();
            (!names.is_empty()).then(|| list(&names))
        };
        let why = match deciding(&self.options) {
            [] => "not enforced by test",
            _ => "not required with these settings",
        };

        let mut parts = Vec::new();
        parts.extend(limits_with(Outcome::Pass).map(|names| format!("meets {names}")));
        parts.push(self.describe_guarantee() + &self.describe_faults());
        parts.extend(
            limits_with(Outcome::Inconclusive)
                .map(|names| format!("inconclusive for {names} on this busy machine ({why})")),
        );
        parts.extend(limits_with(Outcome::Fail).map(|names| format!("misses {names} ({why})")));
        parts.extend(self.describe_unchecked_limits());
        parts.join("; ")
    }

    /// Says which of its limits `efficient` has not checked, and why.
    fn describe_unchecked_limits(&self) -> Option<String> {
        let options = &self.options;
        if options.job != Job::Efficient {
            return None;
        }

        let waivers = options.limit_waivers();
        if !waivers.is_empty() {
            return Some(format!(
                "limits of 3d and 3e not checked, because of {}",
                list(waivers)
            ));
        }
        let why = if options.maelstrom {
            "because Maelstrom's threads can lag too much"
        } else {
            "because it is too low for this network"
        };
        let is_target_unchecked = options.latency_target()?.allowed.is_none();
        is_target_unchecked.then(|| format!("latency target not checked, {why}"))
    }

    /// The guarantee that the workload's checker verified, such as "no duplicate ids".
    fn describe_guarantee(&self) -> String {
        // Claim no more than Maelstrom would if it ran the test, or if the testbed saw something
        // wrong that Maelstrom's rules allow.
        let has_tolerated_flaws =
            !self.verdict.lost.is_empty() || !self.stricter_notes().is_empty();
        if self.options.maelstrom || has_tolerated_flaws {
            return "valid by Maelstrom's rules".into();
        }

        match self.options.workload {
            Name::Broadcast | Name::GSet => self.describe_set_guarantee(),
            Name::Echo => "every echo matched its request".into(),
            Name::UniqueIds => "no duplicate ids".into(),
            Name::GCounter | Name::PnCounter => "the final reads add up".into(),
            Name::Kafka => "no messages lost or reordered".into(),
            Name::LinKv => "the history is linearizable".into(),
            Name::Txn | Name::TxnListAppend => "no forbidden anomalies found".into(),
        }
    }

    /// Says that no values were lost. After faults, it adds that they reached all nodes, if the run
    /// has shown that.
    fn describe_set_guarantee(&self) -> String {
        let (options, verdict) = (&self.options, &self.verdict);
        // "Reached all nodes" is a stronger claim, which needs successful reads on every node.
        let was_read_everywhere = self.availability == Some(1.0)
            && options.clients() >= options.nodes.count
            && verdict.never_read == 0
            && verdict.warnings.is_empty();
        if !was_read_everywhere || self.counts.faults.is_empty() {
            return "no values lost".into();
        }

        let values = verdict.stable.len();
        let nodes = plural(options.nodes.count, "node");
        format!("no values lost; all {values} reached all {nodes}")
    }

    /// A suffix such as " despite 6 partitions and 2 kills", matching the fault table; empty if
    /// there were no faults. Partitions are left out if none separated any nodes, as they prove
    /// nothing.
    fn describe_faults(&self) -> String {
        let mut counts = Vec::new();
        for fault_type in FaultType::ALL {
            let faults = self.counts.faults.iter();
            let count = faults.filter(|it| it.fault_type == fault_type).count();
            let is_harmless = fault_type == FaultType::Partition && self.counts.separations == 0;
            if count > 0 && !is_harmless {
                counts.push(plural(count, fault_type.name()));
            }
        }

        match counts[..] {
            [] => String::new(),
            _ => format!(" despite {}", list(&counts)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::run_options;
    use crate::run::evidence;
    use crate::run::result::{Counts, Finding, RunResult};
    use crate::test_text::Text;
    use crate::workloads::{FindingKind, Verdict};

    #[test]
    fn a_bug_that_maelstrom_overlooks_is_not_called_a_lack_of_proof() {
        let counts = Counts {
            unread_nodes: vec![Finding::new(FindingKind::MalformedLine, "n0 was ignored")],
            ..Counts::default()
        };
        let options = run_options("workload echo --strict");
        let mut result = RunResult::new(&options, counts, Verdict::default());
        evidence::require(&mut result);

        let text = ExplainedRun::from(result).text();
        text.assert_contains("FAIL: n0 was ignored\n");
        text.assert_contains("Maelstrom would accept this run anyway, because its rules are");
        text.assert_lacks("too little");
    }
}
