//! Describes the steps of a story.

use super::{LaneMark, RequestStage, Style, Topic, Tracer};
use crate::story::Action;

impl Tracer<'_> {
    /// Describes a step just before it is executed.
    pub(super) fn describe_step(&mut self, step: &Action) {
        if let Action::Broadcast(node, value) | Action::Send(node, value) = *step {
            self.describe_request(node, value);
        } else {
            let (story, at) = (self.story, self.last_event);
            self.transcript
                .add_step(story, at, step, story.has_journals);
        }
    }

    fn describe_request(&mut self, node: usize, value: i64) {
        let (item, is_down) = (self.item(), self.is_down(node));
        let reply = match (self.story.is_log(), is_down) {
            (true, true) => format!(" for the log; n{node} is down and does not reply"),
            (true, false) => " for the log".into(),
            (false, true) => format!("; n{node} is down and does not reply"),
            (false, false) => format!("; n{node} replies immediately"),
        };
        if is_down {
            self.queued_values.insert(value);
        }
        let words = format!("a client sends n{node} the {item} {value}{reply}");
        self.add_request(node, RequestStage::Sent, value, &words);
    }

    /// Adds a sentence about a request with this `value` that has reached `stage`.
    pub(super) fn add_request(
        &mut self,
        node: usize,
        stage: RequestStage,
        value: i64,
        words: &str,
    ) {
        let style = match stage {
            RequestStage::Sent | RequestStage::Dequeued => Style::Plain,
            RequestStage::Replied => Style::Bold,
        };
        let topic = Topic::Request(stage, Some(value));
        self.line_about(topic, None, style, &[(node, LaneMark::Client)], words);
    }
}
