//! The anomalies of a history by kind.

use crate::workloads::{AnomalyKind, Contradiction, OperationId, Problems};

/// The maximum number of anomalies of one kind that are stored. All further ones are only counted.
const MAX_STORED: usize = 20;

/// The anomalies of a history that its consistency models forbid.
#[derive(Clone, Debug, Default)]
pub struct Anomalies {
    kinds: Vec<Kind>,
}

/// All anomalies of one kind.
#[derive(Clone, Debug)]
struct Kind {
    name: AnomalyKind,
    /// The first ones. A node that makes a mistake makes it again.
    stored: Vec<Anomaly>,
    /// The number of all anomalies of this kind.
    count: usize,
}

/// Transactions that contradict each other.
#[derive(Clone, Debug)]
pub struct Anomaly {
    /// The numbers of the transactions. The first one stands for them all.
    pub txns: Vec<usize>,
    /// The reason, as a sentence without its end.
    pub text: String,
    /// The steps of the transactions, as further sentences.
    pub steps: String,
}

/// Names transactions that contradict each other, and says why.
pub fn contradict(
    kind: AnomalyKind,
    txns: &[usize],
    operation_of: impl Fn(usize) -> OperationId,
    text: String,
) -> Contradiction {
    let mut operations: Vec<OperationId> = txns.iter().map(|txn| operation_of(*txn)).collect();
    operations.sort_unstable();
    operations.dedup();
    Contradiction {
        item: txns.first().map(|first| format!("T{first}")),
        kind,
        operations,
        text,
    }
}

impl Anomalies {
    /// Adds an anomaly of this kind. `text` says why these transactions contradict each other.
    pub fn add(&mut self, kind: AnomalyKind, txns: &[usize], text: String) {
        let (txns, steps) = (txns.to_vec(), String::new());
        self.add_anomaly(kind, Anomaly { txns, text, steps });
    }

    /// Counts an anomaly of this kind, and stores it if it is among the first.
    pub fn add_anomaly(&mut self, name: AnomalyKind, anomaly: Anomaly) {
        let place = self.kinds.iter().position(|kind| kind.name == name);
        let place = place.unwrap_or_else(|| {
            self.kinds.push(Kind {
                name,
                stored: Vec::new(),
                count: 0,
            });
            self.kinds.len() - 1
        });
        let kind = &mut self.kinds[place];
        kind.count += 1;
        if kind.stored.len() < MAX_STORED {
            kind.stored.push(anomaly);
        }
    }

    /// Adds the first anomaly of each kind to the problems, with the number of the others.
    pub fn report(&self, problems: &mut Problems, operation_of: impl Fn(usize) -> OperationId) {
        for kind in &self.kinds {
            let name = kind.name.label();
            let mut found = kind.stored.iter().map(|anomaly| {
                let text = format!("{name}: {}", anomaly.text);
                contradict(kind.name, &anomaly.txns, &operation_of, text)
            });
            let others = match kind.count - 1 {
                0 => String::new(),
                others => format!(" (and {others} more like this)"),
            };
            if let Some(first) = found.next() {
                let details = format!("{}{others}", kind.stored[0].steps);
                problems.add_with_details(first, &details);
            }
            problems.add_contradictions(found);
        }
    }
}
