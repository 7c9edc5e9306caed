//! [Cluster](crate::cluster) membership for [`OrderedCommands`].

use super::voter::Voter;
use super::{OrderedCommands, StateMachine};
use crate::cluster::{Claim, ClusterId, Member, Status};
use crate::consensus::Founding;
use crate::json::Json;

impl<M: StateMachine> OrderedCommands<M> {
    /// Tells the voter what this node knows about the cluster's ID.
    pub(super) fn update_founding(&mut self) {
        let (Some(process), Some(voter)) = (self.process, &mut self.voter) else {
            return;
        };

        let founding = match self.adopted {
            Some(id) => Founding::Founded(id.0),
            None => Founding::Proposing(ClusterId::proposed_by(process.node, process.epoch).0),
        };
        voter.set_founding(founding);
    }
}

impl<M: StateMachine> Member for OrderedCommands<M> {
    fn cluster(&self) -> Option<ClusterId> {
        self.adopted.or_else(|| self.voter.as_ref()?.cluster())
    }

    fn claim(&self) -> Option<Claim> {
        let lists = self.voter.iter().flat_map(Voter::lists);
        Some(Claim {
            id: self.cluster()?,
            lists: lists.chain([self.voters]).collect(),
            has_vote: self.voter.as_ref().is_some_and(Voter::has_vote),
        })
    }

    fn status(&self) -> Option<Status> {
        self.voter.as_ref()?.status()
    }

    fn end_format_3_snapshot(&mut self) {
        self.restored.mark_snapshot();
    }

    fn prepare(&mut self, voters: &[String], has_journal: bool) {
        self.voter_names = voters.to_vec();
        self.has_journal = has_journal;
    }

    fn adopt(&mut self, id: ClusterId) {
        self.adopted = Some(id);
        self.update_founding();
    }

    fn lose_memory(&mut self) {
        self.restored.lose_memory();
    }

    fn take_clients(&mut self) -> Vec<(String, Json<'static>)> {
        let clients = self.requests.take_clients();
        clients.map(|client| (client.name, client.msg_id)).collect()
    }
}
