//! The `unique-ids` load: clients ask for ids.

use hubcast::json::Json;

use super::checker::Ids;
use crate::support::rng::Rng;
use crate::workloads::{Kind, Load, Operation, Profile, Verdict};

#[derive(Debug, Default)]
pub struct UniqueIds {
    checker: Ids,
}

impl Load for UniqueIds {
    fn profile(&self) -> Profile {
        Profile {
            history_fields: &[("id", "id")],
            has_final_phase: false,
            has_reusable_clients: true,
            ..Profile::new(&[(Kind::Generate, &["id"])])
        }
    }

    /// Not idempotent: the node may have used up an id even if it never replies.
    fn next_operation(&mut self, _client: usize, _rng: &mut Rng) -> Operation {
        Operation::new(Kind::Generate)
    }

    fn replay(&mut self, _client: usize, _kind: Kind, _request: &Json<'_>) -> Option<Operation> {
        Some(Operation::new(Kind::Generate))
    }

    fn handle_ok(&mut self, operation: &Operation, body: &Json<'_>) -> Result<(), String> {
        let Some(id) = body.get("id") else {
            return Err("replied to generate without an id".into());
        };
        self.checker
            .handle_id(operation.operation_id(), &operation.node, id);
        Ok(())
    }

    fn verdict(&self) -> Verdict {
        self.checker.verdict()
    }
}
