//! Fits text into a picture. SVG cannot wrap text, and only the viewer knows the font.

/// Wraps `text` into lines that fit `columns`: at a space if there is one, or else within a word.
pub fn wrap(mut text: &str, columns: usize) -> Vec<String> {
    let mut lines = Vec::new();
    while let Some((end, next)) = find_overflow(text, columns) {
        let space = text[..end + next.len_utf8()].rfind(' ');
        let (line, rest) = text.split_at(space.unwrap_or(end));
        lines.push(line.into());
        text = rest.trim_start();
    }
    lines.push(text.into());
    lines
}

/// The first character that does not fit `columns`, by count or by width, with its offset in bytes.
fn find_overflow(text: &str, columns: usize) -> Option<(usize, char)> {
    let (mut count, mut width) = (0, 0.0);
    text.char_indices().find(|&(_, character)| {
        count += 1;
        width += estimate_width(character);
        count > columns || width > columns as f64
    })
}

/// A generous guess at a character's width, in columns.
fn estimate_width(character: char) -> f64 {
    match character {
        ' ' | 'i' | 'j' | 'l' | '.' | ',' => 0.55,
        'f' | 'r' | 't' | ':' | ';' | '(' | ')' | '[' | ']' | '-' => 0.75,
        'm' | 'w' | 'M' | 'W' | '@' | '%' => 1.85,
        'A'..='Z' | '&' => 1.5,
        ..='~' => 1.15,
        // Symbols and emoji are even wider than Chinese characters.
        '\u{2190}'..='\u{2BFF}' | '\u{10000}'.. => 2.5,
        _ => 2.0,
    }
}
