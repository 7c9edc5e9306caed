mod json;

use std::collections::BTreeSet;
use std::error::Error;
use std::io;

use json::{Json, array, object, string};

fn send(me: &str, dest: &str, body: Json) {
    let message = object([("src", string(me)), ("dest", string(dest)), ("body", body)]);
    println!("{message}");
}

struct Neighbour {
    name: String,
}

impl Neighbour {
    fn new(name: &Json) -> Neighbour {
        let name = name.text().to_owned();
        Neighbour { name }
    }
}

#[derive(Default)]
struct Node {
    me: String,
    values: BTreeSet<Json>,
    neighbours: Vec<Neighbour>,
}

impl Node {
    fn add(&mut self, value: &Json, src: &str) {
        if !self.values.insert(value.clone()) {
            return;
        }
        for neighbour in &mut self.neighbours {
            if neighbour.name != src {
                let gossip = object([("type", string("broadcast")), ("message", value.clone())]);
                send(&self.me, &neighbour.name, gossip);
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
