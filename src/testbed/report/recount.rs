//! Recounts a run that ended early. Its own counts are gone, but its recording remains.

use std::io;
use std::path::Path;

use crate::explain::ExplainedRun;
use crate::recording::MESSAGES;
use crate::recording::event::{RunEvent, text_of};
use crate::recording::stream::Stream;
use crate::run::options::Options;
use crate::run::result::{Counts, KindCounts, RunResult};
use crate::workloads::{Kind, Role};

/// Builds the result of a run that ended early, with `reason` as its problem. Counts the clients'
/// requests and the nodes' own messages in the recording in `dir`, but not how the requests ended.
///
/// # Errors
///
/// If the recording cannot be read.
pub fn recount(options: &Options, reason: &str, dir: &Path) -> io::Result<ExplainedRun> {
    let zero_counts = |kind: Kind| KindCounts {
        name: kind.name(),
        role: kind.role(),
        ..KindCounts::default()
    };
    let mut kinds = Vec::from_iter(options.create_load().profile().kinds().map(zero_counts));
    let mut counts = Counts::default();

    // The real Maelstrom leaves no recording.
    if !options.maelstrom {
        count_messages(options, dir, &mut counts, &mut kinds)?;
    }

    Ok(RunResult::of_abort(options, counts, kinds, reason).into())
}

fn count_messages(
    options: &Options,
    dir: &Path,
    counts: &mut Counts,
    kinds: &mut [KindCounts],
) -> io::Result<()> {
    let nodes = options.node_ids();
    Stream::open(&dir.join(MESSAGES))?.for_each(|entry| {
        if matches!(entry.event, RunEvent::ResetCounts) {
            counts.server.total = 0;
        }
        let RunEvent::Send { message, .. } = entry.event else {
            return Ok(());
        };

        // Clients have names such as `c1`, but the user may have given a node such a name too.
        let is_client = |name: &str| name.starts_with('c') && !nodes.iter().any(|it| it == name);
        if is_client(text_of(message, "src")) {
            let request = message.get("body").map_or("", |body| text_of(body, "type"));
            if let Some(kind) = kinds.iter_mut().find(|kind| kind.name == request) {
                kind.begun += 1;
                // A sub-request is part of an operation that has already been counted.
                if kind.role != Role::SubRequest {
                    counts.ops += 1;
                }
            }
        } else if !is_client(text_of(message, "dest")) {
            counts.server.total += 1;
        }
        Ok(())
    })
}
