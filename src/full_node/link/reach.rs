//! What a node tells its neighbours about the part of the cluster that it reaches.
//!
//! Gossip fills in these fields of every segment (`gossip/backup_hub/`). They are omitted while all
//! is well:
//!
//! ```text
//! {"type":"ack",...,"group":1,"joined":[0],"unreached":[[7,7],[12,24]]}
//! ```

use std::time::Duration;

use crate::item::{Digest, Ranges};
use crate::json::{self, Object};
use crate::link::MAX_ANNOUNCED;
use crate::message::Fields;

/// The root's group. A group is named after its first node's position.
pub(crate) const ROOT_GROUP: usize = 0;

/// A node's group, and who is still missing from it.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Reach {
    /// The position of the group's first node.
    pub(crate) group: usize,
    /// The other groups that this node or one above it has a bridge to.
    pub(crate) joined: Vec<usize>,
    /// The positions that the receiver should search for. To the parent, these are
    /// the descendants that the sender has lost.
    pub(crate) unreached: Ranges,
    /// To the node above: the positions that hang below the sender by a backup link.
    pub(crate) adopted: Ranges,
    /// For how much longer backup links should defer large items (`backup_hub/deferrals.rs`).
    pub(crate) deferral: Duration,
}

impl Reach {
    /// Whether items travel between this node and `group`.
    pub(crate) fn includes(&self, group: usize) -> bool {
        self.group == group || self.joined.contains(&group)
    }

    pub(crate) fn includes_root(&self) -> bool {
        self.includes(ROOT_GROUP)
    }

    /// Reads the fields from a segment's body.
    pub(super) fn read(body: Fields<'_>) -> Result<Reach, String> {
        let joined = body.optional("joined", |body, name| {
            body.list(name, "a position", |json| Some(json.as_count()? as usize))
        })?;
        let defer_ms = body.optional("defer", Fields::count)?.unwrap_or(0);

        Ok(Reach {
            group: body.optional("group", Fields::count)?.unwrap_or(0) as usize,
            joined: joined.unwrap_or_default(),
            unreached: body.optional("unreached", read_ranges)?.unwrap_or_default(),
            adopted: body.optional("adopted", read_ranges)?.unwrap_or_default(),
            deferral: Duration::from_millis(defer_ms).min(MAX_ANNOUNCED),
        })
    }

    /// Appends the fields to a segment's body, leaving out those with default values.
    pub(super) fn write(&self, body: &mut Object<'_>) {
        if self.group != ROOT_GROUP {
            body.count("group", self.group);
        }
        if !self.joined.is_empty() {
            body.list("joined", self.joined.iter().copied(), json::encode_count);
        }
        if !self.unreached.0.is_empty() {
            self.unreached.write(body.field("unreached"));
        }
        if !self.adopted.0.is_empty() {
            self.adopted.write(body.field("adopted"));
        }
        if !self.deferral.is_zero() {
            body.count("defer", self.deferral.as_millis());
        }
    }
}

fn read_ranges(body: Fields<'_>, name: &str) -> Result<Ranges, String> {
    body.read(name, Ranges::WHAT, Ranges::read)
}
