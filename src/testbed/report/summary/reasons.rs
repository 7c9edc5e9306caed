//! Chooses the sentences that say why a run did not pass.
//!
//! A *reason* is a sentence after `FAIL:` or `problem:`. It has the words of a
//! [finding](crate::run::result), or those of a [cause](crate::explain::causes) that says more. For
//! example, the finding is that values were lost, and the cause is that a message was dropped and
//! not sent again. The run's [ranking](crate::run::result::Ranking) orders the findings.

use std::collections::BTreeMap;

use crate::explain::ExplainedRun;
use crate::explain::causes::Cause;
use crate::run::options::Job;
use crate::run::result::{Check, Outcome, Ranked, Source, deciding, describe_excesses, limits};
use crate::support::words::list;
use crate::workloads::{FindingKind, Topic};

/// A sentence that says why the run did not pass.
#[derive(Clone, Debug)]
pub struct Reason {
    pub kind: FindingKind,
    pub outcome: Outcome,
    pub text: String,
    /// The topic of the finding whose words `text` has.
    topic: Option<Topic>,
    /// The index of the cause that `text` quotes, which need not be printed again.
    pub cause: Option<usize>,
    /// Whether this is about items that failed, and a cause's own paragraph covers such items. The
    /// screen then usually leaves this reason out.
    is_superseded: bool,
}

impl ExplainedRun {
    /// The reasons that have this outcome, the leading one first. Superseded ones are left out,
    /// unless the verdict needs one as its first line, or their kind would go unmentioned.
    pub(super) fn reasons_with(&self, outcome: Outcome) -> Vec<Reason> {
        let mut reasons = self.all_reasons();
        reasons.retain(|reason| reason.outcome == outcome);

        // The verdict needs a first line, even if a cause will say more. And a bug that no slow
        // machine can explain keeps the lead.
        let is_all_superseded = reasons.iter().all(|reason| reason.is_superseded);
        let is_led_by_bug = reasons.first().is_some_and(|it| !it.kind.may_be_slowness());
        let needs_first = is_all_superseded || is_led_by_bug;

        if let Some(first) = reasons.first_mut().filter(|_| needs_first) {
            first.is_superseded = false;
        }

        let (superseded, mut shown): (Vec<_>, Vec<_>) =
            reasons.into_iter().partition(|it| it.is_superseded);
        for reason in superseded {
            if shown.iter().all(|it| it.kind != reason.kind) {
                shown.push(reason);
            }
        }
        shown
    }

    /// Whether the verdict or a problem quotes this cause.
    pub(super) fn is_quoted(&self, cause: usize) -> bool {
        let reasons = self.reasons_with(self.outcome());
        reasons.iter().any(|reason| reason.cause == Some(cause))
    }

    /// The run's problems that none of its causes stands in for.
    pub fn unexplained_problems(&self) -> Vec<String> {
        let findings = &self.ranking().findings;
        findings
            .iter()
            .map(|it| &it.finding)
            .filter(|it| !(it.is_about_items() && self.has_cause_for(it.kind)))
            .map(|it| it.text.clone())
            .collect()
    }

    /// Whether a cause can stand in for the items that show this kind of finding. Nearly anything
    /// can make an item go missing, but a wrong reply needs its own evidence.
    fn has_cause_for(&self, kind: FindingKind) -> bool {
        self.has_cause(kind) || (kind.may_be_slowness() && !self.causes.is_empty())
    }

    /// The run's reasons, most important first. Each finding becomes a reason in its own words,
    /// except that missed limits share one. Causes then change the list in three ways:
    ///
    /// 1. A reason that only says which items failed is marked as superseded if a cause explains
    ///    such items. The report usually leaves a superseded reason out.
    /// 2. A cause that explains a whole kind of finding replaces all reasons of that kind.
    /// 3. A cause that names the rule that the nodes broke goes before the reasons of its kind.
    fn all_reasons(&self) -> Vec<Reason> {
        let to_reason = |Ranked { finding, outcome }| Reason {
            kind: finding.kind,
            outcome,
            is_superseded: finding.is_about_items() && self.has_cause_for(finding.kind),
            text: finding.text,
            topic: finding.topic,
            cause: None,
        };
        let findings = &self.ranking().findings;
        let mut reasons: Vec<Reason> = findings.iter().cloned().map(to_reason).collect();
        self.merge_missed_limits(findings, &mut reasons);

        for (index, cause) in self.causes.iter().enumerate() {
            if cause.is_about_input() {
                // A node stopped reading its input, or the nodes were flooded with messages.
                replace_kind(&mut reasons, cause, index, cause.headline());
                // Late replies are then only a consequence, so they are left out.
                reasons.retain(|reason| reason.kind != FindingKind::LateReply);
            } else if cause.is_about_ignored_node() {
                // The testbed stopped reading a node after a late reply or a malformed line.
                let why = cause.why.trim_end_matches('.');
                replace_kind(&mut reasons, cause, index, why.into());
            }
        }

        self.lead_with_broken_rule(&mut reasons);
        reasons
    }

