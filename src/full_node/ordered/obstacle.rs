//! What keeps a command from committing, in words for its client.

use crate::consensus::Tally;
use crate::event::describe_blocked_shrink;

/// What a node is waiting for. Voters are given by index.
#[derive(Clone, Debug)]
pub enum Obstacle {
    /// The [roll call](crate::cluster::RollCall) lacks these voters.
    AbsentVoters(Vec<usize>),
    /// The cluster has to go back to this many voters.
    BlockedShrink(usize),
    TooFewVotes(Tally),
    /// The first of two voters has no journal, and the second has not stored the command.
    NoSecondCopy,
    SilentLeader(usize),
    /// The voter to which a non-voter forwards its commands.
    SilentVoter(usize),
}

impl Obstacle {
    /// Describes the obstacle. `names` are the voters'.
    pub fn describe(&self, names: &[String]) -> String {
        let name = |voter: &usize| names.get(*voter).map_or("a voter", String::as_str);
        match self {
            Obstacle::AbsentVoters(voters) => format!(
                "no reply from {}, and a new cluster needs all its voters",
                Vec::from_iter(voters.iter().map(name)).join(", ")
            ),
            Obstacle::BlockedShrink(voters) => describe_blocked_shrink(*voters),
            Obstacle::TooFewVotes(tally) => {
                let Tally {
                    received, total, ..
                } = tally;
                format!("{received} of {total} votes; {} are needed", tally.needed())
            }
            Obstacle::NoSecondCopy => format!(
                "{} has not replied, and without a journal, a write needs both voters",
                name(&1)
            ),
            Obstacle::SilentLeader(voter) => {
                format!("the leader, {}, has not replied", name(voter))
            }
            Obstacle::SilentVoter(voter) => format!("{} has not replied", name(voter)),
        }
    }
}
