//! Tests each workload's replies to clients. The nodes run in one process, and messages arrive
//! instantly unless a test cuts a node off.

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
#[path = "../support/text.rs"]
mod text;
mod transactions;

use cluster::LocalCluster;

/// A node's clock reading at its first start, in microseconds.
const CLOCK: u64 = 1_800_000_000_000_000;

/// The node's time after its clock is set back.
const EARLIER_CLOCK: u64 = 1_700_000_000_000_000;
