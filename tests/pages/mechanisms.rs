//! Checks how the report shows the protocol: batches, slots, suspects, restarts and messages.

use crate::page::Page;

pub fn check_batches(page: &mut Page) {
    page.check(
        "the slowest value has the same latency in the chart as in the terminal",
        "const {stable, results} = JSON.parse($('data').textContent), slowest = Math.max(...stable.map(each => each[2]));
         slowest === 1000 * results.stable_latency_ms.p100 || slowest",
    );
    page.check_none(
        "each of the hub's batches departs in time for the promise",
        "hubcast.flushes.length > 50 && hubcast.flushes.filter(batch =>
           batch.node !== 0 || !(batch.end >= batch.start && batch.end - batch.start <= 200000))",
    );
    page.check_none(
        "no two batches of a node end at the same time",
        "hubcast.flushes.filter((batch, k, list) => k && list[k - 1].node === batch.node && list[k - 1].end === batch.end)",
    );
    page.seek("6e6");
    page.check(
        "the hub's lane shows a batch as a bar with an explanation",
        "hubcast.diagramMarks.some(mark => /^n0.s batch is flushed: \\d+ values/.test(mark.hint))",
    );
}

pub fn check_slots(page: &mut Page) {
    page.check_none(
        "deltas arrive at the slots that the hub has announced, and its batch departs soon after",
        "const slots = hubcast.slotTimes[0], is_used = at => at > 5e6 && at < 19e6;
         const ups = Array.from(hubcast.messageKinds, (kind, i) => ({kind, ...hubcast.arrivalOf(i)})).filter(
           up => up.kind === 0 && up.dest === 0 && is_used(up.t));
         const stray = ups.filter(up => !slots.some(slot => Math.abs(slot - up.t) < 3000));
         const late = hubcast.flushes.filter(batch => is_used(batch.end)
           && !slots.some(slot => slot <= batch.end && batch.end - slot < 40000));
         ups.length >= 100 && slots.length >= 5 ? stray.concat(late) : [ups.length, slots]",
    );
    page.seek("6.2e6");
    page.check(
        "the diagram shows a slot",
        "hubcast.diagramMarks.some(mark => (mark.hint || '').startsWith('A slot of n0: '))",
    );
    page.check(
        "the lanes of leaves show waiting values",
        "hubcast.diagramMarks.filter(mark => / sends what it held for the hub/.test(mark.hint)).length >= 20",
    );
    page.eval("$('lamport').scrollIntoView({block: 'center', behavior: 'instant'})");
    page.eval(
        "const mark = hubcast.diagramMarks.find(mark => / sends what it held for the hub/.test(mark.hint)
           && mark.x2 - mark.x1 > 60), box = $('lamport').getBoundingClientRect();
         window.spot = [box.left + (mark.x1 + mark.x2) / 2, box.top + mark.y1]; window.hint = mark.hint",
    );
    page.hover("spot");
    page.check(
        "the mouse shows the explanation of a bar",
        "$('lamporttip').offsetHeight > 0 && $('lamporttip').textContent === hint
           || [$('lamporttip').textContent, hint]",
    );
    page.save_light_and_dark("timetable");
    page.check_console();
}

