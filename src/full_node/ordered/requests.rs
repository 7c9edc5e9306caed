//! Client requests that are waiting for their commands' results.
//!
//! A client waits only so long: 5 s by default (Maelstrom's `client.clj`), often less in `lin-kv`.
//! A late reply is useless, and on Maelstrom it is harmful: the client has been closed, and the
//! thread that reads the node's output throws. So every request has a deadline just before its
//! client gives up, and gets an error if it has no result by then.
//!
//! On a slow network, even that error could be late: Maelstrom can hold a request for one latency
//! before the node sees it. With the default timeout, the deadline is brought forward by that much,
//! and a node that misses it because it was paused stays silent. With `lin-kv`'s short timeout, an
//! earlier deadline would waste too many results, so the node sends no error on such a network. To
//! the client, a timeout is equivalent.
//!
//! A non-voter also keeps the commands, and retries each with the next voter until it has the
//! result. The result identifies the leader, which gets all further commands.

use std::collections::BTreeMap;
use std::time::Duration;

use super::VOTERS;
use crate::item::Effects;
use crate::json::Json;
use crate::message::{ErrorCode, Message};
use crate::time::Instant;

/// How long a client waits by default.
pub const DEFAULT_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a request is kept, which also caps its deadline. It is half a second under
/// [`DEFAULT_TIMEOUT`], to allow for slow machines and networks.
const MAX_WAIT: Duration = Duration::from_millis(4500);

/// How long before the client's timeout a request expires. The margin is small because any result
/// that arrives during it is wasted.
const REPLY_MARGIN: Duration = Duration::from_millis(10);

/// The expiry margin under the default client timeout, on top of one latency.
const SLOW_MARGIN: Duration = Duration::from_millis(250);

/// The shortest wait before retrying a command with the next voter. On a slow network, the wait is
/// twice the last command's latency.
const MIN_TIMEOUT: Duration = Duration::from_millis(600);

/// The retry timeout until the first result arrives (RFC 6298, section 2).
const INITIAL_TIMEOUT: Duration = Duration::from_secs(1);

/// The longest retry timeout, unless results are known to take longer. It lets a command reach
/// three voters before its client gives up.
const MAX_TIMEOUT: Duration = Duration::from_millis(1500);

/// How many bytes of waiting commands can be retransmitted cheaply.
const CHEAP_BYTES: usize = 32 << 10;

/// The transmission time allowed for each additional byte. Retries wait that much longer, so they
/// cannot swamp a 100 kB/s link.
const TIME_PER_BYTE: Duration = Duration::from_micros(10);

/// Requests by command number, oldest first.
#[derive(Clone, Debug)]
pub struct Requests<C> {
    requests: BTreeMap<u64, Request<C>>,
    /// The total weight of their commands.
    bytes: usize,
    /// The voter that commands are sent to.
    pub target: usize,
    /// How long to wait for a result before retrying with the next voter.
    timeout: Duration,
    /// How long a request may wait before it expires. At most [`MAX_WAIT`].
    deadline: Duration,
    /// Whether an error sent at the deadline reaches the client before it gives up. If not, the
    /// node sends none.
    is_error_in_time: bool,
    /// How long a client is guaranteed to keep waiting after its request arrives.
    patience: Duration,
    /// Twice the latency of the last result that missed its deadline; unlimited until one does.
    ///
    /// It caps the round trip that the tree's links report. An outage can inflate that figure, and
    /// if commands then take a detour, they give the links no new measurement.
    max_round_trip: Duration,
    /// Requests below this number have expired. They are kept until [`MAX_WAIT`] anyway, because
    /// retrying their commands is how a non-voter finds a working voter.
    expired_below: u64,
}

#[derive(Clone, Debug)]
struct Request<C> {
    /// `None` if the client wants no reply.
    client: Option<Client>,
    created: Instant,
    /// The command's weight.
    bytes: usize,
    /// The command, kept for retries; `None` on a voter, whose replica does the retrying.
    proposal: Option<Proposal<C>>,
}

