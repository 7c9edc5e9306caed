//! Checks the pages for stories and value traces.

use crate::page::{NARROW, Page, SCREENS, WIDE};

/// Checks the page that `trace` writes for the full node's story: the playground, with the recording
/// embedded.
pub fn check_story(page: &mut Page) {
    page.check(
        "a saved story begins with its first sentence, and stands still",
        "drawn().then(() => $('say').textContent.startsWith('Two values.') && !isPlaying || $('say').textContent)",
    );
    page.press("ArrowRight");
    page.press("ArrowRight");
    page.check(
        "the right arrow shows the next event",
        "until(() => $('say').textContent.startsWith('n1 sends the value 11 to n0'))",
    );
    page.press("ArrowLeft");
    page.check(
        "the left arrow shows the event before",
        "until(() => $('say').textContent.startsWith('a client sends n1'))",
    );
    page.eval("goTo(0); window.words = []");
    for _ in 0..6 {
        page.press("Shift+ArrowRight");
        page.eval("drawn().then(() => words.push($('say').textContent))");
    }
    page.check_none(
        "Shift and the right arrow go to the author's next sentence, and at last to the end",
        "const begins = ['The network will', 'The next delta', 'Now n3 is cut', 'The hub', 'A restarted node', 'the nodes are idle'];
         begins.filter((begin, k) => !words[k].startsWith(begin)).concat(words.length === 6 ? [] : words)",
    );
    page.check(
        "at the end all nodes have all values, and each value says how it came there",
        "$('values').querySelector('[data-why=\"11\"]').click();
         drawn().then(() => /^reached all 5 nodes in/.test($('answer').textContent) || $('answer').textContent)",
    );
    page.check(
        "the page names the command that continues the story",
        "all('#source summary')[0].click();
         $('continue').innerText === './run.sh play --story my.story --bin hubcast' || $('continue').innerText",
    );
    page.eval("follow('#t=1.5')");
    page.check("a link leads to a moment", "t === 1500 || t");
    page.press("t");
    for [width, height] in SCREENS {
        for scheme in ["light", "dark"] {
            page.set_media(scheme, "no-preference");
            page.resize([width, height]);
            page.check(
                &format!("{width} x {height}, {scheme}: a talk has its sentence and its pictures on one screen"),
                "(async () => {
                   for (let k = 0; k < run.sentences.length; k += 5) {
                     showEvent(k);
                     await drawn();
                     const outside = ['say', 'svg', 'lanes'].map(id => [id, $(id).getBoundingClientRect()]).filter(([, box]) => box.top < 0 || box.bottom > innerHeight || !box.height);
                     if (outside.length || parseFloat(getComputedStyle($('say')).fontSize) < 28 || $('time').checkVisibility()) return [k, outside];
                     if ($('lanes').getBoundingClientRect().height < innerHeight / 8) return 'a low timeline';
                   }
                   return true;
                 })()",
            );
            page.save_viewport(&format!("talk-story-{width}-{scheme}"));
        }
    }
    page.press("Escape");
    page.check("Escape leaves the talk", "$('time').checkVisibility()");
    page.set_media("light", "no-preference");
    page.resize(NARROW);
    page.check(
        "a saved story fits a telephone",
        "drawn().then(() => document.documentElement.scrollWidth <= 390 || document.documentElement.scrollWidth)",
    );
    page.save_full_page("story-narrow");
    page.resize(WIDE);
    page.check_console();
}

/// Checks the report for a third-party node that lost values.
pub fn check_lost_values(page: &mut Page) {
    page.check(
        "a failed run opens with the story of a lost value, and its cause stands on top",
        "const [cause] = all('#problems .note');
         const shown = [$('captionat'), $('captiontext'), cause].map(each => each.textContent);
         /^Value \\d+: step 1 of \\d+/.test(shown[0]) && /^c\\d+ sends it to n\\d+/.test(shown[1])
           && /dropped/.test(shown[2]) || shown",
    );
    page.check(
        "Next leads from sentence to sentence, each with its message, and at last to the cause",
        "(async () => {
           const item = hubcast.state.item, texts = [];
           let dropped = 0;
           while ($('captiontext').textContent !== texts.at(-1)) {
             texts.push($('captiontext').textContent);
             $('next').click();
             await drawn();
             const {message} = hubcast.state;
             dropped += message >= 0 && hubcast.itemsOf(message).includes(item) && hubcast.fates[message] > 1;
           }
           return texts.length > 3 && dropped > 0 && /not been retransmitted/.test(texts.at(-1)) || [texts, dropped];
         })()",
    );
    page.save_full_page("lost");
    page.press("Escape");
    page.check(
        "Escape leaves the story",
        "$('caption').offsetHeight === 0 && hubcast.state.item === null",
    );
    page.eval(
        "all('#problems summary')[0].click(); all('#problems .ranges button')[1].click(); drawn()",
    );
    page.check(
        "a value in the list of lost ones has a button for its trace",
        "$('pickedtitle').textContent === 'Value ' + all('.ranges button')[1].textContent",
    );
    page.eval(
        "window.dots = all('#charts canvas')[0];
         dots.scrollIntoView({block: 'center', behavior: 'instant'}); dots.focus()",
    );
    page.press("ArrowRight");
    page.press("Enter");
    page.check(
        "a value in the chart tells its story, too",
        "dots.getAttribute('aria-valuetext').startsWith('value ' + hubcast.state.item + ':')
           && $('pickedtitle').textContent === 'Value ' + hubcast.state.item",
    );
    page.eval("document.activeElement.blur()");
    page.check_console();
}
