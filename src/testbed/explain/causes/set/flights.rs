//! The messages that carry a run's first values, for the animation.

use std::collections::BTreeSet;

use hubcast::time::Instant;

use super::Values;
use crate::recording::reader::{Fate, Message, Passage, Recorded};
use crate::workloads::Mark;

/// How a few values spread through the cluster.
#[derive(Clone, Debug, Default)]
pub struct Flights {
    /// The number of values.
    pub values: usize,
    /// When a client sent the first value.
    pub start: Instant,
    /// The messages that carry them, in send order.
    pub messages: Vec<Flight>,
    /// The times at which each node gained a value, in ascending order.
    pub arrivals: Vec<Vec<Instant>>,
}

/// A message between two nodes, or a copy that the network made of one.
#[derive(Clone, Copy, Debug)]
pub struct Flight {
    pub src: usize,
    pub dest: usize,
    pub sent: Instant,
    /// When it arrived or was dropped.
    pub ended: Instant,
    pub end: End,
}

/// What became of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// It delivered a new value.
    New,
    /// The receiver already had all its values.
    Redundant,
    Dropped,
}

/// Finds the messages that carry the first `count` values of a `broadcast` or `g-set` run, and the
/// times at which each node first got those values.
///
/// # Errors
///
/// If the run has no values, or the testbed cannot find them in the nodes' messages.
pub fn find_flights(run: &Recorded<'_>, count: usize) -> Result<Flights, String> {
    let values = Values::new(run);
    // An item is a value's index. Keep the `count` values that clients sent first.
    let mut items: Vec<usize> = (0..values.items.len()).collect();
    items.sort_by_key(|item| values.operations[*item].begun);
    items.truncate(count);
    let Some(first) = items.first() else {
        return Err("no client sent a value: a picture needs broadcast or g-set".into());
    };

    let by_item = &values.carriers.by_item;
    let carriers: BTreeSet<usize> = items.iter().flat_map(|item| by_item.get(*item)).collect();
    if carriers.is_empty() && run.nodes.len() > 1 {
        return Err("no message with these values was recognised".into());
    }

    // Note when each node first got each value.
    let mut arrivals = vec![Vec::new(); run.nodes.len()];
    let mut first_deliveries = BTreeSet::new();
    for &item in &items {
        for (node, arrival) in values.spread(item).arrivals {
            arrivals[node].push(arrival.at.time);
            first_deliveries.insert(arrival.at);
        }
    }
    for times in &mut arrivals {
        times.sort();
    }

    let mut messages = Vec::new();
    for message in carriers.into_iter().map(|index| &run.messages[index]) {
        let passages = message.passages().iter();
        messages.extend(passages.filter_map(|it| find_flight(message, it, &first_deliveries)));
    }
    Ok(Flights {
        values: items.len(),
        start: values.operations[*first].begun.time,
        messages,
        arrivals,
    })
}

/// The flight for a `passage`, if it went between nodes and ended before the recording did.
/// `first_deliveries` are the arrivals that were the first to bring some value to their receiver.
fn find_flight(
    message: &Message<'_>,
    passage: &Passage,
    first_deliveries: &BTreeSet<Mark>,
) -> Option<Flight> {
    let (src, dest) = message.link()?;
    let (at, fate) = passage.end?;
    let end = match fate {
        Fate::Arrived if first_deliveries.contains(&at) => End::New,
        Fate::Arrived => End::Redundant,
        Fate::Dropped(_) => End::Dropped,
    };
    Some(Flight {
        src,
        dest,
        sent: message.sent.time,
        ended: at.time,
        end,
    })
}
