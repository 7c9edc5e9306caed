//! Link tests. Every single-link test is a [script].
//!
//! | module | content |
//! |---|---|
//! | `model` | two links, in every order of events |
//! | `streams` | batches, flow control, acks, and the gaps that a receiver reports |
//! | `retransmission` | lost items, timeouts and probes |
//! | `large` | large items, large digests and long queues |
//! | `round_trip` | timestamps and samples |
//! | `incarnations` | restarts, digests, pings and rejected segments |

mod incarnations;
mod large;
mod model;
mod retransmission;
mod round_trip;
mod script;
mod streams;

use super::loss::REDUNDANT_DELTAS;
use super::*;
use script::Player;

/// Turns each script into a test. The function in parentheses creates the initial link.
macro_rules! scripts {
    ($($(#[doc = $doc:literal])* fn $name:ident($link:ident) $script:literal)*) => {
        $($(#[doc = $doc])* #[test] fn $name() { $link().play($script); })*
    };
}
use scripts;

fn new_link() -> Player {
    Player::new()
}

/// A link whose estimate has settled: the reordering window is minimal and the longest round trip
/// is 210 ms. All 100 of its items are acknowledged.
fn measured() -> Player {
    let estimate = RoundTrip::of(&[200; 100]);
    assert_eq!(estimate.longest(), Duration::from_millis(210));
    let mut player = Player::new();
    player.link.set_round_trip_estimate(&estimate);
    player.play("0 send 0-99 > delta 0-99\n< ack 100 = quiet")
}

/// A [`measured`] link whose congestion window is at its maximum.
fn fast() -> Player {
    let mut player = measured();
    let (trip, load) = (Duration::from_millis(200), 1 << 24);
    player.link.window.sample(trip, load);
    player
}

/// A [`measured`] link with one limit set to `value`.
fn limited(limit: Limit, value: usize) -> Player {
    let mut player = measured();
    player.link.limits = Limits::with_one(limit, value);
    player
}

/// A [`measured`] link that has lost the item at offset 100 and retransmitted it.
fn after_loss() -> Player {
    let script = "
        0      send 100                  > delta 100
        200    < ack 100 missing 100     > delta 100
        400    < ack 101
    ";
    measured().play(script)
}
