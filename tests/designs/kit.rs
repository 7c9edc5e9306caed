//! What every design shares: the poll loop, calls, timers and locks.
//!
//! Each incoming message is an `async` task on one thread, so a handler can wait for a service and
//! reply afterwards. No borrow of [`Node::state`] may be held across an `await`.
#![allow(dead_code, reason = "no node uses all of the kit")]

#[path = "../../src/star/json.rs"]
pub mod json;
#[path = "../../src/star/link.rs"]
pub mod link;
#[path = "../../src/star/message.rs"]
pub mod message;
#[path = "../../src/star/restart.rs"]
pub mod restart;
#[path = "../../src/star/stdio.rs"]
pub mod stdio;
#[path = "values.rs"]
mod values;

use std::cell::{Cell, RefCell, RefMut};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::future::poll_fn;
use std::hash::{BuildHasher, RandomState};
use std::io::{self, Write};
use std::pin::Pin;
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};

pub use json::Json;
pub use values::{body, object};

/// The fields of a reply, or an error code.
pub type Reply = Result<Json, i64>;

pub const TIMEOUT: i64 = 0;
pub const NOT_SUPPORTED: i64 = 10;
pub const UNAVAILABLE: i64 = 11;
pub const MISSING: i64 = 20;
pub const MISMATCH: i64 = 22;
pub const CONFLICT: i64 = 30;

/// How long a call waits for its reply.
const CALL_TIME: Duration = Duration::from_secs(2);

/// How long a request keeps retrying. Its client waits for 5 s.
const PATIENCE: Duration = Duration::from_secs(3);

type TaskId = usize;
type Task = Pin<Box<dyn Future<Output = ()>>>;

/// A message that is not a reply.
pub struct Request {
    pub src: String,
    pub body: Json,
    arrived: Instant,
}

impl Request {
    pub fn kind(&self) -> &str {
        self.body["type"].text()
    }

    /// Whether another attempt is worth making.
    pub fn has_time(&self) -> bool {
        self.arrived.elapsed() < PATIENCE
    }
}

/// A node that has had its `init`, with the state `S` of its design.
#[derive(Default)]
pub struct Node<S> {
    /// The environment variable `DESIGN`.
    pub design: String,
    pub id: String,
    pub nodes: Vec<String>,
    /// Lines that are not written yet.
    pub out: RefCell<Vec<u8>>,
    state: RefCell<S>,
    count: Cell<usize>,
    tasks: RefCell<BTreeMap<TaskId, Task>>,
    current: Cell<TaskId>,
    ready: RefCell<VecDeque<TaskId>>,
    /// When to wake which task, and a number that tells one task's timers apart.
    timers: RefCell<BTreeSet<(Instant, TaskId, usize)>>,
    /// By `msg_id`: who waits, and the reply once it has come.
    calls: RefCell<BTreeMap<usize, (TaskId, Option<Reply>)>>,
    /// By name: the holder, and then those who wait.
    locks: RefCell<BTreeMap<String, VecDeque<TaskId>>>,
}

/// A random number below `limit`.
pub fn random(limit: usize) -> usize {
    RandomState::new().hash_one(()) as usize % limit
}

/// Runs futures side by side, within one task, and returns their results in order.
pub async fn all<F: Future>(futures: impl IntoIterator<Item = F>) -> Vec<F::Output> {
    let mut slots = Vec::from_iter(futures.into_iter().map(|it| (Box::pin(it), None)));
    poll_fn(|context| {
        for (future, result) in slots.iter_mut().filter(|it| it.1.is_none()) {
            if let Poll::Ready(output) = future.as_mut().poll(context) {
                *result = Some(output);
            }
        }
        match slots.iter().all(|it| it.1.is_some()) {
            true => Poll::Ready(()),
            false => Poll::Pending,
        }
    })
    .await;
    slots.into_iter().filter_map(|it| it.1).collect()
}

/// Like [`all`], but returns the first error once all have ended.
pub async fn try_all<T>(
    futures: impl IntoIterator<Item: Future<Output = Result<T, i64>>>,
) -> Result<Vec<T>, i64> {
    all(futures).await.into_iter().collect()
}

