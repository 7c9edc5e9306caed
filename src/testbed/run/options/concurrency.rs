//! The number of clients, in Maelstrom's notation.

use hubcast::usage::{self, UsageError};

/// The maximum value of `--concurrency`, in either form.
const MAX_CLIENTS: u64 = 100_000;

/// The number of clients: `10` means ten, `2n` means two per node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Concurrency {
    All(usize),
    EachNode(usize),
}

impl Concurrency {
    /// Parses `--concurrency`.
    pub(super) fn parse(text: &str) -> Result<Concurrency, UsageError> {
        let (number, concurrency): (_, fn(usize) -> Concurrency) = match text.strip_suffix('n') {
            Some(number) => (number, Concurrency::EachNode),
            None => (text, Concurrency::All),
        };
        match usage::parse_integer("--concurrency", number, 1, MAX_CLIENTS) {
            Ok(number) => Ok(concurrency(number as usize)),
            Err(_) => Err(UsageError(format!(
                "--concurrency takes a number of clients from 1 to {MAX_CLIENTS}, or a number \
                 per node such as 2n, not '{text}'"
            ))),
        }
    }

    /// Formats this as a `--concurrency` argument.
    pub fn name(self) -> String {
        match self {
            Concurrency::All(clients) => clients.to_string(),
            Concurrency::EachNode(clients) => format!("{clients}n"),
        }
    }
}
