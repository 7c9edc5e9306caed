//! Checks presentation mode.

use crate::page::{LAPTOP, Page, SCREENS};
use crate::test_size::full_or_reduced;

/// Checks presentation mode on each screen, at time `from` and after each of many steps. `step` is
/// an expression for the button that advances it.
pub fn check_presentation_mode(page: &mut Page, name: &str, lanes: usize, from: &str, step: &str) {
    let steps = full_or_reduced(140, 30);
    page.click("present");
    page.click("leave");
    page.check(
        "Exit ends the presentation",
        "$('present').checkVisibility()",
    );
    page.eval("document.activeElement.blur()");
    page.press("t");
    page.eval(TEXT_RECORDER);
    for [width, height] in SCREENS {
        for scheme in ["light", "dark"] {
            page.set_media(scheme, "no-preference");
            page.resize([width, height]);
            page.eval(&format!(
                "resized({width}).then(() => {{ written.length = 0; }})"
            ));
            let screen = format!("{name}, {width} x {height}, {scheme}:");
            page.seek(from);
            page.check_none(
                &format!("{screen} the sentence is 28 pixels high, and other text is 16"),
                "sizes().filter(([least, size, text]) => size < least - .01 || !text)",
            );
            page.check(
                &format!("{screen} the star is at most 300 pixels wide, and each of {lanes} lanes is 60 high"),
                &format!(
                    "const [x, y] = hubcast.positionOf(0), [a, b] = hubcast.positionOf(1), star = 2 * Math.hypot(a - x, b - y);
                     const own = $('lamport').clientHeight / Math.min(innerWidth / 1280, innerHeight / 800);
                     star > 250 && star <= 300 && hubcast.lanes.length === {lanes} && Math.abs(own - 34 - 60 * {lanes}) < 2
                       || [star, own, hubcast.lanes]"
                ),
            );
            page.check_none(
                &format!("{screen} at each of {steps} steps all parts are on the screen, and all labels fit their pictures"),
                &format!(
                    "(async () => {{
                       window.wrong = [];
                       for (let k = 0; k < {steps} && !wrong.length; k++) {{
                         written.length = 0; await drawn();
                         wrong.push(...outside().map(each => [hubcast.time, ...each]));
                         {step}.click();
                       }}
                       return wrong;
                     }})()"
                ),
            );
            page.seek(from);
            for _ in 0..6 {
                page.press("ArrowRight");
            }
            page.save_viewport(&format!("talk-{name}-{width}-{scheme}"));
        }
    }
    page.press("t");
    page.check("T leaves presentation mode", "$('scrub').checkVisibility()");
    page.press("t");
    page.check("T opens presentation mode", "!$('scrub').checkVisibility()");
    page.press("Escape");
    page.check(
        "Escape leaves presentation mode",
        "$('scrub').checkVisibility()",
    );
    page.check_console();
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_presented_step_shows_what_it_tells() {
    let page = &mut Page::start();
    page.open(
        "steps",
        "efficient --virtual --bin star --time-limit 4 --rate 30 --seed 5",
    );
    page.eval("$('scrub').focus()");
    page.press(" ");
    page.check(
        "a moving slider has no focus",
        "hubcast.state.isPlaying && document.activeElement !== $('scrub')",
    );

    page.press("t");
    page.check_none(
        "a batch's leaf has a lane, and no step brings in a node that it does not name",
        r"(async () => {
            const steps = [];
            for (let step = 0; step < 25; step++) {
              const before = hubcast.lanes;
              $('next').click(); await drawn();
              const [text, {lanes}] = [$('captiontext').textContent, hubcast];
              const isStranger = node => !before.includes(node) && !text.includes(`n${node}`);
              steps.push([text.match(/batch for n(\d+):/)?.[1], lanes, lanes.filter(isStranger), text]);
            }
            nonEmpty(steps.filter(([leaf]) => leaf));
            return steps.filter(([leaf, lanes, strangers]) => (leaf && !lanes.includes(+leaf)) || strangers.length);
          })()",
    );

    page.open_failed("told", "crash --virtual --seed 1 --node-count 5 --bin star");
    page.eval(TEXT_RECORDER);
    page.check(
        "a trace's first arrival counts its node at once",
        "(async () => {
           do { written.length = 0; $('next').click(); await drawn(); } while (!hubcast.sentence[3]);
           const count = written.findLast(each => /has reached/.test(each.text)).text;
           return /reached [2-5] of/.test(count) || [count, hubcast.sentence];
         })()",
    );
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_presented_report_is_steady_and_legible() {
    let page = &mut Page::start();
    page.open_large("steady", "partition --virtual");
    page.resize(LAPTOP);
    page.eval(TEXT_RECORDER);
    page.press("t");
    for (value, steps) in [("", 40), ("420", 6)] {
        page.check_none(
            &format!("value '{value}': lanes stay put, Page Up retraces Page Down, and no label is covered"),
            &format!(
                "(async () => {{
                   choose('value', '{value}');
                   const [shown, flaws] = [[], []];
                   for (const key of ['PageDown', 'PageUp'].flatMap(key => Array({steps}).fill(key)).slice(0, -1)) {{
                     const [before, {{top}}] = [hubcast.lanes, $('lamport').getBoundingClientRect()];
                     written.length = 0;
                     document.body.dispatchEvent(new KeyboardEvent('keydown', {{key, bubbles: true}}));
                     await drawn();
                     const {{lanes}} = hubcast;
                     if (lanes.some((node, row) => ![-1, row].includes(before.indexOf(node)))) flaws.push(['rows', before, lanes]);
                     if (top !== $('lamport').getBoundingClientRect().top) flaws.push(['moved']);
                     if (key === 'PageDown') shown.push(lanes.join());
                     else if (shown.pop() && shown.at(-1) !== lanes.join()) flaws.push(['back', shown.at(-1), lanes]);
                     flaws.push(...outside());
                   }}
                   return flaws;
                 }})()"
            ),
        );
    }
    page.save_viewport("steady");
}

