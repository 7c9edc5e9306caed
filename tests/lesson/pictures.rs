//! Checks the generated pictures: the README's animation, and the copies for `cargo doc`.

use crate::links::find_definitions;
use crate::outputs::{RUNS, run};
use crate::pages::{lesson, may_refresh, read, resolve, root, write};

/// `cargo doc` copies no images, so this file defines each picture's link as a data URL.
const RUSTDOC_PICTURES: &str = "src/docs/rustdoc-pictures.txt";

const PICTURE: &str = "src/lesson/pictures/flooding-and-star.svg";

/// `./run.sh` arguments that produce the runs and then the picture.
const COMMANDS: [&str; 3] = [
    "efficient --virtual --bin flood --topology grid --rate 60 --time-limit 2",
    "workload broadcast --virtual --bin star --rate 60 --time-limit 2",
    "picture target/runs/efficient target/runs/workload-broadcast --title flooding --title star \
     -o target/picture.svg",
];

#[test]
#[ignore = "runs the commands of the pages: ./run.sh lesson"]
fn the_animation_matches_its_runs() {
    let _lock = RUNS.lock();
    for command in COMMANDS {
        run(&format!("./run.sh {command}"));
    }
    let drawn = std::fs::read(root().join("target/picture.svg")).unwrap();
    let path = root().join(PICTURE);
    if may_refresh() {
        std::fs::write(&path, &drawn).unwrap();
    }
    let is_same = std::fs::read(&path).unwrap() == drawn;
    assert!(
        is_same,
        "{PICTURE} is out of date; REFRESH=1 ./run.sh lesson redraws it"
    );
}

#[test]
fn cargo_doc_has_a_current_copy_of_every_picture() {
    let mut definitions = String::new();
    for page in lesson() {
        for (name, target) in find_definitions(&read(&page)) {
            if target.ends_with(".svg") {
                let svg = percent_encode(&read(&resolve(&page, &target)));
                definitions += &format!("[{name}]: <data:image/svg+xml,{svg}>\n");
            }
        }
    }

    if may_refresh() {
        write(RUSTDOC_PICTURES, &definitions);
    }
    let is_current = read(RUSTDOC_PICTURES) == definitions;
    assert!(
        is_current,
        "{RUSTDOC_PICTURES} is out of date; REFRESH=1 rewrites it"
    );
}

/// Escapes what has a meaning in a URL or in a Markdown link.
fn percent_encode(text: &str) -> String {
    let mut encoded = String::new();
    for character in text.chars() {
        if "%#<>&\\\n".contains(character) {
            encoded += &format!("%{:02X}", u32::from(character));
        } else {
            encoded.push(character);
        }
    }
    encoded
}
