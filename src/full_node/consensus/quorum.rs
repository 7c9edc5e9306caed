//! Quorums: which sets of voters can make a decision.

/// A voter's weight.
///
/// With an even number of voters, the first has two votes. One half of an even split can then still
/// decide, and the first of two voters can continue while the second is down.
fn votes_of(voter: usize, voters: usize) -> usize {
    if voter == 0 && voters.is_multiple_of(2) {
        2
    } else {
        1
    }
}

/// Whether the `present` voters form a majority.
pub(crate) fn is_majority(voters: usize, present: impl Iterator<Item = usize>) -> bool {
    Tally::new(voters, present.map(|voter| (voter, true))).is_majority()
}

/// The votes or acks that a leader has received.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Tally {
    /// The number of votes that count, including the leader's.
    pub received: usize,
    /// The number of possible votes.
    pub total: usize,
    is_complete: bool,
}

impl Tally {
    /// Tallies the replies, given as `(voter, is_admitted)` pairs.
    pub(super) fn new(voters: usize, replies: impl Iterator<Item = (usize, bool)>) -> Tally {
        let mut received = 0;
        let mut replied = 0;
        for (voter, is_admitted) in replies {
            replied += 1;
            if is_admitted {
                received += votes_of(voter, voters);
            }
        }

        Tally {
            received,
            total: (0..voters).map(|voter| votes_of(voter, voters)).sum(),
            is_complete: replied == voters,
        }
    }

    pub(super) fn with_complete(self, is_complete: bool) -> Tally {
        Tally {
            is_complete,
            ..self
        }
    }

    /// The number of votes needed for a majority.
    pub fn needed(&self) -> usize {
        self.total / 2 + 1
    }

    /// Whether the votes received form a majority.
    ///
    /// Any two majorities share a voter, which remembers what the other majority decided.
    pub fn is_majority(&self) -> bool {
        self.received >= self.needed()
    }

    /// Whether every voter has replied, admitted or not.
    ///
    /// If a majority has lost its memory, only the full set is certain to hold everything that
    /// survives.
    pub fn is_complete(&self) -> bool {
        self.is_complete
    }
}
