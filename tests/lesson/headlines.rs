//! Checks the figures that a reader meets first. They stand in prose, which no refresh rewrites.

use crate::pages::read;

const README: &str = "README.md";
const RULES: &str = "src/docs/star.md";
const TOUR: &str = "src/lesson/stories/tour.story";

const TIMERS: [&str; 3] = ["BATCH_TIME", "ACK_DELAY", "RETRANSMIT_AFTER"];

/// The number after `label`, on the first line of a file that starts with it.
fn read_number(path: &str, label: &str) -> f64 {
    let text = read(path);
    let mut lines = text.lines().map(|line| line.trim_start_matches("pub "));
    let rest = lines.find_map(|line| line.strip_prefix(label));
    let number = rest.and_then(|it| it.trim().split([' ', ')']).next()?.parse().ok());
    number.unwrap_or_else(|| panic!("{path} has no number after {label:?}; update {}", file!()))
}

/// One of the star's timers, in milliseconds.
pub fn read_timer(name: &str) -> f64 {
    let label = format!("const {name}: Duration = Duration::from_millis(");
    read_number("src/star/link.rs", &label)
}

/// Asserts that each file has its phrase, and lists all that are missing.
#[track_caller]
fn assert_stated(phrases: &[(&str, String)]) {
    let missing: String = phrases
        .iter()
        .filter(|(path, phrase)| !read(path).replace('\n', " ").contains(phrase))
        .map(|(path, phrase)| format!("update {path} to say: {phrase}\n"))
        .collect();
    assert!(missing.is_empty(), "{missing}");
}

#[test]
fn the_readmes_headline_has_the_figures_of_its_table() {
    let messages = read_number(README, "messages per operation");
    let maximum = read_number(README, "stable latency, maximum");
    assert_stated(&[(README, format!("**{messages:.1}** and **{maximum} ms**"))]);
}

#[test]
fn the_python_star_has_the_same_timers() {
    let in_python = TIMERS.map(|name| read_number("src/star.py", &format!("{name} =")));
    let in_rust = TIMERS.map(|name| read_timer(name) / 1000.0);
    assert_eq!(in_python, in_rust, "update {TIMERS:?} in src/star.py");
}

#[test]
fn the_readme_the_rules_and_the_tour_state_the_stars_timers() {
    let [batch, ack, retransmit] = TIMERS.map(read_timer);
    assert_stated(&[
        (README, format!("collects values for {batch} ms")),
        (README, format!("waits up to {} s", ack / 1000.0)),
        (README, format!("no ack within {} s", retransmit / 1000.0)),
        (RULES, format!("the hub sends it within {batch} ms")),
        (RULES, format!("batch timer is off: set it to {batch} ms")),
        (RULES, format!("ack timer is off: set it to {ack} ms")),
        (RULES, format!("the retransmit timer to {retransmit} ms")),
        (TOUR, format!("a new value for up to {batch} ms")),
        (TOUR, format!("Why {batch}?")),
        (TOUR, format!("100 + {batch} + 100 = {} ms", batch + 200.0)),
        (TOUR, format!("An ack waits up to {ack} ms")),
        (TOUR, format!("an ack can take {} ms", ack + 200.0)),
        (TOUR, format!("may hold it for {ack},")),
        (TOUR, format!("waits {retransmit} ms in all")),
        (TOUR, format!("every {retransmit} ms")),
    ]);
}
