//! Turns the events that the nodes log into sentences for the user.
//!
//! Most events are about a [link](hubcast::link), whose documentation explains suspects, probes,
//! gaps and offsets.

use hubcast::event::{Direction, Event, RetransmitCause, SyncCause};

use super::packet::has_items;
use super::{HUB, LaneMark, Style, Topic, Tracer, wire};
use crate::support::words::plural;

/// What a hub logs when it flushes its batch.
pub(super) const HUB_FLUSH: Event = Event::Flush {
    towards: Direction::Leaves,
};

impl Tracer<'_> {
    /// Adds a sentence for each noteworthy log event in a node's turn.
    pub(super) fn describe_events(&mut self, node: usize, events: Vec<Event>) {
        if self.story.is_log() {
            return self.describe_log_events(node, &events);
        }

        self.note_end_of_batch(node, &events);
        for event in &events {
            if *event == HUB_FLUSH {
                self.describe_flush(node);
            }
            self.describe_decision(node, event, &events);
            if let Some(words) = self.describe_event(node, event) {
                self.line(Style::Plain, &[(node, LaneMark::Event)], &words);
            }
        }

        for peer in (0..self.story.nodes).filter(|peer| *peer != node) {
            self.describe_earlier_probe(node, peer, &events);
        }
    }

    /// Describes the flush of a batch, unless it sends nothing.
    fn describe_flush(&mut self, node: usize) {
        let is_sent = |line| has_items(node, line);
        if self.simulation.cluster.outgoing(node).any(is_sent) {
            let words = format!("n{node}'s batch departs: one delta to each leaf that is behind");
            self.line(Style::Plain, &[(node, LaneMark::Event)], &words);
        }
    }

    /// Adds a sentence if `event` is a decision to send a gap report, a retransmission or a digest.
    fn describe_decision(&mut self, node: usize, event: &Event, turn: &[Event]) {
        let (peer, action, note) = match event {
            Event::Gap { peer, offset, .. } => {
                let note = format!(": offset {offset} is missing and overdue");
                (peer, format!("reports a gap to {peer}"), note)
            }
            Event::Retransmitted {
                peer,
                offset,
                items,
                cause,
            } => {
                let (action, note) =
                    self.describe_resend(node, peer, *offset, *items, *cause, turn);
                (peer, action, note)
            }
            Event::Sync { peer, cause } => {
                let note = format!(" ({})", describe_sync_cause(*cause, peer));
                (peer, format!("sends {peer} its digest"), note)
            }
            _ => return,
        };

        let words = format!("n{node} {action}{note}");
        let peer = wire::index(peer).unwrap_or_default();
        let (topic, marks) = (Topic::Decision { peer, note }, [(node, LaneMark::Event)]);
        self.line_about(topic, None, Style::Plain, &marks, &words);
    }

    /// Describes a log event, such as "n0 marks n3 as suspect: no ack for 1.61 s". Returns `None`
    /// for decisions to send, and for events that cannot happen in a scripted run, or that the
    /// node's messages already show.
    pub(super) fn describe_event(&self, node: usize, event: &Event) -> Option<String> {
        let name = wire::name(node);
        Some(match event {
            // Neighbours that stop replying, and start again.
            Event::Suspect {
                peer,
                awaited,
                waited_ms,
                ..
            } => {
                let seconds = *waited_ms as f64 / 1e3;
                format!("{name} marks {peer} as suspect: no {awaited} for {seconds:.2} s")
            }
            Event::Healthy { peer } => {
                format!("{name} marks {peer} as healthy: it replied, so queued items are sent")
            }

            // A node that cannot reach its hub sends its items through another, the backup hub.
            Event::BackupLink { peer } => describe_backup_link(node, peer),

            // Restarts and catching up.
            Event::Restarted { peer } => {
                format!("{name} detects a restart of {peer}: its epoch is higher than before")
            }
            Event::Restored { items, epoch } => {
                let values = plural(*items as usize, "value");
                format!("{name} reads {values} from its journal and begins incarnation {epoch}")
            }
            Event::StaleSegment { peer, .. } => {
                format!(
                    "{name} ignores a segment from {peer}'s earlier incarnation and sends one ack"
                )
            }
            Event::EpochRaised { peer, seen, epoch } => format!(
                "{name} begins incarnation {epoch}, because {peer} has seen {seen}: {name}'s \
                 clock was set back"
            ),

            // The latency target: how soon a value should reach every node.
            Event::TargetMissed {
                target_ms,
                round_trip_ms,
            } => format!(
                "{name} cannot meet its target: a round trip takes {round_trip_ms} ms and the \
                 latency target is {target_ms} ms"
            ),
            Event::TargetMet {
                target_ms,
                round_trip_ms,
            } => format!(
                "{name} can meet its target again: a round trip takes {round_trip_ms} ms and the \
                 latency target is {target_ms} ms"
            ),
            _ => return None,
        })
    }

    /// Words a retransmission of `items` items to `peer`, as an action and a note with the reason.
    /// If `peer` is a suspect, it is called a probe.
    ///
    /// ```text
    /// n0 retransmits 1 item to n4, from offset 0 (n4 reported a gap)
    /// n3 probes n0 from offset 1 (timeout); next probe in 3.00 s
    /// ```
    fn describe_resend(
        &self,
        node: usize,
        peer: &str,
        offset: u64,
        items: usize,
        cause: RetransmitCause,
        turn: &[Event],
    ) -> (String, String) {
        let peer_index = wire::index(peer).unwrap_or_default();

        if self.is_suspect(node, peer_index) {
            let reason = describe_cause(cause, peer);
            let next = self.describe_next_probe(node, peer, cause);
            let action = format!("probes {peer} from offset {offset}");
            return (action, format!(" ({reason}){next}"));
        }

        let is_recovery =
            |event: &Event| matches!(event, Event::Healthy { peer: to } if to == peer);
        let reason = if turn.iter().any(is_recovery) {
            format!("{peer} is no longer suspect")
        } else if cause == RetransmitCause::Backoff {
            // `peer` is not a suspect, so `Backoff` is only the default cause. This probe is a
            // ping, which checks that `peer` is still alive.
            format!("to ping {peer}")
        } else {
            describe_cause(cause, peer)
        };
        let items = plural(items, "item");
        let action = format!("retransmits {items} to {peer}, from offset {offset}");
        (action, format!(" ({reason})"))
    }

    /// Returns a clause such as "; next probe in 0.25 s", to follow a probe with this `cause`. It
    /// is empty if no further probe is planned.
    fn describe_next_probe(&self, node: usize, peer: &str, cause: RetransmitCause) -> String {
        // The node as a whole schedules round-robin probes, so a link alone cannot predict them. A
        // leaf that received nothing would start them too, but it usually gets a reply.
        let next = if node == HUB || cause == RetransmitCause::RoundRobin {
            let forecast = self.forecast_event(node, |event| is_resend_to(event, peer));
            forecast.map(|(at, _)| at)
        } else {
            self.forecast_probe(node, wire::index(peer).unwrap_or_default())
        };

        let Some(at) = next else {
            return String::new();
        };
        let seconds = (at - self.simulation.cluster.now()).as_secs_f64();
        format!("; next probe in {seconds:.2} s")
    }

    /// Adds a sentence if `node` suspects `peer`, and will now probe `peer` sooner than it had
    /// planned before this `turn`. That happens when a message from `peer` arrives, for example.
    ///
    /// To notice the change, each call forecasts the time of the next probe, and stores it in
    /// `next_probes` for the following call to compare with.
    ///
    /// ```text
    /// n3 will probe n0 at 4.520 s, a round trip after the last probe (n0 can send)
    /// ```
    fn describe_earlier_probe(&mut self, node: usize, peer: usize, turn: &[Event]) {
        if !self.is_suspect(node, peer) {
            self.next_probes.remove(&(node, peer));
            return;
        }

        let forecast = self.forecast_probe(node, peer);
        let previous_entry = self.next_probes.insert((node, peer), forecast);
        // `forecast` is `None` if no probe is planned, and `previous_entry` if the suspect is new.
        let (Some(next), Some(previous_forecast)) = (forecast, previous_entry) else {
            return;
        };

        // If `node` has probed `peer` in this turn, the sentence about that probe already says when
        // the next probe is due.
        let peer_name = wire::name(peer);
        let has_just_probed = turn.iter().any(|event| is_resend_to(event, &peer_name));
        let is_earlier = previous_forecast.is_none_or(|previous| next < previous);
        if has_just_probed || !is_earlier {
            return;
        }

        let cause = self.link(node, peer).map(|link| link.probe_cause());
        let words = format!(
            "{} will probe {peer_name} at {:.3} s, a round trip after the last probe ({})",
            wire::name(node),
            self.clock(next),
            describe_cause(cause.unwrap_or_default(), &peer_name),
        );
        self.line(Style::Plain, &[(node, LaneMark::Event)], &words);
    }
}

