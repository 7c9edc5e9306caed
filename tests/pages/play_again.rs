//! Checks what the playground shows after its tab has been closed, or its server restarted.

use crate::page::{DIR, Page};
use crate::play::{close_session, open_session, reload, write_node};
use crate::play_processes::PORT;
use crate::processes::{Server, testbed};

/// Leaves the playground, as closing its tab does, and waits until it has handled `pagehide`.
///
/// The browser may run that handler after the next page has loaded, or even the one after that. So
/// this goes to an empty page of the same origin, which can see the mark of a later handler.
fn leave(page: &mut Page) {
    let empty_page = page.eval(
        "addEventListener('pagehide', () => localStorage.hasLeft = true);
         URL.createObjectURL(new Blob([], {type: 'text/html'}))",
    );
    page.navigate(empty_page.as_str().unwrap());
    page.eval("until(() => localStorage.hasLeft).then(() => delete localStorage.hasLeft)");
}

/// Opens the playground after [`leave`], without the session storage of the earlier tab.
fn open_as_new_tab(page: &mut Page, server: &Server) {
    page.eval("sessionStorage.clear()");
    page.navigate(&format!("http://{}/", server.address));
    page.eval("until(() => $('node-0'))");
}

/// Stops the server, and returns a command line that starts another on its port.
fn stop(server: Server, args: &str) -> String {
    let (_, port) = server.address.split_once(':').unwrap();
    format!("play --port {port} {args}")
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_story_survives_closing_its_tab() {
    let page = &mut Page::start();
    for args in [
        String::new(),
        format!("--bin {}", write_node("port.py", PORT)),
    ] {
        let session = open_session(page, &args);
        page.eval("giveValue(1); giveValue(2).then(() => editor.value += '# typed')");
        leave(page);
        open_as_new_tab(page, &session);
        page.check(
            "the story is back, with what was typed",
            "/n1 11.*n2 12.*# typed/s.test(editor.value) || editor.value",
        );
        page.check(
            "so is its history",
            r"undo().then(undo).then(() => story.text.endsWith('n1 11\n') || story.text)",
        );

        page.eval("giveValue(3).then(() => Storage.prototype.setItem = () => {})");
        leave(page);
        open_as_new_tab(page, &session);
        page.check(
            "the story is back even if the browser has stored nothing",
            "/broadcast n3/.test(story.text) || story.text",
        );
        close_session(page, session);
    }
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_story_survives_a_tab_that_closes_while_it_loads() {
    let page = &mut Page::start();
    let session = open_session(page, "");
    page.eval("giveValue(1).then(() => editor.value += '# typed')");
    leave(page);

    // The next tab never gets a reply from the server.
    let source = r#"{"source":"fetch = () => new Promise(() => window.hasAsked = true)"}"#;
    page.call("Page.enable", "{}");
    let script = page.call("Page.addScriptToEvaluateOnNewDocument", source);
    page.eval("sessionStorage.clear()");
    page.navigate(&format!("http://{}/", session.address));
    page.eval("until(() => window.hasAsked)");
    page.call(
        "Page.removeScriptToEvaluateOnNewDocument",
        &script.to_string(),
    );
    leave(page);

    open_as_new_tab(page, &session);
    page.check(
        "the story is back, with what was typed",
        "/n1 11.*# typed/s.test(editor.value) || editor.value",
    );
    page.check("no other tab would get it too", "!readClosedTabs().length");
    close_session(page, session);
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_closed_tabs_story_outlasts_other_tabs_and_the_server() {
    let page = &mut Page::start();
    let session = open_session(page, "");
    page.eval(r"giveValue(1).then(() => post('story', 'nodes 2\n'))");
    leave(page);
    open_as_new_tab(page, &session);
    let has_value = "/n1 11/.test(story.text) || story.text";
    page.check("another tab's story does not replace it", has_value);

    leave(page);
    let command = testbed(DIR.as_ref(), &stop(session, ""));
    let session = Server::start(command);
    open_as_new_tab(page, &session);
    page.check("a new server begins anew", "!story.steps.length");
    page.check(
        "Undo has the story",
        &format!("undo().then(() => {has_value})"),
    );
    close_session(page, session);
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_history_that_is_too_long_to_store_costs_no_text() {
    let page = &mut Page::start();
    let session = open_session(page, "");
    page.eval(
        "versions = Array(2000).fill({text: '#'.repeat(9000), typed: ''});
         giveValue(1).then(() => editor.value += '# typed')",
    );
    reload(page);
    page.check(
        "it is back",
        "/n1 11.*# typed/s.test(editor.value) || editor.value",
    );
    close_session(page, session);
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_stale_page_does_not_change_a_restarted_servers_story() {
    let page = &mut Page::start();
    let session = open_session(page, "");
    page.eval("navigation.onnavigate = event => event.preventDefault(); 0");

    let session = Server::start(testbed(DIR.as_ref(), &stop(session, "")));
    page.eval("submit('nodes 3\\n0 broadcast n1 4242\\n')");
    page.check(
        "a new tab gets the server's own story",
        "fetch('.').then(async response => !(await response.text()).includes('n1 4242'))",
    );

    reload(page);
    page.check(
        "the page says that the action was lost, but not its story",
        "const text = $('restarted')?.innerText; /not carried out/.test(text) && !/Undo/.test(text)",
    );
    page.save_viewport("play-restarted");
    page.check(
        "the next action works, and ends that note",
        "giveValue(1).then(() => story.steps.length === 1 && !/not carried out/.test(document.body.innerText))",
    );
    close_session(page, session);
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn an_open_page_follows_a_restarted_server() {
    let page = &mut Page::start();
    let port = format!("--bin {}", write_node("port.py", PORT));
    let mut session = open_session(page, &port);

    for (args, mode) in [(port.as_str(), "live"), ("", "memory")] {
        page.eval("giveValue(1).then(() => until(() => valuesOf(1).values.length))");
        // The test does the reload that the page asks for, which would destroy an expression.
        page.eval(
            "navigation.onnavigate = event => {
               event.preventDefault();
               window.wantsReload = event.navigationType === 'reload';
             }; 0",
        );
        let command = testbed(DIR.as_ref(), &stop(session, args));
        session = Server::start(command);
        page.eval("until(() => window.wantsReload)");
        reload(page);

        page.check(
            &format!("{mode}: the page shows the new run"),
            &format!("document.body.dataset.mode === '{mode}' && !run.requests.length"),
        );
        page.check(
            "it points to Undo, and no action was lost",
            "sleep(200).then(() => $('restarted')?.innerText)
               .then(text => /Undo/.test(text) && !/not carried out/.test(text))",
        );
        page.check(
            "the sentence about the story names play, and not just an 'it'",
            r"/\bplay\b[^.]*\bstory\b/.test($('restarted').innerText)",
        );
        page.check(
            "Undo has the old story",
            "undo().then(() => /broadcast n1/.test(story.text) || story.text)",
        );
    }
    // Requests have failed while the page's own server was gone.
    page.problems
        .retain(|it| !it.contains(r#""source":"network""#));
    close_session(page, session);
}
