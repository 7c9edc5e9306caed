//! OS support for the full node's binary, beyond the poll loop. The public items are exported from
//! [`stdio`](crate::stdio).
//!
//! `output.rs` writes large replies and `signals.rs` is for containers. `exec.rs` starts the
//! testbed.

mod exec;
mod output;
mod signals;

pub use exec::exec_neighbour;
pub use output::Output;
pub use signals::end_on_signals_as_process_1;
