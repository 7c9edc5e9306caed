//! Checks that a click in the playground does what the page says, and that its result is in view.

use crate::page::Page;
use crate::play::{close_session, open_session};
use crate::play_processes::{PORT, check_both, play};

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn the_first_click_on_a_link_drops_its_next_message() {
    let page = &mut Page::start();
    let is_marked = "changes.then(() => /lose n0 n2 either/.test(story.text)
        && !$('error').textContent || $('error').textContent)";

    // The first hello is still in flight, or it has arrived.
    for fate in ["", "arrived"] {
        let session = play(page, PORT, "nodes 3\nlatency 2000\n");
        page.eval(&format!(
            "until(() => run.used.get('link-0-2')?.fate === '{fate}').then(() => pressLink(0, 2))"
        ));
        page.check("a hello from before the story is not taken", is_marked);
        close_session(page, session);
    }

    let session = play(page, PORT, "nodes 3\nlatency 2000\n0 broadcast n2 11\n");
    page.eval(
        "const send = fetch;
         const find = () => run.messages.find(each => each.from === 2 && each.sent > 0
           && each.sent < t && each.sent > t - 500);
         until(find).then(() => {
           const flying = run.messages.filter(each => !each.fate);
           const arrival = until(() => flying.every(each => each.fate));
           window.fetch = (path, ...rest) =>
             path === 'step' ? arrival.then(() => send(path, ...rest)) : send(path, ...rest);
           pressLink(0, 2);
         })",
    );
    page.check("nor is a message that arrives before the click", is_marked);

    page.eval(
        r"window.waitForHellos = () => until(() => run.messages.some(each => each.fate && !isBareHello(each.body))
            && run.messages.every(each => each.fate));
          window.waitForLoss = () => until(() => run.messages.find(each => each.fate === 'loss'));
          openStory('nodes 2\nlatency 400\n').then(() => giveValue(1)).then(undo)
            .then(() => until(() => !isRestarting)).then(waitForHellos)
            .then(() => pressLink(0, 1)).then(() => sleep(300)).then(() => giveValue(1)).then(waitForLoss)",
    );
    page.check(
        "the hellos keep their times before the first click, also after Undo",
        "const [first] = story.steps;
         run.messages.some(each => !each.isEarly && each.sent > 0 && each.sent < first.at) || story.text",
    );
    page.check(
        "slow motion hurries through the hellos",
        "goTo(0); isPlaying = true; speedMenu.value = '0.02'; advance(500); advance(600);
         t > story.steps[0].at - 1 || t",
    );
    page.check(
        "a replay drops the value too, and no hello",
        "runStory().then(waitForLoss).then(({payload}) => payload.join() === '11' || story.text)",
    );
    close_session(page, session);
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn acting_before_a_message_discards_what_was_done_to_it() {
    check_both(|page| {
        for action in ["drop", "delay", "duplicate"] {
            page.check(
                action,
                &format!(
                    r"const find = () => run.messages.find(each => each.payload.includes(11));
                      const isTaken = each => each.fate === 'loss' || each.lateBy;
                      (async () => {{
                        await openStory('nodes 2\nlatency 400\n1000 broadcast n1 11\n');
                        await until(() => find()?.fate);
                        goTo(find().sent + 100);
                        await {action}(find());
                        if (!story.steps[1]) return $('error').textContent;

                        goTo((await until(() => run.messages.find(isTaken))).sent - 2);
                        await giveValue(1);
                        return !/lose|delay|duplicate/.test(story.text) || story.text;
                      }})()"
                ),
            );
        }
        page.check(
            "a typed drop stays, although its message comes after the last step",
            r"editor.value = 'nodes 3\nlatency 400\n0 lose n0 n2\n0 broadcast n1 11\n';
              goTo(0);
              giveValue(1).then(() => story.steps.length === 3 || story.text)",
        );
    });
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_click_heals_a_link_even_through_a_message() {
    check_both(|page| {
        let cut = r"openStory('nodes 5\nlatency 2000\n0 cut n0 n3 both\n0 broadcast n3 11\n')";
        page.check(
            "a message on the link passes the click on",
            &format!(
                r"const find = () => run.messages.find(each => linkIdOf(each) === 'link-0-3'
                    && each.payload.length && $('message-' + each.id));
                  {cut}.then(() => until(find)).then(({{id}}) => {{
                    $('message-' + id).querySelector('.pill')
                      .dispatchEvent(new PointerEvent('pointerdown', {{bubbles: true}}));
                    return changes;
                  }}).then(() => /heal (n0 n3|n3 n0)\n$/.test(story.text) || story.text)"
            ),
        );

        page.eval(&format!(
            "{cut}.then(() => until(() => isCut(0, 3) && run.streams?.links[3])).then(drawn)"
        ));
        page.check(
            "the button of a leaf whose only link is cut says heal",
            "const labels = allNodes().map(node => $('cut-' + node).children[1].textContent);
             labels.join() === 'cut,cut,cut,heal,cut' || labels",
        );
        page.click("cut-3");
        page.check(
            "and heals it",
            r"changes.then(() => /heal n3\n$/.test(story.text) || story.text)",
        );
    });
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn a_note_hides_neither_the_table_nor_a_messages_buttons() {
    let page = &mut Page::start();
    let session = open_session(page, "");
    page.resize([1536, 730]);
    page.eval(
        r"const values = [1, 2, 3, 4].map(node => `0 broadcast n${node} 1${node}\n`);
          openStory('latency 400\n' + values.join('')).then(() => goTo(run.end)).then(drawn)",
    );
    let is_whole = "$('values').scrollHeight <= $('values').clientHeight + 1
        && $('values').getBoundingClientRect().bottom < innerHeight";
    page.check(
        "all four values are in view below the note on retransmissions",
        &format!("$('slow').checkVisibility() && {is_whole}"),
    );
    page.save_viewport("play-note");

    for size in [[1280, 620], [1536, 730]] {
        page.resize(size);
        page.check_none(
            &format!("a message's buttons are in view at {size:?}"),
            "const delta = run.messages.find(each => each.payload.length);
             goTo(delta.sent + 100);
             drawn().then(() => inspect(delta)).then(drawn).then(() => ['drop', 'delay', 'duplicate'].filter(id => {
               const {x, top, bottom, width} = $(id).getBoundingClientRect();
               return [top + 1, bottom - 1].some(y => document.elementFromPoint(x + width / 2, y) !== $(id));
             }))",
        );
    }
    page.check(
        "so is all of its JSON",
        "const {x, bottom} = $('wire').getBoundingClientRect();
         document.elementFromPoint(x + 20, bottom - 2) === $('wire')",
    );
    page.save_viewport("play-message");
    page.eval("goTo(run.end); drawn()");

    page.check(
        "the note can be closed",
        "$('closeslow')?.click(); goTo(t - 1); drawn().then(() => $('slow').hidden)",
    );
    page.check(
        "a long error does not squeeze the table either",
        &format!("showError('A long error. '.repeat(20)); {is_whole}"),
    );
    close_session(page, session);
}
