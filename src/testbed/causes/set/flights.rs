//! The messages that carry the first values of a run, for a moving picture.

use std::collections::BTreeSet;

use hubcast::time::Instant;

use super::Values;
use crate::recording::reader::Recorded;

/// How some values spread over the nodes.
#[derive(Clone, Debug, Default)]
pub struct Flights {
    /// The number of values.
    pub values: usize,
    /// When the first client sent one of them.
    pub start: Instant,
    /// The messages with them, in the order in which they were sent.
    pub messages: Vec<Flight>,
    /// For each node the times at which it got one value more, ascending.
    pub arrivals: Vec<Vec<Instant>>,
}

/// A message between two nodes.
#[derive(Clone, Copy, Debug)]
pub struct Flight {
    pub src: usize,
    pub dest: usize,
    pub sent: Instant,
    /// When it arrived or was dropped.
    pub ended: Instant,
    pub end: End,
}

/// The end of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// It brought a value that the node did not have.
    New,
    /// The node had all its values.
    Old,
    /// It was dropped.
    Lost,
}

/// Finds the messages with the first values of a run of `broadcast` or `g-set`, at most `count`.
///
/// # Errors
///
/// If the run has no values, or if no message with them was recognised.
pub fn find_flights(run: &Recorded<'_>, count: usize) -> Result<Flights, String> {
    let values = Values::new(run);
    let mut items: Vec<usize> = (0..values.items.len()).collect();
    items.sort_by_key(|item| values.operations[*item].begun);
    items.truncate(count);
    let Some(first) = items.first() else {
        return Err("no client sent a value: a picture needs broadcast or g-set".into());
    };
    let of_items = &values.carriers.of_items;
    let carriers = items.iter().flat_map(|item| of_items.get(*item));
    let carriers: BTreeSet<usize> = carriers.collect();
    if carriers.is_empty() && run.nodes.len() > 1 {
        return Err("no message with these values was recognised".into());
    }
    let mut flights = Flights {
        values: items.len(),
        start: values.operations[*first].begun.time,
        arrivals: vec![Vec::new(); run.nodes.len()],
        ..Flights::default()
    };
    let mut bringers = BTreeSet::new();
    for item in &items {
        for (node, (at, message)) in &values.way(*item).arrivals {
            flights.arrivals[*node].push(at.time);
            bringers.extend(*message);
        }
    }
    for times in &mut flights.arrivals {
        times.sort_unstable();
    }
    for index in carriers {
        let message = &run.messages[index];
        let Some((src, dest)) = message.link() else {
            continue;
        };
        let (ended, end) = match (&message.arrived, &message.dropped) {
            (Some(at), _) if bringers.contains(&index) => (at.time, End::New),
            (Some(at), _) => (at.time, End::Old),
            (None, Some((at, _))) => (at.time, End::Lost),
            (None, None) => continue,
        };
        flights.messages.push(Flight {
            src,
            dest,
            sent: message.sent.time,
            ended,
            end,
        });
    }
    Ok(flights)
}
