//! Checks that the playground is true of real processes, and that it loses nothing, with them or
//! with simulated nodes.

use std::fs;

use hubcast::json::Json;

use crate::page::{DIR, LAPTOP, Page};
use crate::play::{close_session, drop_message, open_session, reload, write_node, write_story};
use crate::processes::Server;

pub const PORT: &str = include_str!("../../src/star.py");

/// Plays a story on a program with this source.
pub fn play(page: &mut Page, source: &str, story: &str) -> Server {
    let (node, story) = (write_node("port.py", source), write_story("port", story));
    open_session(page, &format!("{story} --bin {node}"))
}

/// Runs `check` on three simulated stars, and then on three processes.
pub fn check_both(check: fn(&mut Page)) {
    let page = &mut Page::start();
    for is_live in [false, true] {
        let session = if is_live {
            play(page, PORT, "nodes 3\nlatency 400\n")
        } else {
            open_session(page, "")
        };
        page.eval(r"openStory('nodes 3\nlatency 400\n')");
        check(page);
        close_session(page, session);
    }
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_typed_story_is_never_lost() {
    check_both(|page| {
        let typo = r"'nodes 2\n0 say Hello.\n3000 heel'";
        let is_back = format!("editor.value === {typo} || editor.value");
        page.check(
            "a click on a node keeps it, and shows its error",
            &format!("editor.value = {typo}; giveValue(1).then(() => /heel/.test($('error').textContent) && {is_back})"),
        );
        for action in [
            "$('new').click()",
            "$('fast').click()",
            "choose('examples', DATA.examples[0][1])",
        ] {
            page.eval(&format!("editor.value = {typo}; {action}; changes"));
            let what = format!("Undo brings it back after {action}");
            page.check(&what, &format!("undo().then(() => {is_back})"));
        }
        reload(page);
        page.check("a reload keeps it", &is_back);

        page.eval("undo().then(() => giveValue(2))");
        reload(page);
        page.check(
            "the menu has it after Undo itself has replaced it",
            &format!("choose('typed', $('typed').options[1].value); {is_back}"),
        );

        page.eval("editor.value = editor.value.replace('heel', 'kill n0')");
        page.click("again");
        page.check(
            "Run starts it at its first caption",
            "changes.then(drawn).then(() => story.nodes === 2 && (DATA.isLive || $('say').textContent === 'Hello.'))",
        );
    });
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn an_action_adds_its_step_to_the_typed_story() {
    check_both(|page| {
        page.eval(r"window.typedStory = 'nodes 2\nlatency 400\n0 broadcast n0 11\n3000 broadcast n1 12\n'");
        // The faults of the story that has run must not decide what a click means.
        let type_story = r"openStory('nodes 3\nlatency 400\n0 cut n0 n1 both\n0 kill n1\n')
            .then(() => until(() => isDown(1))).then(() => editor.value = typedStory)";
        for (action, step) in [
            ("giveValue(1)", r"broadcast n1 13\n$"),
            ("toggleNode(1)", r"kill n1\n$"),
            ("pressLink(0, 1)", r"lose n.*\n"),
        ] {
            page.check(
                &format!("{action} adds its step to the typed ones"),
                &format!(
                    r"{type_story}.then(() => {action}).then(() => !isEdited()
                        && story.text.replace(/\d+ {step}/, '') === typedStory && story.steps.length === 3 || story.text)"
                ),
            );
            page.check(
                "Undo takes back only that step",
                "undo().then(() => editor.value === typedStory || editor.value)",
            );
        }
        page.check(
            "a step for a node that the typed story lacks shows an error, and the text stays",
            &format!(
                "{type_story}.then(() => giveValue(2)).then(() => sleep(1000))
                   .then(() => /n2/.test($('error').textContent) && editor.value === typedStory || [$('error').textContent, editor.value])"
            ),
        );
        page.check(
            "the nodes go through the typed steps, and then the new one",
            "giveValue(0).then(() => DATA.isLive || goTo(run.end)).then(() => until(() => run.requests.length === 3 || run.nodes > 2))
               .then(() => run.requests.map(each => each.value).join()).then(values => values === '11,12,13' || values)",
        );
        if page.eval("DATA.isLive") == Json::Bool(true) {
            return;
        }

        page.check(
            "a message that the typed story also sends can be dropped",
            r"editor.value += '9000 kill n1\n';
              drop(run.messages[0]).then(() => /lose n0 n1.*9000 kill n1/s.test(story.text) || story.text)",
        );
    });
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_replay_is_announced_and_no_click_or_reload_cuts_it_short() {
    let page = &mut Page::start();
    let session = play(page, PORT, "nodes 2\n");
    page.eval(
        r"editor.value = 'nodes 2\n300000 broadcast n0 11\n';
          giveValue(1).then(() => until(() => !isRestarting))",
    );
    page.check(
        "the headline says how far the replay goes",
        "until(() => /300\\.0/.test($('say').textContent))",
    );
    page.check(
        "the clock runs through the silence, and the time that is left runs down",
        r"until(() => t > run.end + 1400).then(() => {
            const [, minutes, seconds] = document.body.innerText.match(/(\d) min (\d+) s left/) ?? [];
            return Math.abs(60 * minutes + +seconds + t / 1000 - 300.5) < 1 || [t, minutes, seconds];
          })",
    );
    page.save_viewport("replaying");

    reload(page);
    page.eval("until(() => liveNow() > 0).then(() => window.replayed = bookmark.run)");
    let goes_on = "ask('lines/0/0').then(answer => !isRestarting && answer.run === replayed)";
    page.check(
        "the next action still goes after the others",
        "giveValue(0).then(() => story.steps.length === 3 || story.text)",
    );
    page.check("it does not start the replay again", goes_on);
    page.check(
        "New is offered beside the time that is left",
        "$('abandon')?.click(); changes.then(drawn)
           .then(() => !story.steps.length && !/ left/.test(document.body.innerText))",
    );

    page.eval(
        r"editor.value = 'nodes 2\nlatency 2000\n200 broadcast n1 11\n300000 broadcast n0 12\n';
          giveValue(1).then(() => until(() => run.requests.length)).then(() => replayed = bookmark.run)",
    );
    drop_message(page, 1, 0);
    page.check(
        "a click drops a delta in flight, and the replay keeps its end",
        "changes.then(() => until(() => run.messages.find(each => each.fate === 'loss')))
           .then(({payload}) => payload.join() === '11' && story.steps.length === 4
             && / left/.test(document.body.innerText) || story.text)",
    );
    page.check("nor does that start it again", goes_on);

    page.check(
        "Run says what the nodes are waiting for",
        r"openStory('nodes 2\nlatency 400\n8000 broadcast n1 11\n').then(() => until(() =>
            /next step.*8\.000/.test($('say').textContent) || run.requests.length)).then(() => !run.requests.length)",
    );
    close_session(page, session);
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn every_quick_action_counts() {
    check_both(|page| {
        for (actions, steps) in [
            ("giveValue(1), giveValue(2)", "n1 11,n2 12"),
            (
                "goTo(story.steps[0].at), giveValue(1), giveValue(1)",
                "n1 11,n1 13,n1 14",
            ),
            ("toggleNode(2), toggleNode(2)", "kill n2,start n2"),
            ("toggleLinks(1), undo(), giveValue(0)", "start n2,n0 15"),
        ] {
            page.check(
                actions,
                &format!(
                    r"Promise.all([{actions}]).then(() => story.text.match(/\S+ \S+$/gm).join())
                        .then(steps => steps.endsWith('{steps}') || steps)"
                ),
            );
        }
    });
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_button_undoes_the_fault_that_its_step_would_follow() {
    check_both(|page| {
        for (typed, actions, steps) in [
            ("9000 kill n2", "toggleNode(2)", "kill n2,start n2"),
            ("9000 cut n2", "toggleLinks(2)", "cut n2,heal n2"),
            (
                "0 broadcast n0 11",
                "toggleNode(1), toggleNode(2), toggleNode(1)",
                "kill n1,kill n2,start n1",
            ),
        ] {
            page.check(
                actions,
                &format!(
                    r"editor.value = 'nodes 3\n{typed}\n';
                      Promise.all([{actions}]).then(() => story.text.match(/\S+ \S+$/gm).join())
                        .then(steps => steps.endsWith('{steps}') || steps)"
                ),
            );
        }
    });
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn an_answer_does_not_replace_what_was_typed_since_the_request() {
    check_both(|page| {
        page.eval(
            "const send = fetch;
             window.typeMeanwhile = text => window.fetch = (path, ...rest) => {
               if (/step|story/.test(path)) [editor.value, window.fetch] = [editor.value + text, send];
               return send(path, ...rest);
             }",
        );
        page.check(
            "the text follows the step that preceded it, and survives the next one",
            r"typeMeanwhile('# note');
              toggleNode(2).then(() => (typeMeanwhile(' this'), giveValue(1)))
                .then(() => /kill n2\n# note this\n+\S+ broadcast n1/.test(editor.value) || editor.value)",
        );
        page.check(
            "Run includes the step that is pending",
            r"typeMeanwhile('# last');
              giveValue(0);
              until(() => editor.value.includes('# last')).then(runStory).then(() => /broadcast n0.*\n# last/.test(story.text) || story.text)",
        );
        page.check(
            "another story is opened, and Undo brings the text back",
            r"typeMeanwhile('# more');
              openStory('nodes 2\n').then(() => editor.value === story.text && undo()).then(() => editor.value.endsWith('# more') || editor.value)",
        );
    });
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_restart_moves_no_node_from_under_the_pointer() {
    let page = &mut Page::start();
    let session = play(page, PORT, "nodes 5\nlatency 400\n");
    page.check(
        "the waits before the first step are finite",
        "until(() => all('#rows .wait').length).then(() => !/Infinity/.test($('rows').textContent) || $('rows').textContent)",
    );
    page.check(
        "the star keeps its shape and its links, but not its values",
        r"giveValue(1).then(() => until(() => /sent 1/.test($('rows').textContent))).then(async () => {
            const shape = () => String([places, all('#links > :not(.absent)').map(each => each.id)]);
            const before = shape();
            await openStory('nodes 5\nlatency 400\n');
            drawAll();
            if (/sent 1/.test($('rows').textContent)) return $('rows').textContent;
            if (shape() !== before) return shape();

            const layouts = new Set();
            await until(() => layouts.add(String(places)) && all('#rows .wait').length);
            return layouts.size === 1 || [...layouts];
          })",
    );

    let silent = include_str!("../../src/lesson/programs/01-alone.py");
    for source in [silent, "not Python"] {
        write_node("port.py", source);
        page.check(
            "a program that replaces it is not taken for a star",
            "runStory().then(() => until(() => !isStar())).then(() => true)",
        );
        write_node("port.py", PORT);
        page.eval("runStory().then(() => until(isStar))");
    }
    close_session(page, session);
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_large_story_hides_nothing_silently() {
    let page = &mut Page::start();
    let session = open_session(page, "--bin flood");
    page.resize(LAPTOP);
    page.eval(
        r"const values = Array.from({length: 12}, (_, index) => `0 broadcast n1 ${index}\n`);
          const kills = [2, 3, 4, 7, 8, 9].map(node => `1500 kill n${node}\n`);
          openStory(`nodes 25\n0 cut n24\n${values.join('')}${kills.join('')}`).then(() => goTo(run.end)).then(drawn)",
    );
    page.save_viewport("large-story");
    page.check(
        "the timeline counts the messages that it leaves out",
        "const lines = all('#lanes :is(.value, .plain, .again, .dashed)').length;
         lines + parseInt(all('#lanes .omitted')[0]?.textContent) === run.messages.length || lines",
    );
    page.check(
        "a missing value's button is in view, although its node is not",
        "const [button, table] = [all('#values button')[0], $('values')].map(each => each.getBoundingClientRect());
         $('values').scrollWidth > table.width && button.right <= table.right || [button.right, table.right]",
    );
    page.check(
        "the answer names every node that is down",
        "explain('0').then(text => text.match(/has been down/g).length === 6 || text)",
    );
    page.check(
        "the list counts its earlier steps, and shows them on request",
        "const [earlier] = nonEmpty(all('#log button'));
         const total = all('#log time').length + Number(earlier.textContent.match(/\\d+/));
         earlier.click();
         drawn().then(() => [total, all('#log li').length, run.sentences.length])
           .then(counts => new Set(counts).size === 1 || counts)",
    );
    page.check(
        "the earlier steps are in view, and the list is short again at the next step",
        "const top = $('log').scrollTop;
         showEvent(100);
         drawn().then(() => top === 0 && all('#log time').length === 60 || [top, all('#log time').length])",
    );
    close_session(page, session);
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_missing_value_always_has_a_row() {
    check_both(|page| {
        page.check(
            "the oldest value has a row, and the table counts those without one",
            r"const later = Array.from({length: 10}, (_, index) => `0 broadcast n1 ${index + 2}\n`);
              $('values').style.maxHeight = '100px';
              openStory(`nodes 3\nlatency 400\n0 cut n2\n0 broadcast n2 1\n${later.join('')}0 kill n2\n`)
                .then(() => DATA.isLive || goTo(run.end)).then(() => until(() => valuesOf(0).values.length === 10)).then(drawn)
                .then(() => all('#values tr').map(row => row.innerText))
                .then(rows => rows.length === 9 && /3 not shown/.test(rows[0]) && /^1\s/.test(rows[1]) || rows)",
        );
        page.check(
            "that row is in view, right above the next",
            r"until(() => all('#values tr:has(.lacks) button').length).then(() => {
                const [names, row, next] = all('#values tr').map(each => each.getBoundingClientRect());
                return Math.abs(row.top - names.bottom) < 2 && row.bottom < next.top + 2 || [names.bottom, row.top];
              })",
        );
    });
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_tab_with_simulated_nodes_has_its_own_story() {
    let page = &mut Page::start();
    let session = open_session(page, "");
    page.eval(r"submit('nodes 3\n0 broadcast n1 11').then(() => goTo(run.end))");
    let own = page.eval("explain('11')");
    page.eval(r"post('story', 'nodes 5\n0 cut n4\n0 broadcast n2 11')");
    let is_own = format!("explain('11').then(text => text === {own} || text)");
    page.check("another tab changes no explanation", &is_own);
    reload(page);
    page.check("nor what a reload shows", "run.nodes === 3");
    close_session(page, session);
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_click_during_a_replay_replaces_the_later_steps() {
    let page = &mut Page::start();
    let story = "nodes 3\nlatency 400\n0 broadcast n1 11\n6000 say Later.\n6000 kill n2\n";
    let session = play(page, PORT, story);
    page.eval("until(() => run.messages.length).then(() => toggleNode(2))");
    // A step's time is rounded up to a millisecond. The process may die any time later.
    page.check(
        "the story has the kill between the click and the death of the process",
        "until(() => run.outages.length).then(() => {
           const [, {kind, at}, ...later] = story.steps;
           return kind === 'kill' && !later.length && run.messages[0].sent <= at && at <= run.outages[0].t + 1 || story.text;
         })",
    );
    page.check(
        "the nodes go through no later step",
        "until(() => isDown(2)).then(() => toggleNode(2)).then(() => until(() => liveNow() > 6500)).then(() => run.outages.length === 2 && !run.sentences.some(isSay))",
    );
    close_session(page, session);
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_servers_story_counts_over_a_tabs() {
    let page = &mut Page::start();
    let session = play(page, PORT, "nodes 3\nlatency 400\n");
    page.check(
        "a step from another tab appears, and its value is not used again",
        r"post('step', 'now broadcast n1 11\nnodes 2').then(() => until(() => editor.value.includes('n1 11')))
            .then(() => giveValue(2)).then(() => /^nodes 3.*n1 11.*n2 12/s.test(editor.value) || editor.value)",
    );
    page.check(
        "it leaves alone what is being typed, which cannot be exported before it has run",
        r"editor.value = '0 cu'; post('step', 'now kill n0').then(() => until(() => story.text.includes('kill')))
            .then($('savepage').onclick).then(() => editor.value === '0 cu' && /Run/.test($('error').textContent))",
    );
    close_session(page, session);
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_value_counts_from_the_first_message_that_brought_it() {
    let page = &mut Page::start();
    // Wherever the polls fall, some of them see two values, or a value and its copy.
    let steps = [0, 70, 140, 210].map(|at| {
        let value = 11 + at;
        format!("{at} duplicate n1 n0 after 50\n{at} broadcast n1 {value}\n")
    });
    let story = format!("nodes 2\nlatency 400\n{}", steps.concat());
    let session = play(page, PORT, &story);
    page.check_none(
        "each time in the table is that of the recording",
        r"until(() => all('#values td.has').length === 8).then(() => nonEmpty(run.requests).flatMap((request, row) => {
            const took = Math.round(Math.min(...run.messages.filter(each => each.payload.includes(request.value)).map(each => each.end)) - request.t);
            const shown = all('#values button')[row].textContent;
            const poll = run.lines.find(each => each.node === 0 && each.values?.includes(request.value));
            return shown === `all, ${took} ms` || timeOf(poll) - request.t - took > POLL_LAG ? [] : [[shown, took]];
          }))",
    );
    close_session(page, session);
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn statements_about_a_late_value_and_a_crash_are_true() {
    let page = &mut Page::start();
    // The hub stores a delta's values a second late, and n2 crashes when it is given one.
    let late = "import threading\nstore = add_value\nadd_value = lambda *args: (os._exit(3) \
                if me == 'n2' and args[1] != 'n0' else store(*args) if me != 'n0' \
                else threading.Timer(1, store, args).start())\nfor lines in turns():";
    let port = PORT.replace("for lines in turns():", late);
    let session = play(page, &port, "nodes 3\n0 broadcast n1 11\n");
    page.check(
        "a value that appears long after the last input is not dated to that input",
        "const find = () => run.values[0].find(each => each.values.includes(11));
         until(find).then(() => find().t - run.messages[0].end > 500 || find())",
    );
    page.check(
        "only the node that crashed is down",
        "giveValue(2).then(() => until(() => hasEnded)).then(() => String(allNodes().filter(node => isDown(node))) === '2' || run.outages)",
    );
    page.check(
        "undoing a typo brings back the crash's report",
        "const crash = $('error').textContent;
         editor.value = 'heel'; runStory().then(undo).then(() => $('error').textContent === crash || $('error').textContent)",
    );
    page.check(
        "the crashed node's start button runs the story again",
        "const before = bookmark.run;
         toggleNode(2).then(() => isRestarting || bookmark.run > before || $('error').textContent)",
    );
    close_session(page, session);
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn each_rerun_says_that_the_program_is_missing() {
    let page = &mut Page::start();
    let session = play(page, "#!/bin/sh\nread line\nexit 3\n", "nodes 2\n");
    page.eval("until(() => hasEnded).then(() => window.crash = $('error').textContent)");
    fs::remove_file(format!("{DIR}/port.py")).unwrap();
    for run in [2, 3] {
        page.click("again");
        page.check(
            "Rerun shows a new error, with the program's name",
            &format!(
                "until(() => bookmark.run === {run} && hasEnded).then(() => $('error').textContent)
                   .then(text => text !== crash && text.includes('port.py') || text)"
            ),
        );
    }
    close_session(page, session);
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_slow_port_keeps_its_streams_beside_a_legible_graph() {
    let page = &mut Page::start();
    page.resize(LAPTOP);
    // It sleeps before it sends, so the hub's first delta to n2 ignores n2's, which has arrived.
    let sleep =
        "any(it.deadline() <= start for it in neighbours.values()) and select([], [], [], 0.7)";
    let slow = PORT.replace("end_turn(start)", &format!("{sleep}; end_turn(start)"));
    let steps = "0 broadcast n1 11\n400 broadcast n2 12\n1400 broadcast n1 13\n";
    let session = play(page, &slow, &format!("nodes 5\nlatency 400\n{steps}"));
    page.check(
        "the hub's stream ends up acknowledged, and no difference is named",
        "until(() => run.streams?.contradiction || findLink(0, 3).acked === 3).then(() => run.streams.contradiction ?? true)",
    );
    page.check(
        "a kill empties the hub's stream, although no message follows",
        "until(isQuiet).then(() => toggleNode(0)).then(() => until(() => isDown(0) && findLink(0, 3).length === 0))",
    );
    page.check(
        "the streams of a run with more nodes, as another tab may begin, raise no error",
        "const own = run.streams; loadStreams({states: [[[0], 9, 'send', 0, 0, 0, []]]}); run.streams = own; true",
    );
    page.check(
        "values and buttons are 11 px high, and the streams are in view",
        "const sizes = nonEmpty(all('#svg .has, .tool text')).map(each => parseFloat(getComputedStyle(each).fontSize) * each.getScreenCTM().a);
         Math.min(...sizes) >= 11 && all('.stream').length === 2 && $('streams').scrollHeight <= $('streams').clientHeight || sizes",
    );
    close_session(page, session);
}
