//! Escapes text so that it is not interpreted as markup.

use super::terminal::strip_controls;

/// Escapes text for use in HTML and SVG, including attributes.
pub fn escape_html(text: &str) -> String {
    strip_controls(text)
        .replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace('>', "&gt;")
        .replace('"', "&quot;")
}
