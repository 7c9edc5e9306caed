//! Checks the pages with a screen reader, high contrast, zoom and a keyboard.

use crate::page::Page;
use crate::play::{close_session, open_session};
use crate::streams::{TOUR, open_story};

/// A window of 1280 x 800 pixels at a zoom of 200%.
const ZOOMED: [u32; 2] = [640, 400];

/// Collects in `spoken` what a screen reader is told: each change of a live region, or of the value
/// of the slider with the focus.
const LISTEN: &str = "window.spoken = [];
new MutationObserver(changes => changes.forEach(({target, attributeName}) => {
  const region = target.closest('[aria-live], output, [role=status], [role=alert]');
  if (attributeName && target === document.activeElement) spoken.push(target.ariaValueText);
  else if (region?.checkVisibility() && region.ariaLive !== 'off') spoken.push(region.textContent);
})).observe(document.body, {subtree: true, childList: true, attributeFilter: ['aria-valuetext']})";

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_playground_is_accessible() {
    let page = &mut Page::start();
    let session = open_session(page, "--bin star");
    page.eval(LISTEN);
    page.eval("$('link-0-1').focus()");
    page.press("Enter");
    page.check(
        "a link's name says that it will drop its next message",
        "changes.then(drawn).then(() => all('.link[aria-label*=drop]').map(each => each.id).join() === 'link-0-1')",
    );
    page.press("1");
    page.check(
        "a screen reader hears of the drop, and never the clock",
        r"until(() => run.messages[0] && t > run.messages[0].sent + 50).then(() =>
            spoken.some(text => /^n1 .*drop/.test(text)) && !spoken.some(text => /^[\d.]+\ss/.test(text)) || spoken)",
    );
    page.check(
        "it skips headlines that it has no time for, but not the last",
        r"(async () => {
            await openStory(Array.from({length: 40}, (_, k) => `${50 * k} broadcast n1 ${k}`).join('\n'));
            [$('speed').value, spoken.length] = [1, 0];
            const start = performance.now();
            await until(isFinished).then(drawn);
            await until(() => spoken.at(-1) === $('say').textContent);
            return spoken.length <= 7 + (performance.now() - start) / 3000 || spoken;
          })()",
    );
    page.eval("goTo(340); drawAll(); $('values').querySelector('button').focus()");
    page.check(
        "a button in the table keeps the focus while the table changes",
        "goTo(360); drawAll(); $('values').contains(document.activeElement)",
    );
    close_session(page, session);

    open_story(page, "accessible-tour", TOUR, "star");
    page.eval("goTo(run.messages.find(each => each.fate === 'partition').sent + 10)");
    page.press("Tab");
    page.check(
        "a message shows the focus, and keeps it when it is dropped",
        "all('.message').at(-1).focus(); showEvent(run.sentences.findIndex(each => each.at > t)); drawAll();
         document.activeElement.matches('.message.lost') && getComputedStyle(document.activeElement).outlineStyle !== 'none'",
    );
    page.resize(ZOOMED);
    page.check_none(
        "zoomed, each step's whole headline is in view beside each stream that it shades",
        "const isSeen = part => {
           const {x, top, bottom} = part.getBoundingClientRect();
           return [top + 2, bottom - 2].every(y => part.contains(document.elementFromPoint(x + 9, y)));
         };
         nonEmpty(run.sentences).filter((_, step) => {
           showEvent(step); drawAll();
           return $('say').scrollHeight > $('say').clientHeight + 3 || all('.stream.shaded').some(row => {
             scrollBy(0, row.getBoundingClientRect().bottom - innerHeight + all('.controls')[0].offsetHeight + 4);
             return ![row, $('say'), $('play')].every(isSeen);
           });
         }).map(each => each.words)",
    );
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_report_is_accessible() {
    let page = &mut Page::start();
    let run = "partition --virtual --node-count 5 --rate 10 --topology line --bin flood";
    page.open_failed("access", run);
    page.eval("all('#picked ol button')[1].focus()");
    page.press("Enter");
    page.check(
        "a step of a trace keeps the focus when it is pressed",
        "document.activeElement.matches('li:nth-child(2) [aria-current]')",
    );

    page.press("Escape");
    page.eval("$('play').click(); $('scrub').focus(); drawn()");
    page.eval(LISTEN);
    page.check_none(
        "a playing report is silent, also while presenting",
        "sleep(500).then(drawn).then(() => $('present').click()).then(() => sleep(500)).then(drawn).then(() => spoken)",
    );

    page.press("Escape");
    let contrast = r#"{"features":[{"name":"forced-colors","value":"active"}]}"#;
    page.call("Emulation.setEmulatedMedia", contrast);
    page.check(
        "in high contrast, a node's name stands out from its disc",
        "dispatchEvent(new Event('themechange'));
         drawn().then(() => {
           const [x, y] = hubcast.positionOf(1);
           const greens = $('tree').getContext('2d').getImageData(x - 8, y - 6, 16, 12).data.filter((_, k) => k % 4 === 1);
           return Math.max(...greens) - Math.min(...greens) > 100;
         })",
    );
    page.check_none(
        "in high contrast, the pictures and gauges keep their colours and their background",
        "nonEmpty(all('canvas, .legend svg, .bar i')).map(each => getComputedStyle(each))
           .filter(style => style.forcedColorAdjust !== 'none' || style.backgroundColor.startsWith('rgba')).map(style => style.width)",
    );
}
