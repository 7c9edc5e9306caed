//! Nodes that keep their state in Maelstrom's key-value services, as published solutions of
//! challenges 4 and 5b do, and chapter 5 of Maelstrom's guide.

mod counter;
mod log;
mod transactions;

use std::cell::RefCell;
use std::collections::VecDeque;
use std::future::poll_fn;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use hubcast::json::Json;
use hubcast::time::Instant;

use crate::nodes::sans_io;

/// The time without input after which a node reads its state again. `seq-kv` may answer with an old
/// state each time. With 20 reads per second, the newest one comes soon.
const REFRESH_AFTER: Duration = Duration::from_millis(50);

/// The part of a node that depends on the workload.
trait Solution: 'static {
    /// Handles a client's request. Returns the fields of the reply's body except `in_reply_to`, or
    /// `None` if the node does not support the request.
    async fn answer(&mut self, node: &mut Node, request: &Json<'static>) -> Option<String>;

    /// Reads the state again while no requests arrive.
    async fn refresh(&mut self, _node: &mut Node) {}
}

/// The input and the output of a node, and its clock.
#[derive(Default)]
struct Pipes {
    now: Instant,
    /// Messages that the node has not received yet.
    input: VecDeque<Json<'static>>,
    output: Vec<u8>,
    /// Until when the node waits for a message; `None`: for any time.
    waits_until: Option<Instant>,
}

/// A node that handles one request after another.
struct Node {
    pipes: Rc<RefCell<Pipes>>,
    name: String,
    /// The names of all nodes.
    nodes: Vec<String>,
    /// Requests that arrived while the node waited for a service.
    waiting: VecDeque<Json<'static>>,
    /// The last `msg_id` of the node's own requests.
    last_id: i64,
}

/// A program that waits for its messages, as a node without I/O. Each line continues the program
/// until it waits again.
struct Program {
    pipes: Rc<RefCell<Pipes>>,
    code: Pin<Box<dyn Future<Output = ()>>>,
}

/// Returns a node with this solution.
fn start(solution: impl Solution) -> Box<dyn sans_io::Node> {
    let pipes = Rc::<RefCell<Pipes>>::default();
    let node = Node {
        pipes: Rc::clone(&pipes),
        name: String::new(),
        nodes: Vec::new(),
        waiting: VecDeque::new(),
        last_id: 0,
    };
    let code = Box::pin(node.run(solution));
    Box::new(Program { pipes, code })
}

impl sans_io::Node for Program {
    fn handle_line(&mut self, _now: Instant, line: &[u8], _out: &mut Vec<u8>) {
        let message = Json::parse(line).expect("a message").to_static();
        self.pipes.borrow_mut().input.push_back(message);
    }

    fn end_turn(&mut self, now: Instant, out: &mut Vec<u8>) {
        self.pipes.borrow_mut().now = now;
        let is_waiting = (self.code.as_mut()).poll(&mut Context::from_waker(Waker::noop()));
        assert!(is_waiting.is_pending(), "a node runs for ever");
        out.append(&mut self.pipes.borrow_mut().output);
    }

    fn poll_timeout(&self) -> Option<Instant> {
        self.pipes.borrow().waits_until
    }
}

/// Returns a field of a message's body, or null.
fn field<'a>(message: &'a Json<'static>, name: &str) -> &'a Json<'static> {
    let body = message.get("body").expect("a body");
    body.get(name).unwrap_or(&Json::Null)
}

fn text(json: &Json<'_>) -> String {
    json.as_str().unwrap_or_default().to_owned()
}

fn int(json: &Json<'_>) -> i64 {
    json.as_int().unwrap_or(0)
}

impl Node {
    async fn run(mut self, mut solution: impl Solution) {
        loop {
            let request = match self.waiting.pop_front() {
                Some(request) => Some(request),
                None => self.receive_within(REFRESH_AFTER).await,
            };
            match request {
                Some(request) => self.handle_request(&mut solution, &request).await,
                None => solution.refresh(&mut self).await,
            }
        }
    }

