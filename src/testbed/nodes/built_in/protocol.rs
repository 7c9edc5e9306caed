//! What the testbed and a stepper say to each other, over the socket that is the stepper's stdin.
//!
//! The testbed begins with a line. If that is [`PROJECT`], the stepper writes the path and the text
//! of each file of the star and its tests, each followed by a zero byte, and exits. If it is
//! [`VERSION`], the stepper repeats it, or else writes why it cannot run. The testbed then writes
//! the seed of the star's random bytes, and they take turns:
//!
//! | writer | content |
//! |---|---|
//! | the testbed | the time, a length, and that many bytes for the star's stdin |
//! | the stepper | when the star wants to wake, or [`NEVER`] |
//!
//! Numbers have eight bytes in little-endian order, and times are in microseconds.

use std::io::{self, Read};

/// Change this whenever the protocol changes.
pub const VERSION: &str = "star-stepper 4\n";

/// Asks for the star's files.
pub const PROJECT: &str = "project\n";

/// The exit status of a stepper whose star waits where virtual time cannot wake it.
pub const NEEDS_REAL_TIME: i32 = 117;

/// The deadline of a star that waits only for input.
pub const NEVER: u64 = u64::MAX;

/// Reads a number.
///
/// # Errors
///
/// If the other side has gone.
pub fn read_number(mut channel: impl Read) -> io::Result<u64> {
    let mut bytes = [0; 8];
    channel.read_exact(&mut bytes)?;
    Ok(u64::from_le_bytes(bytes))
}
