//! The load and checker for `echo`. As in Maelstrom, clients send a sentence containing a random
//! number, and the reply must echo it.
//!
//! Maelstrom compares the reply with the request whenever the outcome is known. A definite error is
//! a known outcome that echoes nothing, so it makes the run invalid. Unknown outcomes are ignored:
//! timeouts, indefinite errors and malformed replies.

use hubcast::json::Json;

use crate::support::rng::Rng;
use crate::support::words::abridge;
use crate::workloads::{
    AnomalyKind, Contradiction, Kind, Load, Operation, Problems, Profile, Verdict,
};

/// How many wrong echoes are kept for `results.edn`.
const MAX_WRONG: usize = 100;

#[derive(Debug, Default)]
pub struct Echo {
    /// The [`Verdict::wrong_echoes`].
    wrong: Vec<[Json<'static>; 2]>,
    problems: Problems,
}

impl Echo {
    /// Notes that the client got `received` for `echo`. Of a long reply, only a quotation is kept.
    fn report(&mut self, kind: AnomalyKind, echo: &Operation, received: &Json<'_>, text: String) {
        if self.wrong.len() < MAX_WRONG {
            let quoted = abridge(received);
            let received = if quoted == received.to_string() {
                received.to_static()
            } else {
                Json::String(quoted.into())
            };
            self.wrong.push([echo.field("echo").clone(), received]);
        }

        self.problems.add_contradiction(Contradiction {
            item: None,
            kind,
            operations: vec![echo.operation_id()],
            text,
        });
    }
}

impl Load for Echo {
    fn profile(&self) -> Profile {
        Profile {
            history_fields: &[("echo", "echo")],
            has_final_phase: false,
            ..Profile::new(&[(Kind::Echo, &["echo"])])
        }
    }

    fn next_operation(&mut self, _client: usize, rng: &mut Rng) -> Operation {
        request(format!("Please echo {}", rng.below(128)))
    }

    fn replay(&mut self, _client: usize, _kind: Kind, fields: &Json<'_>) -> Option<Operation> {
        Some(request(fields.get("value")?.as_str()?.into()))
    }

    fn handle_ok(&mut self, operation: &Operation, body: &Json<'_>) -> Result<(), String> {
        let Some(reply) = body.get("echo") else {
            return Err("replied to an echo without an echo field".into());
        };
        let (node, sent) = (&operation.node, operation.field("echo"));
        if reply != sent {
            let reply = abridge(reply);
            let text = format!("{node} replied to the echo of {sent} with {reply}");
            self.report(AnomalyKind::WrongEcho, operation, body, text);
        }
        Ok(())
    }

    fn handle_rejection(&mut self, operation: &Operation, code: i64) {
        let sent = operation.field("echo");
        let text = format!(
            "the echo of {sent} failed with definite error {code}, but every echo must succeed"
        );
        // In Maelstrom, an operation that fails keeps its own value.
        self.report(AnomalyKind::RejectedEcho, operation, sent, text);
    }

    fn verdict(&self) -> Verdict {
        Verdict {
            wrong_echoes: self.wrong.clone(),
            ..self.problems.verdict()
        }
    }
}

/// An echo has no effect, but Maelstrom's client does not mark it idempotent, so a timeout leaves
/// the outcome unknown.
fn request(text: String) -> Operation {
    let text = Json::String(text.into());
    Operation {
        fields: vec![("echo", text.clone())],
        recorded: Some(vec![("value", text)]),
        ..Operation::new(Kind::Echo)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workloads::Rule;
    use crate::workloads::tests::json;

    fn reply(load: &mut Echo, body: &str) -> Result<(), String> {
        load.handle_ok(&request("hello".into()).at("n0", 1), &json(body))
    }

    #[test]
    fn the_reply_must_echo_the_request() {
        let mut load = Echo::default();
        for body in [r#"{"echo":"hello"}"#, r#"{"echo":["hello"]}"#] {
            reply(&mut load, body).unwrap();
        }
        let expected = r#"n0 replied to the echo of "hello" with ["hello"]"#;
        load.verdict().assert_breaks(Rule::Maelstrom, expected);
    }

    #[test]
    fn wrong_echoes_are_bounded_in_number_and_size() {
        let mut load = Echo::default();
        let huge = format!(r#"{{"echo":{:?}}}"#, [7; 1000]);
        reply(&mut load, r#"{"echo":7}"#).unwrap();
        for _ in 0..2 * MAX_WRONG {
            reply(&mut load, &huge).unwrap();
        }

        let wrong = load.verdict().wrong_echoes;
        assert_eq!(wrong.len(), MAX_WRONG);
        assert_eq!(wrong[0][1], json(r#"{"echo":7}"#));
        assert!(wrong[1][1].to_string().len() < 200);
    }

    #[test]
    fn a_reply_without_an_echo_field_is_rejected_and_ignored() {
        let mut load = Echo::default();
        let rejection = reply(&mut load, "{}").unwrap_err();
        assert_eq!(rejection, "replied to an echo without an echo field");
        assert_eq!(load.verdict().problems.all(), [""; 0]);
    }

    #[test]
    fn a_definite_error_makes_the_run_invalid() {
        let mut load = Echo::default();
        load.handle_rejection(&request("hello".into()), 11);
        let expected =
            r#"the echo of "hello" failed with definite error 11, but every echo must succeed"#;
        load.verdict().assert_breaks(Rule::Maelstrom, expected);
    }

    #[test]
    fn a_timeout_leaves_the_outcome_unknown() {
        assert!(!request("hello".into()).is_idempotent);
    }
}
