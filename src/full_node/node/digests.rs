//! Digests on the wire: whole, or as a hash.
//!
//! The link decides when a [digest](crate::link#anti-entropy) is due and in which form
//! (`link/comparison.rs`), but only the workload can compute one.

use crate::item::{Buckets, Digest, fnv};
use crate::json::{Json, Object};
use crate::message::Fields;
use crate::workload::Workload;

/// What a node holds: its whole digest.
pub(super) struct Holdings<D> {
    digest: D,
    /// Hashes that stand in for whatever did not fit in the digest.
    buckets: Option<Buckets>,
}

impl<D: Digest> Holdings<D> {
    fn read(body: Fields<'_>) -> Result<Self, String> {
        Ok(Holdings {
            digest: body.read("have", D::WHAT, D::read)?,
            buckets: body.optional("buckets", |body, name| {
                body.read(name, Buckets::WHAT, Buckets::read)
            })?,
        })
    }

    pub(super) fn write(&self, body: &mut Object<'_>) {
        self.digest.write(body.field("have"));
        if let Some(buckets) = &self.buckets {
            buckets.write(body.field("buckets"));
        }
    }

    /// The JSON of the fields' values, which gives the digest its length and its hash.
    fn text(&self) -> Vec<u8> {
        let mut text = Vec::new();
        self.digest.write(&mut text);
        if let Some(buckets) = &self.buckets {
            buckets.write(&mut text);
        }
        text
    }

    /// The items that `workload` has beyond these holdings.
    pub(super) fn missing<W: Workload<Digest = D>>(&self, workload: &W) -> Vec<W::Item> {
        match &self.buckets {
            Some(buckets) => workload.missing_from_buckets(&self.digest, buckets),
            None => workload.missing(&self.digest),
        }
    }
}

/// This node's own digest. With millions of items it is slow to compute, so the node keeps it until
/// its state changes.
pub(super) struct OwnDigest<W: Workload> {
    pub(super) holdings: Holdings<W::Digest>,
    /// The length of its [text](Holdings::text).
    pub(super) bytes: usize,
    pub(super) hash: DigestHash,
}

impl<W: Workload> OwnDigest<W> {
    pub(super) fn of(workload: &W) -> Self {
        let holdings = Holdings {
            digest: workload.digest(),
            buckets: workload.buckets(),
        };
        let text = holdings.text();
        OwnDigest {
            holdings,
            bytes: text.len(),
            hash: DigestHash(fnv(text.iter().copied())),
        }
    }

    /// The items that a neighbour with the same digest may lack: those that the digest leaves out.
    /// Buckets leave out nothing.
    pub(super) fn left_out(&self, workload: &W) -> Vec<W::Item> {
        match self.holdings.buckets {
            Some(_) => Vec::new(),
            None => self.holdings.missing(workload),
        }
    }
}

/// The hash of a digest's [text](Holdings::text).
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct DigestHash(u128);

impl DigestHash {
    fn read(body: Fields<'_>, name: &str) -> Result<DigestHash, String> {
        body.read(name, "32 hexadecimal digits", |json| {
            let digits = json.as_str().filter(|digits| digits.len() == 32)?;
            u128::from_str_radix(digits, 16).ok().map(DigestHash)
        })
    }

    pub(super) fn write(self, body: &mut Object<'_>) {
        body.value("hash", &Json::String(format!("{:032x}", self.0).into()));
    }
}

/// What a `sync` says about its sender's items.
pub(super) enum Summary<D> {
    Whole(Holdings<D>),
    Hash(DigestHash),
}

impl<D: Digest> Summary<D> {
    pub(super) fn read(body: Fields<'_>) -> Result<Self, String> {
        match body.optional("hash", DigestHash::read)? {
            Some(hash) => Ok(Summary::Hash(hash)),
            None => Holdings::read(body).map(Summary::Whole),
        }
    }
}
