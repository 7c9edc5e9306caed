//! The names that nodes see in the `src` of a client's request.
//!
//! Maelstrom opens a new client for each `init`, for each `topology`, and after most operations
//! whose outcome is unknown. Each has a name of its own and counts from `msg_id` 1, so a node must
//! take both from the request that it replies to.
//!
//! Here a [client](super::clients) lasts for the whole run, because the checkers follow it, and only
//! its address changes. Client 3 starts as `c3`. The observer's addresses come after the clients',
//! and all others are numbered as they are opened.

use std::fmt;

use crate::recording::event::client_number;

/// A client's name on the wire: the number after its `c`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Address(pub usize);

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "c{}", self.0)
    }
}

/// Identifies a request within a run. A reply names it with `dest` and `in_reply_to`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RequestId {
    pub address: Address,
    pub msg_id: i64,
}

/// What is sent from an address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    Init {
        client: usize,
    },
    Topology {
        client: usize,
    },
    Operations {
        client: usize,
    },
    /// The observer's reads.
    Observer {
        node: usize,
    },
    /// The `init` after a restart, or in a story the `topology` that follows it.
    Restart {
        node: usize,
        incarnation: i64,
    },
    /// A [probe](super::probe) after the run.
    Probe,
}

impl Purpose {
    /// The client that waits for the replies. `None` for the testbed's own requests.
    pub fn client(self) -> Option<usize> {
        match self {
            Purpose::Init { client }
            | Purpose::Topology { client }
            | Purpose::Operations { client } => Some(client),
            Purpose::Observer { .. } | Purpose::Restart { .. } | Purpose::Probe => None,
        }
    }
}

#[derive(Debug)]
struct Entry {
    purpose: Purpose,
    last_msg_id: i64,
    /// Whether it sent `init` and has its reply, at which point Maelstrom closes it.
    has_init_ok: bool,
}

/// Every address that the run has opened.
#[derive(Debug, Default)]
pub struct Addresses(Vec<Entry>);

impl Addresses {
    /// Allocates an unused address.
    pub fn open(&mut self, purpose: Purpose) -> Address {
        self.0.push(Entry {
            purpose,
            last_msg_id: 0,
            has_init_ok: false,
        });
        Address(self.0.len() - 1)
    }

    /// Allocates an unused address, and numbers its first request.
    pub fn first_request(&mut self, purpose: Purpose) -> RequestId {
        let address = self.open(purpose);
        self.next_request(address)
    }

    /// Numbers the next request from this address.
    pub fn next_request(&mut self, address: Address) -> RequestId {
        let entry = &mut self.0[address.0];
        entry.last_msg_id += 1;
        RequestId {
            address,
            msg_id: entry.last_msg_id,
        }
    }

    /// The last request from this address. Its `msg_id` is 0 if there was none.
    pub fn last_request(&self, address: Address) -> RequestId {
        let msg_id = self.0[address.0].last_msg_id;
        RequestId { address, msg_id }
    }

    pub fn has_sent(&self, id: RequestId) -> bool {
        (1..=self.last_request(id.address).msg_id).contains(&id.msg_id)
    }

    pub fn note_init_ok(&mut self, address: Address) {
        self.0[address.0].has_init_ok = true;
    }

    pub fn has_init_ok(&self, address: Address) -> bool {
        self.0[address.0].has_init_ok
    }

    pub fn find(&self, name: &str) -> Option<Address> {
        let number = client_number(name)?;
        (number < self.0.len()).then_some(Address(number))
    }

    pub fn purpose(&self, address: Address) -> Purpose {
        self.0[address.0].purpose
    }

    /// Names an address in a sentence, such as "c2 (the client that sent init)".
    pub fn describe(&self, address: Address) -> String {
        match self.purpose(address) {
            Purpose::Init { .. } => format!("{address} (the client that sent init)"),
            Purpose::Restart { .. } => format!("{address} (the client that restarted it)"),
            Purpose::Topology { .. } => format!("{address} (the client that sent topology)"),
            _ => address.to_string(),
        }
    }
}
