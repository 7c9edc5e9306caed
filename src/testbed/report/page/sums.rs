//! What a counter's report says about its sum. A long run's replay ends before the last reads.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use hubcast::json::Json;

use super::data::{Member, list};
use crate::recording::HISTORY;
use crate::recording::event::{RunEvent, Stage};
use crate::recording::stream::Stream;

/// The member `sums`. Its `expected` is the sum of the acknowledged increments, and its `last` has
/// `[node, time, sum]` for each node that has answered a read. Times are in microseconds, and sums
/// are strings, since JavaScript would round a large one.
///
/// # Errors
///
/// If the history of the run in `dir` cannot be read.
pub fn member(dir: &Path, nodes: usize) -> io::Result<Member> {
    let (mut expected, mut last) = (0, BTreeMap::new());
    Stream::open(&dir.join(HISTORY))?.for_each(|entry| {
        if let RunEvent::Operation {
            client,
            step: Stage::Ok,
            details,
        } = entry.event
        {
            let read = |name| details.get(name).and_then(Json::as_int);
            expected += read("delta").unwrap_or(0);
            last.extend(read("value").map(|sum| (client % nodes, (entry.time, sum))));
        }
        Ok(())
    })?;

    let last = last.iter();
    let last =
        list(last.map(|(node, (at, sum))| format!(r#"[{node},{},"{sum}"]"#, at.as_micros())));
    Ok((
        "sums",
        format!(r#"{{"expected":"{expected}","last":{last}}}"#),
    ))
}
