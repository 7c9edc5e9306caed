//! Explanations of failures and problems, for the report.

use super::Engine;
use super::faults::State;
use super::replies::type_of;
use crate::recording::event::RunEvent;
use crate::run::result::RunResult;
use crate::sim::nodes::{Overdue, is_reply};
use crate::sim::world::services::describe_key;
use crate::support::failure::{Failure, FailureKind};
use crate::support::ids;
use crate::support::words::{MAX_NAMED, article, plural};
use crate::workloads::{Rule, Verdict};
use hubcast::json::Json;
use hubcast::message::clip;

/// The default limit of Go's `bufio.Scanner` and Python's `asyncio.StreamReader`, in bytes.
const COMMON_LINE_LIMIT: usize = 64 << 10;

impl Engine<'_> {
    /// Records a flood and, if replies are missing, the nodes that are busy or have stopped
    /// reading. `failure` is what ended the run early, if anything did.
    pub(super) fn record_input(&mut self, failure: Option<&Failure>) -> Result<(), Failure> {
        let now = self.host.now();
        self.counts.flood = self.transport.floods.find(&self.counts.timeouts).cloned();
        if let Some(flood) = self.counts.flood.clone() {
            self.recording.record(now, RunEvent::Flood(flood))?;
        }

        let lacks_replies = match failure {
            Some(failure) => failure.kind == FailureKind::NoReply,
            None => !self.counts.timeouts.is_empty(),
        };
        if lacks_replies {
            self.counts.busy_nodes = self.host.busy_nodes();
            self.counts.stopped_readers = self.host.stopped_readers();
        }
        for &node in &self.counts.busy_nodes {
            self.recording.record(now, RunEvent::Busy { node })?;
        }
        for &stop in &self.counts.stopped_readers {
            self.recording.record(now, RunEvent::UnreadInput(stop))?;
        }
        Ok(())
    }

    /// Says that the node which aborted the run had stopped reading, or else that there was a flood.
    fn describe_input(&self, node: usize) -> Option<String> {
        let Some(stop) = self
            .counts
            .stopped_readers
            .iter()
            .find(|it| it.node == node)
        else {
            return self.counts.flood.as_ref().map(ToString::to_string);
        };

        let last_line = String::from_utf8_lossy(&self.faults.slots[node].last_line);
        Some(format!(
            "{} stopped reading stdin and left {} unread, ending with {}",
            self.node_ids[node],
            plural(stop.unread, "message"),
            clip(last_line.trim_end())
        ))
    }

    /// Adds context to a node's failure: how it exited, what Maelstrom would do, and the first
    /// problem that preceded it.
    pub(super) fn explain_failure(
        &mut self,
        failure: Failure,
        overdue: Option<Overdue>,
    ) -> Failure {
        let Some(node) = failure.node else {
            return failure;
        };
        let mut end = self.host.exit_report(node, overdue);
        if let Some(cpu) = self.counts.cpu.as_ref().filter(|_| overdue.is_some()) {
            let first_line = end.find('\n').unwrap_or(end.len());
            end.insert_str(first_line, &format!("; {}", cpu.describe(&self.node_ids)));
        }

        // Nothing may follow a quoted line, or it would look like part of the node's output.
        let has_quote = failure.text.contains('\n');
        let separator = if has_quote { "\n" } else { "; " };
        let mut text = format!("{} {}{separator}{end}", self.node_ids[node], failure.text);
        if failure.kind == FailureKind::MalformedLine {
            text += "\nMaelstrom stops reading a node's output after a malformed line";
        }
        text += &self.describe_likely_causes(node, &failure, &end);

        let problems = &self.counts.problems;
        let problems = [problems.unusable_replies(), problems.select(Rule::STRICT)].concat();
        if let Some(first) = problems.first()
            && !text.contains(first)
        {
            text += &format!("\nthe first problem before that: {first}");
        }

        if let Some(input) = self.describe_input(node) {
            text = match failure.kind {
                FailureKind::Died | FailureKind::MalformedLine => format!("{text}\n{input}"),
                _ => format!("{input}\n{text}"),
            };
        }
        Failure { text, ..failure }
    }

    /// Lists the input that may have made a node fail, each item after a newline. `exit_report`
    /// includes the end of the node's stderr.
    fn describe_likely_causes(&self, node: usize, failure: &Failure, exit_report: &str) -> String {
        let mut text = String::new();
        let slot = &self.faults.slots[node];
        let last_line = &slot.last_line;
        let longest = slot.longest_line;

        // An unrequested reply is only blamed if the report mentions its type.
        let unrequested = slot.unrequested_reply.as_ref();
        if let Some((_, explanation)) = unrequested.filter(|(kind, _)| exit_report.contains(kind)) {
            text += &format!("\n{explanation}");
        }

        // Otherwise the failure has named the request, or goes on to quote the unread input.
        let may_have_crashed = failure.kind != FailureKind::NoReply || self.has_exception(node);
        let has_stopped = self.counts.stopped_readers.iter().any(|it| it.node == node);
        if may_have_crashed && !has_stopped && !last_line.is_empty() {
            let quoted = clip(String::from_utf8_lossy(last_line).trim_end());
            text += &format!("\nthe last message sent to it was {quoted}");
        }

        if failure.kind == FailureKind::Died && longest > COMMON_LINE_LIMIT {
            text += &format!(
                "\nhint: it was sent a line of {longest} bytes; some line readers, such as Go's \
                 bufio.Scanner, stop at 64 KiB"
            );
        }

        if slot.state == State::Starting && slot.early_requests > 0 {
            text += &format!(
                "\nit was restarted and received {} before init, as it can in Maelstrom: until \
                 init, a node must ignore messages or reply with error 11, and keep running",
                plural(slot.early_requests, "message")
            );
        }
        text
    }

    /// Notes a message to another node without a `msg_id`, or a reply to such a message.
    /// Maelstrom's Go library has no callback for that reply, and exits.
    pub(super) fn note_unrequested_reply(&mut self, src: usize, dest: usize, body: &Json<'_>) {
        let kind = type_of(body).unwrap_or_default();
        let in_reply_to = body.get("in_reply_to").and_then(Json::as_int);
        if self.transport.is_service(dest) || in_reply_to.is_some_and(|id| id != 0) {
            return;
        }
        let slots = &mut self.faults.slots;
        match kind.strip_suffix("_ok") {
            Some(request) if slots[dest].last_type_without_id == request => {
                let (src, name) = (&self.node_ids[src], &self.node_ids[dest]);
                slots[dest].unrequested_reply.get_or_insert_with(|| {
                    let (reply, request) = (clip(kind), clip(request));
                    let explanation = format!(
                        "{src} sent it {} `{reply}`, although {name}'s `{request}` had no msg_id \
                         and so expected no reply",
                        article(&reply)
                    );
                    (reply, explanation)
                });
            }
            None if ids::msg_id(body).is_none() => {
                kind.clone_into(&mut slots[src].last_type_without_id)
            }
            _ => {}
        }
    }

    /// Whether the run fails for more than a limit, or could not check the final state. A story's
    /// verdict is not known yet, so any sign of trouble counts.
    pub(super) fn needs_goroutines(&self, result: &RunResult) -> bool {
        match result.counts.timeouts.last() {
            Some(last) => result.fails() || last.is_final || self.is_story(),
            None if self.is_story() => !result.verdict.problems.select(Rule::STRICT).is_empty(),
            None => result.fails() && !result.ranking().has_only_limits(),
        }
    }

    /// Closes the nodes' stdin, and records any buffered replies they then flush.
    pub(super) fn record_late_replies(&mut self) -> Result<(), Failure> {
        let lines = self.host.end_input();
        let now = self.host.now();
        self.recording.record(now, RunEvent::InputEnd)?;
        for (_, line) in lines {
            let message = Json::parse(&line).unwrap_or(Json::Null);
            let dest = message.get("dest").and_then(Json::as_str);
            if is_reply(&message) && dest.is_some_and(|dest| self.transport.find(dest).is_none()) {
                self.recording
                    .record_send(now, self.transport.next_id(), &line)?;
            }
        }
        Ok(())
    }

    /// Lists stale seq-kv reads by nodes that returned a wrong result. Other stale reads become
    /// notes.
    pub(super) fn explain_stale_reads(&self, verdict: &mut Verdict) {
        let text_of = |value: &Option<Json<'_>>| match value {
            Some(value) => value.to_string(),
            None => "nothing".into(),
        };
        for (name, key, old) in self.transport.services.stale_reads().take(MAX_NAMED) {
            let cause = format!(
                "seq-kv may return stale values: {name} last saw {} as {} when the latest value \
                 was {}",
                text_of(&old.shown),
                describe_key(key),
                text_of(&old.newest)
            );
            let is_client_of_node = |client| self.node_ids[self.clients.node_of(client)] == name;
            if verdict.problems.concerns(is_client_of_node) {
                let request = old.request.as_int().map(|id| (name.to_owned(), id));
                verdict.stale_reads.extend(request);
            } else {
                verdict.notes.push(cause);
            }
        }
    }
}