pub fn check_suspects(page: &mut Page) {
    page.seek("hubcast.cuts[1][1] - 200000");
    page.check(
        "the hub's suspects come from its own log",
        "const suspects = hubcast.suspectsAt(0, hubcast.time);
         suspects.length >= 5 && $('foot').textContent.includes('Suspects come from the nodes') || suspects",
    );
    page.check(
        "the picture's label has the number of suspect links, and the partition",
        "/directions of the tree cut, \\d+ links suspect/.test($('tree').getAttribute('aria-label'))
           || $('tree').getAttribute('aria-label')",
    );
    page.check(
        "the hub's lane and its badge name the suspects",
        "hubcast.diagramMarks.some(mark => /^n0 suspects n\\d+/.test(mark.hint) && !(mark.note >= 0))
           && hubcast.diagramMarks.some(mark => /^n0 marks n\\d+.* as suspect: no reply in time/.test(mark.hint))",
    );
    page.check_none(
        "the legends explain each mark, and the difference between a cut and a suspect",
        "['partition; the nodes are not notified', 'suspected by the node at this end',
          'gap report'].filter(text => !$('legend').textContent.includes(text)).concat(
          ['suspect', 'healthy', 'backup hub', 'the node has suspects'].filter(text =>
          !$('laneslegend').textContent.includes(text)))",
    );
    page.check(
        "the run has deltas, acks, retransmissions, gap reports and digests",
        "[...new Set(hubcast.messageKinds)].sort().join() === '0,1,2,4,5' || [...new Set(hubcast.messageKinds)]",
    );
    page.eval(
        "hubcast.seek(hubcast.notes.find(note => note.what === 'hole').t + 1000); drawn().then(() => {
           document.querySelector('#underway [data-more]')?.click();
           all('#underway button').find(each => /gap report/.test(each.textContent)).click(); })",
    );
    page.check_none(
        "a gap report contains its gaps, and each of its fields is explained",
        "const body = JSON.parse($('json').textContent).body;
         body.type === 'ack' && body.missing.every(([first, last]) => first <= last)
           ? ['src', 'dest', ...Object.keys(body)].filter(name => !all('.fields dt').some(term =>
               term.textContent.startsWith(name + ':') && term.nextSibling.textContent.length > 8)) : body",
    );
    page.eval("document.querySelector('#underway [data-more]')?.click(); choose('node', '0')");
    page.seek("hubcast.cuts[1][1] - 200000");
    page.eval(
        "$('notes').scrollIntoView({block: 'center', behavior: 'instant'});
         all('#notes button').find(each => / marks /.test(each.textContent)).focus(); drawn()",
    );
    page.check(
        "an event with the focus has a ring in the diagram, and a text for screen readers",
        "/^n\\d+ marks n\\d+.* as (suspect|healthy)/.test(document.activeElement.textContent)
           && hubcast.state.note === +document.activeElement.dataset.note
           || [document.activeElement.outerHTML, hubcast.state.note]",
    );
    page.save_full_page("partition-event");
    page.eval("document.activeElement.blur()");
    page.seek("0");
    page.press("h");
    page.check(
        "H goes to the moment before the network is healed",
        "Math.abs(hubcast.cuts[0][1] - hubcast.time - 1e5) < 2 || hubcast.time",
    );
    page.eval("$('next').click(); drawn()");
    page.check(
        "fewer than 20 decisions lead from there to the heal",
        "(async () => { let steps = 0; while (hubcast.time < hubcast.cuts[0][1]) { $('next').click(); steps++; } await drawn();
           return steps < 20 && $('event').textContent.startsWith('All cuts end') || [steps, $('event').textContent]; })()",
    );
    page.check_none(
        "after the heal the hub has no suspects",
        "hubcast.suspectsAt(0, hubcast.cuts[1][1] + 1.2e6)",
    );
}

pub fn check_restarts(page: &mut Page) {
    page.check_none(
        "restarts and the messages that follow them have notes",
        "['start', 'restarted', 'restored', 'sync'].filter(what => !hubcast.notes.some(note => note.what === what))",
    );
    page.check(
        "digests are a separate kind of messages",
        "hubcast.messageKinds.includes(5) && $('legend').textContent.includes('digest (sync)')",
    );
    page.check(
        "the list of moments is sorted by time",
        "const times = [...$('jump').options].slice(1).map(each => +each.value);
         times.length > 8 && times.every((at, k) => !k || at >= times[k - 1]) || times",
    );
    page.eval("hubcast.seek(hubcast.notes.find(note => note.what === 'restarted').t); drawn()");
    page.save_full_page("crash-light");
    page.check_console();
}

/// Checks a sentence that starts with several node names.
pub fn check_multi_node_faults(page: &mut Page) {
    page.check(
        "the names of nodes keep their small letters at the beginning of a sentence",
        "(async () => { const texts = []; hubcast.seek(0);
           while (texts.length < 2 && hubcast.time < hubcast.end - 1e6) {
             $('next').click(); await drawn();
             const text = $('event').textContent;
             if (/^n\\d+, n\\d+.* (crash|are paused|resume) /i.test(text)) texts.push(text);
           }
           return texts.length === 2 && texts.every(text => text.startsWith('n')) || texts; })()",
    );
}

