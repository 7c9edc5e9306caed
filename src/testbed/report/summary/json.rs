//! The contents of `results.json`.

use std::time::Duration;

use crate::explain::ExplainedRun;
use crate::explain::causes::MessageBreakdown;
use crate::report::FINISHED;
use crate::run::result::{
    Fault, KindCounts, Metric, Outcome, QUANTILES, Validity, compared, limits,
};
use crate::support::words::floor;
use crate::workloads::{list_texts, quantile};
use crate::world::nemesis::FaultType;
use hubcast::json::Json;
use hubcast::time::Instant;

impl ExplainedRun {
    /// The run's results. Scripts rely on the field names, some of which are older terms: `promise`
    /// is the latency target, `bill` the message breakdown, and `disorders` are linearizability
    /// violations.
    ///
    /// The key `stricter` lists what the testbed objects to in a run without failing it.
    pub fn to_json(&self) -> Json<'static> {
        let counts = &self.counts;
        let options = &self.options;

        let lost = self.verdict.lost.iter().map(|&value| Json::Int(value));
        let models = options.consistency();
        let models = models.map(|models| array(models.names().into_iter().map(string)));
        let broadcasts = counts.kinds.iter().find(|kind| kind.name == "broadcast");
        let latencies = counts.kinds.iter().map(latency);
        let breakdown = self.breakdown.as_ref().map(MessageBreakdown::to_json);
        let stricter = [self.unusable_replies(), self.stricter_notes()].concat();

        let program = options.nodes.bin.path().to_string_lossy();
        let mut differing = options.limit_waivers();
        differing.extend(options.load_differences().iter().map(|(name, _)| name));

        let verdict = if self.has_verdict() {
            self.label()
        } else {
            FINISHED
        };
        // The warnings assume that the run was complete.
        let is_aborted = self.early_end().is_some();
        let warnings = if is_aborted {
            Vec::new()
        } else {
            list_texts(self.warnings())
        };

