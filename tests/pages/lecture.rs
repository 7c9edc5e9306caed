//! Checks the playground and a story's report as a teacher uses them.

use crate::page::Page;
use crate::play::{close_session, open_session};
use crate::processes::{quote, root};
use crate::streams::{TOUR, open_story};

const PROJECTOR: [u32; 2] = [1280, 720];

/// Goes through all steps, and lists what is hidden, covered, misplaced or told by colour alone.
const FLAWS: &str = r"nonEmpty(run.sentences).flatMap(({message, words}, step) => {
  showEvent(step);
  drawAll();
  const parts = all('#caption, #say, #number, #present, #play, #step, #keys, .status text, .pill, .numbers, .role rect, .node .name, .cell b, .mark span, .facts, #lanes, .legend li')
    .map(each => [each.id || each.parentNode.id || each.textContent, each.getBoundingClientRect()]).filter(([, box]) => box.width && box.height);
  const overlap = (a, b) => a.left + 1 < b.right && b.left + 1 < a.right && a.top + 1 < b.bottom && b.top + 1 < a.bottom;
  const flaws = parts.flatMap(([name, box], index) =>
    parts.slice(0, index).filter(other => other[0] !== name && overlap(box, other[1])).map(other => `${name} covers ${other[0]}`));
  if (parts.some(([, box]) => box.bottom > innerHeight) || $('streams').scrollHeight > $('streams').clientHeight + 1) flaws.push('too tall');

  const caption = story.captions[run.sentences.slice(0, step + 1).filter(isSay).length - 1][1];
  if (step + 1 < run.sentences.length && !document.body.innerText.includes(caption)) flaws.push('no caption');

  const sizeOf = each => parseFloat(getComputedStyle(each).fontSize) * (each.getScreenCTM?.().a ?? 1);
  if (run.nodes <= 3 && all('.message text').some(each => sizeOf(each) < sizeOf($('rows')))) flaws.push('small text');

  if (message) {
    const pill = $('message-' + message.id);
    const [[x1, y1], [x2, y2], {e: x, f: y}] = [place(message.from), place(message.to), pill.transform.baseVal[0].matrix];
    if (Math.abs((x - x1) * (y2 - y1) - (y - y1) * (x2 - x1)) > 12 * Math.hypot(x2 - x1, y2 - y1)) flaws.push('off its link');
    const tags = [['\u2715', /drops|never reaches/], ['late', /delays|late/], ['copy', /copy/]];
    for (const [tag, said] of tags) if (pill.querySelector('text').textContent.includes(tag) !== said.test(words)) flaws.push(tag);
    if (!$(`stream-${message.from}-${message.to}`)) flaws.push('no stream');
    const {a, b} = pill.querySelector('.arrow').transform.baseVal[1].matrix;
    if (a * (x2 - x1) + b * (y2 - y1) < 0.99 * Math.hypot(x2 - x1, y2 - y1)) flaws.push('points elsewhere');
  }
  return flaws.map(flaw => `step ${step}: ${flaw}`);
})";

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn every_step_of_the_tour_fits_a_projector() {
    let page = &mut Page::start();
    for nodes in ["nodes 5", "nodes 3"] {
        open_story(page, "tour", &TOUR.replace("nodes 3", nodes), "star");
        page.resize(PROJECTOR);
        page.check(
            "the legend fits",
            "drawn().then(() => $('legend').getBoundingClientRect().bottom <= innerHeight)",
        );
        page.click("present");
        // The projector at a zoom of 200%, 125% and 100%.
        for size in [[640, 360], [1024, 576], PROJECTOR] {
            page.resize(size);
            page.check_none(&format!("{nodes} at {size:?}"), FLAWS);
        }
    }

    page.check(
        "an arrival highlights the streams that it changes, and a copy changes none",
        "const rows = [each => each.payload.includes(15), each => each.isCopy].map(isIt => {
           showEvent(run.sentences.findIndex(each => each.key === eventKey('recv', run.messages.find(isIt).id)));
           drawAll();
           return all('.stream.shaded').map(each => each.id);
         });
         rows.join(';') === 'stream-1-0,stream-0-2;' || rows",
    );
    page.check_none(
        "a caption shades what is in flight, even if it is dropped, or else what is unacked",
        "const subjects = {5: '1-0', 13: '1-0,0-2', 15: '1-0', 17: '0-1,0-2', 23: '2-0', 24: '2-0', 27: '1-0', 31: '2-0'};
         nonEmpty(run.sentences.filter(isSay)).flatMap((caption, index) => {
           showEvent(run.sentences.indexOf(caption));
           drawAll();
           const [number, rows] = [index + 1, all('.stream.shaded').map(each => each.id.slice(-3))];
           const counts = [1, 2, 3, 4, 19, 36].includes(number) ? [0] : [1, 2];
           const isRight = number in subjects ? rows.join() === subjects[number] : counts.includes(rows.length);
           return isRight ? [] : [`${number}: ${rows}`];
         })",
    );
    page.check(
        "a value waits at the step of its request, and is sent at the next one",
        "const step = run.sentences.findIndex(each => each.request?.value === 12);
         const states = [step, step + 1].map(each => (showEvent(each), drawAll(), all('#stream-1-0 .cell')[1].className));
         states.join() === 'cell batch,cell sent' || states",
    );
    page.check(
        "the timeline still shows a drop when its retransmission arrives",
        "goTo(run.messages.find(each => each.original).end); drawAll(); all('#lanes .cross').length === 1",
    );
    page.eval("showEvent(run.sentences.findIndex(each => isSay(each) && each.at > 12800))");
    page.save_viewport("streams");

    page.press(" ");
    page.check(
        "after a click on Present, Space plays",
        "isPlaying && document.body.matches('.present')",
    );
    page.check_console();
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn every_pill_on_a_crowded_link_can_be_clicked() {
    let page = &mut Page::start();
    let writes = String::from_iter((11..19).map(|it| format!("{} broadcast n1 {it}\n", 10 * it)));
    for nodes in [2, 3, 5] {
        open_story(page, "crowded", &format!("nodes {nodes}\n{writes}"), "star");
        page.check_none(
            "no pill is covered",
            "goTo(185); drawAll();
             nonEmpty(all('.message .pill')).filter(pill => {
               const {x, y, width, height} = pill.getBoundingClientRect();
               return document.elementFromPoint(x + width / 2, y + height / 2).parentNode !== pill.parentNode;
             }).map(pill => pill.parentNode.id)",
        );
    }
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_paused_message_can_be_delayed_or_duplicated() {
    let page = &mut Page::start();
    page.resize(PROJECTOR);
    let port = format!("--bin {}", quote(root().join("src/star.py")));

    for args in ["--bin hubcast", "--bin star", &port] {
        let session = open_session(page, args);
        page.press("t");
        for (button, line) in [
            ("delay", "delay n1 n0 by 2000"),
            ("duplicate", "duplicate n1 n0 after 2000"),
        ] {
            page.eval(
                r"(async () => {
                  await submit('nodes 2\n0 broadcast n1 11\n');
                  await until(() => run.messages[0]?.fate);
                  goTo(run.messages[0].sent + 20);
                  pressMessage(run.messages[0]);
                  await drawn();
                })()",
            );
            page.click(button);
            page.check(
                &format!("play {args}: {line} is recorded, happens, and cannot be repeated"),
                &format!(
                    "(async () => {{
                       const find = () => run.messages.find(each => each.fate === 'arrived' && each.end - each.sent >= 2100);
                       await until(find);
                       goTo(find().end - 500);
                       pressMessage(find());
                       await drawn();
                       return editor.value.includes('{line}') && $('wire').checkVisibility() && !$('drop').checkVisibility()
                         && $('message-' + find().id) !== null && all('.stream').length === (isHubcast ? 0 : 2) || editor.value;
                     }})()"
                ),
            );
        }
        close_session(page, session);
    }
}
