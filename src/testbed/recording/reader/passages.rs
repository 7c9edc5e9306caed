//! What became of a recorded message, and of each copy that the network made of it.

use std::slice;
use std::time::Duration;

use super::{Message, Party};
use crate::workloads::Mark;
use crate::world::network::{DropReason, MessageFault, Timing};

/// One trip of a message over its link. A duplicated message makes two.
#[derive(Clone, Copy, Debug, Default)]
pub struct Passage {
    pub timing: Timing,
    /// When and how it ended; `None` if the recording ends first.
    pub end: Option<(Mark, Fate)>,
    /// The delay that the network gave it, if it took longer than that to arrive.
    pub wire: Option<Duration>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    Arrived,
    Dropped(DropReason),
}

/// A list that is never empty. Most messages have one passage, which needs no allocation.
#[derive(Debug)]
pub(super) enum Passages {
    One(Passage),
    Many(Box<[Passage]>),
}

impl Passage {
    pub fn arrived(&self) -> Option<Mark> {
        let (at, fate) = self.end?;
        (fate == Fate::Arrived).then_some(at)
    }

    pub fn dropped(&self) -> Option<(Mark, DropReason)> {
        match self.end? {
            (at, Fate::Dropped(why)) => Some((at, why)),
            (_, Fate::Arrived) => None,
        }
    }
}

impl Message<'_> {
    /// The passage of the message itself, and then that of any copy.
    pub fn passages(&self) -> &[Passage] {
        match &self.passages {
            Passages::One(only) => slice::from_ref(only),
            Passages::Many(all) => all,
        }
    }

    pub fn passages_mut(&mut self) -> &mut [Passage] {
        match &mut self.passages {
            Passages::One(only) => slice::from_mut(only),
            Passages::Many(all) => all,
        }
    }

    /// The passage that arrived first, or else that of the message itself.
    pub fn main_passage(&self) -> &Passage {
        let arrived = self.passages().iter().filter(|it| it.arrived().is_some());
        let first = arrived.min_by_key(|it| it.arrived());
        first.unwrap_or(&self.passages()[0])
    }

    /// When it arrived, and when any copy did. Client messages arrive instantly.
    pub fn arrivals(&self) -> impl Iterator<Item = Mark> {
        self.passages().iter().filter_map(Passage::arrived)
    }

    pub fn first_arrival(&self) -> Option<Mark> {
        self.arrivals().min()
    }

    pub fn last_arrival_before(&self, end: Mark) -> Option<Mark> {
        self.arrivals().filter(|at| *at < end).max()
    }

    /// Each of its arrivals at a node, with that node.
    pub fn deliveries(&self) -> impl Iterator<Item = (usize, Mark)> {
        self.passages()
            .iter()
            .filter_map(|passage| match self.dest {
                Party::Node(node) => Some((node, passage.arrived()?)),
                _ => None,
            })
    }

    /// When and why the network dropped it, unless a copy arrived.
    pub fn dropped(&self) -> Option<(Mark, DropReason)> {
        self.main_passage().dropped()
    }

    /// Whether it was duplicated, or a story has delayed it.
    pub fn is_late_or_copied(&self) -> bool {
        self.passages().iter().any(|it| it.timing != Timing::OnTime)
    }

    /// Whether any fault has dropped, delayed or duplicated it.
    pub fn has_met_fault(&self) -> bool {
        self.dropped().is_some() || self.is_late_or_copied()
    }

    /// What the network did to it, apart from partitions.
    pub fn fault(&self) -> Option<MessageFault> {
        let mut passages = self.passages().iter();
        passages.find_map(|it| match (it.timing, it.dropped()) {
            (Timing::Late(by), _) => Some(MessageFault::Delay(by)),
            (Timing::Copy(after), _) => Some(MessageFault::Duplicate(after)),
            (_, Some((_, DropReason::Loss))) => Some(MessageFault::Lose),
            _ => None,
        })
    }
}
