//! The checker of `echo`: an answer must have the text of its request.
//!
//! Maelstrom's checker compares the answer with the request if the outcome is known. A definite
//! error is such an answer and has no text, so it makes the run invalid. An operation with an
//! unknown outcome is ignored: one without an answer, with an indefinite error, or with an answer
//! that Maelstrom refuses.

use hubcast::json::Json;

use crate::workloads::{AnomalyKind, Contradiction, OperationId, Problems, Verdict};

/// The checker's state: the wrong answers of a run.
#[derive(Debug, Default)]
pub struct Texts {
    problems: Problems,
}

impl Texts {
    /// A node has answered the request to send `sent` back with `answer`.
    pub fn handle_answer(
        &mut self,
        echo: OperationId,
        node: &str,
        sent: &Json<'_>,
        answer: &Json<'_>,
    ) {
        if answer != sent {
            let text = format!("{node} replied to the echo of {sent} with {answer}");
            self.report(AnomalyKind::WrongEcho, echo, text);
        }
    }

    /// The definite error `code` has answered the request to send `sent` back.
    pub fn handle_refusal(&mut self, echo: OperationId, sent: &Json<'_>, code: i64) {
        let text = format!(
            "the echo of {sent} failed with definite error {code}, but every echo must succeed"
        );
        self.report(AnomalyKind::RejectedEcho, echo, text);
    }

    fn report(&mut self, kind: AnomalyKind, echo: OperationId, text: String) {
        self.problems.add_about(Contradiction {
            item: None,
            kind,
            operations: vec![echo],
            text,
        });
    }

    /// The verdict on all answers so far.
    pub fn verdict(&self) -> Verdict {
        self.problems.verdict()
    }
}
