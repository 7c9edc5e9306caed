//! Words a run's [ranking](crate::run::result::Ranking), with the causes that its recording shows.

use crate::explain::ExplainedRun;
use crate::explain::causes::Cause;
use crate::run::result::{Outcome, Ranked};
use crate::workloads::FindingKind;

/// A ranked finding, as the screen states it.
#[derive(Clone, Debug)]
pub struct Reason {
    pub kind: FindingKind,
    pub outcome: Outcome,
    pub text: String,
    /// The index of the cause that `text` quotes, which need not be printed again.
    pub cause: Option<usize>,
    /// Whether a cause says it better, with an item as its example.
    is_superseded: bool,
}

impl ExplainedRun {
    /// The reasons that have this outcome, the leading one first.
    pub(super) fn reasons_with(&self, outcome: Outcome) -> Vec<Reason> {
        let mut reasons = self.quote_causes();
        reasons.retain(|reason| reason.outcome == outcome);

        // The verdict needs a first line, even if a cause will say more.
        let mut is_first = reasons.iter().all(|reason| reason.is_superseded);
        is_first |= reasons.first().is_some_and(|it| !it.kind.may_be_slowness());
        reasons.retain(|reason| std::mem::take(&mut is_first) || !reason.is_superseded);
        reasons
    }

    /// Whether this note or warning has become one of the run's reasons.
    pub(super) fn is_ranked(&self, text: &str) -> bool {
        let findings = self.ranking().findings;
        findings.iter().any(|it| text.ends_with(&it.finding.text))
    }

    /// Whether the verdict or a problem quotes this cause.
    pub(super) fn is_quoted(&self, cause: usize) -> bool {
        let reasons = self.reasons_with(self.outcome());
        reasons.iter().any(|reason| reason.cause == Some(cause))
    }

    /// The run's problems that none of its causes stands in for.
    pub fn unexplained_problems(&self) -> Vec<String> {
        let problems = self.problems.iter();
        problems
            .filter(|it| !(it.is_about_items() && self.has_cause_for(it.kind)))
            .map(|it| it.text.clone())
            .collect()
    }

    /// Whether a cause can stand in for the items that show this kind of finding. Nearly anything
    /// can make an item go missing, but a wrong reply needs its own evidence.
    fn has_cause_for(&self, kind: FindingKind) -> bool {
        self.has_cause(kind) || (kind.may_be_slowness() && !self.causes.is_empty())
    }

    /// One reason per finding, in the words of a cause where the recording has shown more.
    fn quote_causes(&self) -> Vec<Reason> {
        let state = |Ranked { finding, outcome }| Reason {
            kind: finding.kind,
            outcome,
            is_superseded: finding.is_about_items() && self.has_cause_for(finding.kind),
            text: finding.text,
            cause: None,
        };
        let mut reasons: Vec<Reason> = self.ranking().findings.into_iter().map(state).collect();

        for (index, cause) in self.causes.iter().enumerate() {
            if cause.is_about_input() {
                replace_kind(&mut reasons, cause, index, cause.headline());
                // These are why the replies were late.
                reasons.retain(|reason| reason.kind != FindingKind::LateReply);
            } else if cause.is_about_ignored_node() {
                replace_kind(
                    &mut reasons,
                    cause,
                    index,
                    cause.why.trim_end_matches('.').into(),
                );
            }
        }
        self.quote_witness(&mut reasons);
        reasons
    }

    /// Puts the first rule that has a *witness*, a few operations that together break it, ahead of
    /// the other findings of its kind. The timeline then backs up the line above it.
    fn quote_witness(&self, reasons: &mut Vec<Reason>) {
        let mut causes = self.causes.iter().enumerate();
        let Some((index, cause, (id, rule))) =
            causes.find_map(|(index, cause)| Some((index, cause, cause.rule()?)))
        else {
            return;
        };
        let Some(first) = reasons.iter().position(|it| it.kind == cause.kind) else {
            return;
        };

        // Prefer the checker's own summary of the problem, if it is on the screen anyway.
        let summary = id.and_then(|id| self.verdict.problems.summary_of(id));
        let is_same = |it: &Reason| !it.is_superseded && Some(&it.text) == summary.as_ref();
        let quoted = Reason {
            text: format!("{rule}{}", cause.others),
            cause: Some(index),
            is_superseded: false,
            ..reasons[first]
        };
        let quoted = match reasons.iter().position(is_same) {
            Some(same) => Reason {
                text: reasons.remove(same).text,
                ..quoted
            },
            None => quoted,
        };
        reasons.insert(first.min(reasons.len()), quoted);
    }
}

/// Replaces the findings of a cause's kind with `text`, its one sentence about them all.
fn replace_kind(reasons: &mut Vec<Reason>, cause: &Cause, index: usize, text: String) {
    let is_replaced = |reason: &Reason| reason.kind == cause.kind && reason.cause.is_none();
    if let Some(first) = reasons.iter_mut().find(|reason| is_replaced(reason)) {
        first.text = text;
        first.cause = Some(index);
    }
    reasons.retain(|reason| !is_replaced(reason));
}