/// Checks how the diagram and the text show each delivery outcome.
pub fn check_message_outcomes(page: &mut Page) {
    for (outcome, dest, colour, words) in [
        (1, "there", "delta", "received at"),
        (2, "there", "cut", "the link is cut"),
        (2, "absent", "cut", "and ten messages wait for it already"),
        (3, "there", "cut", "the network loses it"),
    ] {
        // The tip of a message's line is coloured by outcome, and is only visible if no other line
        // ends there.
        page.check(
            &format!("a message has the colour of its fate and the explanation: {words}"),
            &format!(
                "(async () => {{
                   const probe = document.createElement('i'); document.body.append(probe); probe.style.color = 'var(--{colour})';
                   const ink = getComputedStyle(probe).color.match(/\\d+/g).map(Number); probe.remove();
                   const canvas = $('lamport'), ratio = canvas.width / canvas.clientWidth;
                   for (let t = 2e6; t < hubcast.end; t += 5e5) {{
                     hubcast.seek(t); await drawn();
                     const ends = hubcast.diagramMarks.filter(mark => mark.message >= 0), inside = mark => mark.x2 > 60 && mark.x2 < canvas.clientWidth - 60;
                     const alone = mark => ends.every(other => other === mark || Math.hypot(other.x2 - mark.x2, other.y2 - mark.y2) > 9);
                     for (const mark of ends.filter(({{message: i}}) => hubcast.fates[i] === {outcome} && hubcast.messageKinds[i] === 0)) {{
                       const {{dest, t: arrive}} = hubcast.arrivalOf(mark.message);
                       const absent = hubcast.absences[dest].some(each => each.start <= arrive && arrive < each.end);
                       if (absent !== ('{dest}' === 'absent') || !inside(mark) || !alone(mark)) continue;
                       const pixels = canvas.getContext('2d').getImageData(mark.x2 * ratio - 3, mark.y2 * ratio - 3, 7, 7).data;
                       let near = 0;
                       for (let k = 0; k < pixels.length; k += 4) near += pixels[k + 3] > 150 && [0, 1, 2].every(c => Math.abs(pixels[k + c] - ink[c]) < 40);
                       hubcast.pickMessage(mark.message);
                       const text = $('picked').textContent.toLowerCase();
                       // A partition may separate an absent node, too.
                       if (absent && text.includes('the link is cut')) continue;
                       return near >= 6 && text.includes('{words}') || [near, ink, text];
                     }}
                   }}
                   return 'there is none';
                 }})()"
            ),
        );
    }
    page.check(
        "messages to an absent node of a run wait, and the page explains this",
        "(async () => {
           const starts = hubcast.notes.filter(note => note.what === 'start');
           for (const note of starts) {
             hubcast.seek(note.t - 1); await drawn();
             document.querySelector('#underway [data-more]')?.click();
             for (const button of all('#underway button[data-message]')) {
               if (!button.textContent.includes('\u{2192} n' + note.node + ',')) continue;
               button.click(); await drawn();
               if (/it waited until n\\d+ was back/.test($('picked').textContent)) return true;
             }
           }
           return starts.length + ' starts';
         })()",
    );
}

pub fn check_real_nodes(page: &mut Page) {
    page.check(
        "the page explains that log lines of real nodes have the time at which the testbed read them",
        "hubcast.notes.some(note => note.what === 'suspect')
           && $('foot').textContent.includes('timestamped when the testbed reads them')
           || [hubcast.notes, $('foot').textContent]",
    );
    // On the real clock, the time between a slot and its batch's log line depends on the machine's
    // load. `check_slots` checks that timing in virtual time.
    page.check(
        "the page has the announced slots of real nodes",
        "const slots = hubcast.slotTimes[0].filter(slot => slot > 1e6 && slot < 5e6);
         slots.length >= 4 || slots",
    );
    page.eval("hubcast.seek(hubcast.notes.find(note => note.what === 'suspect').t); drawn()");
    page.save_full_page("real-light");
    page.check_console();
}

pub fn check_other_program(page: &mut Page) {
    page.check(
        "the page of another program shows no batches and no suspects",
        "hubcast.flushes.length === 0 && !$('notesbox').offsetParent",
    );
    page.seek("1e6");
    page.eval("$('next').click(); drawn()");
    page.check(
        "without decisions the button goes to the next message",
        "hubcast.time > 1e6 && /sends|receives|replies/.test($('event').textContent)",
    );
    page.check(
        "the title and the heading name the program",
        "document.title.startsWith('flood: ') && /^flood /.test(document.querySelector('h1').textContent)
           || document.title",
    );
    page.check(
        "the legend has the program's own message types",
        "!/other/.test($('legend').textContent) || $('legend').textContent",
    );
    page.check(
        "the page shows the result of a node's last read",
        "hubcast.seek(hubcast.end); choose('node', 0);
         /Its last read, at .* showed \\d+ values?/.test($('picked').textContent)
           || $('picked').textContent",
    );
    page.save_light_and_dark("flood");
    page.set_media("light", "no-preference");
    page.check_console();
}

pub fn check_kafka_run(page: &mut Page) {
    page.seek("6.2e6");
    page.save_light_and_dark("kafka");

    page.eval("hubcast.pickMessage(hubcast.messageKinds.indexOf(0)); drawn()");
    page.check_button_names();
    page.check_console();
}
