//! Checks that a report's counts add up, and that it has the terminal's warnings.

use crate::page::Page;

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_parts_of_a_total_add_up_to_it() {
    let page = &mut Page::start();
    for workload in [
        "broadcast",
        "echo",
        "g-counter",
        "lin-kv",
        "txn-list-append",
        "kafka",
    ] {
        let options = "--virtual --node-count 3 --time-limit 3 --nemesis kill --nemesis-interval 1";
        page.open("totals", &format!("workload {workload} {options} --seed 1"));
        page.check_none(
            &format!("{workload}: the operations and the messages add up"),
            r"all('#counts dd').slice(0, 2).map(each => each.textContent).filter(text => {
                const [total, ...parts] = text.replace(/(?<=\d)\s(?=\d)/g, '').match(/\d+/g).map(Number);
                return parts.reduce((sum, part) => sum + part, 0) !== total;
              })",
        );
    }
    page.check(
        "kafka's crashes and commits are explained",
        "/commit_offsets requests.*crash.*replaces a client/.test($('kinds').textContent)",
    );
    page.finish();
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_report_has_the_warnings_of_a_passing_run() {
    let page = &mut Page::start();
    page.open(
        "warned",
        "partition --virtual --node-count 1 --time-limit 2",
    );
    page.check(
        "the report warns that no partition separated any nodes",
        "$('problems').innerText.includes('Warning: no partition separated any nodes')",
    );
    page.finish();
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_table_of_faults_says_who_was_hit() {
    let page = &mut Page::start();
    let run = "partition --virtual --seed 1 --node-count 5 --time-limit 6 --nemesis-interval 0.3";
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
           && /Interrupted: the next fault came first/.test($('partitions').textContent)",
    );
    page.finish();
}