impl<S> Node<S> {
    pub fn state(&self) -> RefMut<'_, S> {
        self.state.borrow_mut()
    }

    pub fn is(&self, design: &str) -> bool {
        self.design == design
    }

    pub fn leader(&self) -> &str {
        &self.nodes[0]
    }

    pub fn peers(&self) -> impl Iterator<Item = &String> {
        self.nodes.iter().filter(|it| **it != self.id)
    }

    /// A number that this process has not used before.
    pub fn next(&self) -> usize {
        self.count.update(|count| count + 1);
        self.count.get()
    }

    /// A string that no life of any node has used before.
    pub fn unique(&self) -> String {
        format!("{}-{}", self.id, self.next())
    }

    pub fn spawn(&self, task: impl Future<Output = ()> + 'static) {
        let id = self.next();
        self.tasks.borrow_mut().insert(id, Box::pin(task));
        self.ready.borrow_mut().push_back(id);
    }

    /// Waits until `take` gives something, but not beyond `deadline`.
    async fn wait<T>(&self, deadline: Instant, mut take: impl FnMut() -> Option<T>) -> Option<T> {
        let timer = (deadline, self.current.get(), self.next());
        self.timers.borrow_mut().insert(timer);
        let poll = |_: &mut Context<'_>| match take() {
            None if Instant::now() < deadline => Poll::Pending,
            taken => Poll::Ready(taken),
        };
        let taken = poll_fn(poll).await;
        self.timers.borrow_mut().remove(&timer);
        taken
    }

    pub async fn sleep_until(&self, time: Instant) {
        self.wait(time, || None::<()>).await;
    }

    pub async fn sleep(&self, millis: usize) {
        let time = Duration::from_millis(millis as u64);
        self.sleep_until(Instant::now() + time).await;
    }

    /// Runs `work` once this node's earlier tasks have left the lock `name`.
    pub async fn locked<T>(&self, name: &str, work: impl Future<Output = T>) -> T {
        let task = self.current.get();
        let queue = || {
            RefMut::map(self.locks.borrow_mut(), |it| {
                it.entry(name.into()).or_default()
            })
        };
        queue().push_back(task);
        poll_fn(|_| match queue()[0] == task {
            true => Poll::Ready(()),
            false => Poll::Pending,
        })
        .await;

        let result = work.await;
        queue().pop_front();
        self.ready.borrow_mut().extend(queue().front());
        result
    }

    /// Sends a message that needs no reply.
    pub fn send(&self, dest: &str, body: Json) {
        let envelope = object().with("src", &self.id).with("dest", dest);
        let _ = writeln!(self.out.borrow_mut(), "{}", envelope.with("body", body));
    }

    /// Tells the standbys of an operation, as a primary does. Nothing here ever promotes one.
    pub fn back_up(&self, operation: &Json) {
        for peer in self.peers() {
            self.send(peer, body("backup").with("operation", operation));
        }
    }

    fn begin_call(&self, dest: &str, body: Json) -> usize {
        let id = self.next();
        self.send(dest, body.with("msg_id", id));
        self.calls
            .borrow_mut()
            .insert(id, (self.current.get(), None));
        id
    }

    /// Sends a request at once, so that several can be in flight before the first is awaited.
    pub fn call(&self, dest: &str, body: Json) -> impl Future<Output = Reply> + use<'_, S> {
        let (id, deadline) = (self.begin_call(dest, body), Instant::now() + CALL_TIME);
        async move {
            let take = || self.calls.borrow_mut().get_mut(&id)?.1.take();
            let reply = self.wait(deadline, take).await;
            self.calls.borrow_mut().remove(&id);
            reply.unwrap_or(Err(TIMEOUT))
        }
    }

    /// Asks every node, this one too, and returns the replies of the first majority.
    pub async fn call_majority(&self, body: Json) -> Option<Vec<Reply>> {
        let ids = Vec::from_iter(
            self.nodes
                .iter()
                .map(|it| self.begin_call(it, body.clone())),
        );
        let take = || {
            let calls = self.calls.borrow();
            let replies = Vec::from_iter(ids.iter().filter_map(|id| calls[id].1.clone()));
            (replies.len() > ids.len() / 2).then_some(replies)
        };
        let replies = self.wait(Instant::now() + CALL_TIME, take).await;
        self.calls.borrow_mut().retain(|id, _| !ids.contains(id));
        replies
    }

    /// Repeats a request until it has been acknowledged.
    pub async fn deliver(&self, dest: &str, body: Json) {
        while self.call(dest, body.clone()).await.is_err() {}
    }

    /// Reads a key of a service, at once like [`Node::call`]. A missing key is null.
    pub fn read(&self, store: &str, key: &str) -> impl Future<Output = Reply> + use<'_, S> {
        let call = self.call(store, body("read").with("key", key));
        async move {
            match call.await {
                Err(MISSING) => Ok(Json::Null),
                reply => Ok(reply?["value"].clone()),
            }
        }
    }

    pub async fn write(&self, store: &str, key: &str, value: impl Into<Json>) -> Reply {
        let request = body("write").with("key", key).with("value", value);
        self.call(store, request).await
    }

    /// Sets a key that is missing or holds `from`. Returns whether it did.
    pub async fn cas(&self, store: &str, key: &str, from: &Json, to: &Json) -> Result<bool, i64> {
        let request = body("cas")
            .with("key", key)
            .with("from", from)
            .with("to", to);
        let request = request.with("create_if_not_exists", Json::Bool(true));
        match self.call(store, request).await {
            Err(MISMATCH) => Ok(false),
            reply => reply.map(|_| true),
        }
    }

    /// Replaces a key's value by `change` of it, retrying after a lost race. Returns the new value.
    pub async fn update(
        &self,
        request: &Request,
        (store, key): (&str, &str),
        change: impl Fn(&Json) -> Json,
    ) -> Reply {
        while request.has_time() {
            let old = self.read(store, key).await?;
            let new = change(&old);
            if self.cas(store, key, &old, &new).await? {
                return Ok(new);
            }
            self.sleep(random(20)).await;
        }
        Err(UNAVAILABLE)
    }

    fn reply(&self, dest: &str, request: &Json, reply: Reply) {
        if request["msg_id"] != Json::Null {
            let fields = match reply {
                Ok(fields) => fields.with("type", format!("{}_ok", request["type"].text())),
                Err(code) => body("error").with("code", code),
            };
            self.send(dest, fields.with("in_reply_to", &request["msg_id"]));
        }
    }

    /// Hands a reply to its caller, unless that has given up.
    fn accept_reply(&self, reply: &Json) {
        let id = reply["in_reply_to"].int() as usize;
        if let Some((task, slot @ None)) = self.calls.borrow_mut().get_mut(&id) {
            let is_error = reply["type"].text() == "error";
            *slot = Some(if is_error {
                Err(reply["code"].int())
            } else {
                Ok(reply.clone())
            });
            self.ready.borrow_mut().push_back(*task);
        }
    }

    /// Runs every task that can go on. Returns the next deadline.
    fn run_tasks(&self) -> Option<Instant> {
        let due = ..=(Instant::now(), TaskId::MAX, usize::MAX);
        let woken = Vec::from_iter(self.timers.borrow().range(due).map(|it| it.1));
        self.ready.borrow_mut().extend(woken);

        let next = || self.ready.borrow_mut().pop_front();
        while let Some(id) = next() {
            let task = self.tasks.borrow_mut().remove(&id);
            self.current.set(id);
            if let Some(mut task) = task
                && task
                    .as_mut()
                    .poll(&mut Context::from_waker(Waker::noop()))
                    .is_pending()
            {
                self.tasks.borrow_mut().insert(id, task);
            }
        }
        self.timers.borrow().first().map(|it| it.0)
    }
}

