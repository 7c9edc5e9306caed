//! Checks that `trace` and its report name the same first wrong delta of an edited star.

use std::path::Path;

use crate::page::{DIR, Page};
use crate::processes::trace_story;
use crate::streams::{draw_story, edit_star};
use crate::test_size::{full_or_reduced, seeds};

/// Each slip is a line of the star, and what replaces it. `SLIP` says whether that slip is on.
const SLIPS: [(&str, &str); 7] = [
    (
        "offset: self.acked",
        "offset: if SLIP { self.sent } else { self.acked }",
    ),
    (
        "ack: self.received",
        "ack: if SLIP { self.received.min(2) } else { self.received }",
    ),
    (
        "self.received.max(end)",
        "if SLIP { self.received + values.len() } else { self.received.max(end) }",
    ),
    (
        "values.to_vec()",
        "values[if SLIP { self.sent - self.acked } else { 0 }..].to_vec()",
    ),
    (
        "self.handle_ack(now, delta.ack);",
        "if !SLIP || !delta.values.is_empty() { self.handle_ack(now, delta.ack); }",
    ),
    (
        "self.acked = ack;",
        "self.acked = ack; if SLIP && ack == self.sent { self.unacked.clear(); }",
    ),
    (
        "link.neighbour != sender",
        "(link.neighbour != sender || SLIP)",
    ),
];

/// The delta that ends the page's streams, in the terminal's form. The one that the star would send
/// is left out, since it may or may not reflect an input at the same instant.
const ON_PAGE: &str = "
const {t: at, reason} = run.streams.contradiction ?? {};
reason ? `at ${(at / 1000).toFixed(3)} s, ${reason.split(', where')[0]}` : ''";

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_terminal_and_the_page_name_the_same_wrong_delta() {
    let page = &mut Page::start();
    let switched = Vec::from_iter(SLIPS.iter().enumerate().map(|(slip, (_, wrong))| {
        wrong.replace(
            "SLIP",
            &format!(r#"(std::env::var("SLIP").unwrap() == "{slip}")"#),
        )
    }));
    let edits = SLIPS.iter().zip(&switched);
    let edits = Vec::from_iter(edits.map(|((right, _), wrong)| (*right, wrong.as_str())));
    let args = format!("--bin {}", edit_star("slips", &edits));
    let dir = Path::new(DIR).join("slips");

    // The last slip is none, so its star is correct.
    let mut named = [0; SLIPS.len() + 1];
    for seed in seeds(full_or_reduced("240", "24")) {
        // In the end a leaf is cut off, so that the nodes never fall silent.
        let story = draw_story(seed, 2 + seed as usize % 3).replace("warm", "");
        let story = story + "100000 cut n1\n100000 broadcast n0 100\n100000 broadcast n1 101";
        let slip = seed as usize % named.len();
        let mut command = trace_story(&dir, story, &args);
        command
            .env("SLIP", slip.to_string())
            .env("HUBCAST_BUILDS", &dir);

        let screen = String::from_utf8(command.output().unwrap().stdout).unwrap();
        let screen = Vec::from_iter(screen.split_whitespace()).join(" ");
        let (_, rest) = screen.split_once("First wrong delta: ").unwrap_or_default();
        let (in_terminal, _) = rest.split_once(", where").unwrap_or_default();
        named[slip] += usize::from(!in_terminal.is_empty());

        let report = dir.join("target/runs/trace/report.html");
        page.navigate(&format!("file://{}", report.display()));
        page.eval("until(() => typeof run === 'object')");
        let on_page = page.eval(ON_PAGE);
        assert_eq!(
            Some(in_terminal),
            on_page.as_str(),
            "seed {seed}, in {dir:?}"
        );
    }

    let (correct, slips) = named.split_last().unwrap();
    let has_all = !slips.contains(&0) || std::env::var_os("SEEDS").is_some();
    assert!(*correct == 0 && has_all, "named so often: {named:?}");
    page.finish();
}
