//! Checks mouse and keyboard selection, and screen reader labels.

use crate::page::Page;

pub fn check_value_selection(page: &mut Page) {
    page.eval("$('value').focus()");
    for key in ["4", "2", "Enter"] {
        page.press(key);
    }
    page.check(
        "a value can be picked",
        "hubcast.state.item === 42 || hubcast.state",
    );
    page.check(
        "the page lists when each node received the value",
        "all('#spread tbody tr').length === 25 || all('#spread tbody tr').length",
    );
    page.seek("hubcast.time + 290000");
    page.save_full_page("efficient-value");
    const FILL_IS_SHARE: &str = "/share of all/.test($('legend').textContent)";
    page.check("the legend has the new fill", &format!("!{FILL_IS_SHARE}"));
    page.press("Escape");
    page.check(
        "Escape clears the choice",
        &format!("hubcast.state.item === null && {FILL_IS_SHARE}"),
    );
}

pub fn check_message_selection(page: &mut Page) {
    // Find a message at least 20 pixels from any other, so that the click is unambiguous.
    page.eval(
        "(async () => {
           for (let t = 6e6; !window.mark; t += 2e4) {
             hubcast.seek(t);
             await drawn();
             const marks = hubcast.treeMarks, alone = mark => marks.every(other =>
               other === mark || Math.hypot(other.x - mark.x, other.y - mark.y) > 20);
             window.mark = marks.find(mark => mark.message >= 0 && alone(mark));
           }
         })()",
    );
    page.click_at("tree", "[mark.x, mark.y]");
    page.check(
        "a message can be picked in the picture",
        "hubcast.state.message === mark.message || hubcast.state",
    );
    page.eval("window.json = JSON.parse($('json').textContent)");
    page.check(
        "the page shows the JSON of the message",
        "!!json.src && !!json.dest && ['delta', 'ack'].includes(json.body.type) || json",
    );
    page.save_full_page("efficient-message");
    page.eval(
        "const first = all('#underway button')[0];
         first.scrollIntoView({block: 'center', behavior: 'instant'}); first.focus()",
    );
    page.press("Enter");
    page.check(
        "a message can be picked in the list, by keyboard",
        "String(hubcast.state.message) === all('#underway button')[0].dataset.message",
    );
}

pub fn check_node_selection(page: &mut Page) {
    page.seek("6.34e6");
    page.click_at("tree", "hubcast.positionOf(5)");
    page.check(
        "a node can be picked",
        "hubcast.state.node === 5 || hubcast.state",
    );
    page.check(
        "the node's only link is shown with its streams and its state",
        "const heads = all('#links th').map(head => head.textContent).join();
         heads === 'to,unacked,acked,sent,received,state' 
           && all('#links tbody tr').length === 1 || heads",
    );
    page.eval("choose('node', '0')");
    page.check(
        "the hub has a link to each leaf",
        "all('#links tbody tr').length === 24 || all('#links tbody tr').length",
    );
    page.save_full_page("efficient-node");
    page.press("Escape");
}

pub fn check_keyboard_in_charts(page: &mut Page) {
    page.eval(
        "window.dots = all('#charts canvas')[0];
         dots.scrollIntoView({block: 'center', behavior: 'instant'}); dots.focus()",
    );
    for key in ["ArrowRight", "ArrowRight"] {
        page.press(key);
    }
    page.check(
        "the arrow keys read a chart's points",
        "/^value \\d+: [\\d.\u{2009} ]+ms, accepted at/.test(dots.getAttribute('aria-valuetext'))
           || dots.getAttribute('aria-valuetext')",
    );
    page.eval("window.read = dots.getAttribute('aria-valuetext')");
    page.press("Enter");
    page.check(
        "Enter picks a point",
        "'value ' + hubcast.state.item === read.split(':')[0] || [hubcast.state.item, read]",
    );
    page.eval("document.activeElement.blur()");
    page.press("Escape");
    page.seek("5e6");
    page.eval(
        "(async () => { for (let t = 5e6; !document.querySelector('#underway [data-more]'); t += 1e4) {
           hubcast.seek(t); await drawn(); } })()",
    );
    page.eval(
        "window.count = +document.querySelector('#underway [data-more]').textContent.match(/\\d+/)[0];
         document.querySelector('#underway [data-more]').focus()",
    );
    page.press("Enter");
    page.check(
        "the rest of a long list opens by keyboard and keeps the focus",
        "all('#underway button[data-message]').length === count + 5
           && document.activeElement.textContent === 'fewer'
           || [all('#underway button').length, count, document.activeElement.outerHTML]",
    );
    page.press("Enter");
}

pub fn check_names_and_tables(page: &mut Page) {
    page.check_none(
        "each control and picture has a name for screen readers",
        "nonEmpty(all('button, select, input, canvas:not([aria-hidden])')).filter(each =>
           !each.getAttribute('aria-label') && !(each.tagName === 'BUTTON' && each.textContent.trim())
           && !(each.labels && each.labels.length)).map(each => each.outerHTML.slice(0, 80))",
    );
    page.check_none(
        "each chart has a table",
        "nonEmpty(all('#charts details')).filter(each => {
           each.open = true;
           each.dispatchEvent(new Event('toggle'));
           const rows = each.querySelectorAll('tbody tr').length;
           each.open = false;
           return rows <= 10;
         }).map(each => each.textContent.slice(0, 80))",
    );
}
