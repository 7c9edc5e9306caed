//! Checks that nothing we have released disappears.
//!
//! Each list beside this file has one name per line. `REFRESH=1` adds what is new, and never
//! removes anything.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use hubcast::json::Json;

#[path = "../support/processes.rs"]
mod processes;
use processes::*;

type Names = BTreeSet<String>;

#[test]
#[ignore = "builds the documentation: ./run.sh test-long released"]
fn nothing_released_has_disappeared() {
    let mut gone = Vec::new();
    for (list, present) in [
        ("items.txt", find_items()),
        ("commands.txt", find_commands_and_options()),
        ("results.txt", find_result_fields()),
    ] {
        let path = root().join("tests/released").join(list);
        let released = Names::from_iter(read(&path).lines().map(String::from));
        gone.extend(
            released
                .difference(&present)
                .map(|it| format!("{list}: {it}")),
        );

        if std::env::var_os("REFRESH").is_some() {
            let lines = released.union(&present).map(|it| format!("{it}\n"));
            fs::write(path, String::from_iter(lines)).unwrap();
        }
    }
    assert!(gone.is_empty(), "released, but gone:\n{}", gone.join("\n"));
}

fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap()
}

/// The path of each public item of the library, from rustdoc's pages.
fn find_items() -> Names {
    // Some deprecated items are hidden, so this documents a copy in which they are not.
    let dir = empty_dir("items");
    let script = r#"
        set -e
        cp -R "$0/src" "$0/Cargo.toml" .
        for file in src/lib.rs src/lesson/mod.rs; do grep -vF '#[doc(hidden)]' "$0/$file" >$file; done
        RUSTDOCFLAGS=--cap-lints=allow cargo doc --lib --offline --quiet --target-dir ."#;
    run_command(
        0,
        shell(script, env!("CARGO_MANIFEST_DIR")).current_dir(&dir),
    );

    let mut items = Names::new();
    add_module(&dir.join("doc/hubcast"), "", &mut items);
    items
}

/// Adds what is in a module's directory. A private module has one too, but without an index.
fn add_module(dir: &Path, prefix: &str, items: &mut Names) {
    for path in files::list_visible(dir) {
        let file = path.file_name().unwrap().to_str().unwrap();
        match Vec::from_iter(file.split('.'))[..] {
            [module] if path.join("index.html").exists() => {
                items.insert(format!("{prefix}{module}"));
                add_module(&path, &format!("{prefix}{module}::"), items);
            }
            ["index", "html"] => add_members(&read(&path), prefix, items),
            [_kind, name, "html"] => {
                items.insert(format!("{prefix}{name}"));
                add_members(&read(&path), &format!("{prefix}{name}::"), items);
            }
            _ => {}
        }
    }
}

/// Adds a page's anchors, such as `method.new`, up to the implementations of traits.
fn add_members(page: &str, prefix: &str, items: &mut Names) {
    let anchors = page
        .split(" id=\"")
        .skip(1)
        .filter_map(|rest| rest.split('"').next())
        .take_while(|it| {
            !it.ends_with("-implementations") && !it.ends_with("-impls") && *it != "implementors"
        });
    let members = anchors
        .filter(|it| !it.contains('-'))
        .filter_map(|it| it.split_once('.'));
    items.extend(members.map(|(_kind, name)| format!("{prefix}{name}")));
}

/// Each command, and each command with each option that its parser takes. `node` is the full node.
fn find_commands_and_options() -> Names {
    let text = |path| read(&root().join(path));
    let (usage, development) = (
        text("src/testbed/cli/usage.txt"),
        text("src/testbed/cli/development.txt"),
    );
    let topics = |text: &str| {
        Names::from_iter(
            text.lines()
                .filter_map(|it| Some(it.strip_prefix("@ ")?.into())),
        )
    };

    // The list has some options that the help lacks.
    let others = [
        "src/testbed/cli/run-options.txt",
        "src/hubcast/usage.txt",
        "tests/released/commands.txt",
    ];
    let all = others.map(text).concat() + &usage;
    let words = all.split(|c: char| !c.is_alphanumeric() && c != '-');
    let options = BTreeSet::from_iter(
        words.filter(|it| it.starts_with('-') && it.ends_with(char::is_alphabetic)),
    );

    let mut names = topics(&development);
    for command in ["help", "--help", "-h", "version", "--version", "-V"] {
        run_command(0, &mut installed(&empty_dir("probe"), command));
        names.insert(command.into());
    }
    for command in topics(&usage).into_iter().chain(["node".into()]) {
        // `help` ignores any option.
        if command != "help" && !probe(&command, "").contains("unknown command") {
            assert!(
                !takes(&command, "--never-released"),
                "{command} takes anything"
            );
            let taken = options.iter().filter(|option| takes(&command, option));
            names.extend(taken.map(|option| format!("{command} {option}")));
            names.insert(command);
        }
    }
    names
}

fn takes(command: &str, option: &str) -> bool {
    let error = probe(command, option);
    !error.contains(&format!("'{option}'")) && !error.contains("is a node option")
}

/// The error for a command line that goes on with an unknown option, so that nothing runs.
fn probe(command: &str, option: &str) -> String {
    let command = command
        .replace("workload", "workload echo")
        .replace("node", "");
    let args = format!("{command} {option} --no-such-option --no-such-option");
    output(installed(&empty_dir("probe"), &args)).stderr
}

/// The path of each field in the results of runs that, between them, fill all the lists.
fn find_result_fields() -> Names {
    let dir = empty_dir("results");
    let forgetful = r#"
        *'"write"'*) body='"type":"write_ok"' ;;
        *'"cas"'*) body='"type":"cas_ok"' ;;
        *) body='"type":"read_ok","value":1' ;;"#;
    let stall_testbed = "(sleep 1; kill -STOP $PPID; sleep 1; kill -CONT $PPID) &\n";
    write_script(
        &dir.join("forgetful"),
        &(stall_testbed.to_owned() + &shell_node(forgetful)),
    );

    let mut fields = Names::new();
    for args in [
        "efficient --virtual --time-limit 3 --bin hubcast",
        "crash --virtual --node-count 5",
        "partition --virtual --node-count 5 --bin flood",
        "test -w lin-kv --node-count 1 --rate 100 --time-limit 3 --bin ./forgetful",
    ] {
        output(as_job(installed(&dir, args)));
        let results = read(&dir.join("store/latest/results.json"));
        add_fields(&Json::parse(results.as_bytes()).unwrap(), "", &mut fields);
    }
    fields
}

fn add_fields(json: &Json<'_>, prefix: &str, fields: &mut Names) {
    for element in json.as_array().unwrap_or_default() {
        add_fields(element, prefix, fields);
    }
    for (name, value) in json.as_object().unwrap_or_default() {
        fields.insert(format!("{prefix}{name}"));
        add_fields(value, &format!("{prefix}{name}."), fields);
    }
}
