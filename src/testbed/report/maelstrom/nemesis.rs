//! A run's faults, as the ops of Jepsen's [nemesis](crate::world::nemesis).
//!
//! Each fault, and each end of one, is two ops: what the nemesis was asked to do, and what it did.
//!
//! ```text
//! :nemesis :info :start-partition :one
//! :nemesis :info :start-partition [:isolated {"n0" #{"n1"}, "n1" #{"n0"}}]
//! ```

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::path::Path;

use hubcast::time::Instant;

use super::Edn;
use crate::recording::MESSAGES;
use crate::recording::event::RunEvent;
use crate::recording::stream::{Line, Stream};
use crate::support::words::join;

/// What the nemesis was asked to do, or what it did.
#[derive(Debug)]
pub struct NemesisOp {
    pub time: Instant,
    function: &'static str,
    value: Edn,
}

impl NemesisOp {
    /// The op as a line of `history.txt`.
    pub fn line(&self) -> String {
        format!(
            ":nemesis\t:info\t:{}\t{}\n",
            self.function,
            self.value.line()
        )
    }

    /// The op as a map for `history.edn`.
    pub fn edn(&self, index: usize) -> Edn {
        let nanoseconds = self.time.as_micros() * 1000;
        Edn::map([
            (":index", Edn::word(index)),
            (":time", Edn::word(nanoseconds)),
            (":type", Edn::keyword("info")),
            (":process", Edn::keyword("nemesis")),
            (":f", Edn::keyword(self.function)),
            (":value", self.value.clone()),
        ])
    }
}

/// Reads the faults that were recorded in `dir`, oldest first. `names` are the nodes' names.
///
/// # Errors
///
/// If the recording cannot be read.
pub fn read_ops(dir: &Path, names: &[String]) -> io::Result<VecDeque<NemesisOp>> {
    let mut ops = VecDeque::new();
    for line in Stream::open(&dir.join(MESSAGES))?.lines(0) {
        ops.extend(convert(&line?, names).into_iter().flatten());
    }
    Ok(ops)
}

/// The two ops for a line of the recording; `None` unless a fault begins or ends there.
fn convert(line: &Line, names: &[String]) -> Option<[NemesisOp; 2]> {
    // Nearly all lines are about messages, and parsing them would take long.
    if line.is_event("send") || line.is_event("recv") {
        return None;
    }

    let json = line.parse()?;
    let (function, asked, done) = match RunEvent::decode(&json)? {
        RunEvent::Cut { kind, directions } => {
            let done = Edn::vector([Edn::keyword("isolated"), grudge(&directions, names)]);
            ("start-partition", Edn::keyword(kind), done)
        }
        RunEvent::Heal => (
            "stop-partition",
            Edn::word("nil"),
            Edn::keyword("network-healed"),
        ),
        RunEvent::Nodes {
            change,
            kind,
            nodes,
            ..
        } => {
            let nodes = nodes.iter().map(|&node| Edn::text(&names[node]));
            (change.name(), Edn::keyword(kind), Edn::vector(nodes))
        }
        _ => return None,
    };

    let time = line.time().unwrap_or(Instant::ZERO);
    Some([asked, done].map(|value| NemesisOp {
        time,
        function,
        value,
    }))
}

/// Jepsen's description of a partition: for each node, the nodes whose messages it drops.
fn grudge(directions: &[(usize, usize)], names: &[String]) -> Edn {
    let mut unheard: BTreeMap<usize, Vec<String>> = BTreeMap::new();
    for &(src, dest) in directions {
        unheard
            .entry(dest)
            .or_default()
            .push(Edn::text(&names[src]).line());
    }

    let pairs = unheard.into_iter().map(|(dest, sources)| {
        let set = Edn::Word(format!("#{{{}}}", join(sources, " ")));
        (Edn::text(&names[dest]), set)
    });
    Edn::Map(pairs.collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_grudge_lists_whom_each_node_does_not_hear() {
        let names = ["n0", "n1", "n2"].map(String::from);
        let text = grudge(&[(1, 0), (2, 0), (0, 2)], &names).line();
        assert_eq!(text, r#"{"n0" #{"n1" "n2"}, "n2" #{"n0"}}"#);
    }
}
