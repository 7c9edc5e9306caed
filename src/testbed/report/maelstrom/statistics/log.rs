//! The statistics that Jepsen's `kafka` checker (`jepsen.tests.kafka`) reports alongside errors.

use std::collections::{BTreeMap, BTreeSet};

use crate::recording::event::{array_of, read_pair};
use crate::report::maelstrom::Edn;
use crate::report::maelstrom::history::{Op, OpKind, Operation};
use crate::workloads::kafka::checker::BEFORE_FIRST_OFFSET;
use hubcast::json::Json;

/// How many unseen messages are listed per key.
const MAX_UNSEEN: usize = 32;

type Key = String;

/// What is known about a key's log.
#[derive(Debug, Default)]
struct Topic {
    /// The acknowledged messages that no poll has returned.
    unseen: BTreeSet<i64>,
    /// The messages that a poll has returned.
    polled: BTreeSet<i64>,
    /// Each new highest offset seen in a reply, with its time in nanoseconds. Both increase.
    ends: Vec<(i64, i64)>,
}

#[derive(Debug, Default)]
struct Process {
    /// When its operation started, in nanoseconds.
    begun: i64,
    /// The highest offset polled for each assigned key, or [`BEFORE_FIRST_OFFSET`].
    offsets: BTreeMap<Key, i64>,
}

/// A lower bound on how far a poll lagged behind its log, in nanoseconds.
#[derive(Debug)]
struct Lag {
    /// When the poll started.
    time: i64,
    process: usize,
    key: Key,
    lag: i64,
}

#[derive(Debug, Default)]
pub struct KafkaStats {
    topics: BTreeMap<Key, Topic>,
    processes: BTreeMap<usize, Process>,
    worst_lag: Option<Lag>,
    /// The distinct errors from sends and polls whose outcome is unknown.
    info_causes: Vec<Edn>,
    /// When a send or poll last got a reply, in nanoseconds.
    last_reply: i64,
}

impl KafkaStats {
    pub fn handle_event(&mut self, event: &Op, line: &Json<'_>) {
        // Jepsen counts in nanoseconds.
        let time = event.time * 1000;
        match (event.kind, &event.operation) {
            (OpKind::Invoke, _) => self.processes.entry(event.process).or_default().begun = time,
            (OpKind::Info, Operation::Send | Operation::Poll) => {
                if let Some(cause) = &event.error
                    && !self.info_causes.contains(cause)
                {
                    self.info_causes.push(cause.clone());
                }
            }
            (OpKind::Ok, Operation::Assign) => self.handle_assign(event.process, line),
            (OpKind::Ok, Operation::Send) => self.handle_send(time, line),
            (OpKind::Ok, Operation::Poll) => self.handle_poll(event.process, time, line),
            _ => {}
        }
    }

    /// Replaces a process's keys. It keeps its offset in those that it already had.
    fn handle_assign(&mut self, process: usize, line: &Json<'_>) {
        let process = self.processes.entry(process).or_default();
        let keys = array_of(line, "keys").iter().filter_map(Json::as_str);
        let offset = |key: &str| *process.offsets.get(key).unwrap_or(&BEFORE_FIRST_OFFSET);
        process.offsets = keys.map(|key| (key.to_owned(), offset(key))).collect();
    }

    /// Records an acknowledged send. A poll may have returned its message already.
    fn handle_send(&mut self, time: i64, line: &Json<'_>) {
        self.last_reply = time;
        let number = |name| line.get(name).and_then(Json::as_int);
        let key = line.get("key").and_then(Json::as_str);
        if let (Some(key), Some(message)) = (key, number("msg")) {
            let topic = self.topics.entry(key.to_owned()).or_default();
            if !topic.polled.contains(&message) {
                topic.unseen.insert(message);
            }
            topic.record_offset(number("offset"), time);
        }
    }

    /// Records a successful poll.
    fn handle_poll(&mut self, process: usize, time: i64, line: &Json<'_>) {
        self.last_reply = time;
        let shown = line.get("msgs").and_then(Json::as_object);
        for (key, entries) in shown.unwrap_or_default() {
            let entries = entries.as_array().unwrap_or_default();
            self.handle_entries(process, time, key, entries);
        }
        self.measure_lag(process);
    }

