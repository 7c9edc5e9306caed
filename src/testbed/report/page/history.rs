//! What the report needs from `history.jsonl`, because `messages.jsonl` does not state it.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use super::data::{Member, list, string};
use super::pack::pack;
use crate::recording::HISTORY;
use crate::recording::event::{FINAL, RunEvent, Stage, client_number, text_of};
use crate::recording::shown::{ReadDecoder, Shown};
use crate::recording::stream::Stream;

/// Three compressed lists. A client has the number that it uses in messages, and times are in
/// microseconds.
///
/// - `timeouts`: `[client, time]` whenever a client gave up.
/// - `unusable_replies`: `[client, time]` for each reply that left the outcome unknown.
/// - `final_reads`: `[node, time, ranges]` for each final read of a set.
///
/// # Errors
///
/// If the history exists, but cannot be read.
pub fn members(dir: &Path, nodes: usize) -> io::Result<Vec<Member>> {
    let path = dir.join(HISTORY);
    if !path.exists() {
        return Ok(Vec::new());
    }

    let (mut timeouts, mut unusable, mut final_reads) = (Vec::new(), Vec::new(), Vec::new());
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
            if let Some(shown) = reads.decode(client, details).filter(|_| is_final) {
                let node = client % nodes;
                final_reads.push(format!("[{node},{time},{}]", encode_ranges(&shown)));
            }
        }
        Ok(())
    })?;

    Ok(vec![
        ("timeouts", string(&pack(&list(timeouts)))),
        ("unusable_replies", string(&pack(&list(unusable)))),
        ("final_reads", string(&pack(&list(final_reads)))),
    ])
}

/// A read's values as sorted, inclusive ranges, such as `[[0,4],[7,7]]`.
fn encode_ranges(shown: &Shown) -> String {
    let values = shown.values();
    let runs = values.chunk_by(|value, next| value.abs_diff(*next) <= 1);
    list(runs.map(|run| format!("[{},{}]", run[0], run[run.len() - 1])))
}