/// A command that has been sent to a voter.
#[derive(Clone, Debug)]
struct Proposal<C> {
    command: C,
    /// The voter it was last sent to.
    voter: usize,
    retry_at: Instant,
    is_retry: bool,
}

/// A client waiting for a reply.
#[derive(Clone, Debug)]
pub struct Client {
    pub name: String,
    pub msg_id: Json<'static>,
}

impl<C> Default for Requests<C> {
    fn default() -> Requests<C> {
        Requests {
            requests: BTreeMap::new(),
            bytes: 0,
            target: 0,
            timeout: INITIAL_TIMEOUT,
            deadline: MAX_WAIT,
            is_error_in_time: true,
            patience: DEFAULT_TIMEOUT,
            max_round_trip: Duration::MAX,
            expired_below: 0,
        }
    }
}

impl<C: Clone> Requests<C> {
    /// Adds a request whose command has this `number` and takes `bytes` bytes. A non-voter passes
    /// the `command` that it has just sent to the target, so that it can be retried.
    pub fn insert(
        &mut self,
        now: Instant,
        number: u64,
        request: &Message<'_>,
        bytes: usize,
        command: Option<C>,
    ) {
        let client = request.msg_id.map(|msg_id| Client {
            name: request.src.to_owned(),
            msg_id: msg_id.to_static(),
        });

        // Count the bytes first, because they lengthen the retry delay.
        self.bytes += bytes;
        let request = Request {
            client,
            created: now,
            bytes,
            proposal: command.map(|command| Proposal {
                command,
                voter: self.target,
                retry_at: now + self.retry_delay(),
                is_retry: false,
            }),
        };
        self.requests.insert(number, request);
    }

    /// How long to wait before retrying a command sent now.
    fn retry_delay(&self) -> Duration {
        let bytes = self.bytes.saturating_sub(CHEAP_BYTES);
        MAX_WAIT.min(self.timeout + TIME_PER_BYTE * bytes as u32)
    }

    /// Sets how long clients wait, given the network's round trip.
    pub fn set_client_timeout(&mut self, timeout: Duration, round_trip: Duration) {
        if timeout < DEFAULT_TIMEOUT {
            // Use nearly all of a short timeout, even if that leaves no time for an error.
            self.deadline = timeout.saturating_sub(REPLY_MARGIN).min(MAX_WAIT);
            self.is_error_in_time = round_trip <= REPLY_MARGIN;
            self.patience = DEFAULT_TIMEOUT;
        } else {
            // The request may have spent one latency, or half a round trip, on its way here.
            self.patience = timeout.saturating_sub(round_trip.min(self.max_round_trip) / 2);
            self.deadline = self.patience.saturating_sub(SLOW_MARGIN).min(MAX_WAIT);
            self.is_error_in_time = true;
        }
    }

    pub fn len(&self) -> usize {
        self.requests.len()
    }

    /// The total weight of the requests' commands, in bytes.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Checks the byte counter against the queue, in debug builds.
    pub fn assert_invariants(&self) {
        let weights = self.requests.values().map(|request| request.bytes);
        debug_assert_eq!(self.bytes, weights.sum::<usize>());
    }

    /// The number of the oldest command with a waiting client.
    pub fn first_waiting(&self) -> Option<u64> {
        self.requests
            .iter()
            .find_map(|(number, request)| request.client.is_some().then_some(*number))
    }

    /// Removes a request whose result has arrived, and returns its client if it is still waiting.
    /// This also samples the latency.
    pub fn take(&mut self, now: Instant, number: u64) -> Option<Client> {
        let request = self.requests.remove(&number)?;
        self.bytes -= request.bytes;

        let time = now - request.created;
        if number < self.expired_below {
            self.max_round_trip = time * 2;
        }
        if let Some(proposal) = &request.proposal {
            self.adapt_timeout(proposal, time);
        }

        let is_in_time = number >= self.expired_below && now < request.created + self.patience;
        if is_in_time { request.client } else { None }
    }

