//! Finds errors in the nodes' logs.

use std::time::Duration;

use hubcast::message::clip;
use hubcast::time::Instant;

use crate::recording::reader::Recorded;
use crate::support::words::seconds;

/// How long after an event to keep looking for a logged error.
const GRACE_PERIOD: Duration = Duration::from_millis(500);

/// Whether a log line reports a fatal error. Most languages print its type, such as `ValueError`.
fn is_error(line: &str) -> bool {
    line.split(|c: char| !c.is_alphanumeric()).any(|word| {
        let is_type = |end| word.len() > end && word.starts_with(|c: char| c.is_uppercase());
        (word.ends_with("Error") && is_type("Error".len()))
            || (word.ends_with("Exception") && is_type("Exception".len()))
            || ["panic", "panicked"].contains(&word)
    })
}

impl Recorded<'_> {
    /// Describes the first error that a node logged during or just after this period, if any.
    pub fn describe_error(&self, node: usize, [from, to]: [Instant; 2]) -> String {
        let log = self.read_log(node);
        let log = &log[log.partition_point(|line| line.at < from)..];
        let error = log
            .iter()
            .take_while(|line| line.at <= to + GRACE_PERIOD)
            .find(|line| is_error(&line.text));
        error.map_or(String::new(), |line| {
            let (name, at) = (&self.nodes[node], seconds(line.at));
            let text = clip(line.text.trim());
            format!(" At {at}, {name} logged: {text}")
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recognises_errors_by_their_type_name() {
        for line in [
            "RuntimeError: Set changed size during iteration",
            "panic: runtime error: index out of range [3] with length 3",
            "thread 'main' panicked at src/main.rs:4:5:",
            "Exception in thread \"main\" java.lang.NullPointerException",
        ] {
            assert!(is_error(line), "{line}");
        }
        for line in [
            "no errors so far",
            "Error rate: 0",
            "Traceback (most recent call last):",
        ] {
            assert!(!is_error(line), "{line}");
        }
    }
}
