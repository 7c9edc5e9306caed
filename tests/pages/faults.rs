//! Checks how a report shows faults, dropped messages and the recovery.

use crate::page::Page;

/// Checks the headings of the table of faults, and that each row has as many cells.
fn check_columns(page: &mut Page, expected: &str) {
    page.check(
        "the table has only the columns that were measured",
        &format!(
            "const names = all('#faults th').map(each => each.textContent);
             names.join(', ') === '{expected}'
               && all('#faults tr').every(row => row.cells.length === names.length) || names"
        ),
    );
}

/// Checks that the page has scrolled to the replay, and that the graph uses the room there.
fn check_replay_in_view(page: &mut Page, what: &str) {
    page.check(
        what,
        "drawn().then(() => {
           const {top, bottom} = $('tree').getBoundingClientRect();
           return top > 0 && bottom <= innerHeight && bottom - top > 500 || [top, bottom];
         })",
    );
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_faults_come_first_only_if_recovery_was_measured() {
    let page = &mut Page::start();
    let run = "partition --virtual --bin star --seed 1 --node-count 5 --rate 10";
    page.open("recovery", run);
    page.set_media("light", "reduce");
    page.resize([1280, 720]);
    page.eval("until(() => innerHeight === 720).then(drawn)");
    page.check(
        "the whole table is on the first screen, above the replay",
        "$('faults').getBoundingClientRect().bottom < Math.min(720, $('replay').offsetTop)",
    );
    page.check(
        "the values lost come first, and the stable latency is left to its chart",
        r"const [above, below] = $('main').innerText.split('Replay');
          /^0\svalues lost/.test($('figures').innerText) && !/stable latency/.test(above)
            && /stable latency of at most \d.*cut short/.test(below) || above",
    );
    page.check(
        "the breakdown of a passing run's messages is no finding",
        "!$('findings').innerText && /delivered a new value/.test($('results').innerText)",
    );
    check_columns(
        page,
        "partition, start, heal, recovery, reached during the fault, cut off, watch",
    );
    page.check_button_names();

    page.eval("all('#faults button').at(-1).click()");
    check_replay_in_view(page, "a link in the table leads to the replay");
    page.press("t");
    page.press("Escape");
    check_replay_in_view(page, "so does the end of a presentation");
    let url = page.eval("'file://' + location.pathname + '?again#t=9'");
    page.navigate(url.as_str().unwrap());
    page.eval("until(() => location.search && window.hubcast)");
    check_replay_in_view(page, "so does an address with a time");

    let run = "workload unique-ids --virtual --nemesis partition --nemesis-interval 1 --time-limit 3 --rate 10";
    page.open("no-recovery", run);
    check_columns(page, "partition, start, heal, cut off, watch");
    page.check(
        "without a recovery, the replay comes first",
        "$('replay').offsetTop < $('partitions').offsetTop",
    );
    page.check_console();
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_dropped_message_is_crossed_out_on_its_receivers_lane() {
    let page = &mut Page::start();
    let run = "partition --bin hubcast --virtual --seed 1 --node-count 5 --time-limit 3 --loss 0.2";
    page.open("crosses", run);
    page.eval("$('lamport').scrollIntoView({behavior: 'instant'}); drawn()");
    page.seek("hubcast.cuts.at(-1)[0]");
    page.check(
        "that holds for a partition and for random loss",
        "const {diagramMarks, fates, plot, arrivalOf} = hubcast;
         const crosses = diagramMarks.filter(mark => mark.isDropped);
         new Set(crosses.map(({message}) => fates[message])).size === 2
           && crosses.every(({message, y2}) => y2 === plot.y(arrivalOf(message).dest)) || crosses",
    );
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_table_of_faults_says_who_was_hit_and_leads_there() {
    let page = &mut Page::start();
    let run = "partition --bin hubcast --virtual --seed 1 --node-count 5 --time-limit 6 --nemesis-interval 0.3";
    page.open("victims", run);
    page.check(
        "a column says who was cut off",
        "const column = all('#faults th').findIndex(each => each.textContent === 'cut off');
         const cells = all('#faults tbody tr').map(row => row.children[column]?.textContent);
         cells.every(Boolean) && cells.some(text => /from the rest/.test(text)) || cells",
    );
    page.check(
        "an interrupted recovery is explained",
        "/interrupted/.test($('faults').textContent)
           && /Interrupted: the next fault came first/.test($('partitions').textContent)
           && !/do not show/.test($('partitions').textContent)",
    );

    let run = "crash --virtual --bin star --node-count 5 --rate 10";
    page.open_failed("unknown-recovery", run);
    page.check(
        "so is a dash",
        r"/\u2013: the messages do not show when/.test($('partitions').textContent)",
    );
    page.check_none(
        "each link shows its event, even from a trace or a playing replay",
        r"const events = {
            kill: [/crash/, /restart/], pause: [/paused/, /resume/], partition: [/partition begins/, /cuts end/],
          };
          (async () => {
            const wrong = [];
            for (const row of nonEmpty(all('#faults tbody tr')))
              for (const [index, event] of events[row.cells[0].innerText.split(' ')[0]].entries()) {
                choose('value', 0);
                $('play').click();
                row.querySelectorAll('button')[index].click();
                await drawn();
                if (!event.test($('captiontext').textContent)) wrong.push([row.innerText, $('captiontext').textContent]);
              }
            return wrong;
          })()",
    );
}
