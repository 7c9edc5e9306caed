//! The warnings and notes that the terminal prints around the verdict, as the report's data.

use super::data::{Member, list, string, strings};
use crate::explain::ExplainedRun;
use crate::workloads::{Topic, Warning, list_texts};

/// The members `warnings`, `remarks`, `missed_limits`, and `late_values`, which those name.
pub fn members(result: &ExplainedRun) -> Vec<Member> {
    let mut warnings = Vec::from_iter(result.stall_warning().map(Warning::from));
    warnings.extend(result.warnings());

    // Leave out a note that repeats a warning.
    let mut notes = result.notes();
    notes.retain(|note| !warnings.iter().any(|it| it.is_like(note)));

    let mut remarks = list_texts(notes);
    remarks.extend(result.describe_rejected_cas(result.options.output.verbose));
    remarks.extend(result.why_unexplained.clone());
    if result.fails() && result.has_verdict() {
        remarks.extend(result.describe_stuck_goroutines());
        remarks.extend(result.describe_logged_error());
        remarks.extend(result.describe_cpu_usage());
        remarks.extend(result.describe_overload());
    }

    let late_value = result.late_value.map(|value| value.to_string());
    vec![
        ("warnings", list(warnings.iter().map(encode_warning))),
        ("remarks", strings(&remarks)),
        ("missed_limits", strings(&result.missed_limits)),
        ("late_values", strings(late_value.as_slice())),
    ]
}

/// The same members for a run that ended before it could be checked, and `has_ended_early`.
pub fn members_after_early_end(result: &ExplainedRun) -> Vec<Member> {
    let mut members = vec![
        ("warnings", strings(&[])),
        ("remarks", strings(&[])),
        ("missed_limits", strings(&[])),
        ("late_values", strings(&[])),
        ("has_ended_early", "true".into()),
    ];
    // The report opens where the run ended.
    members.extend(result.abort().map(|_| ("has_failed", "true".into())));
    members
}

/// Encodes a warning, with the index of the cause that it describes, if any.
fn encode_warning(warning: &Warning) -> String {
    let cause = match warning.topic {
        Some(Topic::Cause(index)) => index.to_string(),
        _ => "null".into(),
    };
    format!(r#"{{"text":{},"cause":{cause}}}"#, string(&warning.text))
}