        object([
            ("valid", Json::Bool(self.is_valid())),
            // The settings.
            ("command", string(options.job.name())),
            ("seed", Json::Number(options.seed.to_string().into())),
            ("workload", string(options.workload.name())),
            ("consistency_models", or_null(models)),
            ("virtual", Json::Bool(options.virtual_time)),
            ("nodes", int(options.nodes.count as u64)),
            ("program", string(&program)),
            ("node_args", strings(&options.nodes.args)),
            (
                "differing_options",
                array(differing.into_iter().map(string)),
            ),
            // Operations, messages and latency.
            ("ops", int(counts.ops)),
            ("broadcasts", int(broadcasts.map_or(0, |kind| kind.begun))),
            ("timeouts", int(counts.timeouts.len() as u64)),
            ("operations", self.operations_json()),
            ("availability", self.availability_json()),
            ("msgs_per_op", or_null(self.messages_per_op.map(float))),
            ("bytes_per_op", or_null(self.bytes_per_op().map(int))),
            ("server_messages", self.server_json()),
            ("links", self.links_json()),
            ("quiet_after_ms", ms(self.quiet_after())),
            ("stable_latency_ms", self.stable_latency_json()),
            ("client_latency_ms", object(latencies)),
            // What became of the items, and the faults that they met.
            ("item", string(self.verdict.item)),
            ("lost", array(lost)),
            ("stale", int(self.verdict.stale() as u64)),
            ("never_read", int(self.verdict.never_read as u64)),
            ("faults", self.faults_json()),
            ("partitions", self.partitions_json()),
            ("median_recovery_ms", ms(self.median_recovery())),
            // The verdict and its reasons.
            ("promise", self.target_json()),
            ("limits", self.limits_json()),
            ("stalls", self.stalls_json()),
            ("latency_judged", Json::Bool(self.is_latency_conclusive())),
            ("problems", strings(&self.problem_texts())),
            ("causes", self.causes_json()),
            ("bill", or_null(breakdown)),
            ("warnings", strings(&warnings)),
            ("stricter", strings(&list_texts(stricter))),
            ("aborted", Json::Bool(is_aborted)),
            (
                "decided",
                Json::Bool(self.validity() != Validity::Undecided),
            ),
            ("disorders", self.violations_json()),
            ("verdict", string(verdict)),
        ])
    }

    /// Whether every latency is clearly within or clearly over its limit.
    fn is_latency_conclusive(&self) -> bool {
        compared(&self.options)
            .iter()
            .flat_map(|limits| self.check_limits(&[*limits]))
            .chain(self.check_target())
            .all(|check| check.metric == Metric::Messages || check.outcome != Outcome::Inconclusive)
    }

    fn causes_json(&self) -> Json<'static> {
        array(self.causes.iter().map(|cause| {
            object([
                ("mistake", string(cause.failure)),
                ("count", int(cause.count as u64)),
                ("item", string(&cause.item)),
                ("title", string(&cause.title)),
                ("why", string(&cause.why)),
                ("command", string(&cause.command)),
            ])
        }))
    }

    /// The operations that cannot be linearized, by key.
    fn violations_json(&self) -> Json<'static> {
        let seconds = |time: Instant| Json::Number(format!("{:.6}", time.as_secs_f64()).into());
        let violations = &self.verdict.linearizability_violations;
        array(violations.iter().map(|violation| {
            let operations = violation.operations.iter().map(|shown| {
                object([
                    ("client", string(&format!("c{}", shown.id.client))),
                    ("node", string(&shown.node)),
                    ("start_s", seconds(shown.id.begun.time)),
                    ("end_s", or_null(shown.ended.map(seconds))),
                    ("did", string(&shown.text())),
                ])
            });
            object([
                ("key", Json::Int(violation.key)),
                ("operations", array(operations)),
                ("why", string(&violation.why())),
            ])
        }))
    }

    /// The longest stalls, in descending order.
    fn stalls_json(&self) -> Json<'static> {
        let mut stalls = self.counts.stalls.clone();
        stalls.sort_by_key(|stall| std::cmp::Reverse(stall.time));
        array(stalls.iter().take(MAX_STALLS).map(|stall| {
            object([
                ("node", or_null(stall.node.map(|node| int(node as u64)))),
                ("end_s", float(stall.end.as_secs_f64())),
                ("ms", ms(stall.time)),
            ])
        }))
    }

    /// The latency target, or `null` if the node has none. `kept` is `null` if it is unchecked or
    /// inconclusive.
    fn target_json(&self) -> Json<'static> {
        let Some(target) = self.options.latency_target() else {
            return Json::Null;
        };
        let kept = self.target_outcome().map(is_met);
        object([
            ("within_ms", ms(target.within)),
            ("network_ms", ms(target.network)),
            ("allowed_ms", ms(target.allowed)),
            ("kept", or_null(kept)),
        ])
    }

    fn operations_json(&self) -> Json<'static> {
        object(self.counts.kinds.iter().map(|kind| {
            let counts = [
                ("ok", int(kind.outcomes.ok)),
                ("failed", int(kind.outcomes.failed)),
                ("indeterminate", int(kind.outcomes.indeterminate)),
            ];
            (kind.name, object(counts))
        }))
    }

    fn server_json(&self) -> Json<'static> {
        let server = self.counts.server;
        object([
            ("total", int(server.total)),
            ("delta", int(server.delta)),
            ("ack", int(server.ack)),
            ("sync", int(server.sync)),
            ("retransmitted", int(server.retransmitted)),
            ("dropped", int(server.dropped)),
            ("duplicated", int(server.duplicated)),
        ])
    }

    /// Every fault, with its type and the nodes that it killed or paused.
    fn faults_json(&self) -> Json<'static> {
        array(self.counts.faults.iter().map(|fault| {
            let nodes = fault.nodes.iter().map(|&node| int(node as u64));
            let mut members = vec![
                ("fault", string(fault.fault_type.name())),
                ("nodes", array(nodes)),
            ];
            members.extend(self.fault_members(fault));
            object(members)
        }))
    }

    /// Only the partitions. Other programs rely on this list.
    fn partitions_json(&self) -> Json<'static> {
        let faults = self.counts.faults.iter();
        let partitions = faults.filter(|fault| fault.fault_type == FaultType::Partition);
        array(partitions.map(|fault| object(self.fault_members(fault))))
    }

    /// The quantiles of the stable latency, or `null` if it was not measured.
    fn stable_latency_json(&self) -> Json<'static> {
        let Some(latencies) = self.stable_latency else {
            return Json::Null;
        };
        let names = QUANTILES.iter().map(|(name, _)| *name);
        object(names.zip(latencies.to_array().map(int)))
    }

    /// The share of operations that succeeded, or `null` if it is unknown. It is rounded down, so
    /// that only a run without failures gets 1.
    fn availability_json(&self) -> Json<'static> {
        match self.availability {
            Some(share) => Json::Number(format!("{:.5}", floor(share, 5)).into()),
            None => Json::Null,
        }
    }

    fn links_json(&self) -> Json<'static> {
        let counters = self.counts.links.iter();
        object(counters.map(|(name, count)| (name.as_ref(), Json::Int(*count))))
    }

    /// Whether the run is within each challenge's limits, such as `{"3d":null,"3e":true}`. Figures
    /// from another network than the challenge's are never `true`.
    fn limits_json(&self) -> Json<'static> {
        let is_checked = !limits(&self.options).is_empty();
        let best = if is_checked {
            Outcome::Pass
        } else {
            Outcome::Inconclusive
        };

        object(compared(&self.options).iter().map(|limits| {
            let outcome = self.outcome_of_challenge(limits).max(best);
            (limits.name, is_met(outcome))
        }))
    }

    /// A fault's kind, times and measurements. [`spread`](crate::run::spread) defines `given`,
    /// `reached` and the last two times.
    fn fault_members(&self, fault: &Fault) -> [(&'static str, Json<'static>); 8] {
        let load = &self.options.load;
        let hidden = if load.is_warm_up_counted {
            Duration::ZERO
        } else {
            load.warm_up
        };
        let seconds = |time: Instant| float((time - hidden).as_secs_f64());
        [
            ("kind", string(fault.kind)),
            ("start_s", seconds(fault.start)),
            ("end_s", or_null(fault.end.map(seconds))),
            ("recovery_ms", ms(fault.recovery.time())),
            ("given", int(fault.accepted as u64)),
            ("reached", int(fault.spread_times.len() as u64)),
            ("spread_median_ms", ms(quantile(&fault.spread_times, 0.5))),
            ("spread_max_ms", ms(quantile(&fault.spread_times, 1.0))),
        ]
    }
}

