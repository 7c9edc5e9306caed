//! A service's commands and items, and their JSON encoding.

use super::{Service, State};
use crate::item::spelling::{Equality, read_exact, write_exact};
use crate::item::{Item, Route};
use crate::json::{self, Json};
use crate::message::Fields;
use crate::ordered::wire::{self, read_record, write_record};
use crate::ordered::{Origin, Packet, Record};

/// A service command with its origin. Two commands are equal if they come from the same request.
#[derive(Clone, Debug)]
pub struct Command<C> {
    /// Identifies the request.
    pub(crate) origin: Origin,
    /// The number of the node's oldest pending request when this one arrived.
    /// Earlier ones need no reply, and are no longer executed.
    pub(crate) first_waiting: u64,
    /// How the operation compares keys and values.
    pub(crate) equality: Equality,
    /// The client's operation.
    pub(crate) command: C,
}

impl<C> PartialEq for Command<C> {
    fn eq(&self, other: &Command<C>) -> bool {
        self.origin == other.origin
    }
}

impl<C> Eq for Command<C> {}

/// `{"origin":[3,17,5],"first":4,"command":{"type":"read","key":1}}`
///
/// An operation in a string compares values, unless it is marked with `"as_text":true`. Any other
/// compares text: either an old journal has it, or it has no second spelling.
impl<C: Item> Item for Command<C> {
    const WHAT: &'static str = "a command with its origin";

    fn write(&self, out: &mut Vec<u8>) {
        json::object(out, |out| {
            self.origin.write(out.field("origin"));
            out.count("first", self.first_waiting);

            let is_string = write_exact(out.field("command"), |out| self.command.write(out));
            if is_string && self.equality == Equality::Text {
                out.value("as_text", &Json::Bool(true));
            }
        });
    }

    fn read(json: &Json<'_>) -> Option<Command<C>> {
        let command = json.get("command")?;
        let equality = match (command, json.get("as_text")) {
            (Json::String(_), None) => Equality::Value,
            _ => Equality::Text,
        };

        Some(Command {
            origin: Origin::read(json.get("origin")?)?,
            first_waiting: Fields(json).count("first").ok()?,
            equality,
            command: read_exact(command, C::read)?,
        })
    }

    fn weight(&self) -> usize {
        COMMAND_OVERHEAD + self.command.weight()
    }
}

/// A command's maximum size in bytes without its keys and values: four numbers of up to 19 digits,
/// and the field names.
const COMMAND_OVERHEAD: usize = 192;

/// What a service's nodes send each other and store in their journals.
#[derive(Clone, Debug, PartialEq)]
pub enum ServiceItem<S: Service> {
    /// A packet to one node. `{"from":3,"to":0,...}`
    Packet(Box<Packet<State<S>>>),
    /// A change to this node's replicated log, for the journal. `{"record":{"commit":5}}`
    Record(Box<Record<State<S>>>),
}

impl<S: Service> From<Packet<State<S>>> for ServiceItem<S> {
    fn from(packet: Packet<State<S>>) -> ServiceItem<S> {
        ServiceItem::Packet(Box::new(packet))
    }
}

impl<S: Service> From<Record<State<S>>> for ServiceItem<S> {
    fn from(record: Record<State<S>>) -> ServiceItem<S> {
        ServiceItem::Record(Box::new(record))
    }
}

impl<S: Service> Item for ServiceItem<S> {
    const WHAT: &'static str = "a packet or a record";

    fn write(&self, out: &mut Vec<u8>) {
        json::object(out, |item| match self {
            ServiceItem::Packet(packet) => packet.write(item),
            ServiceItem::Record(record) => item.object("record", |out| write_record(record, out)),
        });
    }

    fn read(json: &Json<'_>) -> Option<ServiceItem<S>> {
        match json.get("record") {
            Some(record) => read_record(record).map(ServiceItem::from),
            None => wire::Packet::read(json).map(ServiceItem::from),
        }
    }

    fn route(&self) -> Route {
        match self {
            ServiceItem::Packet(packet) => packet.route(),
            ServiceItem::Record(_) => Route::Journal,
        }
    }

    fn is_direct(&self) -> bool {
        matches!(self, ServiceItem::Packet(packet) if packet.detour.is_some())
    }

    fn checks_route(&self) -> bool {
        matches!(self, ServiceItem::Packet(packet) if packet.checks_route)
    }

    fn weight(&self) -> usize {
        match self {
            ServiceItem::Packet(packet) => packet.weight(),
            // The journal tracks its own line lengths.
            ServiceItem::Record(_) => 0,
        }
    }
}
