mod json;

use std::collections::BTreeSet;
use std::error::Error;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};
use std::{io, thread};

use json::{Json, array, object, string};

fn send(me: &str, dest: &str, body: Json) {
    let message = object([("src", string(me)), ("dest", string(dest)), ("body", body)]);
    println!("{message}");
}

#[derive(Default)]
struct Neighbour {
    name: String,
    unacked: BTreeSet<Json>,
    due: Option<Instant>,
}

impl Neighbour {
    fn new(name: &Json) -> Neighbour {
        Neighbour {
            name: name.text().to_owned(),
            ..Neighbour::default()
        }
    }

    fn tell(&mut self, me: &str) {
        self.due = None;
        if !self.unacked.is_empty() {
            let body = object([("type", string("values")), ("values", array(&self.unacked))]);
            send(me, &self.name, body);
            self.due = Some(Instant::now() + Duration::from_millis(1000));
        }
    }
}

#[derive(Default)]
struct Node {
    me: String,
    values: BTreeSet<Json>,
    neighbours: Vec<Neighbour>,
}

impl Node {
    fn neighbour(&mut self, name: &str) -> &mut Neighbour {
        let found = self.neighbours.iter_mut().find(|each| each.name == name);
        found.expect("only neighbours send gossip")
    }

    fn add(&mut self, value: &Json, src: &str) {
        if !self.values.insert(value.clone()) {
            return;
        }
        for neighbour in &mut self.neighbours {
            if neighbour.name != src {
                neighbour.unacked.insert(value.clone());
                neighbour.tell(&self.me);
            }
        }
    }

    fn handle(&mut self, message: &Json) {
        let (src, body) = (message["src"].text(), &message["body"]);
        let kind = body["type"].text();
        match kind {
            "init" => self.me = body["node_id"].text().to_owned(),
            "topology" => {
                let names = body["topology"][&self.me].items();
                self.neighbours = names.iter().map(Neighbour::new).collect();
            }
            "broadcast" => self.add(&body["message"], src),
            "values" => {
                let mut new = body["values"].items().to_vec();
                new.retain(|value| !self.values.contains(value));
                for value in &new {
                    self.add(value, src);
                }
                if !new.is_empty() {
                    let ack = object([("type", string("ack")), ("values", array(&new))]);
                    send(&self.me, src, ack);
                }
            }
            "ack" => {
                for value in body["values"].items() {
                    self.neighbour(src).unacked.remove(value);
                }
            }
            _ => {}
        }

        // Only clients number their messages.
        if body["msg_id"] == Json::Null {
            return;
        }
        let mut reply = vec![
            ("type", string(&format!("{kind}_ok"))),
            ("in_reply_to", body["msg_id"].clone()),
        ];
        if kind == "read" {
            reply.push(("messages", array(&self.values)));
        }
        send(&self.me, src, object(reply));
    }

    fn tell_those_due(&mut self) {
        for neighbour in &mut self.neighbours {
            if neighbour.due.is_some_and(|due| due <= Instant::now()) {
                neighbour.tell(&self.me);
            }
        }
    }

    /// How long the node may sleep: until the earliest `due`, or else forever.
    fn timeout(&self) -> Duration {
        match self.neighbours.iter().filter_map(|each| each.due).min() {
            Some(due) => due.saturating_duration_since(Instant::now()),
            None => Duration::MAX,
        }
    }
}

fn main() -> Result<(), Box<dyn Error>> {
    let (sender, lines) = mpsc::channel();
    thread::spawn(move || io::stdin().lines().try_for_each(|line| sender.send(line)));

    let mut node = Node::default();
    loop {
        node.tell_those_due();
        match lines.recv_timeout(node.timeout()) {
            Ok(line) => node.handle(&json::parse(&line?)?),
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => return Ok(()),
        }
    }
}
