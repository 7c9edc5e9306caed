//! Compares the playground's statements with the recording of a story.

use std::fs;

use crate::page::{DIR, Page};
use crate::play::{close_session, open_session};
use crate::processes::quote;
use crate::random::Random;

const CHECKER: &str = include_str!("playground.js");

/// Stories that seeds rarely produce, which take the place of the first ones.
const RARE_STORIES: [&str; 9] = [
    // n1 retransmits forever.
    "nodes 2; 0 broadcast n1 11; 0 broadcast n1 12; 500 kill n1; 600 start n1; 700 broadcast n1 13",
    // A request and a delta wait for the last step.
    "nodes 2; 0 kill n0; 0 broadcast n1 12; 50 broadcast n0 11; 1000 start n0",
    // The ack delay causes a retransmission.
    "nodes 2; latency 400; 0 broadcast n1 11",
    // A value is sent twice.
    "nodes 2; 0 broadcast n1 11; 1000 broadcast n1 11",
    // A reply is recorded after the next request, and a delta arrives at the end.
    "nodes 2; 0 read n1; 0 broadcast n1 11; 100 end",
    // A delta is recorded after its sender's death.
    "nodes 2; 0 broadcast n1 11; 0 kill n1; 100 start n1; 200 broadcast n1 12",
    // Only the first kill loses anything.
    "nodes 2; 0 broadcast n0 11; 2000 kill n1; 2100 start n1; 3000 kill n1; 3100 start n1",
    // The warm-up is still spreading when the story begins.
    "nodes 3; warm; latency 1000; 0 broadcast n1 11",
    // The full node elects a new leader.
    "nodes 3; warm; 0 send n1 11; 250 kill n0; 3500 end",
];

/// A short story with any kind of step. Its times are round, so that many events coincide.
fn draw_story(seed: u64) -> String {
    let mut random = Random::new(seed);
    let nodes = 2 + random.below(3);
    let latency = random.pick(&[0, 10, 100, 100, 400, 1000]);
    let warm = if random.chance(25) { "warm" } else { "" };
    let mut story = format!("nodes {nodes}\nlatency {latency}\n{warm}\n");

    let (mut at, mut is_cut, mut down) = (0, false, None);
    for _ in 0..4 + random.below(12) {
        let (node, leaf) = (random.below(nodes), 1 + random.below(nodes - 1));
        let link = random.pick(&[format!("n0 n{leaf}"), format!("n{leaf} n0")]);
        let late = random.pick(&[1, 190, 1400]);
        let event = match random.below(14) {
            0 => format!("lose {link}"),
            1 => format!("delay {link} by {late}"),
            2 => format!("duplicate {link} after {late}"),
            3 => format!("read n{node}"),
            4..8 if down.is_some() => format!("start n{}", down.take().unwrap()),
            4 | 5 => format!("kill n{}", down.insert(node)),
            8 | 9 if is_cut => "heal".into(),
            8 => format!("cut {link}"),
            _ => format!("broadcast n{node} {}", 11 + random.below(6)),
        };

        is_cut ^= event == "heal" || event.starts_with("cut");
        story += &format!("{at} {event}\n");
        at += random.pick(&[0, 0, 1, latency, 190, 1000, 1400]);
    }

    if random.chance(20) {
        story += &format!("{at} end\n");
    }
    story
}

/// Checks the story of this seed twice: `play` reads the nodes' values, and the page that `trace`
/// saves infers them.
pub fn check(page: &mut Page, seed: u64) {
    let rare = RARE_STORIES.get(seed as usize);
    let story = rare.map_or_else(|| draw_story(seed), |it| it.replace("; ", "\n"));
    let bin = if story.contains("send") {
        ""
    } else {
        "--bin star"
    };
    let name = format!("seed {seed} ({})", story.trim().replace('\n', "; "));

    let path = format!("{DIR}/statements.story");
    fs::write(&path, story).unwrap();
    let args = format!("{} {bin}", quote(path));
    let mistakes = format!("{CHECKER} findMistakes()");

    page.open("statements-story", &format!("trace {args}"));
    page.check_none(&format!("trace, {name}"), &mistakes);

    let session = open_session(page, &format!("--story {args}"));
    page.eval("until(() => !isSaved && run.lines.length)");
    page.check_none(&format!("play, {name}"), &mistakes);
    close_session(page, session);
}
