//! Test helpers that run a load without the engine.

use hubcast::json::{Json, Object};
use hubcast::time::Instant;

use super::*;
use crate::support::rng::Rng;

/// The number of operations before the final ones.
const OPERATIONS: usize = 1000;

impl Mark {
    /// Creates a mark at `millis`. Only suitable for histories with distinct timestamps.
    pub fn at(millis: u64) -> Mark {
        Mark {
            index: millis,
            time: Instant::from_millis(millis),
        }
    }
}

/// Encodes a JSON body with the given type and fields.
pub fn encode_body(kind: &'static str, fields: impl FnOnce(&mut Object<'_>)) -> Vec<u8> {
    let mut out = Vec::new();
    hubcast::json::object(&mut out, |body| {
        body.word("type", kind);
        fields(body);
    });
    out
}

/// Marks an operation as executed by client 0 at n0, from 1 to 2 ms.
pub fn executed(operation: Operation) -> Operation {
    Operation {
        node: "n0".into(),
        begun: Mark::at(1),
        ended: Mark::at(2),
        ..operation
    }
}

/// Runs `load` against three nodes that reply instantly, and returns the problems. `reply` maps a
/// node's index and a request body to the response.
pub fn problems(
    load: &mut dyn Load,
    mut reply: impl FnMut(usize, &Json<'_>) -> Vec<u8>,
) -> Vec<String> {
    const CLIENTS: usize = 3;
    let mut rng = Rng::new(1, "clients");
    let mut marks = 0;
    let mut mark = || {
        marks += 1;
        Mark::at(marks)
    };
    let mut execute = |load: &mut dyn Load, client, begun, mut operation: Operation, is_final| {
        if let Some(end) = operation.local_end {
            if end == LocalEnd::Crash {
                load.handle_replacement(client);
            }
            return;
        }
        operation = Operation {
            client,
            node: format!("n{client}"),
            is_final,
            begun,
            // No other operation begins or ends in between.
            ended: begun,
            ..operation
        };
        load.handle_begin(&operation);
        let mut send = |kind: &'static str, sent: &Operation| {
            let request = encode_body(kind, |body| {
                sent.fields
                    .iter()
                    .for_each(|(name, value)| body.value(name, value));
            });
            reply(client, &Json::parse(&request).unwrap())
        };
        let reply = send(operation.kind.name(), &operation);
        let reply = Json::parse(&reply).unwrap();
        if let Some(follow_up) = load.next_request(&operation, &reply) {
            send(follow_up.kind.name(), &follow_up);
        }
        load.handle_ok(&operation, &reply).unwrap();
    };
    for index in 0..OPERATIONS {
        let client = index % CLIENTS;
        let operation = load.next_operation(client, &mut rng);
        execute(load, client, mark(), operation, false);
    }
    for client in 0..CLIENTS {
        let mut count = 0;
        while let Some(operation) = load.final_operation(client, count) {
            execute(load, client, mark(), operation, true);
            count += 1;
        }
    }
    for client in 0..CLIENTS {
        if let Some(operation) = load.extra_request() {
            execute(load, client, mark(), operation, true);
        }
    }
    load.verdict().problems.all()
}
