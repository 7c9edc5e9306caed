//! Checks that a valid run actually proves something.
//!
//! A checker only finds contradictions, so it accepts a node that hardly ever replies. `test` and
//! `workload` keep that verdict, as Maelstrom does, but warn. Challenges, `efficient`, `partition`,
//! `crash` and any run with `--strict` fail instead.

use hubcast::workload::Name;

use super::options::{Job, Options};
use super::result::{Finding, RunResult, Validity, deciding, find_silence, find_unusable_replies};
use crate::sim::world::nemesis::FaultType;
use crate::support::words::list;
use crate::workloads::{FindingKind, Role};

/// The fraction of broadcasts that may vanish before the message count becomes misleading.
const MAX_DROPPED: f64 = 0.01;

/// Fails a valid run that proves too little. Commands that keep Maelstrom's verdict only warn.
pub fn require(result: &mut RunResult) {
    let options = &result.options;
    // A story states its own expectations.
    if result.validity != Validity::Valid || !options.load.steps.is_empty() {
        return;
    }

    let of_kind = |kind| move |text| Finding::new(kind, text);
    let mut gaps = result.counts.unread_nodes.clone();
    gaps.extend(missing_final_reads(result).map(of_kind(FindingKind::NoFinalReply)));
    gaps.extend(too_few_successes(result));
    gaps.extend(dropped_broadcasts(result).map(of_kind(FindingKind::FewSuccesses)));
    // Weak consistency models allow nodes that never talk.
    gaps.extend(find_silence(options, &result.counts));
    gaps.extend(missing_kills(result).map(of_kind(FindingKind::Unchecked)));
    if matches!(options.job, Job::Test | Job::Workload) && !options.rules.strict {
        result
            .verdict
            .warnings
            .extend(gaps.into_iter().map(|gap| gap.text));
        return;
    }

    let skipped_checks = std::mem::take(&mut result.verdict.warnings);
    gaps.extend(
        skipped_checks
            .into_iter()
            .map(of_kind(FindingKind::Unchecked)),
    );
    if gaps.is_empty() && result.counts.timeouts_in_flood() > 0 {
        let text = "requests timed out during a flood";
        gaps.push(Finding::new(FindingKind::FewSuccesses, text));
    }

    if !gaps.is_empty() {
        // A valid run shows these as notes, and they may be the reason for the gaps.
        let mut unusable = find_unusable_replies(&result.counts, &result.verdict);
        unusable.retain(|reply| !gaps.iter().any(|gap| result.counts.is_quoted(reply, gap)));
        gaps.extend(unusable);

        (result.validity, result.lacks_evidence) = (Validity::NotValid, true);
        result.problems = gaps;
    }
}

/// Reports nodes whose final state was never checked.
fn missing_final_reads(result: &RunResult) -> Option<String> {
    let readers = result.verdict.final_readers.as_ref()?;
    let mut silent = result.options.node_ids();
    silent.truncate(result.options.clients());
    silent.retain(|node| !readers.contains(node));
    if silent.is_empty() {
        return None;
    }
    // The evidence is about the node that was the first to time out.
    let ids = result.options.node_ids();
    let timeouts = &result.counts.timeouts;
    silent.sort_by_key(|name| {
        timeouts
            .iter()
            .take_while(|it| ids[it.node] != *name)
            .count()
    });
    let nodes = list(&silent);
    Some(format!(
        "no final read succeeded on {nodes}, so lost data would go unnoticed"
    ))
}

/// The minimum success rate per request kind for the checks to be meaningful.
fn required_share(options: &Options) -> f64 {
    match options.job {
        // A failed cas or a read of a missing key is still useful to the checker.
        _ if options.workload == Name::LinKv => 0.0,
        // Only successful reads can show that a value is late.
        _ if !deciding(options).is_empty() => 0.9,
        _ if !options.faults.types.is_empty() => 0.1,
        Job::Challenge(_) if options.workload == Name::Echo => 1.0,
        Job::Challenge(_) => 0.5,
        _ => 0.1,
    }
}

/// Reports request kinds that were never sent or rarely succeeded.
fn too_few_successes(result: &RunResult) -> Vec<Finding> {
    let counts = &result.counts;
    if let Some(first) = counts.kinds.first().filter(|kind| kind.begun == 0) {
        let text = format!(
            "no {} was sent, so nothing was checked; raise --rate or --time-limit",
            first.name
        );
        return vec![Finding::new(FindingKind::Unchecked, text)];
    }
    let share = required_share(&result.options);
    counts
        .kinds_with(Role::Required)
        .filter(|kind| (kind.sent().ok as f64) < share * kind.sent().all() as f64)
        .map(|kind| {
            let text = format!(
                "{} of {} {} requests succeeded, too few to check the node: {}",
                kind.sent().ok,
                kind.sent().all(),
                kind.name,
                kind.cause()
            );
            Finding::new(kind.blame().unwrap_or(FindingKind::FewSuccesses), text)
        })
        .collect()
}

/// Reports undelivered broadcasts, which count as operations but cost no messages.
fn dropped_broadcasts(result: &RunResult) -> Option<String> {
    let dropped = result.verdict.never_read;
    let sent = result.counts.kinds.first()?.begun;
    let has_limits = !deciding(&result.options).is_empty();
    (has_limits && dropped as f64 > MAX_DROPPED * sent as f64).then(|| {
        format!(
            "{dropped} of {sent} broadcasts were never delivered, which lowers the message count"
        )
    })
}

/// Reports a run that ended before it could kill a node.
fn missing_kills(result: &RunResult) -> Option<String> {
    // The real Maelstrom's faults are not counted.
    if result.options.maelstrom {
        return None;
    }
    let has_killed = result
        .counts
        .faults
        .iter()
        .any(|fault| fault.fault_type == FaultType::Kill && !fault.nodes.is_empty());
    (result.options.faults.types.contains(&FaultType::Kill) && !has_killed)
        .then(|| "no node was killed; raise --time-limit or lower --nemesis-interval".into())
}
