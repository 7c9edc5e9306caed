//! Checks the replay's controls, links, colours and layout.

use crate::page::{LAPTOP, NARROW, Page, WIDE};

/// Checks what is visible on a laptop without scrolling. `subject` is the ID of the main element.
pub fn check_above_the_fold(page: &mut Page, name: &str, subject: &str) {
    page.resize(LAPTOP);
    page.eval(
        "scrollTo({top: 0, behavior: 'instant'}); until(() => innerHeight === 800).then(drawn)",
    );
    page.check_none(
        &format!("the first screen has the verdict, the figures and #{subject}"),
        &format!(
            "['badge', 'verdict', 'figures', '{subject}'].filter(id => {{
               const {{height, bottom}} = $(id).getBoundingClientRect();
               return height === 0 || bottom > 800;
             }})"
        ),
    );
    page.check(
        "the graph is drawn at its size on the page",
        "Math.abs($('tree').height - $('tree').clientHeight) <= 1",
    );
    page.check(
        "the verdict is not repeated among the problems",
        "!$('problems').textContent.toLowerCase().includes($('verdict').textContent.toLowerCase().slice(0, -1))",
    );
    page.save_viewport(&format!("{name}-first-screen"));
    page.resize(WIDE);
    page.eval("until(() => innerHeight === 900).then(drawn)");
}

pub fn check_playback(page: &mut Page) {
    page.eval("choose('speed', '1')");
    page.click("play");
    page.check("Play starts the replay", "hubcast.state.isPlaying");
    page.check_frames("the replay moves smoothly");
    let speed = page.eval_number("seen.speed");
    let what = "the replay has the chosen speed";
    page.check_range(what, speed, 0.9..1.1, "s a second");
    page.click("play");
    page.check("Pause stops the replay", "!hubcast.state.isPlaying");
}

pub fn check_stepping(page: &mut Page) {
    page.click("scrub");
    page.check(
        "a click in the middle of the timeline goes to that moment",
        "Math.abs(hubcast.time / hubcast.end - .5) < .02 || hubcast.time / hubcast.end",
    );
    page.eval("document.activeElement.blur()");
    page.seek("5e6");
    page.eval("window.before = $('event').textContent");
    page.press(".");
    page.check(
        "the full stop steps to the next message or request",
        "$('event').textContent !== before",
    );
    page.check("the page shows the message of that step", "!!$('json')");
    page.check(
        "the page of a run leaves the keys for pages to the browser, which scrolls",
        "document.body.dispatchEvent(new KeyboardEvent('keydown',
           {key: 'PageDown', cancelable: true, bubbles: true}))",
    );
    page.click("back");
    page.check(
        "Previous event returns to the step before",
        "$('event').textContent === before || [before, $('event').textContent]",
    );
    page.press("ArrowRight");
    page.check(
        "the right arrow goes to the next decision, here the departure of the hub's batch",
        "const next = hubcast.flushes.find(batch => batch.end > 5e6);
         hubcast.time === next.end && $('event').textContent.includes('batch is flushed: ' + next.count)
           || [next.end, hubcast.time, $('event').textContent]",
    );
    page.eval("hubcast.seek(5e6); for (let k = 0; k < 10; k++) $('next').click(); drawn()");
    page.check(
        "ten decisions cover more than a second of the run, while 147 steps cover 0.3 s",
        "hubcast.time > 6e6 || hubcast.time",
    );
    page.eval("window.there = hubcast.time; $('next').click(); $('before').click(); drawn()");
    page.check(
        "the button returns to the decision before",
        "hubcast.time === there",
    );
}

