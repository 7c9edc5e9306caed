//! Checks the drawn streams and rings against the state inside the star.

use std::fs;

use crate::page::{DIR, Page};
use crate::patch::Patch;
use crate::play::write_story;
use crate::processes::quote;
use crate::random::Random;
use crate::star_edit::{self, *};
use crate::test_size::full_or_reduced;

pub const TOUR: &str = include_str!("../../src/lesson/stories/tour.story");

/// Lists the differences between the `logs` and the page. Of a node's turns at one instant, the page
/// shows the last, unless a kill at that instant has erased it.
const DIFFERENCES: &str = r"
const turns = new Map(logs.map(log => [log.slice(0, 3).join(), log]));
nonEmpty([...turns.values()]).flatMap(([clock, node, peer, acked, sent, received, unacked, timeout, ...waits]) => {
  goTo(timeOf({t: run.lines[0].t + clock - 1000 * Date.UTC(2026, 0)}));
  if (t < 0 || lastKill(node) === t) return [];
  $('linkmenu').selectedIndex = node + peer;
  drawStreams();
  drawNodes();

  // `poll` takes whole milliseconds.
  const [status, hasRing] = [$(`status-${node}`).textContent, getComputedStyle(all('.ring')[node]).display !== 'none'];
  const isTrue = timeout === null ? !hasRing && /sleeps/.test(status) : hasRing && status.includes(` ${Math.ceil(timeout / 1000)} ms`);
  if (!isTrue) return [`n${node} at ${t} ms: shows ${status}, logs ${timeout}`];

  const [ours, theirs] = [$(`stream-${node}-${peer}`), $(`stream-${peer}-${node}`)];
  if (!ours) return [$('nostreams').textContent];
  const read = (row, words) => Number(row.querySelector('.facts').textContent.match(`${words} (\\d+)`)?.[1]);
  const lastOffset = cell => Number(cell?.firstChild.textContent.match(/\d+$/)[0] ?? -1);
  const cells = [...ours.querySelectorAll('.cell:has(b)')];
  const open = cells.filter(cell => !cell.matches('.acked') && /\d/.test(cell.children[1].textContent));

  const shown = JSON.stringify([
    read(ours, ': acked'), read(ours, 'sent'), read(theirs, 'received'), read(ours, 'unacked'),
    read(ours, 'unsent for'), read(ours, 'no ack for'), read(theirs, 'ack owed for'),
    lastOffset(theirs.querySelector('.mark').previousSibling) + 1, lastOffset(cells.at(-1) ?? ours.querySelector('.cell:has(small + small)')) + 1,
    cells.map(cell => cell.lastChild.textContent), open.map(cell => Number(cell.children[1].textContent)),
  ]);
  const logged = JSON.stringify([
    acked, sent, received, unacked.length, ...waits.map(wait => wait && Math.round(wait / 1000)),
    received, acked + unacked.length,
    cells.map(lastOffset).map(offset => (offset < acked ? 'acked' : offset < sent ? 'sent' : 'batch')),
    open.map(cell => unacked[lastOffset(cell) - acked]),
  ]);
  return shown === logged ? [] : [`n${node} to n${peer} at ${t} ms: shows ${shown}, logs ${logged}`];
}).slice(0, 3)";

/// Writes a copy of the star with these edits, and returns its quoted path.
pub fn edit_star(name: &str, edits: &[Patch]) -> String {
    let dir = format!("{DIR}/{name}");
    star_edit::copy(dir.as_ref(), edits);
    quote(format!("{dir}/star.rs"))
}

/// Opens the report of a story, which runs in the directory `name`.
pub fn open_story(page: &mut Page, name: &str, story: &str, program: &str) {
    let story = write_story(name, story);
    page.open(name, &format!("trace {story} --bin {program}"));
}

