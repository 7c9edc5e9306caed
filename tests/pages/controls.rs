//! Checks the report's Value field and lists, and the shortcuts after them.

use crate::page::Page;

const RUN: &str = "partition --virtual --node-count 5 --time-limit 6 --nemesis-interval 1";
const IS_PRESENTING: &str = "document.body.matches('.talk')";

fn press_all(page: &mut Page, keys: &[&str]) {
    for key in keys {
        page.press(key);
    }
}

/// Clears the selection, and presses these keys in the Value field.
fn type_value(page: &mut Page, keys: &[&str]) {
    page.eval("$('clear').click(); $('value').blur(); $('value').focus()");
    press_all(page, keys);
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn shortcuts_work_after_typing_a_value() {
    let page = &mut Page::start();
    page.open("typed", RUN);
    type_value(page, &["2", "ArrowLeft", "4", "Enter"]);
    page.check(
        "while typing, an arrow moves the caret",
        "hubcast.state.story === '42'",
    );

    page.press("ArrowRight");
    page.check(
        "after Enter, an arrow steps, and the field keeps the focus",
        "hubcast.state.sentence === 1 && document.activeElement === $('value')",
    );
    press_all(page, &["Backspace", "ArrowLeft", "1", "Enter"]);
    page.check("the field can be edited again", "hubcast.state.item === 12");
    page.press("t");
    page.check("T presents", IS_PRESENTING);
    page.press("Escape");

    type_value(page, &["4", "3", "t", "ArrowRight"]);
    page.check(
        "T presents a value that was typed without Enter",
        &format!("{IS_PRESENTING} && hubcast.state.story === '43' && hubcast.state.sentence === 1"),
    );
    page.press("Escape");

    type_value(page, &["4", "4", " "]);
    page.eval("until(() => hubcast.state.sentence > 0)");
    page.click("play");
    page.check(
        "it is not applied again when the field loses the focus",
        "hubcast.state.sentence > 0 && !hubcast.state.isPlaying",
    );

    type_value(page, &["9", "9", "9", "9", "t"]);
    page.check(
        "a presentation says that there is no such value",
        "/9999.*no such value/.test(document.body.innerText)",
    );
    page.check_console();
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn shortcuts_work_after_choosing_from_a_list() {
    let page = &mut Page::start();
    page.open("chosen", RUN);
    for list in ["jump", "node", "speed", "span"] {
        let choose = format!(
            "$('{list}').focus(); choose('{list}', $('{list}').options[3].value);
             drawn().then(() => window.before = [hubcast.time, $('{list}').value])"
        );
        page.eval(&choose);
        page.press("t");
        page.check(
            &format!("{list}: T presents the same moment"),
            &format!("{IS_PRESENTING} && hubcast.time === before[0]"),
        );
        page.press("Escape");

        page.eval(&choose);
        page.press("ArrowRight");
        page.check(
            &format!("{list}: the right arrow steps, and chooses nothing"),
            &format!("hubcast.time > before[0] && ['', before[1]].includes($('{list}').value)"),
        );

        page.eval(&choose);
        page.eval("scrollTo({top: 0, behavior: 'instant'})");
        page.press("PageDown");
        page.check(
            &format!("{list}: Page Down scrolls, and chooses nothing"),
            &format!(
                "until(() => scrollY > 0).then(() => hubcast.time === before[0] && $('{list}').value === before[1])"
            ),
        );
    }

    for jump in [
        "choose('jump', all('#jump option').find(each => /partition 2/.test(each.text)).value)",
        "for (const _ of [1, 2]) document.body.dispatchEvent(new KeyboardEvent('keydown', {key: 'p', bubbles: true}))",
    ] {
        page.eval(&format!(
            "choose('value', 0); {jump}; window.chosen = hubcast.time"
        ));
        press_all(page, &["t", "PageDown"]);
        page.check(
            "a jump closes a trace, so that Page Down goes on from there",
            "chosen > 1e6 && hubcast.time > chosen && !/step \\d/.test($('caption').innerText)",
        );
        page.press("Escape");
    }
    page.check(
        "so does a click on a chart, and the event is that of its moment",
        "const chart = all('.chart canvas').at(-1), {x, width} = chart.getBoundingClientRect();
         choose('value', 0);
         chart.dispatchEvent(new MouseEvent('click', {clientX: x + width / 3}));
         const {story, cursor} = hubcast.state;
         hubcast.seek(hubcast.time);
         story === null && cursor === hubcast.state.cursor || [story, cursor]",
    );

    page.eval("drawn().then(() => $('jump').focus())");
    press_all(page, &["ArrowDown"; 3]);
    page.check(
        "the down arrow goes from moment to moment",
        "$('jump').selectedIndex === 3 && hubcast.time === Number($('jump').value)",
    );
    page.press("ArrowRight");
    page.check("a moment that has passed is not shown", "!$('jump').value");

    page.click("clock");
    page.eval("$('speed').focus(); choose('speed', 0.01)");
    page.press(" ");
    page.check(
        "Space plays after a choice with the mouse",
        "hubcast.state.isPlaying",
    );
    page.check(
        "otherwise Space opens the list",
        "$('node').focus();
         const space = new KeyboardEvent('keydown', {key: ' ', bubbles: true, cancelable: true});
         $('node').dispatchEvent(space)",
    );
    page.check_console();
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn emptying_the_value_field_ends_the_trace() {
    let page = &mut Page::start();
    page.open("emptied", RUN);
    type_value(page, &["4", "2", "Enter", "Backspace", "Backspace"]);
    page.check(
        "the caption and the trace's picks are gone",
        "!$('caption').checkVisibility() && $('picked').textContent.startsWith('Nothing selected')",
    );

    press_all(page, &["4", "2", "Enter"]);
    page.check(
        "the same value can be traced again",
        "hubcast.state.story === '42'",
    );
    page.check(
        "a node that the reader picked stays",
        "const node = (hubcast.state.node + 1) % 5;
         choose('node', node); choose('value', '');
         hubcast.state.story === null && hubcast.state.node === node",
    );
    page.check_console();
}
