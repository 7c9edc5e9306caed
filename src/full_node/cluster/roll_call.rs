//! The roll call: how voters without a past find out whether their cluster is new.
//!
//! An empty voter cannot tell a first start from a restart that cost it its memory. If it wrongly
//! assumed a first start, it could found a second cluster and give out every index again. So it
//! greets the other voters, and collects the *roll*: the epoch of each one's process.
//!
//! Once its roll is complete, its greetings carry it. Such a greeting says "after all these
//! processes had started, I still knew of no cluster". When every voter has said that about the same
//! roll, there was a moment at which no running voter had anything to lose. The roll's processes
//! are then the cluster's *founders*. An old message proves nothing, since it names old epochs.
//!
//! Any other process is a *latecomer*. It may have forgotten votes and acks, so it has to be
//! [admitted](crate::consensus#loss-of-memory). That is always safe, merely slower.

use std::collections::BTreeSet;

/// The epoch of each voter's process, by index. It is empty while any of them is unknown.
pub(crate) type Roll = Vec<u64>;

/// The outcome of a roll call.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Standing {
    /// The cluster is new, and this process is one of those on the roll.
    Founder(Roll),
    /// The cluster may have a past.
    Latecomer,
}

/// One voter's side of a roll call.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct RollCall {
    /// The epoch in each voter's last greeting. Once all are known, they never change.
    epochs: Vec<Option<u64>>,
    /// The voters that have sent this very roll, and this voter itself.
    agreed: BTreeSet<usize>,
    is_late: bool,
}

impl RollCall {
    /// Starts a roll call for voter `own` of `voters`, whose process has this `epoch`.
    pub fn new(own: usize, voters: usize, epoch: u64) -> RollCall {
        let mut epochs = vec![None; voters];
        epochs[own] = Some(epoch);
        RollCall {
            epochs,
            agreed: BTreeSet::from([own]),
            is_late: false,
        }
    }

    /// The roll for this voter's greetings.
    pub fn roll(&self) -> Roll {
        let epochs: Option<Roll> = self.epochs.iter().copied().collect();
        epochs.unwrap_or_default()
    }

    /// Whether every voter has been heard from.
    pub fn is_complete(&self) -> bool {
        self.epochs.iter().all(Option::is_some)
    }

    /// Handles a greeting from a process of `voter` that is in a roll call too.
    pub fn handle_greeting(&mut self, voter: usize, epoch: u64, roll: &Roll) {
        if !self.is_complete() {
            self.epochs[voter] = Some(epoch);
        }

        // A process vouches for one roll only. The others may already rely on it.
        if self.epochs[voter] != Some(epoch) {
            self.is_late = true;
        } else if self.is_own_roll(roll) {
            self.agreed.insert(voter);
        }
    }

    /// Handles the reply of a voter whose roll call is over. It names the founders, if it is one.
    pub fn handle_founders(&mut self, founders: &Roll) {
        if self.is_own_roll(founders) {
            self.agreed.extend(0..self.epochs.len());
        } else {
            self.is_late = true;
        }
    }

    fn is_own_roll(&self, roll: &Roll) -> bool {
        self.is_complete() && *roll == self.roll()
    }

    /// The outcome; `None` while any voter is [missing](RollCall::missing).
    pub fn standing(&self) -> Option<Standing> {
        if self.is_late {
            return Some(Standing::Latecomer);
        }
        (self.agreed.len() == self.epochs.len()).then(|| Standing::Founder(self.roll()))
    }

    /// The voters that have not been heard from, or else those that have yet to agree.
    pub fn missing(&self) -> Vec<usize> {
        let is_missing = |voter: &usize| {
            self.epochs[*voter].is_none() || (self.is_complete() && !self.agreed.contains(voter))
        };
        (0..self.epochs.len()).filter(is_missing).collect()
    }
}
