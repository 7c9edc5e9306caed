//! Describes the nodes' log events.

use hubcast::event::{Direction, Event, SyncCause};
use hubcast::link::ResendCause;

use super::packet::has_items;
use super::{Style, Tracer, cluster};
use crate::support::words::plural;

impl Tracer<'_> {
    /// Adds a sentence for each noteworthy log event in a node's turn.
    pub(super) fn describe_events(&mut self, node: usize, events: Vec<Event>) {
        if self.story.is_log() {
            return self.describe_log_events(node, &events);
        }
        for event in &events {
            if matches!(event, Event::Departs(Direction::Leaves)) {
                self.describe_flush(node);
            }
            if let Some(words) = self.describe_event(node, event, &events) {
                self.line(Style::Plain, &[(node, '!')], &words);
            }
        }
        self.describe_earlier_probes(node, &events);
    }

    /// Describes the flush of a batch, unless it sends nothing.
    fn describe_flush(&mut self, node: usize) {
        self.transcript.flushes.insert((node, self.last_event));
        let is_sent = |line| has_items(node, line);
        if self.simulation.cluster.outgoing(node).any(is_sent) {
            let words = format!("n{node}'s batch departs: one delta to each leaf that is behind");
            self.line(Style::Plain, &[(node, '!')], &words);
        }
    }

    /// Describes a log event; `turn` holds every event from the same turn. Returns `None` for
    /// events that cannot happen here or that the node's messages already show.
    pub(super) fn describe_event(
        &self,
        node: usize,
        event: &Event,
        turn: &[Event],
    ) -> Option<String> {
        let name = cluster::name(node);
        Some(match event {
            Event::Suspect(peer, _) => {
                // The reason is a separate event in the same turn.
                let (awaited, ms) = turn.iter().find_map(|event| match event {
                    Event::NoAnswer(to, awaited, ms) if to == peer => Some((*awaited, *ms)),
                    _ => None,
                })?;
                let seconds = ms as f64 / 1e3;
                format!("{name} marks {peer} as suspect: no {awaited} for {seconds:.2} s")
            }
            Event::Healthy(peer) => {
                format!("{name} marks {peer} as healthy: it replied, so queued items are sent")
            }

            // Loss, and the ways around it.
            Event::Hole(peer, missing, _) => {
                format!("{name} reports a gap to {peer}: offset {missing} is missing and overdue")
            }
            Event::Resent(peer, offset, items) => {
                self.describe_resend(node, peer, *offset, *items, turn)
            }
            Event::StandIn(peer) => describe_backup_link(node, peer),

            // Restarts and catching up.
            Event::Restarted(peer) => {
                format!("{name} detects a restart of {peer}: its epoch is higher than before")
            }
            Event::SyncCause(peer, cause) => {
                let reason = describe_sync_cause(*cause, peer);
                format!("{name} sends {peer} its digest ({reason})")
            }
            Event::Restored(items, epoch) => {
                format!(
                    "{name} reads {items} values from its journal and begins incarnation {epoch}"
                )
            }
            Event::FromThePast(peer, _) => {
                format!(
                    "{name} ignores a segment from {peer}'s earlier incarnation and sends one ack"
                )
            }
            Event::Raised(peer, named, epoch) => format!(
                "{name} begins incarnation {epoch}, because {peer} has seen {named}: {name}'s clock \
                 was set back"
            ),

            // The latency target.
            Event::PromiseBroken(within, network) => format!(
                "{name} cannot meet its target: a round trip takes {network} ms and the latency \
                 target is {within} ms"
            ),
            Event::PromiseKept(within, network) => format!(
                "{name} can meet its target again: a round trip takes {network} ms and the \
                 latency target is {within} ms"
            ),
            _ => return None,
        })
    }

    /// Describes a retransmission: its contents, its cause, and when the next probe is due.
    fn describe_resend(
        &self,
        node: usize,
        peer: &str,
        offset: u64,
        items: usize,
        turn: &[Event],
    ) -> String {
        let name = cluster::name(node);
        let peer_index = cluster::index(peer).unwrap_or_default();
        let cause = turn
            .iter()
            .find_map(|event| match event {
                Event::ResendCause(to, cause) if to == peer => Some(*cause),
                _ => None,
            })
            .unwrap_or_default();

        if !self.is_suspect(node, peer_index) {
            let has_recovered = turn
                .iter()
                .any(|event| matches!(event, Event::Healthy(to) if to == peer));
            let cause = match cause {
                _ if has_recovered => format!("probably lost while {peer} was suspect"),
                // A probe to a healthy neighbour is just a ping, so there is no cause to report.
                ResendCause::Backoff => format!("to ping {peer}"),
                cause => describe_cause(cause, peer),
            };
            let items = plural(items, "item");
            return format!("{name} retransmits {items} to {peer}, from offset {offset} ({cause})");
        }

        // A retransmission to a suspect is a probe: it tests whether the link works again.
        let is_resend = |event: &Event| matches!(event, Event::Resent(to, ..) if to == peer);
        // A leaf that received nothing would start round-robin probes, but it usually gets a reply.
        let next = if node == 0 || cause == ResendCause::RoundRobin {
            self.forecast_event(node, is_resend).map(|(at, _)| at)
        } else {
            self.forecast_probe(node, peer_index)
        };
        let next = next.map_or(String::new(), |at| {
            let seconds = (at - self.simulation.cluster.now()).as_secs_f64();
            format!("; next probe in {seconds:.2} s")
        });

        let cause = describe_cause(cause, peer);
        format!("{name} probes {peer} from offset {offset} ({cause}){next}")
    }

    /// Adds a sentence for each suspect whose next probe has been brought forward.
    fn describe_earlier_probes(&mut self, node: usize, events: &[Event]) {
        for peer in (0..self.story.nodes).filter(|peer| *peer != node) {
            if !self.is_suspect(node, peer) {
                self.next_probes.remove(&(node, peer));
                continue;
            }
            let peer_name = cluster::name(peer);
            let next = self.forecast_probe(node, peer);
            let before = self.next_probes.insert((node, peer), next);
            let was_sent =
                |event: &Event| matches!(event, Event::Resent(to, ..) if *to == peer_name);
            if let Some(next) = next
                && let Some(before) = before.filter(|_| !events.iter().any(was_sent))
                && before.is_none_or(|before| next < before)
            {
                let cause = self.link(node, peer).map(|link| link.probe_cause());
                let words = format!(
                    "{} will probe {peer_name} at {:.3} s, a round trip after the last probe ({})",
                    cluster::name(node),
                    self.clock(next),
                    describe_cause(cause.unwrap_or_default(), &peer_name),
                );
                self.line(Style::Plain, &[(node, '!')], &words);
            }
        }
    }
}

/// Announces a backup hub, which is an earlier node, or a bridge.
fn describe_backup_link(node: usize, peer: &str) -> String {
    let name = cluster::name(node);
    if cluster::index(peer).unwrap_or_default() < node {
        format!("{name} uses {peer} as its backup hub: {peer} replied")
    } else {
        format!("{name} opens a bridge to {peer}, which claims to reach an earlier node")
    }
}

fn describe_cause(cause: ResendCause, peer: &str) -> String {
    match cause {
        ResendCause::Missing => format!("{peer} reported a gap"),
        ResendCause::AckOverdue => "the ack is overdue".into(),
        ResendCause::Timeout => "timeout".into(),
        ResendCause::Backoff => "backoff".into(),
        ResendCause::PeerActive => format!("{peer} can send"),
        ResendCause::Recovery => "after a recovery".into(),
        ResendCause::RoundRobin => "round-robin".into(),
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
