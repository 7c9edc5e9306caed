//! What the full node and the testbed both need. It imports neither, and a test checks that. Its
//! modules are re-exported at the crate root, as in `hubcast::json`.
//!
//! | module | job |
//! |---|---|
//! | `workload_name` | the names of Maelstrom's workloads |
//! | `usage` | errors and hints for a command line |
//! | `interval_set` | a compact set of integers |
//! | `stdio` | the poll loop, large writes, signals and `exec` |
//! | `message` | the envelope, and the fields of a body |
//! | `json` | the parser and the writer |
//! | `time` | instants |

pub mod interval_set;
pub mod json;
pub mod message;
pub mod stdio;
pub mod time;
pub mod usage;
pub mod workload_name;
