//! Checks that the README's animation matches, byte for byte, the two runs that it is drawn from.

use crate::outputs::{RUNS, run};
use crate::pages::{may_refresh, root};

const PICTURE: &str = "src/lesson/pictures/flooding-and-hubcast.svg";

/// `./run.sh` arguments that produce the runs and then the picture.
const COMMANDS: [&str; 3] = [
    "efficient --virtual --bin flood --topology grid --rate 60 --time-limit 2",
    "workload broadcast --virtual --rate 60 --time-limit 2",
    "picture target/runs/efficient target/runs/workload-broadcast --title flooding --title hubcast \
     -o target/picture.svg",
];

#[test]
#[ignore = "runs the commands of the pages: ./run.sh lesson"]
fn the_animation_matches_its_runs() {
    let _alone = RUNS.lock();
    for command in COMMANDS {
        run(&format!("./run.sh {command}"));
    }
    let drawn = std::fs::read(root().join("target/picture.svg")).expect("a picture");
    let path = root().join(PICTURE);
    if may_refresh() {
        std::fs::write(&path, &drawn).expect("a folder");
    }
    let is_same = std::fs::read(&path).expect("a picture") == drawn;
    assert!(is_same, "REFRESH=1 ./run.sh lesson draws {PICTURE} again");
}