/// JavaScript that records the position, size and canvas of all drawn text.
const TEXT_RECORDER: &str = r"
window.written = [];
const fill = CanvasRenderingContext2D.prototype.fillText;
CanvasRenderingContext2D.prototype.fillText = function (text, x, y) {
  if (this.canvas.checkVisibility()) {
    const {a} = this.getTransform(), size = a * parseFloat(this.font.match(/([\d.]+)px/)[1]), measure = this.measureText(text);
    written.push({id: this.canvas.id, text, size, left: (x - measure.actualBoundingBoxLeft) * a, right: (x + measure.actualBoundingBoxRight) * a,
      top: (y - measure.actualBoundingBoxAscent) * a, bottom: (y + measure.actualBoundingBoxDescent) * a, width: this.canvas.width, height: this.canvas.height});
  }
  fill.call(this, text, x, y);
};
// Returns elements that overflow the screen, labels that overflow their picture, and covered names.
// The diagram clips labels that scroll out of it.
window.outside = () => [...all('main *').filter(each => each.checkVisibility() && each.getClientRects().length).filter(each => {
    const box = each.getBoundingClientRect();
    return box.left < 0 || box.top < 0 || box.right > innerWidth + .5 || box.bottom > innerHeight + .5;
  }).map(each => [each.id || each.outerHTML.slice(0, 60)]),
  ...written.filter(each => each.top < -1 || each.bottom > each.height + 1 || (each.id !== 'lamport' && (each.left < -1 || each.right > each.width + 1))).map(each => [each.id, each.text]),
  ...written.flatMap((one, k) => written.slice(k + 1).filter(other => one.id === 'tree' && other.id === 'tree' && [one, other].some(each => /^n\d+$/.test(each.text)) && one.text !== other.text
    && one.left < other.right && other.left < one.right && one.top < other.bottom && other.top < one.bottom).map(other => [one.text, other.text])),
  ...($('captiontext').scrollHeight > $('captiontext').clientHeight + 1 ? [['sentence']] : [])];
// Returns each label's minimum and actual font size.
window.sizes = () => { const zoom = Math.min(innerWidth / 1280, innerHeight / 800), size = node => parseFloat(getComputedStyle(node).fontSize);
  return [[28 * zoom, size($('captiontext')), $('captiontext').textContent], [16 * zoom, size($('captionat')), 'x'],
    ...all('#legend li').map(each => [16 * zoom, size(each), each.textContent]),
    ...written.filter(each => each.id === 'tree' || each.id === 'lamport').map(each => [16 * zoom, each.size, each.text])]; };";
