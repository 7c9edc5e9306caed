//! Tests that the list of runs says what each run is, and what is left of it.

use std::fs;
use std::path::{Path, PathBuf};

use crate::page::{Page, WIDE};
use crate::processes::{Server, empty_dir, installed, run_command};
use crate::replay::check_narrow_window;

const ECHO: &str = "test -w echo --virtual --time-limit 1 --node-count 1";

/// Runs a command that passes, and returns the run's directory, relative to the store.
fn record(dir: &Path, args: &str) -> PathBuf {
    run_command(0, installed(dir, args));
    fs::read_link(dir.join("store/latest")).unwrap()
}

/// Starts `serve`, and returns it with the addresses of the list: on disk, and served.
fn serve(dir: &Path) -> (Server, [String; 2]) {
    let server = Server::start(installed(dir, "serve -p 0").env("BROWSER", "true"));
    let on_disk = format!("file://{}/store/index.html", dir.display());
    let served = format!("http://{}/", server.address);
    (server, [on_disk, served])
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_list_tells_two_variants_apart() {
    let dir = empty_dir("list-variants");
    let run = "efficient --virtual --time-limit 2 --node-count 3 --latency";
    for latency in [20, 30] {
        record(&dir, &format!("{run} {latency}"));
    }

    let page = &mut Page::start();
    let (_server, lists) = serve(&dir);
    page.resize(WIDE);
    for url in lists {
        page.visit(&url);
        page.check(
            "each row has the command that repeats its run",
            &format!(
                "const commands = all('.run code').map(each => each.innerText).join();
                 commands === 'hubcast {run} 30 --seed 1,hubcast {run} 20 --seed 1' || commands"
            ),
        );
    }
    check_narrow_window(page, "variants");
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn an_evicted_run_says_so_and_how_to_repeat_it() {
    let dir = empty_dir("list-evicted");
    let oldest = record(&dir, &format!("{ECHO} --seed 77"));
    for _ in 0..10 {
        record(&dir, ECHO);
    }
    let says_so = |element: &str| {
        format!(
            "const text = {element}.innerText;
             /recording was deleted/.test(text) && text.includes('hubcast {ECHO} --seed 77') || text"
        )
    };

    let page = &mut Page::start();
    let (server, lists) = serve(&dir);
    page.resize(WIDE);
    for url in lists {
        page.visit(&url);
        page.check("its row says so", &says_so("all('.run').at(-1)"));
        page.check(
            "no other row does",
            "all('.run').filter(each => /deleted/.test(each.innerText)).length === 1",
        );
        page.check_none(
            "no title opens a bare directory",
            "nonEmpty(all('.run a')).map(a => a.href).filter(url => !url.endsWith('report.html'))",
        );
    }
    page.save_full_page("evicted-list");

    for file in ["", "node-logs/n1.log", "report.html"] {
        let (address, run) = (&server.address, oldest.display());
        page.visit(&format!("http://{address}/files/{run}/{file}"));
        page.check(&format!("/{file} says so"), &says_so("document.body"));
        page.check(
            "its links work",
            "Promise.all(all('a').map(a => fetch(a.href)))
               .then(replies => replies.length > 2 && replies.every(reply => reply.ok))",
        );
    }
    page.save_full_page("evicted-report");
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn under_serve_all_runs_leads_to_the_live_list() {
    let dir = empty_dir("list-live");
    let [deleted, kept] = [ECHO; 2].map(|args| record(&dir, args));
    fs::remove_dir_all(dir.join("store").join(deleted)).unwrap();

    let page = &mut Page::start();
    let (server, _) = serve(&dir);
    for run in [&*kept, Path::new("latest")] {
        let (address, run) = (&server.address, run.display());
        page.visit(&format!("http://{address}/files/{run}/report.html"));
        let url = page.eval("$('runs').href");
        page.visit(url.as_str().unwrap());

        page.check("the deleted run is gone", "all('.run').length === 1");
        page.check(
            "the other one opens",
            "fetch(all('.run a')[0].href).then(reply => reply.ok)",
        );
    }
}
