//! Checks that each module uses only those below it.

use std::path::Path;

/// The modules, from top to bottom.
const MODULES: [&str; 15] = [
    "cli",
    "commands",
    "transcript",
    "torture",
    "show",
    "run",
    "causes",
    "store",
    "recording",
    "nodes",
    "story",
    "args",
    "workloads",
    "world",
    "terminal",
];

/// Calls `handle` with the path and the text of each source file in a folder and its subfolders.
fn for_each_source(folder: &Path, handle: &mut impl FnMut(&Path, &str)) {
    for entry in std::fs::read_dir(folder).expect("a folder") {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            for_each_source(&path, handle);
        } else if path.extension().is_some_and(|end| end == "rs") {
            handle(&path, &std::fs::read_to_string(&path).expect("a source"));
        }
    }
}

#[test]
fn a_module_uses_only_modules_below_it() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/testbed");
    let mut uses = 0;
    for_each_source(&root, &mut |path, text| {
        let place = path.strip_prefix(&root).expect("below the root");
        let module = place.iter().next().expect("a name").to_string_lossy();
        let module = module.trim_end_matches(".rs");
        let Some(own) = MODULES.iter().position(|known| *known == module) else {
            return;
        };
        // Tests may use everything.
        if path.ends_with("tests.rs") {
            return;
        }
        let text = text.split("#[cfg(test)]").next().unwrap_or(text);
        for used in text.split("crate::").skip(1) {
            let used = used
                .split(|c: char| !c.is_alphanumeric() && c != '_')
                .next();
            let below = MODULES.iter().position(|known| Some(*known) == used);
            uses += usize::from(below > Some(own));
            assert!(below >= Some(own), "{} uses {used:?}", place.display());
        }
    });
    assert!(uses > 50, "only {uses} uses were found");
}
