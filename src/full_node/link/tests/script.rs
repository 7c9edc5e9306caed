//! Scripts for one end of a link, in the style of packetdrill (Cardwell et al., 2013).
//!
//! ```text
//! 0      send 100-101     > delta 100-101
//! 200    < ack 101        = timer 1410
//! 1410                    > delta 101 probe   = suspect
//! ```
//!
//! A line starts with a time in ms; if it is omitted, the previous time applies. Next comes the
//! event: a segment arrives (`<`), or the node calls the link. Then come all segments that the link
//! sends in this turn (`>`) and any assertions (`=`); both may continue on following lines. Between
//! the listed times, timers fire as usual and the link must send nothing.
//!
//! | call | meaning |
//! |---|---|
//! | `push 3-5`, `push [3,8]` | the link accepts these items |
//! | `refuse 3` | the link does not accept this item |
//! | `send 3` | `push 3`, then flush |
//! | `queue [3,8]` | the neighbour's digest lacks these items |
//! | `hold digests` | from now on the link may not send digests |
//! | `defer 900` | the link defers large items until this time |
//! | `digest bytes 900` | the digest that was just sent had this length |
//! | `congestion 900` | another link is sending a digest of this length |
//! | `stop` | pauses the process until the next listed time |
//!
//! Other calls are named after their methods. Calls separated by `;` form one turn.
//!
//! A segment is written as its type, items and [fields](Segment). `delta 5-7` carries the items 5
//! to 7 at those offsets, and `delta 5 [3,8]` carries 3 and 8 from offset 5. Items that span
//! several segments are written as one. **All fields are compared**, with these defaults:
//!
//! | field | default |
//! |---|---|
//! | `epoch`, `ack` | as before |
//! | `peer` | the last epoch that has arrived |
//! | `una` | the highest ack that has arrived; from the neighbour 0 |
//! | `offset` without items | the end of the stream so far |
//! | `ts` | the time, with items or a probe; from the neighbour none |
//! | `held` | the time since the last items or `ts`; from the neighbour 0 |
//!
//! All [effects](SegmentEffects) of a segment must be listed too: `healthy`, `restarted`,
//! `former life`, and a round-trip sample as `trip 200`.

use std::collections::VecDeque;

use super::*;
use crate::json::{self, Json};
use crate::message::Fields;
use crate::test_text::Text;

/// Test items. An item's weight is its value if that is at least a million, and 0 otherwise.
impl Item for u32 {
    const WHAT: &'static str = "a number";

    fn write(&self, out: &mut Vec<u8>) {
        json::encode_int(i64::from(*self), out);
    }

    fn read(json: &Json<'_>) -> Option<u32> {
        json.as_int()?.try_into().ok()
    }

    fn weight(&self) -> usize {
        match self {
            0..1_000_000 => 0,
            weight => *weight as usize,
        }
    }
}

/// Runs a script against one end of a link.
pub struct Player {
    pub link: Link<u32>,
    now: Instant,
    /// Default field values for outgoing and incoming segments.
    defaults: [Segment<u32>; 2],
    /// When the last segment with items or a timestamp arrived.
    arrived_at: Option<Instant>,
    /// Sent segments and effects that the script has not matched yet.
    sent: VecDeque<Segment<u32>>,
    effects: Vec<String>,
    is_stopped: bool,
    may_send_digest: bool,
}