/// A story with every kind of fault. Its times are round, so that many events coincide.
fn draw_story(seed: u64, nodes: usize) -> String {
    let mut random = Random::new(seed);
    let warm = if random.chance(25) { "warm" } else { "" };
    let mut story = format!("nodes {nodes}\n{warm}\n");

    let (mut at, mut is_cut, mut down) = (0, false, None);
    for _ in 0..70 {
        at += [0, 0, 90, 100, 100, 190, 400, 1000][random.below(8)];
        let (node, leaf) = (random.below(nodes), 1 + random.below(nodes - 1));
        let link = &[format!("n0 n{leaf}"), format!("n{leaf} n0")][random.below(2)];
        let late = [100, 190, 1000, 1400, 3000][random.below(5)];

        let event = match random.below(14) {
            0 => format!("lose {link}"),
            1 | 2 => format!("delay {link} by {late}"),
            3 | 4 => format!("duplicate {link} after {late}"),
            5 | 6 if down.is_some() => format!("start n{}", down.take().unwrap()),
            5 => format!("kill n{}", down.insert(node)),
            7 | 8 if is_cut => "heal".into(),
            7 => format!("cut {link}"),
            _ => format!("broadcast n{node} {}", 11 + random.below(89)),
        };
        is_cut ^= event == "heal" || event.starts_with("cut");
        story += &format!("{at} {event}\n");
    }
    story
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_streams_match_the_stars_links_after_every_turn() {
    let page = &mut Page::start();
    let star = edit_star("links", &[LOG_METHOD, LOGS_LINKS]);

    let random = (0..full_or_reduced(100, 8)).map(|seed| {
        let nodes = 2 + seed as usize % 4;
        (format!("seed {seed}"), nodes, draw_story(seed, nodes))
    });
    for (name, nodes, story) in random.chain([("the tour".into(), 3, TOUR.into())]) {
        open_story(page, "links", &story, &star);
        let path = |node| format!("{DIR}/links/target/runs/trace/node-logs/n{node}.log");
        let logs = (0..nodes).map(|node| fs::read_to_string(path(node)).unwrap());
        let logs = String::from_iter(logs).replace('\n', ",");
        page.check_none(&name, &format!("const logs = [{logs}]; {DIFFERENCES}"));
    }
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_streams_end_at_the_first_delta_that_contradicts_them() {
    let page = &mut Page::start();
    let story = "nodes 3\n100 broadcast n1 11\n2000 broadcast n1 12\n2500 end\n";
    for (edit, end) in [(OFFSET_0, 2000), (NEVER_ACKS, 1200), (ECHOES_VALUES, 390)] {
        open_story(page, "edited", story, &edit_star("edited", &[edit]));
        page.check(
            &format!(
                "with {}, a reason replaces the streams at {end} ms",
                edit.name
            ),
            &format!(
                "const shown = [{end} - 1, {end}].map(at => {{
                   goTo(at); drawAll();
                   return [all('.stream').length, $('nostreams').checkVisibility()];
                 }});
                 shown.join() === '4,false,0,true' || [shown, run.streams.contradiction]"
            ),
        );
    }

    let star = edit_star("edited", &[RENAMES_OFFSET]);
    open_story(page, "edited", story, &star);
    page.check(
        "a message that is no delta is quoted",
        "drawAll(); !isStar() && /n1 sent n0 .*11/.test($('odd').innerText)",
    );
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn only_a_story_with_a_restart_speaks_of_lives_and_hellos() {
    let page = &mut Page::start();
    open_story(page, "lives", "nodes 2\n0 broadcast n1 11\n", "star");
    page.check(
        "a plain story has four steps for its two messages, and no hello",
        "goTo(run.end); drawAll();
         run.sentences.filter(it => it.message).length === 4
           && !/hello|n1a/.test(document.body.innerText)",
    );

    let story = include_str!("../../src/lesson/stories/restarts.story");
    open_story(page, "lives", story, "star");
    page.check(
        "the node is labelled with its life",
        "[1000, 3000, 7200].map(at => {
           goTo(at); drawAll();
           return $('node-1').querySelector('.name').textContent;
         }).join() === 'n1,n1b,n1c'",
    );
    page.check(
        "the step says whom the ack is for, and the legend explains that",
        "/n1c .*ack 1 for n1b/.test($('say').innerText) && /for n1a/.test($('legend').innerText)",
    );
    page.check_none(
        "so do its pill, its tooltip and its panel",
        "goTo(7120); drawAll();
         const ack = run.messages.find(each => each.from === 0 && each.sent <= t && t < each.end);
         inspect(ack);
         all(`#message-${ack.id} :is(text, title), #answer`).map(each => each.textContent)
           .filter(text => !text.includes('ack 1 for n1b'))",
    );
}

