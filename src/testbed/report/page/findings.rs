//! The warnings and notes that the terminal prints around the verdict, as the report's data.

use super::data::{Member, list, string, strings};
use crate::explain::ExplainedRun;

/// The members `warnings`, `remarks`, `missed_limits`, and `late_values`, which those name.
pub fn members(result: &ExplainedRun) -> Vec<Member> {
    let mut warnings = Vec::from_iter(result.stall_warning());
    warnings.extend(result.warnings());

    let mut remarks = result.notes();
    remarks.extend(result.describe_rejected_cas(result.options.output.verbose));
    remarks.extend(result.why_unexplained.clone());
    if result.fails() {
        remarks.extend(result.describe_stuck_goroutines());
        remarks.extend(result.describe_logged_error());
        remarks.extend(result.describe_cpu_usage());
        remarks.extend(result.describe_overload());
    }

    // Leave out a remark that repeats a warning or a problem, even with a label in front.
    let problems = result.problem_texts();
    for text in warnings.iter().chain(&problems) {
        remarks.retain(|remark| !remark.ends_with(text));
    }

    let warnings = warnings.iter().map(|text| {
        let mut causes = result.causes.iter();
        let cause = causes.position(|cause| result.warn_about(cause) == *text);
        encode_warning(text, cause)
    });
    let late_value = result.late_value.map(|value| value.to_string());
    vec![
        ("warnings", list(warnings)),
        ("remarks", strings(&remarks)),
        ("missed_limits", strings(&result.missed_limits)),
        ("late_values", strings(late_value.as_slice())),
    ]
}

/// The same members for a run that ended before it could be checked, and `has_ended_early`.
pub fn members_after_early_end() -> Vec<Member> {
    vec![
        ("warnings", strings(&[])),
        ("remarks", strings(&[])),
        ("missed_limits", strings(&[])),
        ("late_values", strings(&[])),
        ("has_ended_early", "true".into()),
    ]
}

/// Encodes a warning. `cause` is the index of the cause that it describes, if any.
fn encode_warning(text: &str, cause: Option<usize>) -> String {
    let cause = cause.map_or("null".into(), |index| index.to_string());
    format!(r#"{{"text":{},"cause":{cause}}}"#, string(text))
}
