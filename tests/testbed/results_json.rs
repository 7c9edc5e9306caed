//! Compares the fields of `results.json` with those that the reference documents.

use std::collections::BTreeSet;

use hubcast::json::Json;

use crate::*;

type Names = BTreeSet<String>;

/// The page's other words in code font: commands, values, suffixes, and a field of `stats`.
const NOT_FIELDS: &str = "_ms _s challenges crash efficient hubcast kafka kill message partition \
                          pause stats test totals transaction value";

/// The words in code font that look like a field, up to the section on special runs.
fn find_documented_fields() -> Names {
    let page = fs::read_to_string(root().join("src/docs/results-json.md")).unwrap();
    let (fields, _) = page.split_once("## Special runs").unwrap();
    let is_name = |word: &&str| {
        let is_allowed = |c| matches!(c, 'a'..='z' | '0'..='9' | '_');
        !word.is_empty() && word.chars().all(is_allowed)
    };

    let words = fields.split('`').skip(1).step_by(2).filter(is_name);
    let names = words.filter(|word| !NOT_FIELDS.split(' ').any(|other| other == *word));
    names.map(String::from).collect()
}

/// Adds the names of the fields at any depth.
fn add_fields(json: &Json<'_>, fields: &mut Names) {
    for element in json.as_array().unwrap_or_default() {
        add_fields(element, fields);
    }
    for (name, value) in json.as_object().unwrap_or_default() {
        fields.insert(name.to_string());
        add_fields(value, fields);
    }
}

#[test]
fn real_runs_have_exactly_the_documented_fields() {
    let dir = empty_dir("result-fields");
    // It stalls the testbed, and reads a value that nobody wrote.
    let node = shell_node(
        r#"*'"write"'*) body='"type":"write_ok"' ;;
        *'"cas"'*) body='"type":"cas_ok"' ;;
        *)
            [ "$stalled" ] || { kill -STOP $PPID; sleep 1; kill -CONT $PPID; stalled=yes; }
            body='"type":"read_ok","value":99'
            ;;"#,
    );
    write_script(&dir.join("node"), &node);

    // Between them, these fill every list and object.
    let (mut fields, mut top_levels) = (Names::new(), BTreeSet::new());
    for args in [
        "efficient --virtual --time-limit 1 --bin hubcast",
        "partition --virtual --node-count 5 --rate 10 --bin flood",
        "test -w lin-kv --node-count 1 --concurrency 20 --rate 100 --time-limit 3 --bin ./node",
    ] {
        output(as_job(installed(&dir, args)));
        let results = fs::read(dir.join("store/latest/results.json")).unwrap();
        let results = Json::parse(&results).unwrap();

        add_fields(&results, &mut fields);
        let top_level = results.as_object().unwrap().iter();
        top_levels.insert(Names::from_iter(top_level.map(|it| it.0.to_string())));
    }
    assert_eq!(top_levels.len(), 1, "every field should always be present");

    // The page says "for each request type", and names only `broadcast`.
    fields.retain(|name| !["read", "write", "cas"].contains(&name.as_str()));
    let documented = find_documented_fields();
    let differing = Vec::from_iter(fields.symmetric_difference(&documented));
    assert!(differing.is_empty(), "in only one of them: {differing:?}");
}
