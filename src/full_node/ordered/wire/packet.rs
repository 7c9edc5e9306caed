//! JSON encoding of packets.
//!
//! A packet is one flat object. It has no type field: each kind of letter is recognised by a field
//! that only it has.

use super::log::{read_message, read_nodes, read_part, write_message, write_nodes, write_part};
use super::{Detour, Letter, Packet};
use crate::cluster::Roll;
use crate::consensus::Memory;
use crate::item::verbatim::Verbatim;
use crate::item::{Digest, Item, Ranges, read_numbers, write_numbers};
use crate::json::{Json, Object};
use crate::message::Fields;
use crate::ordered::Origin;
use crate::time::Instant;

impl<C: Item, S: Item> Packet<C, S> {
    /// Writes the packet as object fields.
    pub(crate) fn write(&self, out: &mut Object<'_>) {
        out.count("from", self.from);
        out.count("to", self.to);
        out.count("epoch", self.epoch);
        out.count("number", self.number);
        if self.checks_route {
            out.value("check", &Json::Bool(true));
        }

        if let Some(detour) = &self.detour {
            out.count("next", detour.next);
            write_nodes(&detour.relays, out.field("via"));
            if detour.is_flood {
                out.value("flood", &Json::Bool(true));
            }
        }

        self.letter.write(out);
    }

    /// Reads a packet. Returns `None` if it is malformed.
    pub(crate) fn read(json: &Json<'_>) -> Option<Packet<C, S>> {
        let fields = Fields(json);
        let letter = Letter::read(json)?;
        let detour = match json.get("next") {
            None => None,
            Some(next) => Some(Detour {
                next: next.as_count()? as usize,
                relays: read_nodes(json.get("via")?)?,
                is_flood: fields.flag("flood").ok()?,
            }),
        };

        Some(Packet {
            from: fields.count("from").ok()? as usize,
            to: fields.count("to").ok()? as usize,
            epoch: fields.count("epoch").ok()?,
            number: fields.count("number").ok()?,
            checks_route: fields.flag("check").ok()?,
            detour,
            letter,
        })
    }
}

impl<C: Item, S: Item> Letter<C, S> {
    /// Writes the letter as fields of its packet's object.
    fn write(&self, out: &mut Object<'_>) {
        match self {
            // Joining and catching up.
            Letter::Greeting(roll) => write_numbers(roll, out.field("roll")),
            Letter::Founders(roll) => write_numbers(roll, out.field("founders")),
            Letter::Absent(voters) => write_nodes(voters, out.field("absent")),
            Letter::Check(memory) => {
                out.value("hello", &Json::Bool(true));
                write_memory(memory, out);
            }
            Letter::Verified => out.value("complete", &Json::Bool(true)),
            Letter::Stale(memory) => {
                out.value("complete", &Json::Bool(false));
                write_memory(memory, out);
            }
            Letter::Admit(incarnation) => out.count("admit", *incarnation),
            Letter::Gaps(fingerprint) => out.count("gaps", *fingerprint),

            // Commands, their results, and the log that orders them.
            Letter::Propose(command) => command.write(out.field("propose")),
            Letter::Reply {
                origin,
                reply,
                leader,
            } => {
                origin.write(out.field("answers"));
                out.count("leader", *leader);
                out.field("reply")
                    .extend_from_slice(reply.text().as_bytes());
            }
            Letter::Log(message) => write_message(message, out),

            // Transfers of long messages.
            Letter::Part {
                transfer,
                index,
                part,
            } => {
                out.count("transfer", *transfer);
                out.count("index", *index);
                write_part(part, out);
            }
            Letter::End {
                transfer,
                round,
                parts,
                message,
            } => {
                out.count("transfer", *transfer);
                out.count("round", *round);
                out.count("parts", *parts);
                write_message(message, out);
            }
            Letter::Receipt {
                epoch,
                transfer,
                round,
                have,
            } => {
                write_numbers(&[*epoch, *transfer, *round], out.field("receipt"));
                have.write(out.field("have"));
            }

            // The search for a route.
            Letter::Ping(sent_at) => out.count("ping", sent_at.as_micros()),
            Letter::Pong {
                sent_at,
                relays,
                is_busy,
            } => {
                out.count("pong", sent_at.as_micros());
                write_nodes(relays, out.field("came_via"));
                if *is_busy {
                    out.value("busy", &Json::Bool(true));
                }
            }
            Letter::WayBack(relays) => write_nodes(relays, out.field("way_back")),
        }
    }