/// Finds the links that are drawn, and those of the menu whose streams end up acknowledged.
const LINKS: &str = r"goTo(run.end); drawAll();
const lines = all('.link:not(.absent)').map(each => each.id.slice(5)).sort();
const acked = [...linkMenu.options].slice(1).flatMap(option => {
  option.selected = true;
  drawStreams();
  const isAcked = all('.cell.acked').length && !all('.cell:not(.acked)').length;
  return isAcked ? all('.stream')[0].id.slice(7) : [];
});";

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_changed_tree_is_drawn_with_the_links_that_it_uses() {
    let page = &mut Page::start();
    let star = edit_star("trees", &[OTHER_TREES]);
    for (name, nodes, links) in [
        ("two-hubs", 4, "0-1,0-2,0-3,1-2,1-3"),
        ("deep", 6, "0-1,0-2,1-3,1-4,2-5"),
    ] {
        let story = format!("nodes {nodes}\n0 broadcast n2 11\n0 broadcast n3 12\n");
        open_story(page, name, &story, &star);
        page.check(
            "the playground has these links, each with its streams, and names no hub",
            &format!(
                "{LINKS} [lines, acked].every(it => it.join() === '{links}')
                   && !/hub|leaf/.test($('nodes').textContent) || [lines, acked]"
            ),
        );
        page.eval("linkMenu.selectedIndex = 0; goTo(150)");
        page.save_viewport(name);

        let run = format!("efficient --virtual --time-limit 2 --node-count {nodes} --bin {star}");
        page.open(&format!("{name}-run"), &run);
        page.check(
            "so has the report of a run",
            &format!(
                "hubcast.seek(hubcast.end);
                 const acked = hubcast.lanes.flatMap(node => {{
                   choose('node', node);
                   const rows = all('#links tbody tr').map(row => [...row.children].map(it => +it.textContent.replace('n', '')));
                   return rows.filter(([peer, unacked, acked]) => node < peer && !unacked && acked).map(([peer]) => `${{node}}-${{peer}}`);
                 }});
                 acked.join() === '{links}' || acked"
            ),
        );
        page.save_full_page(&format!("{name}-run"));
        page.check_console();
    }
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_port_keeps_its_streams_when_a_delivery_crosses_a_send() {
    let page = &mut Page::start();
    let send = r#"send(me, name, type="delta", "#;
    let slow_send = format!("select([], [], [], 0.08); {send}");
    let port = crate::star::edit("slow-sender", "src/star.py", send, &slow_send);

    let story = "nodes 2\n0 broadcast n1 11\n40 broadcast n1 12\n2500 end\n";
    open_story(page, "slow-sender", story, &port);
    page.check(
        "both values end up acknowledged",
        "goTo(run.end); drawAll(); all('#stream-1-0 .acked').length === 2 || $('streams').innerText",
    );
    page.check(
        "a process has no ring",
        "goTo(500); drawAll(); !all('.node.timed').length && !$('labels').textContent",
    );
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_ring_of_an_edited_star_runs_down_to_its_own_deadline() {
    let page = &mut Page::start();
    let star = edit_star("patient", &[BATCH_400_MS]);
    open_story(page, "patient", "nodes 2\n0 broadcast n0 11\n", &star);
    page.check(
        "a quarter is left after 300 ms",
        "goTo(300); drawAll(); parseFloat(getComputedStyle(all('.ring .left')[0]).strokeDasharray) === 25",
    );
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn values_that_round_alike_stay_apart() {
    let page = &mut Page::start();
    let story = "nodes 2\n0 broadcast n1 9007199254740992\n50 broadcast n1 9007199254740993\n";
    open_story(page, "large-values", story, "star");
    page.check(
        "the streams, the table and the wire format have both",
        "goTo(run.end); drawAll(); inspect(run.messages[1]);
         ['rows', 'values', 'wire'].every(id => /740992.*740993/.test($(id).textContent)) && all('#values .has').length === 4",
    );
}
