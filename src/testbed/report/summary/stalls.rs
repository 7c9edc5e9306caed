//! Reports [stalls](crate::world::stalls) on the host machine.

use crate::explain::ExplainedRun;
use crate::run::result::{Metric, Outcome, limits};
use crate::support::words::plural;

const RERUN: &str = "may be why a limit was exceeded, so rerun when it is idle";

impl ExplainedRun {
    /// Warns about stalls that explain a problem or distort the figures, unless the verdict itself
    /// is about them.
    pub fn stall_warning(&self) -> Option<String> {
        if self.ranking().is_spoilt_by_stalls() {
            return None;
        }
        self.blame_stalls().or_else(|| self.warn_about_figures())
    }

    /// Warns of more than a few brief stalls, unless the run fails on something other than a
    /// figure. With its label, the sentence fits one line of 80 columns.
    pub fn warn_about_figures(&self) -> Option<String> {
        let has_other_failure = self.ranking().kinds().any(|kind| !kind.is_limit());
        // Simulated stalls are part of the experiment.
        if has_other_failure || self.options.virtual_time {
            return None;
        }

        let time_limit = self.options.load.time_limit;
        let seconds = self
            .stall_effect()
            .noticeable_time(time_limit)?
            .as_secs_f64();
        let subject = self.name_stalled();
        Some(format!(
            "{subject} stalled for {seconds:.1} s in all, so the figures may be too high"
        ))
    }

    /// Says which problem the stalls may explain, unless the verdict itself is about them.
    pub fn blame_stalls(&self) -> Option<String> {
        let ranking = self.ranking();
        if ranking.is_spoilt_by_stalls() {
            return None;
        }

        let excused = self.find_excused_problems();
        let first = name_problem(*excused.first()?);
        let consequence = match ranking.outcome() {
            Outcome::Fail => format!("may explain {first}, but not the failure"),
            _ => RERUN.into(),
        };
        Some(format!("{}; this {consequence}", self.describe_stalls()?))
    }

    /// The metric of each problem that the stalls may explain, or `None` if it is not about a limit.
    fn find_excused_problems(&self) -> Vec<Option<Metric>> {
        if !self.passes() {
            let findings = self.ranking().findings.iter();
            let excused = findings.filter(|it| it.outcome == Outcome::Inconclusive);
            return excused.map(|it| it.finding.metric()).collect();
        }

        // A limit that is not enforced is no finding, but the table still marks it.
        limits(&self.options)
            .iter()
            .filter(|it| self.outcome_under(it) == Outcome::Inconclusive)
            .flat_map(|it| self.check_limits(&[*it]))
            .filter(|check| check.outcome == Outcome::Inconclusive)
            .map(|check| Some(check.metric))
            .collect()
    }

    /// Says how the machine held up a run whose replies or data are missing.
    pub fn describe_delay(&self) -> String {
        let backlogs = self.counts.backlogs.iter();
        let longest = backlogs.map(|it| it.end - it.start).max();
        let backlog = longest.map(|time| {
            let time = time.as_secs_f64();
            format!("the testbed was behind in reading the nodes' output for up to {time:.1} s")
        });
        let load = self
            .describe_slow_clients()
            .filter(|_| self.options.maelstrom);
        let reasons: Vec<String> = [
            self.describe_overload().filter(|_| self.passes()),
            self.describe_stalls(),
            backlog,
            load,
        ]
        .into_iter()
        .flatten()
        .collect();
        format!(
            "{}. That can make replies late and values go missing, so rerun on an idle machine",
            reasons.join(", and ")
        )
    }

    /// Describes stalls that explain no problem, for `--verbose`.
    pub fn stall_note(&self) -> Option<String> {
        if self.blame_stalls().is_some() {
            return None;
        }
        let stalls = self.describe_stalls()?;
        let (effect, values) = (self.stall_effect(), &self.verdict.stable);
        let affected = values.iter().filter(|it| effect.is_affected(it)).count();
        if affected == 0 {
            return Some(stalls);
        }

        let (all, item) = (values.len(), self.verdict.item);
        Some(format!(
            "{stalls}; this may have delayed {affected} of {all} {item}s"
        ))
    }