    /// Waits for the next message until this time, or for any time.
    async fn receive_until(&self, end: Option<Instant>) -> Option<Json<'static>> {
        poll_fn(|_| {
            let pipes = &mut *self.pipes.borrow_mut();
            pipes.waits_until = end;
            match pipes.input.pop_front() {
                None if end.is_none_or(|end| pipes.now < end) => Poll::Pending,
                message => Poll::Ready(message),
            }
        })
        .await
    }

    /// Waits for the next message.
    async fn receive(&self) -> Json<'static> {
        let message = self.receive_until(None).await;
        message.expect("the node waits until there is one")
    }

    /// Waits for the next message. Returns `None` if there is none within this time.
    async fn receive_within(&self, time: Duration) -> Option<Json<'static>> {
        let now = self.pipes.borrow().now;
        self.receive_until(Some(now + time)).await
    }

    /// Sends a message. `fields` are the members of its body.
    fn send(&self, dest: &str, fields: &str) {
        let name = &self.name;
        let line = format!(r#"{{"src":"{name}","dest":"{dest}","body":{{{fields}}}}}"#);
        let output = &mut self.pipes.borrow_mut().output;
        output.extend_from_slice(line.as_bytes());
        output.push(b'\n');
    }

    async fn handle_request(&mut self, solution: &mut impl Solution, request: &Json<'static>) {
        let reply = match field(request, "type").as_str() {
            Some("init") => {
                self.name = text(field(request, "node_id"));
                let nodes = field(request, "node_ids").as_array().unwrap_or(&[]);
                self.nodes = nodes.iter().map(text).collect();
                Some(r#""type":"init_ok""#.into())
            }
            _ => solution.answer(self, request).await,
        };
        if let Some(fields) = reply {
            let client = text(request.get("src").expect("a client"));
            let id = field(request, "msg_id");
            self.send(&client, &format!(r#"{fields},"in_reply_to":{id}"#));
        }
    }

    /// Sends requests to a service, all at once. Returns the replies in the same order.
    async fn request(&mut self, service: &str, requests: &[String]) -> Vec<Json<'static>> {
        let first = self.last_id + 1;
        for fields in requests {
            self.last_id += 1;
            self.send(service, &format!(r#"{fields},"msg_id":{}"#, self.last_id));
        }
        let mut replies: Vec<Json<'static>> = vec![Json::Null; requests.len()];
        let mut missing = requests.len();
        while missing > 0 {
            let message = self.receive().await;
            match field(&message, "in_reply_to").as_int() {
                Some(id) => {
                    replies[(id - first) as usize] = message;
                    missing -= 1;
                }
                None => self.waiting.push_back(message),
            }
        }
        replies
    }

    /// Returns the values of these keys, or null for a key without a value.
    async fn read(&mut self, service: &str, keys: &[String]) -> Vec<Json<'static>> {
        let requests = keys
            .iter()
            .map(|key| format!(r#""type":"read","key":"{key}""#));
        let replies = self.request(service, &requests.collect::<Vec<_>>()).await;
        let values = replies.iter().map(|reply| field(reply, "value").clone());
        values.collect()
    }

    async fn write(&mut self, service: &str, key: &str, value: &Json<'_>) {
        let write = format!(r#""type":"write","key":"{key}","value":{value}"#);
        self.request(service, &[write]).await;
    }

    /// Replaces the value `from` by `to`. Returns whether it was still `from`.
    async fn compare_and_set(
        &mut self,
        service: &str,
        key: &str,
        from: &Json<'_>,
        to: &Json<'_>,
    ) -> bool {
        let cas = format!(
            r#""type":"cas","key":"{key}","from":{from},"to":{to},"create_if_not_exists":true"#
        );
        let reply = self.request(service, &[cas]).await.remove(0);
        match field(&reply, "code").as_int() {
            None => true,
            Some(22) => false,
            Some(code) => panic!("{service} answered the error {code}"),
        }
    }

    /// Changes a value, and tries again if another node has changed it meanwhile. Returns the value
    /// before the change.
    async fn update(
        &mut self,
        service: &str,
        key: &str,
        change: impl Fn(&Json<'static>) -> Json<'static>,
    ) -> Json<'static> {
        loop {
            let before = self.read(service, &[key.to_owned()]).await.remove(0);
            let after = change(&before);
            if self.compare_and_set(service, key, &before, &after).await {
                return before;
            }
        }
    }
}
