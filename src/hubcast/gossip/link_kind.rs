//! Tree links and [backup](super::backup_hub) links.

/// The purpose of the link to a neighbour.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LinkKind {
    /// An edge of the tree, which is always open.
    Tree,
    /// A link between a node and its backup hub.
    Backup(BackupLink),
}

impl LinkKind {
    /// Whether items travel on the link.
    pub fn is_open(self) -> bool {
        match self {
            LinkKind::Tree => true,
            LinkKind::Backup(backup) => backup.is_open(),
        }
    }

    /// Whether items travel on the link, or will do so when the neighbour answers.
    pub fn is_wanted(self) -> bool {
        let is_probed = |backup: BackupLink| backup.is_opening || backup.is_alerting;
        self.is_open() || matches!(self, LinkKind::Backup(backup) if is_probed(backup))
    }

    /// Whether this node needs the link.
    pub fn is_needed(self) -> bool {
        matches!(self, LinkKind::Backup(backup) if backup.own_need.is_active())
    }

    /// Whether the neighbour needs the link.
    pub fn is_needed_by_peer(self) -> bool {
        matches!(self, LinkKind::Backup(backup) if backup.peer_need.is_active())
    }

    /// The `need` field of the segments that this node sends on the link.
    pub fn need(self) -> u64 {
        match self {
            LinkKind::Tree => 0,
            LinkKind::Backup(backup) => backup.own_need.0,
        }
    }
}

/// The state of a backup link. It is closed by default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct BackupLink {
    /// Whether this node has probed the neighbour, and opens the link when it answers.
    pub is_opening: bool,
    /// Whether this node probes the neighbour until it answers, only to alert it.
    pub is_alerting: bool,
    /// Whether this node needs the link.
    pub own_need: Need,
    /// Whether the neighbour needs the link.
    pub peer_need: Need,
}

impl BackupLink {
    /// Whether one of the two ends needs the link.
    pub fn is_open(self) -> bool {
        self.own_need.is_active() || self.peer_need.is_active()
    }

    /// Whether this node needs the link or is opening it.
    pub fn is_wanted(self) -> bool {
        self.is_opening || self.own_need.is_active()
    }

    /// Gives up the link at this end. It stays open while the neighbour needs it.
    pub fn release(&mut self) {
        self.is_opening = false;
        self.own_need.end();
    }
}

/// Whether one end needs a backup link, as a version number.
///
/// The version grows by one when the need begins and when it ends, so it is odd while the need
/// is active. A segment with an older version is late, and does not change the need.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Need(u64);

impl Need {
    pub fn is_active(self) -> bool {
        self.0 % 2 == 1
    }

    pub fn begin(&mut self) {
        self.0 += u64::from(!self.is_active());
    }

    pub fn end(&mut self) {
        self.0 += u64::from(self.is_active());
    }

    /// Ends the neighbour's need until the next segment states it again. The version goes back by
    /// one, so that the same version counts as newer then.
    pub fn suspend(&mut self) {
        self.0 -= u64::from(self.is_active());
    }

    /// Adopts the version in a segment if it is newer. Returns whether a need begins with it.
    pub fn update(&mut self, version: u64) -> bool {
        let is_newer = version > self.0;
        self.0 = self.0.max(version);
        is_newer && self.is_active()
    }
}