    /// Gives the nodes' CPU time, if they were CPU-bound and slowness can cause the leading finding.
    /// A line about overload has that time already.
    pub fn describe_cpu_usage(&self) -> Option<String> {
        let cpu = self.counts.cpu.as_ref()?;
        let mut busy_at_end = self.counts.busy_nodes.iter();
        let were_bound = cpu.is_bottleneck() || busy_at_end.any(|&it| cpu.has_worked_long(it));
        let leading_kind = self.ranking().kinds().next()?;
        let is_said = cpu.is_bottleneck() && self.describe_overload().is_some();
        (were_bound && leading_kind.may_be_slowness() && !is_said)
            .then(|| cpu.describe(&self.options.node_ids()))
    }

    /// What can have stalled. The testbed waits for whoever reads its log of messages.
    fn name_stalled(&self) -> &'static str {
        if self.options.output.log_net_send || self.options.output.log_net_recv {
            "the machine or the log's reader"
        } else {
            "the machine"
        }
    }

    /// Describes the number of stalls and the worst one; `None` if there were none.
    fn describe_stalls(&self) -> Option<String> {
        let stalls = &self.counts.stalls;
        let worst = stalls.iter().max_by_key(|stall| stall.time)?;
        let name = match worst.node {
            Some(node) => self.options.node_ids()[node].clone(),
            None => "testbed".into(),
        };
        Some(format!(
            "{} stalled {} (worst: {name}, {} ms at {:.1} s)",
            self.name_stalled(),
            plural(stalls.len(), "time"),
            worst.time.as_millis(),
            worst.end.as_secs_f64(),
        ))
    }
}

/// What to call a problem that stalls explain.
fn name_problem(metric: Option<Metric>) -> &'static str {
    match metric {
        Some(Metric::Messages) => "the number of messages",
        Some(Metric::Median) => "the median latency",
        Some(_) => "the maximum latency",
        None => "missing replies or data",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::run_options;
    use crate::report::summary::tests::{stable, stall};
    use crate::run::result::{Counts, Finding, Quantiles, RunResult};
    use crate::test_text::Text;
    use crate::workloads::{FindingKind, Verdict};

    /// A run of 20 s in which five nodes stall together, `count` times for `length` milliseconds.
    fn stalled(count: u64, length: u64, verdict: Verdict) -> ExplainedRun {
        let stall = |index: u64| stall(Some(index as usize % 5), 1000 + index / 5 * 100, length);
        let counts = Counts {
            stalls: (0..5 * count).map(stall).collect(),
            ..Counts::default()
        };
        let options = run_options("partition --bin hubcast --time-limit 20");
        RunResult::new(&options, counts, verdict).into()
    }

    #[test]
    fn the_warning_does_not_say_where_the_failure_is_printed() {
        // The run's only value meets a stall of 19 ms.
        let mut run = stalled(1, 19, stable(&[(900, 500)]));
        run.result.options = run_options("efficient --bin node");
        run.result.messages_per_op = Some(2.0);
        run.result.stable_latency = Some(Quantiles::from_array([0, 500, 897, 897, 897]));
        run.result.rerank();

        let warning = run.stall_warning().unwrap();
        warning.assert_contains("may explain the maximum latency, but not the failure");
    }

    #[test]
    fn only_long_or_frequent_stalls_get_a_warning() {
        let has_warning = |count, length| {
            let run = stalled(count, length, Verdict::default());
            run.stall_warning().is_some()
        };
        assert!(!has_warning(0, 0));
        assert!(!has_warning(1, 249) && has_warning(1, 250));
        assert!(!has_warning(99, 20) && has_warning(100, 20));
    }

    #[test]
    fn stalled_figures_say_so_in_one_line() {
        stalled(150, 80, Verdict::default()).text().assert_contains(
            "\nwarning: the machine stalled for 12.0 s in all, so the figures may be too high\n",
        );
    }

    #[test]
    fn only_a_failure_on_a_figure_gets_the_warning_about_figures() {
        for (kind, has_warning) in [
            (FindingKind::WrongReply, false),
            (FindingKind::NoReply, false),
            (FindingKind::MissingData, false),
            (FindingKind::TooManyMessages, true),
            (FindingKind::HighLatency, true),
        ] {
            let mut run = stalled(150, 80, Verdict::default());
            run.result.plant(Finding::new(kind, "a problem"));
            assert_eq!(run.outcome(), Outcome::Fail);
            assert_eq!(run.stall_warning().is_some(), has_warning, "{kind:?}");
        }
    }
}
