//! A burst of values through one leaf of three real processes.

use std::fs;
use std::iter::once;
use std::path::Path;
use std::time::Duration;

use hubcast::json::Json;
use hubcast::time::Instant;

use super::broadcasts;
use crate::nodes::processes::{Logging, Processes};
use crate::nodes::queue::Queue;
use crate::nodes::{Host, NODE_FILES};
use crate::recording::{NODE_LOGS, cleanup};
use crate::support::args::caller;
use crate::support::failure::Failure;

const NODES: [&str; 3] = ["n0", "n1", "n2"];

/// The leaf that gets the values, and the one that is the last to have them.
const SOURCE: usize = 1;
const FARTHEST: usize = 2;

const LATENCY: Duration = Duration::from_millis(100);

/// How long the burst lasts.
const SECONDS: u32 = 5;

/// Every value has six digits.
const FIRST_VALUE: i64 = 100_000;

/// How long the values may take after the burst, and the pause between the reads that look for them.
const PATIENCE: Duration = Duration::from_secs(10);
const READ_INTERVAL: Duration = Duration::from_millis(20);

const READ: &[u8] = br#"{"src":"c0","dest":"n2","body":{"type":"read","msg_id":2}}"#;

/// Gives a leaf `rate` values a second. Returns what it sent to other nodes, and how long after
/// the last value they were all everywhere: "1.50 MB, 0.4 s".
pub fn measure(program: &Path, rate: u32) -> Result<String, Failure> {
    let mut nodes = start(program)?;
    let begin = nodes.now() + LATENCY;
    let mut deliveries = schedule_burst(begin, rate);
    let end = begin + Duration::from_secs(SECONDS.into());
    let (mut megabytes, limit) = (0.0, end + PATIENCE);

    while nodes.now() < limit {
        let next = deliveries.next_time().unwrap_or(limit);
        let Some((src, line)) = nodes.wait(next)? else {
            if let Some((_, (dest, line))) = deliveries.pop() {
                nodes.send(dest, line.trim_ascii_end())?;
            }
            continue;
        };

        let now = nodes.now();
        let message = Json::parse(&line).unwrap_or(Json::Null);
        let dest = message.get("dest").and_then(Json::as_str);
        if let Some(dest) = NODES.iter().position(|name| Some(*name) == dest) {
            if src == SOURCE {
                megabytes += line.len() as f64 / 1e6;
            }
            deliveries.schedule(now + LATENCY, (dest, line.clone()));
        } else if count_values(&message) == Some((rate * SECONDS) as usize) {
            let seconds = (now - end).as_secs_f64();
            return Ok(format!("{megabytes:.2} MB, {seconds:.1} s"));
        } else if src == FARTHEST {
            // Each of its replies, from `init_ok` on, schedules the next read.
            deliveries.schedule(end.max(now + READ_INTERVAL), (FARTHEST, READ.into()));
        }
    }
    Ok(format!("{megabytes:.0} MB, >{} s", PATIENCE.as_secs()))
}

fn start(program: &Path) -> Result<Processes, Failure> {
    let dir = caller::runs_dir().join("bench");
    cleanup::clear(&dir).map_err(Failure::cannot_write)?;
    for name in [NODE_LOGS, NODE_FILES] {
        fs::create_dir_all(dir.join(name)).map_err(Failure::cannot_write)?;
    }

    let args = vec!["--log".into(), "error".into()];
    let mut nodes = Processes::start(
        &NODES.map(String::from),
        program,
        args,
        &dir,
        Logging::default(),
    )?;

    for (node, name) in NODES.iter().enumerate() {
        let body = format!(r#""type":"init","msg_id":1,"node_id":"{name}","node_ids":{NODES:?}"#);
        let init = format!(r#"{{"src":"c0","dest":"{name}","body":{{{body}}}}}"#);
        nodes.send(node, init.as_bytes())?;
    }
    Ok(nodes)
}

/// The requests, each with the node that gets it.
fn schedule_burst(start: Instant, rate: u32) -> Queue<(usize, Vec<u8>)> {
    let mut deliveries = Queue::default();
    for index in 1..=rate * SECONDS {
        let request = broadcasts(once(FIRST_VALUE + i64::from(index)));
        let time = start + Duration::from_secs(index.into()) / rate;
        deliveries.schedule(time, (SOURCE, request));
    }
    deliveries
}

/// The number of values in the reply to a read.
fn count_values(reply: &Json<'_>) -> Option<usize> {
    Some(reply.get("body")?.get("messages")?.as_array()?.len())
}