    /// Merges the reasons for the challenges' limits into one. There is a reason for each finding.
    fn merge_missed_limits(&self, findings: &[Ranked], reasons: &mut Vec<Reason>) {
        // `challenges` puts the challenge's name before each reason anyway.
        if matches!(self.options.job, Job::Challenge(_)) {
            return;
        }

        let failed: Vec<Check> = findings.iter().filter_map(find_failed_limit).collect();
        let is_merged = |index: &usize| find_failed_limit(&findings[*index]).is_some();
        let merged: Vec<usize> = (0..findings.len()).filter(is_merged).collect();
        if let Some((&first, others)) = merged.split_first() {
            reasons[first].text = self.describe_failed_limits(&failed);
            for &index in others.iter().rev() {
                reasons.remove(index);
            }
        }
    }

    /// Describes the checks that `failed`. Only the challenges' own run meets or misses them.
    fn describe_failed_limits(&self, failed: &[Check]) -> String {
        let mut parts = if self.describe_challenge_needs().is_none() {
            self.describe_challenges(failed)
        } else {
            Vec::from_iter(failed.iter().map(|&check| describe_excesses(&[check])))
        };

        // This is the value that the `trace` command follows.
        if let Some(value) = self.late_value.filter(|_| self.is_maximum_explained()) {
            parts.push(format!("value {value} is among the slowest"));
        }
        parts.join("; ")
    }

    /// Says which challenges the run meets, and how it misses the others: "meets 3d", and "misses
    /// 3e: 23.34 messages per operation, over the limit of 20".
    fn describe_challenges(&self, failed: &[Check]) -> Vec<String> {
        let mut parts = Vec::new();
        for challenge in limits(&self.options) {
            if self.outcome_of_challenge(challenge) == Outcome::Pass {
                parts.push(format!("meets {}", challenge.name));
            }
        }

        // Each figure appears once, with the challenges that it misses and the highest such limit.
        let mut groups: BTreeMap<Vec<&str>, Vec<Check>> = BTreeMap::new();
        for &check in failed {
            let mut names = Vec::new();
            let mut loosest = check;
            for challenge in deciding(&self.options) {
                let is_missed = |it: &Check| {
                    *it == check || (it.metric == check.metric && it.outcome == Outcome::Fail)
                };
                if let Some(missed) = self.check_limits(&[*challenge]).into_iter().find(is_missed) {
                    names.push(challenge.name);
                    loosest.limit = loosest.limit.max(missed.limit);
                }
            }
            groups.entry(names).or_default().push(loosest);
        }
        for (names, checks) in groups {
            parts.push(format!(
                "misses {}: {}",
                list(names),
                describe_excesses(&checks)
            ));
        }
        parts
    }

    /// Finds the first cause that names a checker's rule that the nodes broke. Inserts a reason
    /// that states this rule before the other reasons of the same kind, such as wrong replies. The
    /// leading reason then matches the messages that the report shows as evidence for the cause.
    fn lead_with_broken_rule(&self, reasons: &mut Vec<Reason>) {
        let mut causes = self.causes.iter().enumerate();
        let with_rule = causes.find_map(|(index, cause)| Some((index, cause, cause.rule()?)));
        let Some((cause_index, cause, (problem, rule))) = with_rule else {
            return;
        };
        let Some(first_of_kind) = reasons.iter().position(|it| it.kind == cause.kind) else {
            return;
        };

        let mut lead = Reason {
            kind: cause.kind,
            outcome: reasons[first_of_kind].outcome,
            text: format!("{rule}{}", cause.others),
            topic: None,
            cause: Some(cause_index),
            is_superseded: false,
        };

        // A reason that will be printed may already be the checker's summary of the same problem.
        // If so, remove that reason and give its text to `lead`, so that nothing is said twice.
        let group = problem.and_then(|id| self.verdict.problems.find_group(id));
        let topic = group.map(|group| Topic::Check(group.check));
        let is_summary = |it: &Reason| !it.is_superseded && topic.is_some() && it.topic == topic;
        if let Some(position) = reasons.iter().position(is_summary) {
            let moved = reasons.remove(position);
            lead.text = moved.text;
        }
        reasons.insert(first_of_kind.min(reasons.len()), lead);
    }
}

/// The check, if this finding is that the run fails on one of a challenge's limits.
fn find_failed_limit(ranked: &Ranked) -> Option<Check> {
    let Source::Limit(check) = ranked.finding.source else {
        return None;
    };
    (ranked.outcome == Outcome::Fail && !check.metric.is_target()).then_some(check)
}

/// Replaces the reasons of a cause's kind with `text`, its one sentence about them all. `index` is
/// the cause's index. Reasons that already quote a cause stay.
fn replace_kind(reasons: &mut Vec<Reason>, cause: &Cause, index: usize, text: String) {
    let is_replaced = |reason: &Reason| reason.kind == cause.kind && reason.cause.is_none();
    if let Some(first) = reasons.iter_mut().find(|reason| is_replaced(reason)) {
        first.text = text;
        first.topic = None;
        first.cause = Some(index);
    }
    reasons.retain(|reason| !is_replaced(reason));
}
