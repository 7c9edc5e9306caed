//! Checks the report for `strange_node.sh`, a buggy program that sends odd strings.

use crate::page::Page;

pub fn check_strange_node(page: &mut Page) {
    page.check_none(
        "the text of a message is the same as the node wrote it",
        r#"const written = [
             '"type":"</script><script>alert(1)</script><!--","n":[12345678901234567890,1.0]}}',
             '"text":"é 😀 \\u0000 \\u2028 \u2028\u2029\uFEFF &amp;<b>"}}', '"body":{}}'];
           written.filter((text, i) => { hubcast.pickMessage(i); return !$('json').textContent.endsWith(text); })"#,
    );
    page.check_none(
        "the legend has the types of the messages as text",
        "['</script><script>alert(1)</script><!--', 'no type'].filter(text => !$('legend').textContent.includes(text))",
    );
    for (bug, details) in [
        (" in_reply_to: ", "so the client still waits"),
        ("seq-kv answers n", "read_ok seq-kv"),
    ] {
        page.check(
            &format!("a button shows the moment of the mistake: {bug}"),
            &format!(
                "const note = all('#problems .note').find(note => note.textContent.includes('{bug}'));
                 note?.querySelector('button').click();
                 drawn().then(() => $('picked').textContent.includes('{details}') || $('problems').textContent)"
            ),
        );
    }
    page.check_none(
        "each stale answer of seq-kv has a button for its node's last read, not its unanswered requests",
        "const notes = all('#problems .note').filter(note => note.textContent.startsWith('seq-kv answers n'));
         notes.length > 0 && notes.flatMap(note => {
           note.querySelectorAll('button')[1]?.click();
           const node = note.textContent.split(' ')[2], shown = $('picked').textContent;
           return hubcast.state.story === node + ':read' && shown.includes(node + ' -> c') ? [] : [note.textContent, shown];
         })",
    );
    page.check(
        "a service has a lane beside those of the nodes, with room for its name",
        "const {c, left} = hubcast.plot; c.font = '11px sans-serif';
           hubcast.lanes.length === 6 && left > c.measureText('seq-kv').width || [hubcast.lanes, left]",
    );
    page.eval("hubcast.seek(hubcast.notes[0].t); drawn()");
    page.check(
        "each event in the log of a node has a sentence, except those that the messages show",
        "const sentences = ['n0 logs raised, n1, named=5 epoch=6', 'n0 cuts off the damaged end of its journal (journal=\"</script>\")',
           'n0 logs refused, reason=why', 'n0 drops log events', 'n0 ignores a segment of n2', 'n0 logs not-rewritten, reason=\"no room\"'];
         const shown = all('#notes button').map(each => each.textContent);
         shown.length === 6 && sentences.every((sentence, k) => shown[k].startsWith(sentence)) || shown",
    );
    page.save_full_page("strange-light");
    page.check_console();
}

/// Checks the report for a node that died.
pub fn check_dead_node(page: &mut Page) {
    page.check(
        "the last lines of a node's log are lines on the page, too",
        r"const problem = all('#problems .note')[0];
           problem.textContent.includes('Traceback:\n') && problem.textContent.includes('<b>')
             && getComputedStyle(problem).whiteSpace === 'pre-wrap' || problem.outerHTML",
    );
    page.check(
        "the log is shown in full, and does not repeat the verdict",
        "$('findings').scrollHeight <= $('findings').clientHeight + 1
           && !$('problems').textContent.includes($('verdict').textContent.slice(0, -1))",
    );
}

/// Checks the report for a third-party node on a zero-latency network.
pub fn check_run_without_latency(page: &mut Page) {
    page.seek("2.5e6");
    page.check(
        "without latency, each event has a column of its own",
        "const marks = hubcast.diagramMarks.filter(mark => mark.x1 > hubcast.plot.left);
           const places = marks.flatMap(({message, x1, x2}) => message >= 0 ? [x1, x2] : [x1]);
           marks.length > 20 && new Set(places).size === places.length || [marks.length, places]",
    );
    page.check(
        "the button Next goes from message to message, and shows each one",
        "(async () => {
           const seen = [];
           for (let step = 0; step < 20; step++) {
             $('next').click();
             await drawn();
             seen.push(hubcast.state.message);
           }
           return seen.every((message, k) => message >= 0 && (!k || message === seen[k - 1] + 1)) || seen;
         })()",
    );
    page.save_full_page("no-latency");
    page.check_console();
}
