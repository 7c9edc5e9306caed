//! Indexes messages by node, so that explaining a lost value does not scan the whole run.

use std::collections::BTreeMap;

use crate::recording::reader::Message;
use crate::workloads::Mark;

/// Some of a run's messages, by sender and by receiver.
#[derive(Default)]
pub struct Traffic<'a> {
    /// By sending and receiving node, in send order. `None` stands for any node.
    sent: BTreeMap<(usize, Option<usize>), Vec<&'a Message<'a>>>,
    /// By receiving node, in order of arrival, including copies.
    delivered: BTreeMap<usize, Vec<(Mark, &'a Message<'a>)>>,
}

impl<'a> Traffic<'a> {
    /// Indexes these messages, which must be in send order.
    pub fn new(messages: impl Iterator<Item = &'a Message<'a>>) -> Traffic<'a> {
        let mut traffic = Traffic::default();
        for message in messages {
            if let Some((src, dest)) = message.link() {
                for key in [(src, Some(dest)), (src, None)] {
                    traffic.sent.entry(key).or_default().push(message);
                }
            }
            for (node, at) in message.deliveries() {
                let delivered = traffic.delivered.entry(node).or_default();
                delivered.push((at, message));
            }
        }

        for messages in traffic.delivered.values_mut() {
            messages.sort_by_key(|(at, _)| *at);
        }
        traffic
    }

    /// What `src` sent to `dest`, or to any node, in send order.
    pub fn sent(&self, src: usize, dest: Option<usize>) -> &[&'a Message<'a>] {
        self.sent.get(&(src, dest)).map_or(&[], Vec::as_slice)
    }

    /// The part of [`Traffic::sent`] that was sent after `since`.
    pub fn sent_after(&self, src: usize, dest: Option<usize>, since: Mark) -> &[&'a Message<'a>] {
        let sent = self.sent(src, dest);
        &sent[sent.partition_point(|message| message.sent <= since)..]
    }

    /// What reached `node` before `end`, in order of arrival.
    pub fn delivered_before(&self, node: usize, end: Mark) -> &[(Mark, &'a Message<'a>)] {
        let delivered = self.delivered.get(&node).map_or(&[][..], Vec::as_slice);
        &delivered[..delivered.partition_point(|(at, _)| *at < end)]
    }
}
