//! The steps that a person orders while a run goes on.

use std::sync::mpsc::{Receiver, Sender};
use std::time::Duration;

use super::events::Event as Queued;
use super::{Engine, Phase};
use crate::nodes::{Failure, FailureKind};
use crate::recording::event::Event;
use crate::story::Action;
use crate::world::network::DropReason;
use hubcast::time::Instant;

/// How often a run looks for orders.
pub const INTERVAL: Duration = Duration::from_millis(10);

/// What a person orders.
#[derive(Debug)]
pub enum Order {
    Step(Action),
    /// The message with this `id` in the recording is lost, wherever it is now.
    Lose(u64),
    /// A client of each node reads all values. The [journey](crate::causes) of a value needs this.
    Read,
    /// The run ends.
    End,
}

/// Where the run answers an order: with its time in the story, or with the reason why it has no effect.
pub type Answer = Sender<Result<Duration, String>>;

/// Orders on their way to a run.
pub type Orders = Receiver<(Order, Answer)>;

impl Engine<'_> {
    /// Carries out the orders so far. Nothing happens before the nodes are ready.
    pub(super) fn follow_orders(&mut self) -> Result<(), Failure> {
        let Some(orders) = self.orders else {
            return Ok(());
        };
        self.recording.flush()?;
        if self.phase != Phase::Load {
            return Ok(());
        }
        while let Ok((order, answer)) = orders.try_recv() {
            let now = self.host.now();
            if std::mem::take(&mut self.waits_for_order) {
                self.load_start = now;
                self.recording.record_begin(now)?;
            }
            let at = (now - self.load_start).saturating_sub(self.options.warm_up);
            let mut answered = Ok(at);
            match order {
                Order::Step(action) => {
                    match action.asked_node().map(|node| self.find_free_client(node)) {
                        Some(Err(reason)) => answered = Err(reason),
                        _ => self.perform(now, at, action)?,
                    }
                }
                Order::Lose(id) if !self.lose(now, id)? => {
                    answered = Err("the message has already arrived".into());
                }
                Order::Lose(_) => {}
                Order::Read => self.read_from_nodes()?,
                Order::End => {
                    let failure = Failure::new("the session ended");
                    return Err(failure.with_kind(FailureKind::SessionEnded));
                }
            }
            // The server reads the recording as soon as it has the answer.
            self.recording.flush()?;
            let _ = answer.send(answered);
        }
        Ok(())
    }

    /// A client of each running node reads what it has. The last clients do it: the page shows what the
    /// others do.
    pub(super) fn read_from_nodes(&mut self) -> Result<(), Failure> {
        let nodes = self.node_ids.len();
        for node in 0..nodes {
            if !self.faults.is_down(node) {
                let client = self.clients.len() - nodes + node;
                self.send_step(client, &Action::Read(node))?;
            }
        }
        Ok(())
    }

    /// Loses a message. Returns whether it was still on its way.
    fn lose(&mut self, now: Instant, id: u64) -> Result<bool, Failure> {
        let is_wanted =
            |event: &Queued| matches!(event, Queued::Deliver(packet) if packet.id == id);
        let Some(Queued::Deliver(packet)) = self.queue.remove(is_wanted) else {
            return Ok(false);
        };
        self.transport.release(&packet);
        let why = DropReason::Loss;
        self.recording.record(now, Event::Drop { id, why })?;
        Ok(true)
    }
}
