//! Rejects steps that make no sense after the earlier ones, such as killing a node that is down.

use std::collections::BTreeSet;

use hubcast::workload_name::Name;

use super::words::list_workloads;
use super::{Action, WORKLOADS};

/// The cluster's state after the lines so far, used to validate the next step.
#[derive(Debug, Default)]
pub(super) struct State {
    /// The nodes that have been killed and not started again.
    down: Vec<usize>,
    /// The directions that are cut.
    cut: BTreeSet<(usize, usize)>,
    pub has_settings: bool,
    /// The workloads that support all requests so far.
    pub workloads: Vec<Name>,
}

impl State {
    /// The state before the first line, when any workload is still possible.
    pub fn new() -> State {
        State {
            workloads: WORKLOADS.to_vec(),
            ..State::default()
        }
    }

    /// Applies an action, or rejects it if it makes no sense in this state.
    pub fn apply(&mut self, action: &Action, nodes: usize) -> Result<(), String> {
        self.narrow_workloads(action)?;

        match action {
            Action::Kill(node) if self.down.contains(node) => {
                return Err(format!("n{node} is already down: start n{node} first"));
            }
            Action::Kill(node) => self.down.push(*node),
            Action::Start(node) if !self.down.contains(node) => {
                return Err(format!("n{node} is already running: kill n{node} first"));
            }
            Action::Start(node) => self.down.retain(|down| down != node),
            Action::Heal | Action::HealNode(_) | Action::HealLink(..) => {
                self.heal(action, nodes)?
            }
            Action::Isolate(_) | Action::Cut(..) | Action::CutLink(..) => {
                action.change_cuts(nodes, &mut self.cut)
            }
            Action::Broadcast(..)
            | Action::Send(..)
            | Action::Add(..)
            | Action::Read(_)
            | Action::Commit(..)
            | Action::Committed(_)
            | Action::Txn(..)
            | Action::Intercept(_)
            | Action::Say(_)
            | Action::End => {}
        }
        Ok(())
    }

    /// Rules out the workloads that do not support `action`. At least one must remain.
    fn narrow_workloads(&mut self, action: &Action) -> Result<(), String> {
        let before = self.workloads.clone();
        self.workloads
            .retain(|each| action.workloads().contains(each));

        if self.workloads.is_empty() {
            return Err(format!(
                "a story cannot mix workloads: this event is for {}, but the lines above are for \
                 {}",
                list_workloads(action.workloads()),
                list_workloads(&before)
            ));
        }
        Ok(())
    }

    /// Applies a `heal` step, which must heal at least one direction.
    fn heal(&mut self, action: &Action, nodes: usize) -> Result<(), String> {
        let before = self.cut.len();
        action.change_cuts(nodes, &mut self.cut);
        if self.cut.len() < before {
            return Ok(());
        }

        let place = match action {
            Action::HealNode(node) => format!(" at n{node}"),
            Action::HealLink(one, other) => format!(" between n{one} and n{other}"),
            _ => String::new(),
        };
        Err(format!(
            "nothing is cut{place}, so there is nothing to heal"
        ))
    }
}