    /// Adapts the retry timeout to the `time` that a proposal's result took.
    ///
    /// `time` runs from the first attempt. After a retry, it is unknown which attempt succeeded, so
    /// TCP would ignore the sample (RFC 6298, 3). Here it may raise the timeout, but not lower it.
    /// Otherwise a timeout below the real latency would retry every command, and never adapt.
    fn adapt_timeout(&mut self, proposal: &Proposal<C>, time: Duration) {
        let at_least = if proposal.is_retry {
            self.timeout
        } else {
            (time * 2).clamp(MIN_TIMEOUT, MAX_TIMEOUT)
        };

        // With a quarter to spare, an equally slow result causes no retry.
        self.timeout = at_least.max(time * 5 / 4).min(MAX_WAIT);
    }

    /// Handles a voter's reply, before the result is [taken](Requests::take). An unexpected reply
    /// means that a retry was unnecessary, or that the network is congested.
    pub fn handle_reply(&mut self, number: u64, leader: usize) {
        self.target = leader % VOTERS;
        if !self.requests.contains_key(&number) {
            self.timeout = MAX_WAIT.min(self.timeout * 2);
        }
    }

    /// Returns the commands to retry now. If the [target](Requests::target) itself failed to reply
    /// to one of them, the next voter becomes the target.
    pub fn take_overdue(&mut self, now: Instant) -> Vec<C> {
        let has_target_failed = self
            .requests
            .values()
            .filter_map(|request| request.proposal.as_ref())
            .any(|proposal| proposal.retry_at <= now && proposal.voter == self.target);
        if has_target_failed {
            self.target = (self.target + 1) % VOTERS;
            // Any longer timeout applied to the previous voter.
            self.timeout = self.timeout.min(MAX_TIMEOUT);
        }

        self.retry(now, |proposal| proposal.retry_at <= now)
    }

    /// Returns the commands whose last retry may have had no route to the target.
    pub fn take_retried(&mut self, now: Instant) -> Vec<C> {
        self.retry(now, |proposal| proposal.is_retry)
    }

    /// Returns the commands that match `is_due`, and marks them as sent to the target.
    fn retry(&mut self, now: Instant, is_due: impl Fn(&Proposal<C>) -> bool) -> Vec<C> {
        let retry_at = now + self.retry_delay();

        let mut commands = Vec::new();
        for request in self.requests.values_mut() {
            if request.created + MAX_WAIT > now
                && let Some(proposal) = &mut request.proposal
                && is_due(proposal)
            {
                proposal.voter = self.target;
                proposal.retry_at = retry_at;
                proposal.is_retry = true;
                commands.push(proposal.command.clone());
            }
        }
        commands
    }

    /// When the next retry or deadline is due; `None` if there are no requests.
    pub fn poll_timeout(&self) -> Option<Instant> {
        let drop_at = self.requests.values().next()?.created + MAX_WAIT;
        let error_at = self
            .requests
            .range(self.expired_below..)
            .next()
            .map(|(_, request)| request.created + self.deadline);

        // A voter's requests hold no commands, so the search stops at the first one.
        self.requests
            .values()
            .map_while(|request| request.proposal.as_ref())
            .map(|proposal| proposal.retry_at)
            .chain(error_at)
            .chain([drop_at])
            .min()
    }

    /// Drops all requests and returns the clients that have not been sent an error yet.
    pub fn take_clients(&mut self) -> impl Iterator<Item = Client> + use<C> {
        self.bytes = 0;
        let mut waiting = std::mem::take(&mut self.requests);
        waiting.retain(|number, _| *number >= self.expired_below);
        waiting.into_values().filter_map(|request| request.client)
    }

