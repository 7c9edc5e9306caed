//! The lesson's own nodes on a virtual clock: [`Flood`] inside the testbed, and the star in a
//! [`Stepper`].

#[path = "../../../flood.rs"]
#[allow(dead_code)] // The testbed does not call `main`.
mod flood;
mod stepped;

use std::cell::RefCell;
use std::rc::Rc;

use hubcast::time::Instant;

use super::sans_io::{Node, SansIoHost};
use crate::support::failure::Failure;
use flood::Flood;
pub use stepped::read_source as read_star_source;
use stepped::{SteppedStar, Stepper};

/// Returns a cluster of `flood` nodes.
pub fn start_floods(nodes: usize) -> SansIoHost {
    SansIoHost::new(nodes, || Box::new(Flood::default()))
}

/// Returns a cluster of stars.
///
/// # Errors
///
/// [`Failure`] if the stepper cannot be started.
pub fn start_stars(nodes: usize) -> Result<SansIoHost, Failure> {
    let cannot_start = |error| Failure::usage(format!("cannot simulate the star: {error}"));
    let stepper = Rc::new(RefCell::new(Stepper::start().map_err(cannot_start)?));

    let start = move || -> Box<dyn Node> { Box::new(SteppedStar::start(stepper.clone())) };
    Ok(SansIoHost::new(nodes, start))
}

impl Node for Flood {
    fn handle_line(&mut self, _now: Instant, line: &[u8], out: &mut Vec<u8>) {
        // The real program logs why it ignores a line. Here the reason is discarded.
        let _ = self.handle_line(line, out);
    }
}
