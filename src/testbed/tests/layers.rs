//! Checks import direction in the node and the testbed: top-level modules must follow the table in
//! the root module, and siblings at any depth must not form a cycle. Only a few places may
//! import the full node. Tests may import anything.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use super::assert_in;

/// A path from the crate root, such as `["run", "engine"]`.
pub type Module = Vec<String>;

/// For each module, the siblings that it or its submodules import.
type Imports = BTreeMap<Module, BTreeSet<Module>>;

/// Collects the source of each module under `path`, minus comments and tests.
pub fn read_sources(path: &Path, mut module: Module, sources: &mut BTreeMap<Module, String>) {
    let is_test = |name: &String| name == "tests" || name.starts_with("test_");
    if module.last().is_some_and(is_test) {
        return;
    }
    if path.is_dir() {
        for path in crate::test_files::list_visible(path) {
            let name = path.file_stem().unwrap().to_string_lossy();
            read_sources(&path, [&module[..], &[name.into()]].concat(), sources);
        }
    } else if path.extension().is_some_and(|end| end == "rs") {
        module.pop_if(|name| name == "mod" || name == "main");
        let text = fs::read_to_string(path).unwrap();
        let code: Vec<&str> = text
            .lines()
            .take_while(|line| !line.ends_with("mod tests {"))
            .filter(|line| !line.trim_start().starts_with("//"))
            .collect();
        sources.insert(module, code.join("\n"));
    }
}

/// Resolves every `crate` or `super` path in `code`, including paths inside braces.
fn find_paths(module: &[String], code: &str) -> Vec<Module> {
    let mut paths = Vec::new();
    for (at, _) in code
        .match_indices("crate::")
        .chain(code.match_indices("super::"))
    {
        if code[..at].ends_with(':') {
            continue;
        }
        let (mut path, mut prefixes) = (module.to_vec(), Vec::new());
        for token in code[at..].split_inclusive(|c: char| !c.is_alphanumeric() && c != '_') {
            match token.trim_end_matches(|c: char| !c.is_alphanumeric()) {
                "" => {}
                "crate" => path.clear(),
                "super" => drop(path.pop()),
                name => path.push(name.into()),
            }
            match token.chars().last() {
                Some(':') => continue,
                Some('{') if token == "{" => prefixes.push(path.clone()),
                Some(' ' | '\n') if !prefixes.is_empty() => {}
                end => {
                    paths.push(path);
                    if end == Some('}') {
                        prefixes.pop();
                    }
                    let Some(prefix) = prefixes.last() else { break };
                    path = prefix.clone();
                }
            }
        }
    }
    paths
}

fn find_imports(sources: &BTreeMap<Module, String>) -> Imports {
    let mut imports = Imports::new();
    for (module, code) in sources {
        for path in find_paths(module, code) {
            if let Some(fork) = module.iter().zip(&path).position(|(a, b)| a != b)
                && sources.contains_key(&path[..=fork])
            {
                imports
                    .entry(module[..=fork].to_vec())
                    .or_default()
                    .insert(path[..=fork].to_vec());
            }
        }
    }
    imports
}

/// Finds modules that import themselves indirectly, through their siblings.
fn find_cycles(imports: &Imports) -> Vec<String> {
    let is_in_cycle = |start: &&Module| {
        let (mut reached, mut pending) = (BTreeSet::new(), vec![*start]);
        while let Some(module) = pending.pop() {
            let used = imports.get(module).into_iter().flatten();
            pending.extend(used.filter(|used| reached.insert(*used)));
        }
        reached.contains(start)
    };
    imports
        .keys()
        .filter(is_in_cycle)
        .map(|module| module.join("::"))
        .collect()
}

/// Checks a directory of `src` against the table in its root module.
fn check_layers(directory: &str, root: &str) {
    let sources = read_directory(directory, Module::new());
    let layers: Vec<&str> = root
        .lines()
        .filter_map(|line| line.strip_prefix("//! | ")?.split('`').nth(1))
        .collect();
    let layer = |name: &str| {
        let layer = layers.iter().position(|layer| *layer == name);
        layer.unwrap_or_else(|| panic!("{name} is missing from the table of {directory}"))
    };
    let imports = find_imports(&sources);
    assert_in(21.., imports.len(), "the number of modules with imports");
    for module in sources.keys().filter(|module| module.len() == 1) {
        let own = layer(&module[0]);
        for used in imports.get(module).into_iter().flatten() {
            assert!(
                layer(&used[0]) > own,
                "{module:?} imports {used:?}, which is not in a lower layer"
            );
        }
    }
    assert_eq!(find_cycles(&imports), [""; 0], "expected no import cycles");
}

#[test]
fn node_imports_point_downwards() {
    check_layers("full_node", include_str!("../../full_node/mod.rs"));
}

#[test]
fn testbed_imports_point_downwards() {
    check_layers("testbed", include_str!("../main.rs"));
}

/// The sources in a directory of `src`, as submodules of `root`.
fn read_directory(directory: &str, root: Module) -> BTreeMap<Module, String> {
    let src = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let mut sources = BTreeMap::new();
    read_sources(&src.join(directory), root, &mut sources);
    sources
}

/// Those of the `sources` that name a path in the library which leads outside `src/common/`.
fn find_users_of_the_full_node(mut sources: BTreeMap<Module, String>) -> Vec<String> {
    let common = read_directory("common", Module::new());
    let is_common = |path: &Module| match path.first().map(String::as_str) {
        Some("common" | "SIGNATURE") => true,
        Some(name) => common.contains_key(&vec![name.to_owned()]),
        None => false,
    };

    sources.retain(|module, code| !find_paths(module, code).iter().all(is_common));
    sources.keys().map(|module| module.join("::")).collect()
}

#[test]
fn common_does_not_import_the_full_node() {
    let sources = read_directory("common", vec!["common".into()]);
    assert_eq!(find_users_of_the_full_node(sources), [""; 0]);
}

#[test]
fn one_directory_of_the_testbed_imports_the_full_node() {
    let exceptions = [
        // Prints the node's help.
        "cli::help",
        // Prints up to how many nodes one hub is the default.
        "commands::scale",
        // Reads the node's messages, in any recording.
        "recording::known_format",
        // Reads the node's arguments.
        "run::options::full_node",
    ];

    // Only paths into the library count here, so they take the place of the testbed's own.
    let mut sources = read_directory("testbed", Module::new());
    sources.retain(|module, _| module.first().is_none_or(|top| top != "full_node"));
    for code in sources.values_mut() {
        let without_own = code.replace("crate::", "").replace("super::", "");
        *code = without_own.replace("hubcast::", "crate::");
    }
    assert_eq!(find_users_of_the_full_node(sources), exceptions);
}

#[test]
fn finds_cycles_through_submodules_braces_and_inline_paths() {
    let sources = [
        ("top::a", ""),
        ("top::a::inner", "use super::super::b::Thing;"),
        (
            "top::b",
            "use crate::{\n    other::{x as y, z},\n    top::c,\n};",
        ),
        ("top::c", "fn run() { crate::top::a::run() }"),
        ("top::d", "use super::a;"),
    ]
    .map(|(module, code)| (module.split("::").map(String::from).collect(), code.into()));
    assert_eq!(
        find_cycles(&find_imports(&sources.into())),
        ["top::a", "top::b", "top::c"]
    );
}
