mod json;

use std::collections::BTreeSet;
use std::error::Error;
use std::io;

use json::{Json, array, object, string};

fn send(me: &str, dest: &str, body: Json) {
    let message = object([("src", string(me)), ("dest", string(dest)), ("body", body)]);
    println!("{message}");
}

#[derive(Default)]
struct Neighbour {
    name: String,
    unacked: BTreeSet<Json>,
}

impl Neighbour {
    fn new(name: &Json) -> Neighbour {
        Neighbour {
            name: name.text().to_owned(),
            ..Neighbour::default()
        }
    }

    fn tell(&self, me: &str) {
        let body = object([("type", string("values")), ("values", array(&self.unacked))]);
        send(me, &self.name, body);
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
                for value in body["values"].items() {
                    self.add(value, src);
                }
                let ack = object([("type", string("ack")), ("values", body["values"].clone())]);
                send(&self.me, src, ack);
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
}

fn main() -> Result<(), Box<dyn Error>> {
    let mut node = Node::default();
    for line in io::stdin().lines() {
        node.handle(&json::parse(&line?)?);
    }
    Ok(())
}
