//! The lesson's own nodes, [`Flood`] and [`Star`], in memory on a virtual clock.
//!
//! `--virtual --bin target/release/star` runs the program's code inside the testbed's process.

use hubcast::time::Instant;

use super::program::Kind;
use super::sans_io::{Node, SansIoHost};

#[path = "../../../flood.rs"]
#[allow(dead_code)] // The testbed does not call `main`.
mod flood;
#[path = "../../../star.rs"]
#[allow(unused)] // The testbed does not call `main`.
mod star;
use flood::Flood;
use star::Star;

/// Returns a cluster of this program's nodes; `None` if it is neither `flood` nor `star`.
pub fn create_cluster(program: Kind, nodes: usize) -> Option<SansIoHost> {
    let start: fn() -> Box<dyn Node> = match program {
        Kind::Flood => || Box::new(Flood::default()),
        Kind::Star => || Box::new(Star::default()),
        Kind::Hubcast | Kind::External => return None,
    };
    Some(SansIoHost::new(nodes, start))
}

// The real programs log why they ignore a line. Here the reason is discarded.
impl Node for Flood {
    fn handle_line(&mut self, _now: Instant, line: &[u8], out: &mut Vec<u8>) {
        let _ = self.handle_line(line, out);
    }
}

/// The star has its own copy of the `time` module.
fn to_star_time(now: Instant) -> star::time::Instant {
    star::time::Instant::from_micros(now.as_micros())
}

impl Node for Star {
    fn handle_line(&mut self, now: Instant, line: &[u8], out: &mut Vec<u8>) {
        let _ = self.handle_line(to_star_time(now), line, out);
    }

    fn end_turn(&mut self, now: Instant, out: &mut Vec<u8>) {
        self.end_turn(to_star_time(now), out);
    }

    fn poll_timeout(&self) -> Option<Instant> {
        let deadline = self.poll_timeout()?;
        Some(Instant::from_micros(deadline.as_micros()))
    }
}
