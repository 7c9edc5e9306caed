//! Reads EDN, Clojure's data notation, as the JSON that a node's author knows.
//!
//! Keywords and symbols become strings, lists and sets become arrays, and tags such as
//! `#jepsen.history.Op` are dropped. So `{:lost (1 2), :why nil}` is `{"lost":[1,2],"why":null}`.

use std::borrow::Cow;

use hubcast::json::Json;

/// The nesting limit, which keeps a node's reply from overflowing the stack.
const MAX_DEPTH: usize = 500;

/// Reads the value that `text` starts with; `None` if it is incomplete.
pub fn parse(text: &str) -> Option<Json<'_>> {
    let mut tokens = Tokens(text);
    let first = tokens.next()?;
    read_value(first, &mut tokens, 0)
}

fn read_value<'a>(first: &'a str, rest: &mut Tokens<'a>, depth: usize) -> Option<Json<'a>> {
    if depth > MAX_DEPTH {
        return None;
    }
    match first {
        "(" | "[" | "#{" => read_elements(rest, depth).map(Json::Array),
        "{" => read_elements(rest, depth).map(pair_up),
        // `##Inf` and `##NaN` are values.
        tag if tag.starts_with('#') && !tag.starts_with("##") => {
            read_value(rest.next()?, rest, depth + 1)
        }
        "nil" => Some(Json::Null),
        word => {
            let name = || Json::String(word.trim_start_matches(':').into());
            Some(Json::parse(word.as_bytes()).unwrap_or_else(|_| name()))
        }
    }
}

/// Reads values up to a closing bracket.
fn read_elements<'a>(tokens: &mut Tokens<'a>, depth: usize) -> Option<Vec<Json<'a>>> {
    let mut elements = Vec::new();
    loop {
        match tokens.next()? {
            ")" | "]" | "}" => return Some(elements),
            first => elements.push(read_value(first, tokens, depth + 1)?),
        }
    }
}

/// Builds an object from alternating keys and values.
fn pair_up(elements: Vec<Json<'_>>) -> Json<'_> {
    let mut members = Vec::new();
    let mut elements = elements.into_iter();
    while let Some(key) = elements.next()
        && let Some(value) = elements.next()
    {
        let name = match key {
            Json::String(name) => name,
            other => Cow::Owned(other.to_string()),
        };
        members.push((name, value));
    }
    Json::Object(members)
}

/// Splits EDN into brackets, strings and words. Commas are whitespace.
struct Tokens<'a>(&'a str);

impl<'a> Iterator for Tokens<'a> {
    type Item = &'a str;

    fn next(&mut self) -> Option<&'a str> {
        let text = self
            .0
            .trim_start_matches(|c: char| c.is_whitespace() || c == ',');
        let length = match text.chars().next()? {
            '{' | '}' | '(' | ')' | '[' | ']' => 1,
            '#' if text.starts_with("#{") => 2,
            '"' => string_length(text),
            _ => text
                .find(|c: char| c.is_whitespace() || ",{}()[]\"".contains(c))
                .unwrap_or(text.len()),
        };

        let (token, rest) = text.split_at(length);
        self.0 = rest;
        Some(token)
    }
}

fn string_length(text: &str) -> usize {
    let mut is_escaped = false;
    for (at, c) in text.char_indices().skip(1) {
        match c {
            '"' if !is_escaped => return at + 1,
            _ => is_escaped = c == '\\' && !is_escaped,
        }
    }
    text.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn edn_is_read_as_json() {
        let edn = r#"#a.Op{:s #{1}, 0.5 (nil true ##Inf), [1 2] "a } \"", :c a.B} trailing"#;
        let json = r###"{"s":[1],"0.5":[null,true,"##Inf"],"[1,2]":"a } \"","c":"a.B"}"###;
        assert_eq!(parse(edn).unwrap().to_string(), json);
        assert_eq!(parse(&"[".repeat(100_000)), None);
    }
}
