//! Checks that a story with captions waits for its reader, and survives their experiments.

use crate::page::{NARROW, Page};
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
    page.resize([1280, 720]);
    let session = open_session(page, &tour_args());
    page.check(
        "the legend leaves room for all the streams",
        "$('streams').scrollHeight <= $('streams').clientHeight",
    );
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
        "the graph and the timeline agree on when a message runs into a cut",
        "const {sent} = run.messages.find(each => each.fate === 'partition');
         const counts = [40, 60].map(after => {
           goTo(sent + after); drawAll();
           return [all('.message.lost').length, all('#lanes .lost').length];
         });
         counts.join() === '0,0,1,1' || counts",
    );
    page.check(
        "a story without captions plays at once",
        r"openStory('0 broadcast n1 11\n').then(() => isPlaying)",
    );
    close_session(page, session);
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_clicker_moves_by_captions_and_never_pauses_or_rewinds() {
    let page = &mut Page::start();
    let session = open_session(page, "--bin star");
    // Without time, playback gets nowhere by itself.
    page.eval("window.requestAnimationFrame = draw => setTimeout(draw, 16, 0)");
    page.eval(r"openStory('0 say A\n0 broadcast n1 11\n50 say B\n')");
    for (key, state) in [
        ("PageDown", "Pause 1 / 2"),
        ("PageDown", "Continue 2 / 2"),
        ("PageDown", "Pause 2 / 2"),
        ("PageDown", "Replay 2 / 2"),
        ("PageDown", "Replay 2 / 2"),
        ("PageUp", "Continue 2 / 2"),
        ("PageUp", "Continue 1 / 2"),
        ("PageUp", "Continue 1 / 2"),
    ] {
        page.press(key);
        page.check(
            &format!("{key} leads to {state}"),
            &format!("$('play').innerText + ' ' + $('number').innerText === '{state}'"),
        );
    }

    page.eval(r"openStory('0 say A\n0 kill n1\n')");
    page.press("PageDown");
    page.check("the rest of the last instant plays too", "isDown(1)");

    page.eval(r"openStory('0 broadcast n1 11\n').then(rewind)");
    for (key, step) in [("PageDown", 1), ("PageUp", 0)] {
        page.press(key);
        let has_stepped = format!("!isPlaying && currentEvent() === {step}");
        page.check(&format!("without captions, {key} steps"), &has_stepped);
    }
    close_session(page, session);
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_drop_plays_as_slowly_as_a_delivery() {
    let page = &mut Page::start();
    let session = open_session(page, "--bin star");
    page.check(
        "both take a second, even after a long silence",
        r"openStory('9000 lose n1 n0\n9000 broadcast n1 11\n').then(() => {
            const times = Array.from({length: 400}, () => (advance(17), t));
            const frames = run.messages.slice(0, 2).map(each => times.filter(at => each.sent <= at && at < dueOf(each)).length);
            return frames.every(count => Math.abs(count - 1000 / 17) < 2) || frames;
          })",
    );
    close_session(page, session);
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_change_ends_the_caption_until_it_is_undone() {
    let page = &mut Page::start();
    let session = open_session(page, "--bin star");
    page.eval(r"openStory('0 broadcast n1 11\n50 say All is well.\n').then(showNextCaption)");
    for change in ["toggleNode(1)", "drop(run.messages[0])"] {
        page.check(
            &format!("{change}: the caption goes, but stays in the past, and Undo restores it"),
            &format!(
                "(async () => {{
                   const shown = [];
                   for (const action of [() => {change}, togglePlaying, showPreviousCaption, () => goTo(300), undo]) {{
                     await action();
                     await drawn();
                     shown.push(all('.headline')[0].innerText.includes('All is well.'));
                   }}
                   return shown.join() === 'false,false,true,false,true' && t === 50 || shown;
                 }})()"
            ),
        );
    }
    close_session(page, session);
}

/// Checks that nothing important is hidden after an action late in the tour, in any window.
fn check_nothing_is_covered(page: &mut Page) {
    page.eval(
        "window.boxOf = selector => all(selector)[0].getBoundingClientRect();
         window.isSeen = selector => {
           const {x, y, width, height} = boxOf(selector);
           return document.elementFromPoint(x + width / 2, y + height / 2)?.closest(selector) != null;
         };
         goTo(14000); giveValue(1)",
    );

    for size in [NARROW, [820, 600], [1024, 600], [1280, 720]] {
        page.resize(size);
        for is_presenting in [true, false] {
            let window = format!("{size:?}, presenting: {is_presenting}");
            page.eval(&format!("setPresenting({is_presenting}); drawn()"));
            page.check(
                &format!("{window}: Continue is in view"),
                "scrollTo(0, 0); isSeen('#play')",
            );
            page.check(
                &format!("{window}: the notice is clear of the cursor and of the past"),
                "const [notice, cursor] = ['#discard', '#lanes .now'].map(boxOf);
                 notice.left > cursor.right || notice.top > cursor.bottom",
            );
        }
        page.check(
            &format!("{size:?}: the list shows its newest event"),
            "all('.events')[0].scrollIntoView(); isSeen('#log .now')",
        );
    }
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

    check_nothing_is_covered(page);
    page.eval("undo()");

    page.eval("giveValue(1).then(() => editor.focus())");
    page.press("Ctrl+z");
    page.check(
        "the editor keeps its own undo",
        "changes.then(() => story.text !== DATA.initial)",
    );
    close_session(page, session);
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn an_action_leaves_the_instant_on_screen_as_it_was() {
    let page = &mut Page::start();
    for args in ["--bin hubcast", "--bin star"] {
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
}
