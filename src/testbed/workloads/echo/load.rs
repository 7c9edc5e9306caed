//! The load and the checker of `echo`: clients send sentences with a random number, as Maelstrom's
//! do, and each reply must have the text of its request.
//!
//! Maelstrom's checker compares the answer with the request if the outcome is known. A definite
//! error is such an answer and has no text, so it makes the run invalid. An operation with an
//! unknown outcome is ignored: one without an answer, with an indefinite error, or with an answer
//! that Maelstrom refuses.

use hubcast::json::{Json, Object};

use crate::workloads::{AnomalyKind, Contradiction, Load, Operation, Problems, Verdict};
use crate::world::rng::Rng;

/// The clients that send sentences, and the wrong replies that they got.
#[derive(Debug, Default)]
pub struct Echo {
    problems: Problems,
}

impl Echo {
    fn report(&mut self, kind: AnomalyKind, echo: &Operation, text: String) {
        self.problems.add_about(Contradiction {
            item: None,
            kind,
            operations: vec![echo.operation_id()],
            text,
        });
    }
}

impl Load for Echo {
    fn kinds(&self) -> &'static [&'static str] {
        &["echo"]
    }

    fn has_final_phase(&self) -> bool {
        false
    }

    fn next_operation(&mut self, _client: usize, rng: &mut Rng) -> Operation {
        request(format!("Please echo {}", rng.below(128)))
    }

    fn replay(&mut self, _client: usize, _kind: usize, fields: &Json<'_>) -> Option<Operation> {
        Some(request(fields.get("value")?.as_str()?.into()))
    }

    fn answer_fields(&self, _kind: usize) -> &'static [&'static str] {
        &["echo"]
    }

    fn handle_ok(&mut self, operation: &Operation, body: &Json<'_>) -> Result<(), String> {
        let Some(answer) = body.get("echo") else {
            return Err("replied to an echo without an echo field".into());
        };
        let (node, sent) = (&operation.node, &operation.fields[0].1);
        if answer != sent {
            let text = format!("{node} replied to the echo of {sent} with {answer}");
            self.report(AnomalyKind::WrongEcho, operation, text);
        }
        Ok(())
    }

    fn handle_refusal(&mut self, operation: &Operation, code: i64) {
        let sent = &operation.fields[0].1;
        let text = format!(
            "the echo of {sent} failed with definite error {code}, but every echo must succeed"
        );
        self.report(AnomalyKind::RejectedEcho, operation, text);
    }

    fn write_answer(&self, body: &Json<'_>, line: &mut Object<'_>) {
        if let Some(echo) = body.get("echo") {
            line.value("echo", echo);
        }
    }

    fn verdict(&self) -> Verdict {
        self.problems.verdict()
    }
}

/// A request to send this text back. Without an answer its outcome is unknown, although it has no
/// effect: Maelstrom's client has no idempotent operation here.
fn request(text: String) -> Operation {
    let text = Json::String(text.into());
    Operation {
        fields: vec![("echo", text.clone())],
        recorded: Some(vec![("value", text)]),
        ..Operation::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workloads::Rule;
    use crate::workloads::tests::executed;

    /// Passes this answer to a request to send "hello" back.
    fn answer(load: &mut Echo, body: &str) -> Result<(), String> {
        let body = Json::parse(body.as_bytes()).expect("JSON");
        load.handle_ok(&executed(request("hello".into())), &body)
    }

    #[test]
    fn the_answer_must_have_the_text_of_the_request() {
        let mut load = Echo::default();
        for body in [r#"{"echo":"hello"}"#, r#"{"echo":["hello"]}"#] {
            answer(&mut load, body).expect("an answer");
        }
        let problems = load.verdict().problems.select(&[Rule::Maelstrom]);
        assert_eq!(
            problems,
            [r#"n0 replied to the echo of "hello" with ["hello"]"#]
        );
    }

    #[test]
    fn an_answer_without_a_text_is_refused_and_leaves_an_unknown_outcome() {
        let mut load = Echo::default();
        let refusal = answer(&mut load, "{}").expect_err("no answer");
        assert_eq!(refusal, "replied to an echo without an echo field");
        assert_eq!(load.verdict().problems.all(), [""; 0]);
    }

    #[test]
    fn a_definite_error_makes_the_run_invalid() {
        let mut load = Echo::default();
        load.handle_refusal(&request("hello".into()), 11);
        assert_eq!(
            load.verdict().problems.select(&[Rule::Maelstrom]),
            ["the echo of \"hello\" failed with definite error 11, but every echo must succeed"]
        );
    }

    #[test]
    fn a_request_without_an_answer_has_an_unknown_outcome() {
        assert!(!request("hello".into()).is_idempotent);
    }
}
