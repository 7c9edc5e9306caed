//! The words by which a log line announces an error.

/// The words that mark a log line as an error.
const ERROR_WORDS: [&str; 16] = [
    "err",
    "error",
    "exception",
    "failed",
    "failure",
    "cannot",
    "unable",
    "couldn",
    "invalid",
    "unsupported",
    "unexpected",
    "unknown",
    "exceeded",
    "timeout",
    "timed",
    "panic",
];

/// The runs of letters in `text`.
pub fn split_words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphabetic())
        .filter(|word| !word.is_empty())
}

/// What is left of a log entry without its numbers, IDs and punctuation.
pub fn shape_of(text: &str) -> String {
    let is_id = |word: &&str| word.chars().all(|c| c.is_ascii_hexdigit());
    split_words(text).filter(|word| !is_id(word)).collect()
}

/// Whether `text` has one of the space-separated `words`, in any case.
pub fn has_any_word(text: &str, words: &str) -> bool {
    split_words(text).any(|word| words.split(' ').any(|it| it.eq_ignore_ascii_case(word)))
}

/// Whether a word marks its line as an error.
pub fn is_error_word(word: &str) -> bool {
    ERROR_WORDS.iter().any(|it| it.eq_ignore_ascii_case(word))
}

/// Whether a word looks like the type of an exception.
pub fn is_exception_name(word: &str) -> bool {
    ["Error", "Exception", "PromiseRejection"]
        .iter()
        .any(|end| word.ends_with(end))
}

/// Whether a line of stderr names the error that ended the program: `panic: ...` in Go, `TypeError:
/// ...` in JavaScript and Python, `Exception in thread ...` in Java, and the like.
pub fn is_fatal(line: &str) -> bool {
    /// Prefixes used by languages that do not name an error type.
    const PREFIXES: [&str; 6] = [
        "panic: ",
        "fatal error: ",
        "Fatal error: ",
        "terminate called ",
        "Exception in thread ",
        "** (",
    ];
    let line = line.trim_start();
    let line = line.strip_prefix("Caused by: ").unwrap_or(line);
    // A name such as `java.io.IOException` or `KeyError`, alone or before a colon.
    let name = line.split(": ").next().unwrap_or(line);
    let name = name.strip_prefix("Uncaught ").unwrap_or(name);
    // Node.js adds a code: `AssertionError [ERR_ASSERTION]`.
    let name = name.split_once(" [ERR_").map_or(name, |(name, _)| name);
    let is_name = name
        .chars()
        .all(|c| c.is_alphanumeric() || "._:".contains(c));
    let is_ruby = line.ends_with("Error)");
    let is_rust = line.starts_with("thread '") && line.contains(" panicked at ");
    let is_named = is_name && is_exception_name(name);
    is_rust || is_ruby || is_named || PREFIXES.iter().any(|start| line.starts_with(start))
}
