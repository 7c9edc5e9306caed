//! Checks the tables in `src/docs/workloads.md` against what clients actually send and expect.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::run::options::{Job, Options};
use crate::tests::simulate;
use crate::workloads::errors::ERRORS;
use hubcast::json::Json;
use hubcast::workload_name::Name;

const REFERENCE: &str = include_str!("../../../docs/workloads.md");

/// The fields of each message type.
type Types = BTreeMap<String, BTreeSet<String>>;

/// The names in backticks, skipping examples, which contain quotes or brackets.
fn code_words(text: &str) -> BTreeSet<String> {
    let words = text.split('`').skip(1).step_by(2);
    let is_name = |word: &&str| !word.contains(['"', '[', '{']);
    words.filter(is_name).map(String::from).collect()
}

/// The table rows under this heading, split into cells.
fn rows(heading: &str) -> Vec<Vec<&'static str>> {
    let section = REFERENCE
        .split("\n## ")
        .find(|part| part.starts_with(heading))
        .unwrap_or_else(|| panic!("the reference should have a section '{heading}'"));
    let rows = section.lines().filter(|line| line.starts_with("| "));
    let cells = |row: &'static str| row.trim_matches('|').split('|').map(str::trim).collect();
    rows.skip(1).map(cells).collect()
}

/// A workload's requests and replies, as documented.
fn documented_types(workload: &str) -> Types {
    let rows = rows("Requests and replies")
        .into_iter()
        .filter(|row| code_words(row[0]).contains(workload));
    let mut types = Types::new();
    for row in rows {
        for (kind, fields) in [(row[1], row[2]), (row[3], row[4])] {
            types.extend(
                code_words(kind)
                    .into_iter()
                    .map(|kind| (kind, code_words(fields))),
            );
        }
    }
    types
}

/// The requests in a run of this workload, and the replies that its clients accept.
fn types_in_run(workload: Name) -> Types {
    let mut options = Options::new(Job::Workload);
    options.workload = workload;
    options.nodes.count = 3;
    options.load.time_limit = Duration::from_secs(10);
    options.virtual_time = true;
    let options = options.with(&["--bin=hubcast".into()]).unwrap();
    let recording = simulate(&options, |_, dir| {
        std::fs::read_to_string(dir.join("messages.jsonl")).unwrap()
    });
    let load = options.create_load();
    let mut types = Types::new();
    for line in recording.lines() {
        let line = Json::parse(line.as_bytes()).unwrap();
        let body = line.get("message").and_then(|message| message.get("body"));
        let kind = body
            .and_then(|body| body.get("type"))
            .and_then(Json::as_str);
        let Some(kind) = kind.and_then(|name| load.profile().find_kind(name)) else {
            continue;
        };
        let names = body
            .and_then(Json::as_object)
            .unwrap_or_default()
            .iter()
            .map(|(name, _)| name.to_string())
            .filter(|name| !["type", "msg_id"].contains(&name.as_str()));
        let (fields, kind) = (load.profile().reply_fields(kind), kind.name());
        types.entry(kind.into()).or_default().extend(names);
        let fields = fields.iter().map(|name| name.to_string());
        types
            .entry(format!("{kind}_ok"))
            .or_default()
            .extend(fields);
    }
    types
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn the_reference_lists_each_request_and_reply_with_its_fields() {
    for (name, workload) in Name::ALL {
        assert_eq!(
            documented_types(name),
            types_in_run(workload),
            "the reference (left) should match a run of {name} (right)"
        );
    }
}

#[test]
fn the_reference_lists_each_error_code_with_its_meaning() {
    let rows = rows("Errors");
    let expected = ERRORS.map(|error| {
        let is_definite = if error.is_definite { "yes" } else { "no" };
        [
            error.code.to_string(),
            error.name.into(),
            is_definite.into(),
        ]
    });
    let documented: Vec<_> = rows
        .iter()
        .filter(|row| row[0].parse::<i64>().is_ok())
        .map(|row| [row[0], row[1], row[2]].map(String::from))
        .collect();
    assert_eq!(documented, expected);
}
