//! The report's data as JSON: the run's lines and results.

use std::io;
use std::path::Path;

use super::lines::pack_lines;
use crate::explain::{ExplainedRun, trace_command};
use crate::report::settings::settings;
use crate::run::options::Options;
use crate::run::result::{compared, limits};
use crate::support::terminal::strip_controls;
use crate::workloads::{self, Role};
use hubcast::{json::Json, tree};

/// The maximum number of stable latencies in the chart.
const MAX_STABLE: usize = 25_000;

/// The largest integer that JavaScript represents exactly: 2^53 - 1.
const MAX_SAFE: i64 = (1 << 53) - 1;

/// A name and a JSON value in the report's data.
pub type Member = (&'static str, String);

/// All the report's data, as a JSON object. `others` add members, or replace them.
///
/// # Errors
///
/// If the recording cannot be read.
pub fn data(result: &ExplainedRun, dir: &Path, others: Vec<Member>) -> io::Result<String> {
    let options = &result.options;
    let names = options.node_ids();
    let workload = workloads::entry(options.workload);
    let (lines, has_all_lines) = pack_lines(dir, &names)?;
    let stale_reads = result
        .verdict
        .stale_reads
        .iter()
        .map(|(node, request)| format!("[{},{request}]", string(node)));
    let stable = result.verdict.stable.iter().take(MAX_STABLE).map(|item| {
        let value = item.value.clamp(-MAX_SAFE, MAX_SAFE);
        // Whole milliseconds, like the quantiles, so that the report cannot round differently.
        let (known, latency) = (item.known.as_micros(), item.latency_ms() * 1000);
        format!("[{value},{known},{latency}]")
    });
    let hubs = options.hubs();
    let parents = (0..options.nodes.count).map(|node| {
        let parent = tree::place(options.nodes.count, hubs, node).parent;
        parent.map_or("-1".into(), |parent| parent.to_string())
    });
    let mut members = run_members(result);
    members.extend([
        ("parent", list(parents)),
        ("trace_command", string(&trace_command(dir))),
        ("names", strings(&names)),
        ("old_answers", list(stale_reads)),
        ("item", string(workload.item)),
        ("has_integers", workload.has_integer_items.to_string()),
        ("stable", list(stable)),
        ("has_all_lines", has_all_lines.to_string()),
        ("lines", string(&lines)),
    ]);
    members.retain(|(name, _)| others.iter().all(|(other, _)| other != name));
    members.extend(others);
    let members: Vec<String> = members
        .iter()
        .map(|(name, json)| format!("\"{name}\":{json}"))
        .collect();
    Ok(format!("{{\n{}\n}}", members.join(",\n")))
}

/// The members that describe the whole run: options, results and verdict.
fn run_members(result: &ExplainedRun) -> Vec<Member> {
    let options = &result.options;
    let bounds = compared(options).iter().map(|limits| {
        let (per_op, median, maximum) = (limits.messages_per_op, limits.median, limits.maximum);
        format!("[{},{per_op},{median},{maximum}]", string(limits.name))
    });
    let settings = settings(options)
        .into_iter()
        .map(|(name, value)| strings(&[name.into(), value]));
    let target = result
        .target_rows(false)
        .into_iter()
        .map(|row| strings(&[row.name.trim().into(), row.figure, row.remark]));
    let optional = |figure: Option<String>| figure.map_or("null".into(), |text| string(&text));
    let faults = result.counts.faults.iter();
    let fault_times = faults.map(|fault| strings(&fault.format_times()));
    let interruptions = result.describe_interruptions().map(String::from);
    let requests = result.counts.kinds.iter().map(|kind| {
        let is_operation = kind.role != Role::SubRequest;
        let (name, count) = (string(kind.name), kind.begun);
        format!(r#"{{"name":{name},"count":{count},"is_operation":{is_operation}}}"#)
    });
    vec![
        ("results", result.to_json().to_string()),
        // The terminal's figures. Rounding those in `results` again could give others.
        ("messages_per_op", optional(result.format_messages_per_op())),
        ("availability", optional(result.format_availability())),
        ("quiet_after", optional(result.format_quiet_after())),
        ("fault_times", list(fault_times)),
        ("fault_victims", strings(&result.fault_victims())),
        ("victims_heading", string(result.victims_heading())),
        ("interruptions", optional(interruptions)),
        ("outcome", string(result.outcome().label())),
        ("verdict", string(&result.verdict_line())),
        ("kinds", list(requests)),
        ("target_rows", list(target)),
        ("other_problems", strings(&result.unexplained_problems())),
        ("command", string(&options.command_line())),
        ("settings", list(settings)),
        ("limits", list(bounds)),
        ("limits_apply", (!limits(options).is_empty()).to_string()),
        ("foreign", options.nodes.bin.is_some().to_string()),
        ("program", string(&program(options))),
        ("node_count", options.nodes.count.to_string()),
        ("latency", options.network.latency.as_micros().to_string()),
    ]
}

/// The name of the program under test.
pub fn program(options: &Options) -> String {
    let name = options.nodes.bin.as_deref().and_then(Path::file_name);
    name.map_or("hubcast".into(), |name| name.to_string_lossy().into_owned())
}

/// Encodes a JSON string, without control codes.
pub fn string(text: &str) -> String {
    Json::String(strip_controls(text).into()).to_string()
}

/// A JSON array of strings.
pub fn strings(items: &[String]) -> String {
    list(items.iter().map(|item| string(item)))
}

/// Joins already-encoded values into a JSON array.
pub fn list(members: impl IntoIterator<Item = String>) -> String {
    format!("[{}]", Vec::from_iter(members).join(","))
}
