//! What a voter tells its operator: who leads, whether it counts, and what it has discarded.
//!
//! The replicated log reports nothing itself. The node compares its [`Status`] after each turn with
//! the one before.

use std::io;

use super::Running;
use crate::cluster::{Member, Status};
use crate::event::{Event, Events};
use crate::journal::Journal;
use crate::workload::Workload;

/// What has been logged about the voter so far.
#[derive(Clone, Debug, Default)]
pub(super) struct VoterLog {
    /// The status after the last turn.
    pub status: Option<Status>,
    /// The last term whose leader was reported.
    term: Option<u64>,
    /// The last incarnation reported as having lost its memory.
    lost: Option<u64>,
    /// The last incarnation reported as admitted.
    admitted: Option<u64>,
    /// The number of committed entries that were discarded, until the journal has been copied.
    discarded: Option<u64>,
}

impl VoterLog {
    /// Queues whatever is new in `status`, at most once per term or incarnation.
    fn report(&mut self, status: Status, node_ids: &[String], events: &mut Events) {
        let incarnation = Some(status.incarnation);
        if !status.is_admitted && self.lost != incarnation {
            self.lost = incarnation;
            events.push(Event::MemoryLost);
        }

        let term = status.term;
        if let Some(leader) = status.leader
            && self.term != Some(term)
        {
            self.term = Some(term);
            let node = node_ids[leader].clone();
            events.push(Event::Leader { node, term });
        }

        if status.is_admitted && status.is_caught_up && self.admitted != incarnation {
            self.admitted = incarnation;
            events.push(Event::Admitted);
        }
    }
}

impl<W: Workload> Running<W> {
    pub(super) fn status(&self) -> Option<Status> {
        self.core.workload.member().and_then(Member::status)
    }

    /// Reports what the last turn has changed.
    pub(super) fn report_changes(&mut self) {
        let Some(status) = self.status() else {
            return;
        };
        let (log, events) = (&mut self.voter_log, &mut self.core.events);
        let before = log.status.replace(status);

        // A voter whose incarnation changes while it runs has discarded its log. If there is a
        // journal, the error waits for `back_up_journal`, so that it can name the copy.
        if let Some(before) = before
            && before.incarnation != status.incarnation
            && before.commit > 0
        {
            if self.core.config.data_dir.is_some() {
                log.discarded = Some(before.commit);
            } else {
                events.push(Event::LogDiscarded {
                    entries: before.commit,
                    file: None,
                });
            }
        }

        let was_blocked = before.is_some_and(|before| before.needed_voters.is_some());
        if let Some(voters) = status.needed_voters
            && !was_blocked
        {
            events.push(Event::ShrinkBlocked { voters });
        }

        log.report(status, &self.node_ids, events);
    }

    /// Copies the journal if the voter has just discarded committed entries.
    pub(super) fn back_up_journal(&mut self, journal: &mut Journal) -> io::Result<()> {
        let Some(entries) = self.voter_log.discarded.take() else {
            return Ok(());
        };

        let file = journal.keep_copy("discarded").map_err(|error| {
            let text = format!(
                "this voter must discard {entries} committed entries, but its journal could not \
                 be set aside: {error}"
            );
            io::Error::new(error.kind(), text)
        })?;

        let file = Some(file);
        self.core.events.push(Event::LogDiscarded { entries, file });
        Ok(())
    }
}