    /// Records that a process polled these entries.
    fn handle_entries(&mut self, process: usize, time: i64, key: &str, entries: &[Json<'_>]) {
        let topic = self.topics.entry(key.to_owned()).or_default();
        let mut highest = BEFORE_FIRST_OFFSET;
        for (offset, message) in entries.iter().filter_map(read_pair) {
            highest = highest.max(offset);
            topic.polled.insert(message);
            topic.unseen.remove(&message);
        }
        topic.record_offset(Some(highest), time);
        let process = self.processes.entry(process).or_default();
        let offset = process
            .offsets
            .entry(key.to_owned())
            .or_insert(BEFORE_FIRST_OFFSET);
        *offset = highest.max(*offset);
    }

    /// Measures how far a process was behind the end of each log when its poll started. The lag is
    /// how long the log had by then been known to go on past the highest offset that it has polled.
    fn measure_lag(&mut self, number: usize) {
        let Some(process) = self.processes.get(&number) else {
            return;
        };
        for (key, &offset) in &process.offsets {
            let ends = self.topics.get(key).map_or(&[][..], |topic| &topic.ends);
            let next = ends.partition_point(|(end, _)| *end <= offset);
            let appended = ends.get(next).map(|(_, time)| time);
            let lag = appended.map_or(0, |time| process.begun - time).max(0);
            if self.worst_lag.as_ref().is_none_or(|worst| worst.lag < lag) {
                self.worst_lag = Some(Lag {
                    time: process.begun,
                    process: number,
                    key: key.clone(),
                    lag,
                });
            }
        }
    }

    pub fn worst_lag(&self) -> Edn {
        let seconds = |time: i64| Edn::word(format!("{:?}", time as f64 / 1e9));
        let Some(worst) = &self.worst_lag else {
            return Edn::map([(":time", seconds(0)), (":lag", seconds(0))]);
        };
        Edn::map([
            (":time", seconds(worst.time)),
            (":process", Edn::word(worst.process)),
            (":key", Edn::text(&worst.key)),
            (":lag", seconds(worst.lag)),
        ])
    }

    /// The errors from sends and polls whose outcome is unknown.
    pub fn info_causes(&self) -> Edn {
        Edn::list(self.info_causes.iter().cloned())
    }

    /// The acknowledged messages that no poll returned; `None` if there are none.
    pub fn unseen(&self) -> Option<Edn> {
        let mut counts = Vec::new();
        let mut messages = Vec::new();
        for (key, topic) in &self.topics {
            if !topic.unseen.is_empty() {
                let listed = topic.unseen.iter().take(MAX_UNSEEN).map(Edn::word);
                counts.push((Edn::text(key), Edn::word(topic.unseen.len())));
                messages.push((Edn::text(key), Edn::list(listed)));
            }
        }
        if counts.is_empty() {
            return None;
        }

        Some(Edn::map([
            (":time", Edn::word(self.last_reply)),
            (":unseen", Edn::Map(counts)),
            (":messages", Edn::Map(messages)),
        ]))
    }
}

impl Topic {
    /// Records an offset seen in a reply.
    fn record_offset(&mut self, offset: Option<i64>, time: i64) {
        let end = self
            .ends
            .last()
            .map_or(BEFORE_FIRST_OFFSET, |(end, _)| *end);
        if let Some(offset) = offset.filter(|offset| *offset > end) {
            self.ends.push((offset, time));
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::report::maelstrom::statistics::tests::results;
    use hubcast::workload_name::Name;

    #[test]
    fn reports_lag_and_unseen_when_a_poll_misses_a_message() {
        let history = r#"{"t":1000000,"client":"c0","event":"ok","op":"list_committed_offsets","keys":["7"]}
{"t":1000000,"client":"c1","event":"invoke","op":"send","key":"7","msg":1}
{"t":2000000,"client":"c1","event":"ok","op":"send","key":"7","msg":1,"offset":0}
{"t":2000000,"client":"c1","event":"invoke","op":"send","key":"7","msg":2}
{"t":3000000,"client":"c1","event":"ok","op":"send","key":"7","msg":2,"offset":1}
{"t":3500000,"client":"c0","event":"invoke","op":"poll","offsets":{"7":0}}
{"t":4000000,"client":"c0","event":"ok","op":"poll","offsets":{"7":0},"msgs":{"7":[[0,1]]}}
{"t":4000000,"client":"c1","event":"invoke","op":"send","key":"7","msg":3}
{"t":5000000,"client":"c1","event":"timeout"}"#;
        let expected = "{:worst-realtime-lag {:time 3.5, :process 0, :key \"7\", :lag 0.5}, \
            :bad-error-types (:unseen), :error-types (:unseen), :info-txn-causes (:net-timeout), \
            :unseen {:time 4000000000, :unseen {\"7\" 1}, :messages {\"7\" (2)}}}";
        assert_eq!(results(Name::Kafka, history), expected);
    }
}
