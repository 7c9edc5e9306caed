//! The end of the report: warnings, the verdict, and what went wrong.

use hubcast::workload::Name;

use super::{Layout, join_with_and, millis, percent};
use crate::run::options::Job;
use crate::run::result::{Judged, RunResult, Validity, deciding, limits};
use crate::terminal::Style;
use crate::workloads::plural;
use crate::world::nemesis::Tool;

/// The verdict on a run.
struct Outcome {
    /// The word that starts the line. Scripts look for it.
    label: &'static str,
    style: Style,
    /// The rest of the line: what the run showed, or its main problem.
    summary: String,
    /// Further problems, listed below the line.
    problems: Vec<String>,
}

impl RunResult {
    fn outcome(&self) -> Outcome {
        if self.passes() {
            return Outcome {
                label: "PASS",
                style: Style::Pass,
                summary: self.describe_success(),
                problems: Vec::new(),
            };
        }
        let mut failures = self.failures().into_iter();
        Outcome {
            label: "FAIL",
            style: Style::Fail,
            summary: failures
                .next()
                .unwrap_or_else(|| "the run is invalid".into()),
            problems: failures.collect(),
        }
    }

    /// `PASS` or `FAIL`.
    pub fn pass_or_fail(&self) -> &'static str {
        self.outcome().label
    }

    /// The verdict as a single plain line.
    pub fn verdict_line(&self) -> String {
        let Outcome { label, summary, .. } = self.outcome();
        format!("{label}: {summary}")
    }

    /// The warnings and the verdict. A failure continues with its other problems, their causes, and
    /// the commands that trace them.
    pub fn verdict_text(&self, layout: Layout) -> String {
        let outcome = self.outcome();
        let stalls = self
            .stalls_text()
            .filter(|_| layout.is_verbose || self.judged != Judged::All);
        let mut text: String = stalls
            .into_iter()
            .chain(self.warnings())
            .map(|warning| layout.labeled(Style::Warning, "warning", &warning))
            .collect();
        text += &layout.labeled(outcome.style, outcome.label, &outcome.summary);
        for problem in &outcome.problems {
            text += &layout.labeled(outcome.style, "problem", problem);
        }
        // A passing run has its causes among the warnings.
        if !self.passes() {
            text += &self.explanations(layout);
        }
        text
    }

    /// Why the run failed, one indented paragraph per cause.
    fn explanations(&self, layout: Layout) -> String {
        let indented = |text: &str| layout.paragraph(2, 2, text);
        let mut paragraphs: Vec<String> = self
            .causes
            .iter()
            .map(|cause| indented(&cause.to_string()))
            .collect();
        for disorder in &self.verdict.disorders {
            paragraphs.push(
                disorder
                    .text()
                    .lines()
                    .map(|line| format!("  {line}\n"))
                    .collect(),
            );
        }
        if let Some(bill) = self.bill.as_ref().filter(|_| self.sends_too_much()) {
            paragraphs.push(indented(&bill.to_string()));
        }
        if self.verdict.may_pass_maelstrom && !self.options.is_strict() {
            paragraphs.push(indented(
                "Maelstrom may accept this run, because it only checks the very last read.",
            ));
        }
        if paragraphs.is_empty() {
            return String::new();
        }
        let commands: String = self
            .causes
            .iter()
            .map(|cause| format!("trace:  {}\n", cause.command))
            .collect();
        format!("\n{}\n{commands}", paragraphs.join("\n"))
    }

    /// The reasons why the run fails, most important first. Problems that a cause explains are
    /// omitted, unless there are no others.
    fn failures(&self) -> Vec<String> {
        let mut failures = self.unexplained_problems();
        if failures.is_empty() && self.validity != Validity::Valid {
            failures.extend(self.problems.first().cloned());
        }
        let options = &self.options;
        if let Some(share) = self.availability.filter(|_| !self.is_available()) {
            let rule = match options.job {
                Job::Efficient => "efficient".into(),
                _ => format!("--availability {}", options.availability_name()),
            };
            failures.push(format!(
                "{rule} requires {} of operations to succeed, but {} did",
                percent(options.availability),
                percent(share)
            ));
        }
        failures.extend(self.excesses());
        if let (Some(target), Some([.., max])) = (options.promise(), self.judged_latency())
            && self.keeps_promise() == Some(false)
        {
            let tolerance = match target.allowed {
                Some(allowed) if allowed > target.within => {
                    format!(" ({} allowed)", millis(allowed))
                }
                _ => String::new(),
            };
            let within = millis(target.within);
            failures.push(format!(
                "a value took {max} ms, over the latency target of {within}{tolerance}"
            ));
        }
        failures
    }

    /// What a passing run has shown.
    fn describe_success(&self) -> String {
        let limits_that = |outcome| {
            let names: Vec<&str> = limits(&self.options)
                .iter()
                .filter(|limits| self.meets(limits) == outcome)
                .map(|limits| limits.name)
                .collect();
            (!names.is_empty()).then(|| join_with_and(&names))
        };
        let mut parts = Vec::new();
        parts.extend(limits_that(Some(true)).map(|names| format!("meets {names}")));
        parts.push(self.describe_guarantee() + &self.describe_faults());
        if let Some(names) = limits_that(Some(false)) {
            let why = match deciding(&self.options) {
                [] => "not enforced by test",
                _ => "not required with these settings",
            };
            parts.push(format!("misses {names} ({why})"));
        }
        if let (Some(names), Some(why)) = (limits_that(None), self.why_not_judged()) {
            parts.push(format!("{names} inconclusive: {why}"));
        }
        parts.join("; ")
    }

    /// The guarantee that the workload's checker confirmed.
    fn describe_guarantee(&self) -> String {
        let (options, verdict) = (&self.options, &self.verdict);
        if options.maelstrom || !verdict.lost.is_empty() || !self.stricter_notes().is_empty() {
            return "valid by Maelstrom's rules".into();
        }
        let was_read_everywhere = self.availability == Some(1.0)
            && options.clients() >= options.nodes
            && verdict.never_read == 0
            && verdict.warnings.is_empty();
        match options.workload {
            Name::Broadcast | Name::GSet
                if was_read_everywhere && !self.counts.faults.is_empty() =>
            {
                let (values, nodes) = (verdict.stable.len(), plural(options.nodes, "node"));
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

    /// " despite 6 partitions and 2 kills", or nothing if there were no faults.
    fn describe_faults(&self) -> String {
        let counts: Vec<String> = Tool::ALL
            .into_iter()
            .filter_map(|tool| {
                let count = self
                    .counts
                    .faults
                    .iter()
                    .filter(|fault| fault.tool == tool)
                    .count();
                (count > 0).then(|| plural(count, tool.name()))
            })
            .collect();
        match counts[..] {
            [] => String::new(),
            _ => format!(" despite {}", join_with_and(&counts)),
        }
    }

    /// Describes the machine's stalls and their effect; `None` if there is nothing to report.
    pub fn stalls_text(&self) -> Option<String> {
        let stalls = &self.counts.stalls;
        let worst = stalls.iter().max_by_key(|stall| stall.time)?;
        let name = match worst.node {
            Some(node) => self.options.node_ids()[node].clone(),
            None => "testbed".into(),
        };
        let item = self.verdict.item;
        let affected = format!(
            "{} of {} {item}s",
            self.count_touched(),
            self.verdict.stable.len()
        );
        let effect = match self.judged {
            Judged::All if !self.judges_latency() => return None,
            _ if !self.judges_latency() => format!("this may have delayed {affected}"),
            Judged::All => "no result is affected".into(),
            Judged::Untouched(_) => format!("the latencies above exclude {affected}"),
            Judged::Not(_) => "to check latency, rerun when it is idle or use --virtual".into(),
        };
        Some(format!(
            "the machine stalled {} (worst: {name}, {} ms at {:.1} s); {effect}",
            plural(stalls.len(), "time"),
            worst.time.as_millis(),
            worst.end.as_secs_f64(),
        ))
    }
}