    /// Reads the letter from its packet's object. One with no other kind's field is a log message.
    fn read(json: &Json<'_>) -> Option<Letter<C, S>> {
        let fields = Fields(json);
        let letter = if let Some(roll) = json.get("roll") {
            Letter::Greeting(read_roll(roll)?)
        } else if let Some(roll) = json.get("founders") {
            Letter::Founders(read_roll(roll)?)
        } else if let Some(voters) = json.get("absent") {
            Letter::Absent(read_nodes(voters)?)
        } else if json.get("hello").is_some() {
            Letter::Check(read_memory(json)?)
        } else if json.get("complete") == Some(&Json::Bool(true)) {
            Letter::Verified
        } else if json.get("complete").is_some() {
            Letter::Stale(read_memory(json)?)
        } else if let Some(incarnation) = json.get("admit") {
            Letter::Admit(incarnation.as_count()?)
        } else if let Some(fingerprint) = json.get("gaps") {
            Letter::Gaps(fingerprint.as_count()?)
        } else if let Some(command) = json.get("propose") {
            Letter::Propose(C::read(command)?)
        } else if let Some(origin) = json.get("answers") {
            Letter::Reply {
                origin: Origin::read(origin)?,
                reply: Verbatim::from_json(json.get("reply")?),
                leader: fields.count("leader").ok()? as usize,
            }
        } else if let Some(receipt) = json.get("receipt") {
            let [epoch, transfer, round] = read_numbers(receipt)?;
            let have = Ranges::read(json.get("have")?)?;
            Letter::Receipt {
                epoch,
                transfer,
                round,
                have,
            }
        } else if let Some(time) = json.get("ping") {
            Letter::Ping(Instant::from_micros(time.as_count()?))
        } else if let Some(time) = json.get("pong") {
            Letter::Pong {
                sent_at: Instant::from_micros(time.as_count()?),
                relays: read_nodes(json.get("came_via")?)?,
                is_busy: fields.flag("busy").ok()?,
            }
        } else if let Some(relays) = json.get("way_back") {
            Letter::WayBack(read_nodes(relays)?)
        } else if json.get("index").is_some() {
            Letter::Part {
                transfer: fields.count("transfer").ok()?,
                index: fields.count("index").ok()?,
                part: read_part(json)?,
            }
        } else if json.get("parts").is_some() {
            Letter::End {
                transfer: fields.count("transfer").ok()?,
                round: fields.count("round").ok()?,
                parts: fields.count("parts").ok()?,
                message: read_message(json)?,
            }
        } else {
            Letter::Log(read_message(json)?)
        };
        Some(letter)
    }
}

fn read_roll(json: &Json<'_>) -> Option<Roll> {
    json.as_array()?.iter().map(Json::as_count).collect()
}

fn write_memory(memory: &Memory, out: &mut Object<'_>) {
    let numbers = [memory.log_term, memory.end, memory.commit];
    write_numbers(&numbers, out.field("log"));
    if let Some(last) = memory.last {
        out.count("last", last);
    }
}

fn read_memory(json: &Json<'_>) -> Option<Memory> {
    let [log_term, end, commit] = read_numbers(json.get("log")?)?;
    Some(Memory {
        log_term,
        end,
        commit,
        last: Fields(json).optional("last", Fields::count).ok()?,
    })
}
