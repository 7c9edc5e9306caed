//! A shorthand for histories, shared by the tests of both transaction checkers.
//!
//! A step is a kind, a key and digits: `wx1` writes 1 to key x, and `ax1` appends it. `rx1` reads
//! 1, `rx12` reads the list [1, 2], and `rx` reads nothing. The keys x, y and z are 0, 1 and 2.
//!
//! `;` separates sequential transactions, and `|` concurrent ones. A trailing `!` means rejected,
//! and `?` means no reply. Transactions that start with `:` come from client c0, and the rest each
//! have their own client.

use hubcast::json::Json;

use super::Consistency;
use super::load::Checker;
use crate::workloads::{Kind, Operation, Rule};

/// Parses a transaction's steps.
pub fn parse_steps<C: Checker>(text: &str) -> Vec<C::Step> {
    let parse = |word: &str| {
        let key = i64::from(word.as_bytes()[1] - b'x');
        let mut values = word[2..].bytes().map(|it| Json::Int(i64::from(it - b'0')));
        let (kind, value) = match (word.starts_with('r'), C::WRITE) {
            (true, "append") => ("r", Json::Array(values.collect())),
            (true, _) => ("r", values.next().unwrap_or(Json::Null)),
            (false, write) => (write, values.next().unwrap()),
        };
        C::decode_step(kind, key, &value).unwrap()
    };
    text.split_whitespace().map(parse).collect()
}

/// Transaction `number`, executed at `node` from `millis` on.
pub fn txn_at(number: usize, node: &str, millis: u64) -> Operation {
    let mut txn = Operation::new(Kind::Txn).at(node, millis);
    txn.id = number as i64;
    txn
}

/// Passes a history at n1 to a new checker.
pub fn record<C: Checker>(models: &str, history: &str) -> C {
    let mut checker = C::new(Consistency::parse(models).unwrap());
    let steps = |txn: &str| parse_steps::<C>(txn.trim_matches([':', '!', '?']));
    let mut clients = 0;
    for (millis, group) in (0..).step_by(10).zip(history.split(';')) {
        let mut begun = Vec::new();
        for txn in group.split('|').map(str::trim) {
            clients += 1;
            let client = if txn.starts_with(':') { 0 } else { clients };
            begun.push((checker.begin_txn(client, steps(txn)), txn));
        }
        for (number, txn) in begun {
            match txn.chars().last() {
                Some('!') => checker.handle_rejection(number, 30),
                Some('?') => {}
                _ => checker.handle_ok(&txn_at(number, "n1", millis), steps(txn)),
            }
        }
    }
    checker
}

/// A history's problems under Maelstrom's rules.
pub fn find_problems<C: Checker>(models: &str, history: &str) -> Vec<String> {
    let verdict = record::<C>(models, history).verdict();
    verdict.problems.select(&[Rule::Maelstrom])
}

/// Checks a table of verdicts and histories. The verdicts have one column per model, in which an x
/// means that the model forbids the history.
#[track_caller]
pub fn assert_forbidden<C: Checker>(models: &[&str], table: &[(&str, &str)]) {
    for (expected, history) in table {
        let is_valid = |model| find_problems::<C>(model, history).is_empty();
        let marks = models
            .iter()
            .map(|model| if is_valid(model) { '.' } else { 'x' });
        let found: String = marks.collect();
        assert_eq!(
            found, *expected,
            "for the history {history:?}, where x marks each of {models:?} that forbids it"
        );
    }
}
