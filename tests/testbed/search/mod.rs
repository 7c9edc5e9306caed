//! Searches for wrong verdicts: runs random stories and options through the real commands, in
//! virtual time, and checks each result against the manual, and the traces and pictures against the
//! recording. The nodes are our own, and those in `tests/designs/`.
//!
//! `SEEDS=1000-6000 ./run.sh test-long wrong_verdicts` tries other seeds.

mod added;
mod designs;
mod pictures;
mod recording;
mod rules;
mod runs;
mod story;
mod traces;

use std::ops::Range;

use crate::processes::empty_dir;
use story::Story;

fn search_stories(name: &str, seeds: Range<u64>) {
    let dir = empty_dir(name);
    story::write_deaf_star(&dir);

    for seed in seeds {
        let story = Story::draw(seed);
        if let Err(rule) = rules::check(&dir, &story) {
            let story = story.shrink(|shorter| rules::check(&dir, shorter) == Err(rule));
            let (dir, args) = (dir.display(), story.node.args());
            panic!(
                "seed {seed} breaks the rule that {rule}:\n\
                 # In {dir}: hubcast trace FILE {args}\n{story}"
            );
        }
    }
}

fn search_runs(name: &str, seeds: Range<u64>) {
    for seed in seeds {
        let args = runs::draw(seed);
        if let Err(problem) = runs::check(&empty_dir(name), &args) {
            panic!("seed {seed}: {problem}\n./run.sh {args}");
        }
    }
}

fn search_designs(seeds: Range<u64>) {
    let builds = empty_dir("design-builds");
    for seed in seeds {
        if let Err(problem) = designs::Trial::draw(seed).check(&empty_dir("designs"), &builds) {
            panic!("seed {seed}: {problem}");
        }
    }
}

#[test]
fn a_few_random_stories_get_the_right_verdict() {
    search_stories("few-stories", 0..8);
}

#[test]
fn correct_nodes_pass_a_few_random_runs() {
    search_runs("few-runs", 0..4);
}

#[test]
fn a_few_random_pictures_are_true() {
    pictures::search("few-pictures", 0..4);
}

mod cpu_bound {
    use crate::test_size::{full_or_reduced, seeds};

    #[test]
    #[ignore = "slow: ./run.sh test-long"]
    fn search_stories_for_wrong_verdicts() {
        super::search_stories("stories", seeds(full_or_reduced("3000", "500")));
    }

    #[test]
    #[ignore = "slow: ./run.sh test-long"]
    fn search_runs_for_wrong_verdicts() {
        super::search_runs("runs", seeds(full_or_reduced("2000", "200")));
    }

    #[test]
    #[ignore = "slow: ./run.sh test-long"]
    fn search_designs_for_wrong_verdicts() {
        super::search_designs(seeds(full_or_reduced("960", "96")));
    }

    #[test]
    #[ignore = "slow: ./run.sh test-long"]
    fn search_for_false_pictures() {
        let reached = super::pictures::search("pictures", seeds(full_or_reduced("1000", "160")));
        let has_own_seeds = std::env::var_os("SEEDS").is_some();
        let has_all = reached.len() == super::pictures::CASES;
        assert!(has_all || has_own_seeds, "reached only {reached:?}");
    }
}
