//! Colour contrast checks.

use crate::page::Page;

/// Checks the contrast that WCAG 2.2 requires: 4.5:1 for text (1.4.3), and 3:1 for other visible
/// parts (1.4.11). The page must manage without `light-dark()`, which older browsers lack.
pub fn check_contrast(page: &mut Page, scheme: &str) {
    page.set_media(scheme, "no-preference");
    page.eval("all('details').forEach(each => { each.open = true; }); drawn()");
    page.eval(CONTRAST);
    page.eval(
        "all('style').forEach(each => { each.textContent = each.textContent.replaceAll('light-dark(', 'unknown('); })",
    );
    page.check(
        &format!("{scheme}: the page follows the system, unless a theme is chosen"),
        &format!(
            "['light', 'dark', 'system'].map(theme => {{ document.documentElement.dataset.theme = theme;
               return light(behind(document.body)) > .5 ? 'light' : 'dark'; }}).join() === 'light,dark,{scheme}'"
        ),
    );
    page.check_none(
        &format!("{scheme}: all text has a contrast of 4.5"),
        "window.found = nonEmpty(texts()); found.filter(each => each[0] < 4.5).slice(0, 6)",
    );
    let minimum = page.eval_number("Math.min(...found.map(each => each[0]))");
    let count = page.eval_number("found.length");
    let what = format!("{scheme}: the minimum of {count} texts");
    page.check_range(&what, minimum, 4.5..22.0, "to 1");
    page.check_none(
        &format!("{scheme}: the edge of each control has a contrast of 3"),
        "window.found = controls(); found.length > 8 && found.filter(each => each[0] < 3)",
    );
    let minimum = page.eval_number("Math.min(...found.map(each => each[0]))");
    let what = format!("{scheme}: the minimum of all controls");
    page.check_range(&what, minimum, 3.0..22.0, "to 1");
    page.check_none(
        &format!("{scheme}: texts in the pictures have a contrast of 4.5, and marks one of 3"),
        "inks().filter(([ratio, name, least]) => ratio < least)",
    );
    page.eval("all('details').forEach(each => { each.open = false; })");
}

/// JavaScript that computes WCAG 2.2 contrast, including for translucent colours.
const CONTRAST: &str = r"
window.parse = text => { const [r, g, b, a = 1] = text.match(/[\d.]+/g).map(Number); return [r, g, b, a]; };
window.over = (top, below) => [0, 1, 2].map(k => top[k] * top[3] + below[k] * (1 - top[3])).concat(1);
window.light = colour => { const [r, g, b] = colour.slice(0, 3).map(each => each / 255).map(each =>
  each <= .04045 ? each / 12.92 : ((each + .055) / 1.055) ** 2.4); return .2126 * r + .7152 * g + .0722 * b; };
window.ratio = (one, other) => { const [a, b] = [light(one), light(other)].sort((a, b) => b - a); return (a + .05) / (b + .05); };
window.behind = node => { const layers = [];
  for (let at = node; at; at = at.parentElement) layers.unshift(parse(getComputedStyle(at).backgroundColor));
  return layers.reduce((below, top) => over(top, below), [255, 255, 255, 1]); };
window.veil = node => { let all = 1; for (let at = node; at; at = at.parentElement) all *= +getComputedStyle(at).opacity; return all; };
window.seen = node => { const box = node.getBoundingClientRect(), style = getComputedStyle(node);
  return box.width > 1 && box.height > 1 && style.visibility === 'visible' && node.checkVisibility(); };
window.texts = () => { const found = [], walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  for (let text; (text = walker.nextNode());) { const node = text.parentElement;
    if (!text.textContent.trim() || ['SCRIPT', 'STYLE', 'NOSCRIPT'].includes(node.tagName) || !seen(node)) continue;
    const below = behind(node), ink = parse(getComputedStyle(node).color); ink[3] *= veil(node);
    found.push([ratio(over(ink, below), below), text.textContent.trim().slice(0, 40), getComputedStyle(node).color]); }
  return found; };
window.controls = () => all('button:not(.text), select, input[type=number]').filter(seen).map(node => {
  const around = behind(node.parentElement), edge = over(parse(getComputedStyle(node).borderTopColor), around);
  return [Math.max(ratio(edge, around), ratio(behind(node), around)), node.id]; });
window.inks = () => { const probe = document.createElement('i'); document.body.append(probe);
  const colour = name => { probe.style.color = 'var(--' + name + ')'; return parse(getComputedStyle(probe).color); };
  const panel = colour('panel'), cut = over(colour('shade'), panel), hold = colour('hold');
  const found = [['ink', 4.5, hold], ['panel', 4.5, colour('ink')]];
  for (const below of [panel, cut]) for (const [name, least] of [['ink', 4.5], ['soft', 4.5], ['cut', 4.5], ['delta', 4.5],
    ['ack', 3], ['retransmission', 3], ['hole', 3], ['digest', 3], ['client', 3], ['other', 3], ['edge', 3]]) found.push([name, least, below]);
  const all = found.map(([name, least, below]) => [ratio(colour(name), below), name, least, below]);
  probe.remove(); return all; };";