/// The maximum number of stalls listed in `results.json`.
const MAX_STALLS: usize = 20;

/// Whether a limit is met, or `null` if that is inconclusive.
fn is_met(outcome: Outcome) -> Json<'static> {
    match outcome {
        Outcome::Inconclusive => Json::Null,
        _ => Json::Bool(outcome == Outcome::Pass),
    }
}

fn int(count: u64) -> Json<'static> {
    Json::Int(count as i64)
}

fn float(number: f64) -> Json<'static> {
    Json::Number(format!("{number:.3}").into())
}

/// A time in milliseconds, or `null` if there is none.
fn ms(time: impl Into<Option<Duration>>) -> Json<'static> {
    or_null(time.into().map(|time| float(time.as_secs_f64() * 1000.0)))
}

fn or_null(value: Option<Json<'static>>) -> Json<'static> {
    value.unwrap_or(Json::Null)
}

fn string(text: &str) -> Json<'static> {
    Json::String(text.to_owned().into())
}

fn strings(items: &[String]) -> Json<'static> {
    array(items.iter().map(|item| string(item)))
}

fn array(elements: impl Iterator<Item = Json<'static>>) -> Json<'static> {
    Json::Array(elements.collect())
}

/// An operation kind's name and latency quantiles.
fn latency(kind: &KindCounts) -> (&str, Json<'static>) {
    let sorted = kind.sorted_latency();
    let quantiles = QUANTILES.map(|(name, p)| (name, ms(quantile(&sorted, p))));
    (kind.name, object(quantiles))
}

fn object<'a>(members: impl IntoIterator<Item = (&'a str, Json<'static>)>) -> Json<'static> {
    let members = members
        .into_iter()
        .map(|(name, value)| (name.to_owned().into(), value));
    Json::Object(members.collect())
}