pub fn check_links(page: &mut Page) {
    page.eval("choose('node', '0'); hubcast.seek(8.496e6); drawn()");
    page.check(
        "the address contains the present moment",
        "until(() => location.hash === '#t=8.496&node=0')",
    );
    page.eval("follow('#t=7.25&node=3')");
    page.check(
        "a link goes to its moment and picks its node",
        "hubcast.time === 7.25e6 && hubcast.state.node === 3 || [hubcast.time, hubcast.state]",
    );
    page.eval("follow('#t=nonsense&node=99')");
    page.check("an invalid link changes nothing", "hubcast.time === 7.25e6");
    page.press("Escape");
    // Change the URL so that the browser reloads the page.
    let url = page.eval("location.href.split('#')[0] + '?again#t=6.5&node=4&value=42'");
    page.navigate(url.as_str().unwrap());
    page.check(
        "a link is read when the page is loaded",
        "until(() => typeof hubcast === 'object' && document.readyState === 'complete').then(() =>
           hubcast.time === 6.5e6 && hubcast.state.node === 4 && hubcast.state.item === 42
             || [hubcast.time, hubcast.state])",
    );
    page.press("Escape");
}

pub fn check_partition(page: &mut Page) {
    page.check("the run has a partition", "hubcast.cuts.length > 0");
    page.eval(
        "const jumps = [...$('jump').options];
         choose('jump', jumps.find(each => each.textContent.startsWith('partition 1')).value)",
    );
    page.check(
        "the list of moments leads to the partition",
        "Math.abs(hubcast.time - hubcast.cuts[0][0]) < 200000 || hubcast.time",
    );
    check_playback(page);
    page.seek("hubcast.cuts[1][1] - 200000");
    page.check(
        "the picture's label names the partition",
        "const label = $('tree').getAttribute('aria-label');
         /partition [a-z -]+ with/.test(label) || label",
    );
    page.save_full_page("partition-light");
    page.set_media("dark", "no-preference");
    page.eval("choose('node', '0')");
    page.check(
        "the list of the hub's links shows the suspects",
        "all('#links td').some(cell => cell.textContent === 'suspect')",
    );
    page.save_full_page("partition-cut-dark");
    page.seek("hubcast.cuts[0][1] + 300000");
    page.save_full_page("partition-heal-dark");
    page.check_console();
    page.seek("hubcast.cuts[1][1] - 200000");
}

pub fn check_long_run(page: &mut Page) {
    page.check(
        "the page of a long run has its first 20 000 messages or more, and says so",
        "hubcast.messageCount >= 20000 && hubcast.end < 240e6
           && $('leftout').textContent.startsWith(`This report covers the first ${(hubcast.end / 1e6).toFixed(1)} s of the run`)
           || [hubcast.messageCount, $('leftout').textContent]",
    );
    page.seek("30e6");
    check_playback(page);
    page.eval(
        "$('lamport').scrollIntoView({block: 'center', behavior: 'instant'});
         document.activeElement.blur()",
    );
    page.press(" ");
    page.check("the space bar starts the replay", "hubcast.state.isPlaying");
    page.check_frames("the space-time diagram moves smoothly, too");
    page.press(" ");
    page.check_console();
}

pub fn check_dark_and_reduced_motion(page: &mut Page) {
    page.set_media("dark", "no-preference");
    page.check(
        "dark colours have a dark background",
        "const colour = getComputedStyle(document.body).backgroundColor;
         Math.max(...colour.match(/\\d+/g).map(Number)) < 60 || colour",
    );
    page.seek("6.05e6");
    page.save_full_page("efficient-dark");
    page.set_media("light", "reduce");
    page.click("play");
    page.eval("watch()");
    page.click("play");
    let frames = page.eval_number("seen.frames");
    let what = "with reduced motion the replay draws few frames";
    page.check_range(what, frames, 0.0..4.0, "a second");
    page.check_console();
}

pub fn check_narrow_window(page: &mut Page, name: &str) {
    page.set_media("light", "no-preference");
    page.resize(NARROW);
    page.eval("resized(390)");
    page.check(
        "a window of 390 pixels needs no horizontal scrolling",
        "document.documentElement.scrollWidth <= 390 || all('body *').filter(each =>
           each.getBoundingClientRect().right > 391).slice(0, 5).map(each => each.outerHTML.slice(0, 60))",
    );
    page.save_full_page(&format!("{name}-narrow"));
    page.check_console();
}
