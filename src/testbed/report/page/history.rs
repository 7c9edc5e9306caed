//! What the report needs from `history.jsonl`, because `messages.jsonl` does not state it.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use hubcast::time::Instant;

use super::data::{Member, list, string};
use super::lines::MAX_LINES;
use super::pack::pack;
use crate::recording::event::{FINAL, RunEvent, Stage, client_number, text_of};
use crate::recording::shown::{ReadDecoder, Shown};
use crate::recording::stream::Stream;
use crate::recording::{HISTORY, MESSAGES};

/// Four compressed lists. A client has the number that it uses in messages, and times are in
/// microseconds.
///
/// - `timeouts`: `[client, time]` whenever a client gave up.
/// - `unusable_replies`: `[client, time]` for each reply that left the outcome unknown.
/// - `final_reads`: `[node, time, ranges]` for each final read of a set.
/// - `reads_after_kills`: the same for a node's first read of a set after each kill. Only that shows
///   what another program has kept on a disk of its own.
///
/// # Errors
///
/// If the history exists, but the recording cannot be read.
pub fn members(dir: &Path, nodes: usize) -> io::Result<Vec<Member>> {
    let path = dir.join(HISTORY);
    if !path.exists() {
        return Ok(Vec::new());
    }

    let (mut timeouts, mut unusable, mut final_reads) = (Vec::new(), Vec::new(), Vec::new());
    let (mut unread_kills, mut reads_after_kills) = (list_kills(dir)?, Vec::new());
    let (mut pending, mut reads) = (BTreeMap::new(), ReadDecoder::default());
    Stream::open(&path)?.for_each(|entry| {
        let RunEvent::Operation {
            client,
            step,
            details,
        } = entry.event
        else {
            return Ok(());
        };

        if step == Stage::Invoke {
            let src = client_number(text_of(details, "src")).unwrap_or(client);
            pending.insert(client, (src, details.get(FINAL).is_some()));
        } else if let Some((src, is_final)) = pending.remove(&client) {
            let time = entry.time.as_micros();
            match step {
                Stage::Timeout => timeouts.push(format!("[{src},{time}]")),
                Stage::Info => unusable.push(format!("[{src},{time}]")),
                _ => {}
            }
            // The decoder needs every read, since one may build on the previous.
            if let Some(shown) = reads.decode(client, details) {
                let node = client % nodes;
                let encode = || format!("[{node},{time},{}]", encode_ranges(&shown));
                final_reads.extend(is_final.then(encode));

                let kills = unread_kills.extract_if(.., |it| it.0 == node && it.1 < entry.time);
                reads_after_kills.extend(kills.last().map(|_| encode()));
            }
        }
        Ok(())
    })?;

    Ok(vec![
        ("timeouts", string(&pack(&list(timeouts)))),
        ("unusable_replies", string(&pack(&list(unusable)))),
        ("final_reads", string(&pack(&list(final_reads)))),
        ("reads_after_kills", string(&pack(&list(reads_after_kills)))),
    ])
}

/// The node and the time of each kill without a journal, as far as a replay can reach.
fn list_kills(dir: &Path) -> io::Result<Vec<(usize, Instant)>> {
    let mut kills = Vec::new();
    for line in Stream::open(&dir.join(MESSAGES))?.lines(0) {
        let line = line?;
        if line.span.offset > MAX_LINES as u64 {
            break;
        }

        if line.is_event("kill")
            && let Some((json, time)) = line.parse().zip(line.time())
            && let Some(RunEvent::Nodes {
                nodes,
                has_journals: false,
                ..
            }) = RunEvent::decode(&json)
        {
            kills.extend(nodes.into_iter().map(|node| (node, time)));
        }
    }
    Ok(kills)
}

/// A read's values as sorted, inclusive ranges, such as `[[0,4],[7,7]]`.
fn encode_ranges(shown: &Shown) -> String {
    let values = shown.values();
    let runs = values.chunk_by(|value, next| value.abs_diff(*next) <= 1);
    list(runs.map(|run| format!("[{},{}]", run[0], run[run.len() - 1])))
}
