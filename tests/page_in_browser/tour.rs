//! Checks that a story with captions waits for its reader, and survives their experiments.

use crate::page::Page;
use crate::play::{close_session, open_session};
use crate::processes::{quote, root};

fn tour_args() -> String {
    let story = root().join("src/lesson/stories/tour.story");
    format!("{} --bin star", quote(story))
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn playback_holds_at_every_caption() {
    let page = &mut Page::start();
    let session = open_session(page, &tour_args());
    page.check(
        "the tour opens paused",
        "!isPlaying && $('say').textContent === story.captions[0][1]",
    );

    page.press("t");
    page.click("play");
    page.eval("until(() => !isPlaying)");
    page.press(" ");
    page.eval("until(() => !isPlaying)");
    page.check_none(
        "the button and the key continue to the next caption, however slow the frames",
        "nonEmpty(story.captions.slice(2)).filter(([at, words]) => {
           drawAll();
           const isHeld = !isPlaying && t === at && $('say').textContent === words;
           togglePlaying();
           advance(1e6);
           return !isHeld;
         })",
    );
    page.check(
        "a story without captions plays at once",
        r"openStory('0 broadcast n1 11\n').then(() => isPlaying)",
    );
    close_session(page, session);
    page.finish();
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn undo_returns_to_the_step_before_an_experiment() {
    const IS_RESTORED: &str = "until(() => story.text === DATA.initial).then(drawn)
        .then(() => currentEvent() === 1 && !$('restore').checkVisibility())";

    let page = &mut Page::start();
    let session = open_session(page, &tour_args());
    page.press("t");
    page.press("ArrowRight");

    for key in ["Ctrl+z", "Cmd+z"] {
        page.click("node-1");
        page.eval("until(() => $('restore').checkVisibility())");
        page.press(key);
        page.check(key, IS_RESTORED);
    }

    page.eval("giveValue(1).then(() => toggleNode(2)).then(drawn)");
    page.click("restore");
    page.check("the notice takes back both actions", IS_RESTORED);

    page.press("t");
    page.eval("giveValue(1).then(() => editor.focus())");
    page.press("Ctrl+z");
    page.check(
        "the editor keeps its own undo",
        "changes.then(() => story.text !== DATA.initial)",
    );
    close_session(page, session);
    page.finish();
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn an_action_leaves_the_instant_on_screen_as_it_was() {
    let page = &mut Page::start();
    for args in ["", "--bin star"] {
        let session = open_session(page, args);
        for action in [
            "toggleLinks(1)",
            "toggleLinks(2)",
            "toggleNode(0)",
            "giveValue(0)",
        ] {
            page.check(
                &format!("play {args}: {action}"),
                &format!(
                    r"(async () => {{
                      await submit('nodes 3\n0 cut n2\n0 broadcast n1 11\n0 broadcast n2 12\n');
                      const at = run.messages.find(each => each.payload.includes(11)).end;
                      const past = () => run.sentences.filter(each => each.key && each.at <= at).map(each => each.words).join();
                      const before = past();
                      goTo(at);
                      await {action};
                      return past() === before && story.steps.length === 4 && story.steps[3].at <= t || story.text;
                    }})()"
                ),
            );
        }
        close_session(page, session);
    }
    page.finish();
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_keyboard_keeps_the_focus() {
    let page = &mut Page::start();
    let session = open_session(page, &tour_args());
    for id in ["time", "speed", "linktool", "log", "examples"] {
        page.eval(&format!("$('{id}').focus()"));
        page.press("ArrowRight");
        page.press("ArrowRight");
        page.check(id, &format!("document.activeElement.id === '{id}'"));
    }
    page.check(
        "the keys reach the second example",
        "changes.then(() => story.text === DATA.examples[1][1])",
    );
    close_session(page, session);
    page.finish();
}