fn is_resend_to(event: &Event, peer: &str) -> bool {
    matches!(event, Event::Retransmitted { peer: to, .. } if to == peer)
}

/// Announces a backup hub, which is an earlier node, or a bridge.
fn describe_backup_link(node: usize, peer: &str) -> String {
    let name = wire::name(node);
    if wire::index(peer).unwrap_or_default() < node {
        format!("{name} uses {peer} as its backup hub: {peer} replied")
    } else {
        format!("{name} opens a bridge to {peer}, which claims to reach an earlier node")
    }
}

fn describe_cause(cause: RetransmitCause, peer: &str) -> String {
    match cause {
        RetransmitCause::Missing => format!("{peer} reported a gap"),
        RetransmitCause::AckOverdue => "the ack is overdue".into(),
        RetransmitCause::Timeout => "timeout".into(),
        RetransmitCause::Backoff => "backoff".into(),
        RetransmitCause::PeerActive => format!("{peer} can send"),
        RetransmitCause::Recovery => "after a recovery".into(),
        RetransmitCause::RoundRobin => "round-robin".into(),
    }
}

fn describe_sync_cause(cause: SyncCause, peer: &str) -> String {
    match cause {
        SyncCause::Requested => format!("{peer} requested it"),
        SyncCause::Restart => format!("{peer} may be missing all items"),
        SyncCause::EarlierIncarnation => format!("{peer} addressed an earlier incarnation"),
        SyncCause::NewIncarnation => format!("{peer} may be missing newer items"),
        SyncCause::Greeting => format!("greeting: no message from {peer} yet"),
        SyncCause::CatchUp => format!("to catch up with {peer}"),
        SyncCause::CaughtUp => "after catching up".into(),
        SyncCause::NewLink => format!("{peer} may be missing some items"),
        SyncCause::Recovery => format!("{peer} is responding again"),
        SyncCause::Repeated => "retry: no reply yet".into(),
    }
}
