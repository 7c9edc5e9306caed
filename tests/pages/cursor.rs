//! Checks that all parts of the playground agree on what has happened, even within a millisecond.

use crate::page::Page;
use crate::play::{close_session, open_session};
use crate::random::Random;
use crate::streams::open_story;
use crate::test_size::full_or_reduced;

/// Goes through all steps, and works out the cluster's state from nothing but the log's text. Lists
/// the first step at which the nodes, the table, the links or the message count show another.
const DISAGREEMENTS: &str = r"(() => {
  const [has, down, cut, given] = [allNodes().map(() => new Set()), new Set(), new Set(), []];
  const numbers = text => (text.match(/\b\d\d\b/g) ?? []).sort();
  let sent = 0;
  const rules = [
    [/^a client sends n\d the value (\d+)/, value => given.push(value)],
    [/^a client sends n(\d) the value (\d+); n\d[a-z]? replies (?:ok|immediately)/, (node, value) => has[node].add(value)],
    [/^n(\d)[a-z]? receives ([^:(]*?) from/, (node, what) => numbers(what).forEach(value => has[node].add(value))],
    [/^n\d[a-z]? (?:sends|retransmits) .* to n\d/, () => sent++],
    [/^KILL: n(\d)/, node => (down.add(Number(node)), has[node].clear())],
    [/^START: n(\d)/, node => down.delete(Number(node))],
    [/^CUT: n0 and n(\d)/, leaf => cut.add(`link-0-${leaf}`)],
    [/^HEAL: the link between n0 and n(\d)/, leaf => cut.delete(`link-0-${leaf}`)],
  ];

  for (const step of nonEmpty(run.sentences).keys()) {
    showEvent(step);
    drawAll();
    const words = $('log').lastChild.lastChild.textContent;
    for (const [pattern, apply] of rules) if (pattern.test(words)) apply(...words.match(pattern).slice(1));

    const mark = (node, value) => (down.has(node) ? '\u2013' : has[node].has(value) ? '\u25cf' : '\u25cb');
    const logged = JSON.stringify([
      allNodes().map(node => (down.has(node) ? 'down' : [...has[node]].sort())),
      given.map(value => value + allNodes().map(node => mark(node, value)).join('')),
      [...cut].sort(),
      sent,
    ]);
    const texts = selector => all(selector).map(each => each.textContent);
    const shown = JSON.stringify([
      allNodes().map(node => ($(`node-${node}`).matches('.down') ? 'down' : numbers(texts(`#node-${node} .has`).join()))),
      texts('#values tr + tr').map(row => row.slice(0, 2 + run.nodes)),
      all('.link.cut').map(link => link.id).sort(),
      Number($('clock').textContent.match(/(\d+) message/)[1]),
    ]);
    if (shown !== logged) return [`at ${t} ms, after '${words}': shows ${shown}, logs ${logged}\n${story.text}`];
  }
  return [];
})()";

/// A story whose steps mostly share their millisecond with others, or with an arrival. It has no
/// more values than the table shows.
fn draw_story(seed: u64) -> String {
    let mut random = Random::new(seed);
    let mut story = String::from("nodes 3\n");

    let (mut at, mut values) = (0, 11..17);
    let (mut is_down, mut is_cut) = ([false; 3], [false; 3]);
    for step in 0..20 {
        at += [0, 0, 0, 0, 100, 190][random.below(6)];
        let (node, leaf) = (random.below(3), 1 + random.below(2));
        let event = match random.below(11) {
            0 | 1 if is_cut[leaf] => format!("heal n0 n{leaf}"),
            0 | 1 => format!("cut n0 n{leaf} both"),
            2 => format!("duplicate n{leaf} n0 after 100"),
            3..7 if is_down[node] => format!("start n{node}"),
            3 | 4 => format!("kill n{node}"),
            5..9 if !values.is_empty() => format!("broadcast n{node} {}", values.next().unwrap()),
            _ => format!("say Step {step}."),
        };
        is_down[node] ^= event.starts_with("kill") || event.starts_with("start");
        is_cut[leaf] ^= event.starts_with("cut") || event.starts_with("heal");
        story += &format!("{at} {event}\n");
    }
    story + &format!("{} end\n", at + 500)
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_nodes_the_table_and_the_log_agree_at_every_step() {
    let page = &mut Page::start();
    for args in ["--bin hubcast", "--bin star"] {
        let session = open_session(page, args);
        for seed in 0..full_or_reduced(60, 8) {
            let story = draw_story(seed);
            page.check_none(
                &format!("play {args}: seed {seed}"),
                &format!("submit({story:?}).then(isOk => isOk ? {DISAGREEMENTS} : [$('error').textContent])"),
            );
        }
        close_session(page, session);
    }

    // A story's report has no polls, so it infers the values.
    for seed in 0..full_or_reduced(15, 2) {
        open_story(page, "instants", &draw_story(seed), "star");
        page.check_none(&format!("report: seed {seed}"), DISAGREEMENTS);
    }
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn without_a_transcript_captions_keep_their_place_among_the_steps() {
    let page = &mut Page::start();
    let session = open_session(page, "--bin hubcast");
    let steps = [
        "add n1 2",
        "add n1 3",
        "cut n0 n1 both",
        "cut n2",
        "kill n0",
    ];
    let steps = String::from_iter(steps.map(|step| format!("9 {step}\n9 say After {step}.\n")));
    let story = format!("nodes 3\nworkload g-counter\n9 say Before.\n{steps}");
    page.check(
        "each caption shows n1's sum, the cut links and the dead nodes so far",
        &format!(
            "submit({story:?}).then(() => {{
               const shown = run.sentences.filter(isSay).map(caption => {{
                 showEvent(run.sentences.indexOf(caption));
                 drawAll();
                 return [Number(all('#node-1 .has')[1].textContent), all('.link.cut').length, all('.node.down').length];
               }});
               return shown.join(' ') === '0,0,0 2,0,0 5,0,0 5,1,0 5,3,0 5,3,1' || shown;
             }})"
        ),
    );
    close_session(page, session);
}
