//! What a voter tells its operator: who leads, whether it counts, and what it has discarded.
//!
//! The replicated log reports nothing itself. The node compares its [`Status`] after each turn with
//! the one before.

use std::collections::VecDeque;
use std::{fmt, io};

use super::Running;
use crate::cluster::{ClusterError, Member, Status};
use crate::event::{self, Level};
use crate::journal::Journal;
use crate::workload::Workload;

/// The number of notices kept for a driver that does not collect them. The oldest are dropped.
const MAX_QUEUED: usize = 100;

/// A change in the replicated log, logged as one line of logfmt.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Notice {
    /// This voter has joined a term. Logged as `leader`.
    Leader {
        /// The leader's name.
        node: String,
        /// The term's number.
        term: u64,
    },
    /// This voter has lost its memory, or has started after the cluster was founded. It does not
    /// count towards a majority. Logged as `memory-lost`.
    MemoryLost,
    /// This voter counts, and has everything that was committed before it started. Logged as
    /// `admitted`.
    Admitted,
}

impl Notice {
    fn level(&self) -> Level {
        match self {
            Notice::MemoryLost => Level::Warn,
            Notice::Leader { .. } | Notice::Admitted => Level::Info,
        }
    }
}

impl fmt::Display for Notice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "level={} event=", self.level().name())?;
        match self {
            Notice::Leader { node, term } => {
                write!(f, "leader node={} term={term}", event::format_value(node))
            }
            Notice::MemoryLost => {
                f.write_str("memory-lost reason=\"this voter does not count until it is admitted\"")
            }
            Notice::Admitted => f.write_str("admitted reason=\"this voter counts\""),
        }
    }
}

/// The notices for the driver, and what has been said so far.
#[derive(Clone, Debug, Default)]
pub(super) struct Notices {
    pub queue: VecDeque<Notice>,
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

impl Notices {
    /// Queues whatever is new in `status`, at most once per term or incarnation.
    fn report(&mut self, status: Status, node_ids: &[String], level: Level) {
        let incarnation = Some(status.incarnation);
        if !status.is_admitted && self.lost != incarnation {
            self.lost = incarnation;
            self.push(Notice::MemoryLost, level);
        }

        let term = status.term;
        if let Some(leader) = status.leader
            && self.term != Some(term)
        {
            self.term = Some(term);
            let node = node_ids[leader].clone();
            self.push(Notice::Leader { node, term }, level);
        }

        if status.is_admitted && status.is_caught_up && self.admitted != incarnation {
            self.admitted = incarnation;
            self.push(Notice::Admitted, level);
        }
    }

    /// Queues `notice` if the log `level` enables it.
    fn push(&mut self, notice: Notice, level: Level) {
        if notice.level() <= level {
            self.queue.push_back(notice);
        }
        if self.queue.len() > MAX_QUEUED {
            self.queue.pop_front();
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
        let notices = &mut self.notices;
        let before = notices.status.replace(status);

        // A voter whose incarnation changes while it runs has discarded its log. If there is a
        // journal, the error waits for `back_up_journal`, so that it can name the copy.
        if let Some(before) = before
            && before.incarnation != status.incarnation
            && before.commit > 0
        {
            if self.core.config.data_dir.is_some() {
                notices.discarded = Some(before.commit);
            } else {
                self.cluster_error = Some(ClusterError::Discarded {
                    entries: before.commit,
                    file: None,
                });
            }
        }

        let was_blocked = before.is_some_and(|before| before.needed_voters.is_some());
        if let Some(voters) = status.needed_voters
            && !was_blocked
        {
            self.cluster_error = Some(ClusterError::ShrinkBlocked { voters });
        }

        notices.report(status, &self.node_ids, self.core.config.log);
    }

    /// Copies the journal if the voter has just discarded committed entries.
    pub(super) fn back_up_journal(&mut self, journal: &mut Journal) -> io::Result<()> {
        let Some(entries) = self.notices.discarded.take() else {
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
        self.cluster_error = Some(ClusterError::Discarded { entries, file });
        Ok(())
    }
}
