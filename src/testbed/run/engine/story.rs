//! Performs the steps of a [story](crate::story): those of its script, and those that the user
//! [enters](super::interactive_steps).

use std::time::Duration;

use super::clients::Request;
use super::events::Queued;
use super::interactive_steps::{InteractiveStep, OUT_OF_TIME, StepCheck, StepReport};
use super::{Engine, Mode, Phase};
use crate::recording::event::RunEvent;
use crate::recording::writer::describe_size_limit;
use crate::run::result::ServerMessages;
use crate::story::{Action, MAX_TIME, round_up_to_millis};
use crate::support::failure::{Failure, FailureKind};
use crate::world::nemesis::{FaultStart, FaultType, Kind, Victims};
use crate::world::network::DropReason;
use hubcast::time::Instant;

impl Engine<'_> {
    /// Ends the warm-up, and starts the story's clock.
    pub(super) fn begin_story(&mut self, now: Instant) -> Result<(), Failure> {
        if !self.options.load.is_warm_up_counted {
            self.counts.server = ServerMessages::default();
            self.recording.record(now, RunEvent::ResetCounts)?;
        }
        self.recording.record_begin(now)
    }

    /// Performs one step: sends a client's request, or begins or ends a fault. `at` is the step's
    /// time in the script. Other steps, such as a caption (`say`), do nothing here.
    ///
    /// Fails if the step is a request and all of its node's clients are waiting for replies.
    pub(super) fn perform(
        &mut self,
        now: Instant,
        at: Duration,
        action: Action,
    ) -> Result<(), Failure> {
        // `effects` tracks the steps that should meet messages, to warn of any that meets none. It
        // also picks the message for a step like `lose n0 n1`.
        let nodes = self.options.nodes.count;
        self.transport.effects.add(at, &action, nodes);

        match action {
            Action::Broadcast(node, _)
            | Action::Send(node, _)
            | Action::Add(node, _)
            | Action::Read(node)
            | Action::Commit(node, _)
            | Action::Committed(node)
            | Action::Txn(node, _) => {
                let client = self.clients.find_free_client(node).map_err(Failure::new)?;
                self.send_step(client, &action)
            }

            // The recording labels every fault with a kind, so a scripted fault gets the closest:
            // `OneWay` for a cut in one direction, and otherwise "one", as for a fault of one node.
            Action::Cut(..) => self.change_cuts(now, Kind::OneWay, &action),
            Action::Isolate(_)
            | Action::CutLink(..)
            | Action::Heal
            | Action::HealNode(_)
            | Action::HealLink(..) => self.change_cuts(now, Kind::One, &action),
            Action::Kill(node) => {
                self.begin_fault(now, FaultStart::Kill(Victims::One, vec![node]))?;
                // It may never start again, so its clients stop waiting for that.
                self.send_held_requests(node)
            }
            Action::Start(node) => self.end_kill(now, node),

            Action::Intercept(_) | Action::Say(_) | Action::End => Ok(()),
        }
    }

    /// Sends a step's request from this client.
    pub(super) fn send_step(&mut self, client: usize, action: &Action) -> Result<(), Failure> {
        match action.operation(self.options.workload, &mut *self.operations.load, client) {
            Some(operation) => self.send_request(client, Request::Operation(operation)),
            None => Ok(()),
        }
    }

    /// Cuts or heals links. Only one partition can be active at a time, so this ends the current
    /// one and starts another with the updated set of cut links.
    fn change_cuts(&mut self, now: Instant, kind: Kind, action: &Action) -> Result<(), Failure> {
        let mut cut = self.transport.partition().iter().copied().collect();
        action.change_cuts(self.options.nodes.count, &mut cut);
        if !self.transport.partition().is_empty() {
            self.end_fault(now, FaultType::Partition)?;
        }
        if cut.is_empty() {
            return Ok(());
        }
        let directions = cut.into_iter().collect();
        self.begin_fault(now, FaultStart::Partition(kind, directions))
    }

    /// Executes the steps that the user has entered, once the nodes are ready, and replies to each.
    pub(super) fn run_interactive_steps(&mut self) -> Result<(), Failure> {
        let Mode::Interactive(steps) = self.mode else {
            return Ok(());
        };
        // The playground's server follows the run by reading its recording.
        self.recording.flush()?;
        if self.schedule.phase != Phase::Load {
            return Ok(());
        }

        loop {
            let now = self.now();
            self.check_session_limits(now)?;

            // A step is queued for the next whole millisecond. Until it has been performed, another
            // cannot be checked: both might count on the same client.
            if self.schedule.has_step_by(now + Duration::from_millis(1)) {
                return Ok(());
            }
            let Ok((step, reply)) = steps.try_recv() else {
                return Ok(());
            };
            let report = self.run_interactive_step(now, step)?;

            // The server reads the recording as soon as it has the reply.
            self.recording.flush()?;
            let _ = reply.send(report);
        }
    }

    /// Ends the run once its story or its recording can take no further step.
    fn check_session_limits(&self, now: Instant) -> Result<(), Failure> {
        if self.find_step_time(now) > MAX_TIME {
            return Err(Failure::new(OUT_OF_TIME));
        }
        if self.recording.is_truncated() {
            let limit = describe_size_limit();
            return Err(Failure::new(format!(
                "the session's recording has reached {limit}; click New to begin another"
            )));
        }
        Ok(())
    }

    /// When the story's clock starts.
    fn story_start(&self) -> Instant {
        self.schedule.load_start() + self.options.load.warm_up
    }

    /// The story time of a step that the user enters `now`, rounded up to a whole millisecond.
    fn find_step_time(&self, now: Instant) -> Duration {
        let start = self.story_start() + self.schedule.find_skipped_wait(now);
        round_up_to_millis(now - start)
    }

    /// Begins the story, if it waits for the user's first step. Its beginning is then in the past.
    fn end_wait_for_input(&mut self, now: Instant) -> Result<(), Failure> {
        if self.schedule.waits_for_input() {
            self.schedule.end_wait_for_input(now);
            self.begin_story(self.story_start())?;
        }
        Ok(())
    }

    /// Executes one step, and returns what to tell the user: the story time at which the step runs,
    /// or a [`StepReport::Err`] that says why it had no effect. The run goes on in both cases.
    ///
    /// A [`Failure`] ends the run, which is also how the step `End` takes effect.
    fn run_interactive_step(
        &mut self,
        now: Instant,
        step: InteractiveStep,
    ) -> Result<StepReport, Failure> {
        let story_time = match step {
            InteractiveStep::Step(Some(at), _) => round_up_to_millis(at),
            _ => self.find_step_time(now),
        };
        match step {
            InteractiveStep::Step(None, _) if now < self.story_start() => {
                let reason = "the nodes are still warming up; try again in a moment";
                return Ok(StepReport::Err(reason.into()));
            }
            InteractiveStep::Step(_, check) => {
                let action = match self.accept_step(now, story_time, check) {
                    Ok(action) => action,
                    Err(reason) => return Ok(StepReport::Err(reason)),
                };
                self.end_wait_for_input(now)?;

                // It follows the story's own steps of that millisecond, as it does in the text.
                let due = self.story_start() + story_time;
                self.schedule.cancel_steps_after(due);
                self.schedule.add(due, Queued::Step(action));
            }
            InteractiveStep::Lose(id) => {
                let was_in_flight = self.drop_in_flight(now, id)?;
                if !was_in_flight {
                    let reason = "the message has already arrived; go back to drop it";
                    return Ok(StepReport::Err(reason.into()));
                }
            }
            InteractiveStep::Read => {
                self.end_wait_for_input(now)?;
                self.read_from_nodes()?;
            }
            InteractiveStep::End => {
                let failure = Failure::new("the session ended");
                return Err(failure.with_kind(FailureKind::SessionEnded));
            }
        }
        Ok(StepReport::Ok(story_time))
    }

    /// Returns the action that the user enters `now`, or why it cannot be performed `at` that time.
    fn accept_step(&self, now: Instant, at: Duration, check: StepCheck) -> Result<Action, String> {
        if at < self.find_step_time(now) {
            return Err("that time has passed".into());
        }
        let action = check(at)?;

        // Without a free client, `perform` would end the run.
        if let Some(node) = action.target_node() {
            self.clients.find_free_client(node)?;
        }
        Ok(action)
    }

    /// Reads from every running node. Each node's last client is reserved for this, so that the
    /// playground does not show these reads as the user's.
    pub(super) fn read_from_nodes(&mut self) -> Result<(), Failure> {
        let nodes = self.options.nodes.count;
        for node in 0..nodes {
            if !self.nodes[node].is_down() {
                let client = self.clients.len() - nodes + node;
                self.send_step(client, &Action::Read(node))?;
            }
        }
        Ok(())
    }

    /// Drops a message. Returns whether it was still in flight.
    fn drop_in_flight(&mut self, now: Instant, id: u64) -> Result<bool, Failure> {
        let Some(packet) = self.schedule.take_packet(id) else {
            return Ok(false);
        };
        self.transport.release(&packet);
        let (why, is_copy) = (DropReason::Loss, packet.trip.timing.is_copy());
        self.recording
            .record(now, RunEvent::Drop { id, why, is_copy })?;
        Ok(true)
    }
}
