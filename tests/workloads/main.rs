//! The replies to clients in each workload. Some nodes run in one process, and messages between them
//! arrive at once, unless a test cuts a node off.

mod cluster;
mod counters_and_sets;
mod documented_limits;
mod ids;
mod limits;
mod log;
#[path = "../../src/hubcast/journal/memory_disk.rs"]
mod memory_disk;
use hubcast::journal::Disk;
mod refused_requests;
#[path = "../support/random.rs"]
mod test_random;
#[path = "../support/size.rs"]
mod test_size;
mod transactions;

use cluster::Cluster;

/// The time that a node's clock shows at its first start. Unit: microseconds.
const CLOCK: u64 = 1_800_000_000_000_000;

/// The time that the same clock shows after it was set back.
const EARLIER_CLOCK: u64 = 1_700_000_000_000_000;
