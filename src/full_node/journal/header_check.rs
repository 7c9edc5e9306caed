//! Deciding from a file's first line whether it is this node's journal.
//!
//! A starting node rewrites its journal, so accepting the wrong file would destroy that file. In
//! the methods here, `self` is the header that this node would write.

use super::records::{
    Header, VERSION, VERSION_OF_FORMATS_2_AND_3, VERSION_WITHOUT_MARKERS, VERSION_WITHOUT_WORKLOAD,
};
use crate::consensus::min_voters;
use crate::json::Json;
use crate::message::clip;
use crate::workload_name::Name;

const NO_HEADER: &str = "a journal must begin with its version, node and workload";

impl Header<'_> {
    /// Whether `line` is a fragment of this node's header, as left by a crash during the first
    /// write. The workload does not matter, because such a journal has no items.
    ///
    /// Any other line may belong to a file that is not a journal, and must not be discarded.
    pub(super) fn is_torn(&self, line: &[u8]) -> bool {
        Name::ALL.into_iter().any(|(_, workload)| {
            (VERSION_WITHOUT_WORKLOAD..=VERSION)
                .any(|version| self.is_fragment(line, version, workload))
        })
    }

    /// Whether `line` is a fragment of this node's header for `version` and `workload`.
    fn is_fragment(&self, line: &[u8], version: i64, workload: Name) -> bool {
        let is_own = workload == self.workload;
        let header = Header {
            node: self.node,
            workload,
            voters: if is_own { self.voters } else { &[] },
        };
        let mut whole = Vec::new();
        header.write_version(version, &mut whole);

        // Bytes that did not reach the disk read as zeros.
        line.iter()
            .zip(&whole)
            .all(|(&byte, &expected)| byte == 0 || byte == expected)
    }

    /// Checks that a journal with the header `json` belongs to this node. Returns its version.
    pub(super) fn check(self, json: &Json<'_>) -> Result<i64, String> {
        let version = check_format(json)?;

        let owner = json.get("node").and_then(Json::as_str).ok_or(NO_HEADER)?;
        if owner != self.node {
            return Err(format!(
                "this journal belongs to {owner}, but this node is {}",
                self.node
            ));
        }

        self.check_workload(json, version)?;
        Ok(version)
    }

    /// Checks the workload and its voters, as far as the journal names them.
    fn check_workload(self, json: &Json<'_>, version: i64) -> Result<(), String> {
        let name = match json.get("workload") {
            Some(Json::String(name)) => name,
            None if version <= VERSION_WITHOUT_WORKLOAD => return Ok(()),
            _ => return Err(NO_HEADER.into()),
        };

        let own = self.workload.name();
        if name != own {
            return Err(format!(
                "this journal is for the {name} workload, but the node is running {own}. Use a \
                 separate directory for each workload"
            ));
        }

        match json.get("voters") {
            None => Ok(()),
            Some(Json::Array(former)) => check_voters(former, self.voters),
            Some(_) => Err(NO_HEADER.into()),
        }
    }
}

/// Checks that this program knows the header's version and all its fields. Returns the version.
fn check_format(json: &Json<'_>) -> Result<i64, String> {
    let fields = json.as_object().ok_or(NO_HEADER)?;
    let version = json
        .get("journal")
        .and_then(Json::as_int)
        .ok_or(NO_HEADER)?;

    // The *version* is the number in the header, and normally that of the file's *format* (see the
    // table in `mod.rs`). Format 3 still wrote version 2, so there is no version 3.
    let is_known = matches!(
        version,
        VERSION_WITHOUT_MARKERS | VERSION_OF_FORMATS_2_AND_3 | VERSION_WITHOUT_WORKLOAD..=VERSION
    );
    if !is_known {
        return Err(format!(
            "its format is version {version}, but this node reads only {VERSION_WITHOUT_MARKERS}, \
             {VERSION_OF_FORMATS_2_AND_3} and {VERSION_WITHOUT_WORKLOAD} to {VERSION}"
        ));
    }

    // Rewriting the journal would silently drop an unknown field.
    for (name, _) in fields {
        if !Header::FIELDS.contains(&name.as_ref()) {
            return Err(format!(
                "its header has the field \"{}\", which this version of hubcast does not support",
                clip(name)
            ));
        }
    }
    Ok(version)
}

/// Checks that the current voters are compatible with the log, which refers to them by index.
fn check_voters(former: &[Json<'_>], current: &[String]) -> Result<(), String> {
    let former: Vec<&str> = former.iter().filter_map(Json::as_str).collect();
    let is_reordered = former.iter().zip(current).any(|(name, own)| name != own);
    let min = min_voters(former.len());

    let advice = if is_reordered {
        "List the nodes in their original order: nodes can only be added or removed at the end"
            .to_owned()
    } else if current.len() < min {
        format!(
            "Start at least the first {min} of the original nodes; with fewer, part of the log \
             may be missing"
        )
    } else {
        return Ok(());
    };

    Err(format!(
        "its log was replicated on {}, but would now be replicated on {}. {advice}",
        former.join(", "),
        current.join(", ")
    ))
}
