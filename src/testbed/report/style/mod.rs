//! The stylesheet and header shared by the report, `play` and the list of runs.
//!
//! Pages embed both, so that a saved page is a single file and fetches nothing.

use crate::support::html::escape_html;

/// The colour variables for both themes, and the rules for cards (`section`), buttons, tables and
/// the header. Put it in a `<style>` element, before the page's own rules.
pub const STYLESHEET: &str = include_str!("style.css");

/// Applies the stored theme, and wires up the header's theme button.
const THEME_SCRIPT: &str = include_str!("theme.js");

/// Returns the page header as HTML, including the theme switch and its script.
///
/// `title` and `subtitle` are plain text. `extra` is HTML, such as a badge or buttons, and goes
/// before the switch. The window gets a `themechange` event whenever the colours change, so that a
/// page can redraw its canvases.
pub fn header(title: &str, subtitle: &str, extra: &str) -> String {
    let (title, subtitle) = (escape_html(title), escape_html(subtitle));
    format!(
        "<header class=\"top\">\n\
         <h1>{title} <small id=\"subtitle\">{subtitle}</small></h1>\n\
         {extra}\n\
         <button id=\"themes\" type=\"button\">Theme: system</button>\n\
         </header>\n\
         <script>\n{THEME_SCRIPT}</script>\n"
    )
}