fn create<S: Default>(init: &Json) -> Node<S> {
    Node {
        design: std::env::var("DESIGN").expect("DESIGN must name a row of designs.txt"),
        id: init["node_id"].text().into(),
        nodes: init["node_ids"].texts(),
        // A reply to an earlier life must not match a call of this one.
        count: Cell::new(restart::new_incarnation() * 1000),
        ..Node::default()
    }
}

/// Runs a node. `start` is spawned after `init`, and `handle` for every later request.
pub fn run<S: Default + 'static>(
    start: impl AsyncFn(&'static Node<S>) + Copy + 'static,
    handle: impl AsyncFn(&'static Node<S>, &Request) -> Reply + Copy + 'static,
) -> io::Result<()> {
    let mut input = stdio::Input::stdin()?;
    let output = stdio::unbuffered(io::stdout())?;
    let mut started: Option<&'static Node<S>> = None;
    let mut deadline: Option<Instant> = None;

    while !input.has_ended {
        let wait = deadline.map(|time| time.saturating_duration_since(Instant::now()));
        for line in input.wait_and_read(wait)? {
            let line = line
                .and_then(|it| message::parse(&it))
                .map_err(io::Error::other)?;
            let (src, body) = (line["src"].text().to_owned(), line["body"].clone());
            match started {
                None if body["type"].text() == "init" => {
                    let node = *started.insert(Box::leak(Box::new(create(&body))));
                    node.reply(&src, &body, Ok(object()));
                    node.spawn(async move { start(node).await });
                }
                None => stdio::log("ignored: a message before init"),
                Some(node) if body["in_reply_to"] != Json::Null => node.accept_reply(&body),
                Some(node) => node.spawn(async move {
                    let request = Request {
                        src,
                        body,
                        arrived: Instant::now(),
                    };
                    let reply = handle(node, &request).await;
                    node.reply(&request.src, &request.body, reply);
                }),
            }
        }

        if let Some(node) = started {
            deadline = node.run_tasks();
            stdio::drain(&mut node.out.borrow_mut(), &output)?;
        }
    }
    Ok(())
}
