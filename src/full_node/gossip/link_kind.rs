//! Tree links and [backup](super::backup_hub) links.

/// Why two nodes have a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LinkKind {
    /// An edge of the tree, which is always open.
    Tree,
    /// A link to a backup hub or across a bridge, or a candidate for one.
    Backup(BackupLink),
}

impl LinkKind {
    /// Whether the link carries items.
    pub fn is_open(self) -> bool {
        match self {
            LinkKind::Tree => true,
            LinkKind::Backup(backup) => backup.is_open(),
        }
    }

    /// Whether this node has asked for the link, to reach its backup hub or as a bridge.
    pub fn is_needed(self) -> bool {
        matches!(self, LinkKind::Backup(backup) if backup.own_need.is_active())
    }

    /// Whether the other end has asked for the link.
    pub fn is_needed_by_peer(self) -> bool {
        matches!(self, LinkKind::Backup(backup) if backup.peer_need.is_active())
    }

    /// The `need` field for outgoing segments.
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
    pub own_need: Need,
    pub peer_need: Need,
}

impl BackupLink {
    pub fn is_open(self) -> bool {
        self.own_need.is_active() || self.peer_need.is_active()
    }
}

/// Whether one end needs a backup link, encoded as a version number.
///
/// The version is incremented whenever the need starts or ends, so it is odd while the need is
/// active. A segment with an older version is late and has no effect.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Need(u64);

impl Need {
    pub fn is_active(self) -> bool {
        self.0 % 2 == 1
    }

    pub fn start(&mut self) {
        if !self.is_active() {
            self.0 += 1;
        }
    }

    pub fn end(&mut self) {
        if self.is_active() {
            self.0 += 1;
        }
    }

    /// Suspends the neighbour's need until its next segment. For example, 3 becomes 2, which is
    /// inactive. The neighbour still sends 3, which then counts as newer and reopens the link.
    pub fn suspend(&mut self) {
        if self.is_active() {
            self.0 -= 1;
        }
    }

    /// Adopts `version` if it is newer. Returns whether the link is newly needed.
    pub fn update(&mut self, version: u64) -> bool {
        let is_newer = version > self.0;
        self.0 = self.0.max(version);
        is_newer && self.is_active()
    }
}
