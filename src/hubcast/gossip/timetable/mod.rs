//! The flush schedule: when a batch is sent.
//!
//! A node has two batches: one for its children ([`ChildrenSchedule`]) and one for its parent
//! ([`ParentSchedule`]). The longer a batch waits, the more values share one message.
//!
//! **The period.** The user sets the *latency target*: the time within which a value must reach all
//! nodes. The network takes one round trip of it, from a leaf to the hub and on to the other
//! leaves. The rest is the *period*, which a value may spend waiting in batches. For example, a
//! 400 ms target and a 200 ms round trip leave 194 ms. The other 6 ms are a [`MARGIN`] for
//! scheduling delays.
//!
//! **The rule.** A batch is flushed one period after its oldest value was created, that is,
//! received from a client. That value may already have waited at a child, or been retransmitted. So
//! each delta to a hub says how long its oldest value has `waited`, whatever the reason.
//!
//! Waiting trades latency for messages. Choosing how long to wait is the *dynamic TCP
//! acknowledgment problem* (Dooly, Goldman and Scott, 1998). In trees it is *delay-sensitive
//! aggregation* (Oswald, Schmid and Wattenhofer, 2008).
//!
//! # Two modes
//!
//! Either the hub uses the whole period, or it shares the period with its n children:
//!
//! - **Lazy**, for few values. A child sends each value immediately, and only the hub waits. Its
//!   batch begins with one value, and x more arrive during the period. Each value costs one message
//!   up, and the batch costs n messages down: 1 + n/(x + 1) messages per value.
//! - **Timetable**, for many values. The hub flushes at *slots*, one period apart. Each flush
//!   announces when items must arrive for the `next` one. A child collects its values and sends
//!   them just in time, so it sends at most one message per period. With y = x/n, a child has no
//!   value with probability e^-y. So x values cost n (1 - e^-y) messages up and n down.
//!
//! Why e^-y? The children are like the n buckets of a hash table, and the values like x keys. A key
//! misses a given bucket with probability 1 - 1/n, so all keys miss it with (1 - 1/n)^x. That is
//! nearly e^(-x/n). For example, these are the messages in a period with 24 children:
//!
//! | values in a period | lazy: up + down | timetable: up + down |
//! |---|---|---|
//! | 10, as with a 400 ms target | 10 + 21.8 = 31.8 | 8.2 + 24 = 32.2 |
//! | 75, as with a 1700 ms target | 75 + 23.7 = 98.7 | 22.9 + 24 = 46.9 |
//!
//! ```text
//!   hub     --|--------------------------------- margin |--
//!         slot \  next = 250, every 386          /'-----' next slot
//!               \                               /
//!   child   -----\------ collects values ------/-----------
//!              arrival               arrival + next - round trip
//! ```
//!
//! The hub counts the values that it forwards, and uses the mode with fewer messages. The clocks
//! of the two nodes need not agree, and the two directions of a link may take different times.
//! Only the round trip counts.
//!
//! # When something is late
//!
//! **Margins.** Machines stall, and messages are late. Also, deltas from 24 children that arrive at
//! the same moment queue up at the hub (*incast*). So the children aim for one *margin* before the
//! slot. The margin grows with the variation of the round trips, and shortens the period.
//!
//! **The first batch** relies on the first sample: the round trip of one message to one child. The
//! slowest of the deltas to all children takes longer. So the first batch is flushed a little
//! early.
//!
//! **Missed slots.** A delta that misses its slot must not wait for the next one. By the rule
//! above, the hub makes an extra flush for it, which costs one more message per child. (A margin
//! that grew with each missed slot saved less than 4 % of the messages where nodes stall for
//! 150 ms, and nothing elsewhere.)
//!
//! **Jittery networks** have no longest round trip: the longer you measure, the longer it gets. So
//! slow round trips may use at most three fifths of the time that a fast one leaves within the
//! target. Values that are slower still arrive late. Worse conditions cost messages first, and then
//! time.
//!
//! # Several hubs
//!
//! The root batches the values of all nodes. A hub below the root sends to it as any child does. It
//! announces earlier times to its own children, so that their values arrive before it sends. It
//! forwards values from the root immediately.

mod children_schedule;
mod network;
mod parent_schedule;
mod slots;

use std::time::Duration;

#[allow(deprecated)]
pub use crate::hubcast::deprecated::{Aim, Timetable};
pub use children_schedule::ChildrenSchedule;
pub use network::Network;
pub use parent_schedule::ParentSchedule;
pub use slots::Announcement;

/// The allowance for scheduling delays, such as a late timer or a busy core.
///
/// With it, one value in a thousand is late on machines that stall occasionally. Each extra
/// millisecond costs 0.4 % more messages at the default latency target.
pub const MARGIN: Duration = Duration::from_millis(6);