    /// Expires the requests that are past their deadline, and drops the oldest. Their commands may
    /// still be executed, so any error is an indefinite one. `reason` says what they waited for.
    pub fn expire<I>(&mut self, effects: &mut Effects<'_, I>, reason: impl Fn() -> String) {
        while let Some((number, request)) = self.requests.range(self.expired_below..).next()
            && request.created + self.deadline <= effects.now
        {
            self.expired_below = number + 1;

            // Stay silent if the client may be gone. The last instant still counts, because the
            // first guess at the round trip makes the patience end exactly at `MAX_WAIT`.
            if let Some(client) = &request.client
                && self.is_error_in_time
                && effects.now <= request.created + self.patience
            {
                effects.reply_to(&client.name, &client.msg_id, "error", |body| {
                    body.count("code", ErrorCode::Timeout as u8);
                    body.text("text", &reason());
                });
            }
        }

        while let Some((_, first)) = self.requests.first_key_value()
            && first.created + MAX_WAIT <= effects.now
        {
            self.bytes -= first.bytes;
            self.requests.pop_first();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Adds a request of 10 bytes, whose client and `msg_id` have the command's number.
    fn insert<C: Clone>(requests: &mut Requests<C>, millis: u64, number: u64, command: Option<C>) {
        let line = format!(r#"{{"src":"c{number}","dest":"n0","body":{{"msg_id":{number}}}}}"#);
        let json = Json::parse(line.as_bytes()).unwrap();
        let request = Message::read(&json).unwrap();
        requests.insert(Instant::from_millis(millis), number, &request, 10, command);
    }

    /// Expires the requests that are due, and returns the errors sent.
    fn expire(requests: &mut Requests<()>, now: Instant) -> String {
        let mut out = Vec::new();
        let mut effects = Effects::<()>::new(now, "n0", &mut out);
        requests.expire(&mut effects, || "no offset yet".into());
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn request_gets_one_result_or_an_indefinite_error() {
        let mut requests = Requests::<()>::default();
        insert(&mut requests, 100, 3, None);
        insert(&mut requests, 200, 4, None);
        let now = Instant::from_millis(4600);
        assert_eq!(requests.first_waiting(), Some(3));
        assert_eq!(requests.poll_timeout(), Some(now));
        assert_eq!(requests.take(now, 4).unwrap().name, "c4");
        assert!(requests.take(now, 4).is_none());
        let sent = expire(&mut requests, now);
        assert_eq!(requests.poll_timeout(), None);
        let error = r#""type":"error","in_reply_to":3,"code":0,"text":"no offset yet""#;
        let expected = format!("{{\"src\":\"n0\",\"dest\":\"c3\",\"body\":{{{error}}}}}\n");
        assert_eq!(sent, expected);
    }

    /// The node first hears from a neighbour, and guesses the round trip, as the request expires.
    #[test]
    fn error_is_still_sent_in_the_last_instant_of_a_clients_patience() {
        let mut requests = Requests::<()>::default();
        insert(&mut requests, 0, 1, None);
        requests.set_client_timeout(DEFAULT_TIMEOUT, (DEFAULT_TIMEOUT - MAX_WAIT) * 2);

        let out = expire(&mut requests, Instant::ZERO + MAX_WAIT);
        assert!(!out.is_empty(), "the client should get an error");
    }

    #[test]
    fn result_after_the_deadline_corrects_a_stale_round_trip() {
        let (at, stale) = (Instant::from_millis, Duration::from_secs(8));
        let mut requests = Requests::<()>::default();
        requests.set_client_timeout(DEFAULT_TIMEOUT, stale);
        insert(&mut requests, 0, 1, None);
        assert_eq!(requests.poll_timeout(), Some(at(750)));
        expire(&mut requests, at(750));
        requests.take(at(800), 1);

        requests.set_client_timeout(DEFAULT_TIMEOUT, stale);
        insert(&mut requests, 1000, 2, None);
        assert_eq!(requests.poll_timeout(), Some(at(1000 + 5000 - 800 - 250)));
    }

    #[test]
    fn slow_result_after_a_retry_increases_the_timeout() {
        let mut requests = Requests::default();
        insert(&mut requests, 0, 1, Some('a'));
        assert_eq!(
            requests.take_overdue(Instant::ZERO + INITIAL_TIMEOUT),
            ['a']
        );
        requests.take(Instant::from_millis(2000), 1);

        // An equally slow result now arrives before the next command is retried.
        insert(&mut requests, 2000, 2, Some('b'));
        assert_eq!(requests.poll_timeout(), Some(Instant::from_millis(4500)));
    }
}