impl Player {
    pub fn new() -> Player {
        let ack = |epoch, peer| {
            let ack = format!(r#"{{"epoch":{epoch},"peer":{peer},"offset":0,"ack":0}}"#);
            let json = Json::parse(ack.as_bytes()).unwrap();
            Segment::read("ack", Fields(&json)).unwrap()
        };
        Player {
            link: Link::new(2, ACK_DELAY),
            now: Instant::ZERO,
            defaults: [ack(2, 0), ack(700, 2)],
            arrived_at: None,
            sent: VecDeque::new(),
            effects: Vec::new(),
            is_stopped: false,
            may_send_digest: true,
        }
    }

    /// Runs a script, printing its lines up to the first failure.
    ///
    /// # Panics
    ///
    /// If the link deviates from the script, or the script is invalid.
    pub fn play(mut self, script: &str) -> Player {
        script.lines().for_each(|line| self.play_line(line));
        self.end_turn();
        self
    }

    fn play_line(&mut self, line: &str) {
        println!("{line}");
        let line = line.split('#').next().unwrap_or_default();
        let mut parts = line.split('=');
        let mut segments = parts.next().unwrap_or_default().split('>');
        let mut calls = segments.next().unwrap_or_default().trim();
        if calls.starts_with(|first: char| first.is_ascii_digit()) {
            let (time, rest) = calls.split_once(' ').unwrap_or((calls, ""));
            self.wait(Instant::from_millis(number(time)));
            calls = rest.trim();
        }
        if !calls.is_empty() {
            self.end_turn();
            calls.split(';').for_each(|call| self.call(call.trim()));
        }
        self.transmit();
        segments.for_each(|segment| self.expect_segment(segment));
        let facts = parts.flat_map(|facts| facts.split(';'));
        facts.for_each(|fact| self.expect_fact(fact.trim()));
    }

    /// Fires all timers due before `until`, unless the process is paused.
    fn wait(&mut self, until: Instant) {
        assert!(
            until >= self.now,
            "the script goes back in time, to {until}"
        );
        self.end_turn();
        while !self.is_stopped
            && let Some(due) = self.link.poll_timeout().filter(|due| *due < until)
        {
            self.now = due;
            self.transmit();
            self.end_turn();
            let next = self.link.poll_timeout();
            assert_ne!(
                next,
                Some(due),
                "a timer should not fire twice at the same time"
            );
        }
        (self.now, self.is_stopped) = (until, false);
    }

    /// Handles timeouts and collects the outgoing segments.
    fn transmit(&mut self) {
        if !self.is_stopped {
            self.link.handle_timeout(self.now);
            let next = || self.link.poll_transmit(self.now, self.may_send_digest);
            // The cap only guards against a link that never stops sending.
            self.sent.extend(std::iter::from_fn(next).take(100));
        }
    }

    /// Checks that the script accounted for everything the link did.
    fn end_turn(&mut self) {
        if let Some(sent) = self.sent.front().map(text) {
            let now = millis(self.now - Instant::ZERO);
            panic!("expected: nothing\nsent:     {sent} at {now} ms");
        }
        let effects = self.effects.join("; ");
        assert!(effects.is_empty(), "the script does not expect: {effects}");
    }

    fn call(&mut self, call: &str) {
        let link = &mut self.link;
        let (verb, object) = call.split_once(' ').unwrap_or((call, ""));
        match (call, verb) {
            ("release", _) => link.release(),
            ("elicit ack", _) => link.elicit_ack(),
            ("ping", _) => link.ping(),
            ("ping routinely", _) => link.ping_routinely(self.now),
            ("probe if suspect", _) => link.probe_if_suspect(self.now, RetransmitCause::Recovery),
            ("probe before sync", _) => link.probe_before_sync(),
            ("request echo", _) => link.request_echo(),
            ("request digest", _) => link.request_digest(),
            ("request stream end", _) => link.request_stream_end(),
            ("close", _) => link.close(),
            ("hold digests", _) => self.may_send_digest = false,
            ("stop", _) => self.is_stopped = true,
            (_, "<") => self.receive(object),
            (_, "digest") => link.record_digest(number(object.trim_start_matches("bytes ")) as _),
            (_, "congestion") => link.expect_congestion(self.now, number(object) as _),
            (_, "defer") => link.defer_large_items(self.now, Instant::from_millis(number(object))),
            (_, "queue") => link.queue_missing_items(self.now, items(object)),
            (_, "push") => items(object)
                .for_each(|item| assert!(link.push(item), "the link should accept item {item}")),
            (_, "refuse") => items(object)
                .for_each(|item| assert!(!link.push(item), "the link should refuse {item}")),
            (_, "send") => {
                self.call(&format!("push {object}"));
                self.link.release();
            }
            _ => panic!("there is no call '{call}'"),
        }
    }

    /// Delivers a segment from the neighbour.
    fn receive(&mut self, text: &str) {
        let segment = read(text, &self.defaults[1]);
        let before = self.link.clone();
        let effects = match self.link.handle_segment(self.now, &segment) {
            Ok(effects) => effects,
            Err(LinkError::StaleSegment { epoch, peer }) => {
                return self.effects.push(format!("stale: {epoch} is below {peer}"));
            }
            Err(LinkError::Wrong(why)) => {
                assert_eq!(self.link, before, "a refused segment should change nothing");
                return self.effects.push(format!("refused: {why}"));
            }
        };
        let names = [
            effects
                .knew_earlier_incarnation
                .then(|| "former life".to_owned()),
            effects.healthy.then(|| "healthy".to_owned()),
            effects.restarted.then(|| "restarted".to_owned()),
            effects.trip.map(|trip| format!("trip {}", millis(trip))),
        ];
        self.effects.extend(names.into_iter().flatten());

        if segment.ts.is_some() || !segment.items.is_empty() {
            self.arrived_at = Some(self.now);
        }
        let [own, peer] = &mut self.defaults;
        own.peer = segment.epoch;
        own.una = own.una.max(segment.ack);
        (peer.epoch, peer.ack) = (segment.epoch, segment.ack);
        peer.offset = peer.offset.max(segment.items_end());
    }

    /// Checks that the link sent this segment, split into several if its items do not fit in one.
    fn expect_segment(&mut self, expected: &str) {
        let held = self.arrived_at.map_or(Duration::ZERO, |at| self.now - at);
        let own = &mut self.defaults[0];
        own.held = held.as_millis() as u64;
        let mut segment = read(expected, own);
        if !expected.contains(" ts ") && (segment.probe || !segment.items.is_empty()) {
            segment.ts = Some(self.now.as_micros());
        }
        let mut items = std::mem::take(&mut segment.items);
        loop {
            segment.items = items.drain(..items.len().min(MAX_ITEMS)).collect();
            let sent = self.sent.pop_front();
            let sent = sent.as_ref().map_or("nothing".to_owned(), text);
            let expected = text(&segment);
            assert!(sent == expected, "expected: {expected}\nsent:     {sent}");
            segment.offset = segment.items_end();
            if items.is_empty() {
                break;
            }
        }
        own.ack = segment.ack;
        own.una = own.una.max(segment.una);
        own.offset = own.offset.max(segment.offset);
    }

    /// Checks that `fact` is an effect of this turn, or holds at its end.
    fn expect_fact(&mut self, fact: &str) {
        if let Some(index) = self.effects.iter().position(|effect| effect == fact) {
            self.effects.remove(index);
            return;
        }
        let link = &self.link;
        let (name, expected) = match (fact.strip_prefix("not "), fact.rsplit_once(' ')) {
            (Some(name), _) => (name, "false"),
            (_, Some((name, number))) if number.parse::<u64>().is_ok() => (name, number),
            _ => (fact, "true"),
        };
        let timer = link.poll_timeout().map(|due| due - Instant::ZERO);
        let value = match name {
            "quiet" => link.is_quiet().to_string(),
            "suspect" => link.is_suspect().to_string(),
            "unreachable" => link.is_unreachable().to_string(),
            "synced" => link.is_synced().to_string(),
            "measured" => link.round_trip.is_measured().to_string(),
            "waiting for a digest" => link.needs_digest().to_string(),
            "no timer" => timer.is_none().to_string(),
            "timer" => timer.map(millis).unwrap_or_default(),
            "una" => link.outgoing.una.to_string(),
            "unacked" => link.unacked().to_string(),
            "received" => link.received().to_string(),
            "round trip" => millis(link.round_trip.smoothed()),
            "duplicates" => link.stats.duplicates.to_string(),
            "holes" => link.stats.gaps.to_string(),
            "retransmitted" => link.stats.retransmitted.to_string(),
            _ => panic!("expected the effect '{fact}', got {:?}", self.effects),
        };
        assert!(
            value == expected,
            "expected: {fact}\ngot:      {name} = {value}"
        );
    }
}

fn millis(duration: Duration) -> String {
    (duration.as_micros() as f64 / 1000.0).to_string()
}

/// A segment's wire format, without the quotes.
fn text(segment: &Segment<u32>) -> String {
    let mut text = Vec::new();
    json::object(&mut text, |body| segment.write(body));
    String::from_utf8_lossy(&text).replace('"', "")
}

/// Parses a segment, taking omitted fields from `defaults`.
fn read(text: &str, defaults: &Segment<u32>) -> Segment<u32> {
    let mut segment = defaults.clone();
    let mut words = text.split_whitespace().peekable();
    match words.next() {
        Some("delta") => {
            let offsets = words.next().unwrap_or_default();
            segment.offset = range(offsets).0;
            let list = words.next_if(|word| word.starts_with('['));
            segment.items = items(list.unwrap_or(offsets)).collect();
        }
        Some("ack") => segment.ack = number(words.next().unwrap_or_default()),
        Some("sync") => segment.digest = true,
        _ => panic!("'{text}' is not a segment"),
    }
    while let Some(name) = words.next() {
        let mut value = || words.next().unwrap_or_default();
        match name {
            "epoch" => segment.epoch = number(value()),
            "peer" => segment.peer = number(value()),
            "una" => segment.una = number(value()),
            "offset" => segment.offset = number(value()),
            "ack" => segment.ack = number(value()),
            "held" => segment.held = number(value()),
            "end" => segment.end = Some(number(value())),
            "ts" => segment.ts = Some(number(value()).saturating_mul(1000)),
            "echo" => segment.echo = Some(number(value()).saturating_mul(1000)),
            "missing" => segment.missing = value().split(',').map(range).collect(),
            "next" => segment.transfer_ms = Some(number(value())),
            "probe" => segment.probe = true,
            _ => panic!("there is no field '{name}'"),
        }
    }
    segment
}

/// Parses `3-5` or `[3,8]`.
fn items(text: &str) -> impl Iterator<Item = u32> {
    let items: Vec<u64> = match text.strip_prefix('[') {
        Some("]") => Vec::new(),
        Some(list) => list.trim_end_matches(']').split(',').map(number).collect(),
        None => (range(text).0..=range(text).1).collect(),
    };
    items.into_iter().map(|item| item as u32)
}

/// Parses `3-5` or `3`.
fn range(text: &str) -> Range {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let range = (number(first), number(last));
    assert!(range.0 <= range.1, "the range {text} should not be empty");
    range
}

fn number(text: &str) -> u64 {
    text.parse()
        .unwrap_or_else(|_| panic!("'{text}' is not a number"))
}

#[test]
fn script_fails_on_a_mismatch_or_an_invalid_line() {
    for (script, why) in [
        (
            "0 send 0 > delta 0-1",
            "values:[0,1],ack:0,ts:0,held:0}\nsent:     {type:delta",
        ),
        ("0 send 0 > delta 0 > ack 0", "sent:     nothing"),
        ("0 send 0", "expected: nothing\nsent:     {type:delta"),
        ("0 send 0 > delta 0\n5000", "expected: nothing"),
        (
            "0 < delta 0 peer 1 > sync ack 1 probe",
            "does not expect: former life",
        ),
        ("0 = suspect", "expected: suspect"),
        ("0 = timer 7", "expected: timer 7"),
        ("0 = happy", "expected the effect 'happy'"),
        ("0 =", "expected the effect ''"),
        ("0 refuse 0", "the link should refuse 0"),
        ("5\n4", "goes back in time"),
        ("0 sned 0", "there is no call 'sned 0'"),
        ("0 < dleta 0", "'dleta 0' is not a segment"),
        ("0 < ack 0 prboe", "there is no field 'prboe'"),
        ("0 < ack", "'' is not a number"),
    ] {
        let result = std::panic::catch_unwind(|| drop(Player::new().play(script)));
        let Err(panic) = result else {
            panic!("the script {script:?} should fail");
        };
        let text = panic.downcast::<String>().unwrap();
        text.assert_contains(why);
    }
}
