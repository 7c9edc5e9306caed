//! The flush schedule: when a batch is sent.
//!
//! A node has two batches: one for its children ([`ChildrenSchedule`]) and one for its parent
//! ([`ParentSchedule`]). A *flush* sends all the items in a batch. The longer a batch waits, the
//! more values share one message.
//!
//! **The period.** The user sets the *latency target* (`--within-ms`): how long a value may take to
//! reach every node. The network uses one round trip of that, from a leaf to the hub and on to the
//! other leaves. The rest is the *period*, which a value may spend waiting in batches. For example,
//! a 400 ms target and a 200 ms round trip leave 194 ms. The other 6 ms are a [`MARGIN`] for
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
//!   batch starts with one value, and x more arrive during the period. Each value costs one message
//!   up, and the batch costs n messages down: 1 + n/(x + 1) messages per value.
//! - **Timetable**, for many values. The hub flushes at *slots*, one period apart. Each flush
//!   announces when items must arrive for the `next` one. A child collects its values and sends
//!   them just in time, so it sends at most one message per period. With y = x/n, a child has no
//!   value with probability e^-y. So x values cost n (1 - e^-y) messages up and n down.
//!
//! Why e^-y? Think of the children as n hash buckets and the values as x keys. A key misses a given
//! bucket with probability 1 - 1/n, so all of them miss it with probability (1 - 1/n)^x, or about
//! e^(-x/n). For example, here are the messages per period with 24 children:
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
//! The hub counts the values it forwards and picks the cheaper mode. The two nodes' clocks need not
//! agree, and a link may be slower in one direction: only the round trip matters.
//!
//! # When something is late
//!
//! **Margins.** Machines stall and messages get delayed. Deltas that arrive from 24 children at
//! once also queue up at the hub (*incast*). So the children aim to arrive one *margin* before the
//! slot. The margin grows with the round-trip variation, and comes out of the period.
//!
//! **Missed slots.** A delta that misses its slot must not wait for the next one. By the rule
//! above, the hub makes an extra flush for it, which costs one more message per child.
//!
//! **Jittery networks** have no longest round trip: the longer you measure, the longer it gets. And
//! one far child would set the pace for all. So the period is at least half of what a fast round
//! trip to the average child leaves of the target. Anything slower arrives late.
//!
//! **A target out of reach.** If the network alone takes longer than the target, sending at once
//! would cost seven times the messages and still be late. The hub then batches for half the target,
//! or for up to the whole target on a very slow network. A target of 0 still means no batching.
//!
//! **Stalls** can make a fast network look slow or jittery for many samples. But they never shorten
//! a sample, so the hub remembers the fastest one, like QUIC's `min_rtt` (RFC 9002, 5.2). If that
//! round trip fits into the target, the period leaves time for it. That sample may be outdated, or
//! come from one near child, so the rule is suspended while some link is consistently too slow.
//!
//! So the batches take a while to grow on a network that slows for good, and the rule costs
//! messages if only some round trips fit the target. In simulations of 25 nodes with 50 values a
//! second, hops of 200 to 240 ms ± 20% took two to three times as many as without it, and
//! 200 ms ± 5% five times as many. A target that leaves no time for batching, such as the default
//! with several hubs and 100 ms per hop, also stays expensive after a stall.
//!
//! # Several hubs
//!
//! The root batches values from all nodes. A lower hub sends to the root like any other child, and
//! announces earlier times to its own children so that their values arrive before it sends. It
//! forwards values from the root immediately.

mod children_schedule;
mod load;
mod network;
mod parent_schedule;
mod slots;

use std::time::Duration;

pub(crate) use children_schedule::ChildrenSchedule;
pub(crate) use load::Load;
pub(crate) use network::Network;
pub(crate) use parent_schedule::ParentSchedule;
pub(crate) use slots::Announcement;

/// The allowance for scheduling delays, such as a late timer or a busy core.
///
/// With this margin, one value in a thousand is late on machines that stall occasionally. Each
/// extra millisecond costs 0.4 % more messages at the default latency target.
pub(crate) const MARGIN: Duration = Duration::from_millis(6);
