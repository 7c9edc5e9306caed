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
struct Node {
    me: String,
    values: BTreeSet<Json>,
}

impl Node {
    fn handle(&mut self, message: &Json) {
        let (src, body) = (message["src"].text(), &message["body"]);
        let kind = body["type"].text();
        match kind {
            "init" => self.me = body["node_id"].text().to_owned(),
            "broadcast" => {
                self.values.insert(body["message"].clone());
            }
            _ => {}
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
