//! Works out why a node sent a message.
//!
//! A message does not say why it was sent. The reason is inferred from its flags and from what
//! the sender was handling (`self.cause`): a message, a timer or a client's request. The first
//! reason that fits is taken.
//!
//! A *bare ack* is a message with only an [ack](hubcast::link) and flags. Normally the leaves talk
//! only to the [hub](hubcast::gossip::tree), n0. A leaf that cannot reach the hub uses a backup
//! link to another leaf.

use hubcast::link;

use super::packet::Packet;
use super::{Cause, HUB, Tracer};

impl Tracer<'_> {
    /// Says why a message was sent; `None` if its contents are reason enough.
    pub(super) fn find_reason(&self, packet: &Packet) -> Option<String> {
        if !packet.is_bare_ack {
            let is_sample = packet.is_probe
                && self.has_new_items(packet)
                && !self.is_suspect(packet.src, packet.dest);
            return is_sample.then(|| "samples the round trip".into());
        }

        if packet.is_probe {
            Some(self.explain_probe(packet))
        } else {
            Some(self.explain_ack(packet))
        }
    }

    /// Says why a node sent a bare ack that asks for a reply, such as "checks that n1 is alive".
    fn explain_probe(&self, packet: &Packet) -> String {
        let Packet { src, dest, .. } = *packet;
        // Leaves only talk to each other while some node cannot reach the hub.
        let is_between_leaves = src != HUB && dest != HUB;
        let is_from_cut_off_leaf = is_between_leaves && packet.is_cut_off;

        // A leaf that is cut off from the hub looks for a backup only among the earlier nodes.
        if is_from_cut_off_leaf && dest < src {
            "looks for a backup hub".into()
        } else if is_from_cut_off_leaf && src < dest {
            format!("alerts n{dest}: n0 may be unreachable")
        } else if self.is_handling_probe_from(dest) {
            format!("answers the probe, and checks that n{dest} can hear")
        } else if is_between_leaves && !self.is_measured(src, dest) {
            format!("checks whether n{src} can reach n{dest}")
        } else if self.cause == Cause::Timer && !self.is_measured(src, dest) {
            "delayed ack; the reply will measure the round trip".into()
        } else {
            format!("checks that n{dest} is alive")
        }
    }

    /// Says why a node sent a bare ack that asks for no reply, such as "answers the probe".
    fn explain_ack(&self, packet: &Packet) -> String {
        let Packet { src, dest, .. } = *packet;
        let is_handling_message = matches!(self.cause, Cause::Message { .. });
        let is_reply = matches!(self.cause, Cause::Message { from, .. } if from == dest);
        let is_between_leaves = src != HUB && dest != HUB;
        // While another neighbour of `src` may be missing a value, `src` asks `dest` to watch it,
        // which means to probe it periodically. The first message without that flag ends the watch.
        let ends_watch = self.watching.contains(&(src, dest)) && !packet.asks_to_watch;

        if self.is_handling_probe_from(dest) {
            "answers the probe".into()
        } else if is_reply {
            "immediate ack".into()
        } else if packet.needs_link {
            "needs the backup link".into()
        } else if is_handling_message && is_between_leaves {
            // A message from a third node, such as the hub, has made the link unnecessary.
            "no longer needs the backup link".into()
        } else if ends_watch {
            format!("n{dest}'s watch ends: all nodes are up to date")
        } else if packet.names_unreached {
            format!("names the nodes that n{src} cannot reach")
        } else if packet.is_cut_off {
            // n0's group consists of the nodes that are connected to n0, directly or by a backup.
            format!("says that n{src} is outside n0's group")
        } else {
            // An ack waits for a message that can carry it, and is sent alone after this delay.
            let delay = link::ack_delay(self.story.within).as_secs_f64();
            format!("delayed ack: no message to n{dest} for {delay} s")
        }
    }

    /// Whether the current turn was triggered by a probe from `node`.
    fn is_handling_probe_from(&self, node: usize) -> bool {
        matches!(self.cause, Cause::Message { from, is_probe: true } if from == node)
    }
}
