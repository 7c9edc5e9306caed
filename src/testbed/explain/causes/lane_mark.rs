//! The marks that a diagram puts on the nodes' lanes.

use std::fmt::{self, Write};

/// What happens at a node in one row of a diagram. It prints as the character on the node's
/// lane.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LaneMark {
    /// A client sends the node a request, or gets its reply. A timeline has no arrows, so there it
    /// stands for any message that the node exchanges.
    Client,
    /// A fault, such as a kill, begins or ends.
    Fault,
    /// The node holds values back in a batch.
    Batch,
    /// The node sends its batch.
    Flush,
    /// The node notices, decides or logs something.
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
    /// The character on the lane.
    pub fn symbol(self) -> char {
        match self {
            LaneMark::Client => '@',
            LaneMark::Fault => '#',
            LaneMark::Batch => '[',
            LaneMark::Flush => ']',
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
