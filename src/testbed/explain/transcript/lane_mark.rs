//! The marks that a transcript puts on the nodes' lanes.

use std::fmt::{self, Write};

use crate::explain::causes::diagram::Sentence;

/// What happens at a node in one row of a transcript. It prints as the character on the node's
/// lane.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LaneMark {
    /// A client sends the node a request, or gets its reply.
    Client,
    /// A step of the story begins or ends a fault.
    Step,
    /// The node holds values back in a batch.
    Batch,
    /// The node notices or decides something.
    Event,
    /// The node sends a message.
    Sent,
    /// The node sent the message whose fate this row shows, so the arrow starts here.
    Sender,
    /// A message reaches the node.
    Received,
    /// A message is dropped.
    Dropped,
    /// A message is queued, because the node is down.
    Queued,
}

impl LaneMark {
    const ALL: [LaneMark; 9] = [
        LaneMark::Client,
        LaneMark::Step,
        LaneMark::Batch,
        LaneMark::Event,
        LaneMark::Sent,
        LaneMark::Sender,
        LaneMark::Received,
        LaneMark::Dropped,
        LaneMark::Queued,
    ];

    /// The mark on the node that a sentence is about; `None` if it is about no node.
    pub fn of(sentence: &Sentence) -> Option<LaneMark> {
        let symbol = sentence.mark();
        Self::ALL.into_iter().find(|mark| mark.symbol() == symbol)
    }

    /// Converts (node, mark) pairs to the characters that a [`Sentence`] stores.
    pub fn to_symbols(marks: &[(usize, LaneMark)]) -> Vec<(usize, char)> {
        marks
            .iter()
            .map(|&(node, mark)| (node, mark.symbol()))
            .collect()
    }

    fn symbol(self) -> char {
        match self {
            LaneMark::Client => '@',
            LaneMark::Step => '#',
            LaneMark::Batch => '[',
            LaneMark::Event => '!',
            LaneMark::Sent => 'o',
            LaneMark::Sender => '|',
            LaneMark::Received => '*',
            LaneMark::Dropped => 'x',
            LaneMark::Queued => '~',
        }
    }
}

impl fmt::Display for LaneMark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_char(self.symbol())
    }
}
