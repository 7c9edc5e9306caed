//! The consistency models that transactions can be checked against, and what each one forbids.
//!
//! The names and rules follow Elle 0.2.2, which Maelstrom uses. Elle also accepts models that it
//! has no rules for, such as `linearizable`. We reject those, because they would forbid nothing.

use hubcast::usage::UsageError;

/// A kind of dependency cycle. A cycle means that no order of the transactions explains their
/// reads. Each kind allows more types of dependency than the previous one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cycle {
    /// Write-write dependencies only (G0).
    DirtyWrite,
    /// Also allows write-read dependencies (G1c).
    CircularFlow,
    /// Also allows one write over a version that another transaction read (G-single-item).
    ReadSkew,
    /// Allows several such writes, but never two in a row (G-nonadjacent-item).
    LongFork,
    /// Any dependencies (G2-item).
    WriteSkew,
}

impl Cycle {
    /// All kinds, from the most widely forbidden to the least.
    pub const ALL: [Cycle; 5] = [
        Cycle::DirtyWrite,
        Cycle::CircularFlow,
        Cycle::ReadSkew,
        Cycle::LongFork,
        Cycle::WriteSkew,
    ];

    /// The kind's common name, and its name in Elle.
    pub fn names(self) -> (&'static str, &'static str) {
        match self {
            Cycle::DirtyWrite => ("dirty write", "G0"),
            Cycle::CircularFlow => ("circular information flow", "G1c"),
            Cycle::ReadSkew => ("read skew", "G-single-item"),
            Cycle::LongFork => ("long fork", "G-nonadjacent-item"),
            Cycle::WriteSkew => ("write skew", "G2-item"),
        }
    }
}

/// The time order that a model requires on top of the dependencies. Each implies the ones before
/// it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Order {
    /// No requirement.
    Any,
    /// A client's transactions take effect in the order it sent them.
    Session,
    /// A transaction that begins after another has ended also takes effect after it.
    RealTime,
}

impl Order {
    /// All orders, from weakest to strongest.
    pub const ALL: [Order; 3] = [Order::Any, Order::Session, Order::RealTime];
}

/// A consistency model, and what it forbids.
struct Model {
    name: &'static str,
    /// The model forbids this kind of cycle and all earlier kinds.
    cycle: Cycle,
    order: Order,
    /// Whether a transaction's reads must agree with its own earlier steps.
    is_internal: bool,
    /// Whether the model forbids two transactions from reading and overwriting the same version.
    has_no_lost_updates: bool,
}

const fn model(
    name: &'static str,
    cycle: Cycle,
    order: Order,
    [is_internal, has_no_lost_updates]: [bool; 2],
) -> Model {
    Model {
        name,
        cycle,
        order,
        is_internal,
        has_no_lost_updates,
    }
}

/// All models, from weakest to strongest. The last column says whether a model forbids internal
/// anomalies, and whether it forbids lost updates.
#[rustfmt::skip]
const MODELS: [Model; 26] = {
    use Cycle::{CircularFlow, DirtyWrite, LongFork, ReadSkew, WriteSkew};
    use Order::{Any, RealTime, Session};
    const NO: bool = false;
    const YES: bool = true;
    [
        model("read-uncommitted",                   DirtyWrite,   Any,      [NO,  NO]),
        model("read-committed",                     CircularFlow, Any,      [NO,  NO]),
        model("monotonic-view",                     CircularFlow, Any,      [NO,  NO]),
        model("monotonic-snapshot-read",            CircularFlow, Any,      [NO,  NO]),
        model("monotonic-atomic-view",              CircularFlow, Any,      [NO,  NO]),
        model("cursor-stability",                   CircularFlow, Any,      [NO,  YES]),
        model("read-atomic",                        CircularFlow, Any,      [YES, NO]),
        model("causal-cerone",                      CircularFlow, Any,      [YES, NO]),
        model("prefix",                             CircularFlow, Any,      [YES, NO]),
        model("update-atomic",                      CircularFlow, Any,      [YES, YES]),
        model("parallel-snapshot-isolation",        CircularFlow, Any,      [YES, YES]),
        model("consistent-view",                    ReadSkew,     Any,      [NO,  YES]),
        model("forward-consistent-view",            ReadSkew,     Any,      [NO,  YES]),
        model("update-serializable",                ReadSkew,     Any,      [NO,  YES]),
        model("snapshot-isolation",                 LongFork,     Any,      [YES, YES]),
        model("repeatable-read",                    WriteSkew,    Any,      [NO,  YES]),
        model("serializable",                       WriteSkew,    Any,      [YES, YES]),
        model("strong-session-read-uncommitted",    DirtyWrite,   Session,  [NO,  NO]),
        model("strong-session-read-committed",      CircularFlow, Session,  [NO,  NO]),
        model("strong-session-snapshot-isolation",  LongFork,     Session,  [YES, YES]),
        model("strong-session-serializable",        WriteSkew,    Session,  [YES, YES]),
        model("strong-read-uncommitted",            DirtyWrite,   RealTime, [NO,  NO]),
        model("strong-read-committed",              CircularFlow, RealTime, [NO,  NO]),
        model("strong-snapshot-isolation",          LongFork,     RealTime, [YES, YES]),
        model("strong-serializable",                WriteSkew,    RealTime, [YES, YES]),
        model("strict-serializable",                WriteSkew,    RealTime, [YES, YES]),
    ]
};

/// The models that a run must satisfy, with one bit per entry in [`MODELS`]. Empty by default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Consistency(u32);

impl Consistency {
    /// Reads return only committed values.
    pub const READ_COMMITTED: Consistency = Consistency(1 << 1);
    /// Transactions have a total order that respects real time.
    pub const STRICT_SERIALIZABLE: Consistency = Consistency(1 << (MODELS.len() - 1));

    /// Parses a comma-separated list of model names.
    ///
    /// # Errors
    ///
    /// [`UsageError`] for an unknown name.
    pub fn parse(names: &str) -> Result<Consistency, UsageError> {
        let mut bits = 0;
        for name in names.split(',').map(str::trim) {
            let Some(index) = MODELS.iter().position(|model| model.name == name) else {
                let all: Vec<&str> = MODELS.iter().map(|model| model.name).collect();
                return Err(UsageError(format!(
                    "--consistency-models takes a comma-separated list of {}; got '{name}'",
                    all.join(", ")
                )));
            };
            bits |= 1 << index;
        }
        Ok(Consistency(bits))
    }

    pub fn names(self) -> Vec<&'static str> {
        self.models().map(|model| model.name).collect()
    }

    fn models(self) -> impl Iterator<Item = &'static Model> {
        let Consistency(bits) = self;
        MODELS
            .iter()
            .enumerate()
            .filter(move |(index, _)| bits & (1 << index) != 0)
            .map(|(_, model)| model)
    }

    /// Whether any model forbids this kind of cycle when it relies on this time order.
    pub fn forbids(self, cycle: Cycle, order: Order) -> bool {
        let forbids = |model: &Model| cycle <= model.cycle && order <= model.order;
        self.models().any(forbids)
    }

    /// The strongest time order that any model requires.
    pub fn order(self) -> Order {
        self.models()
            .map(|model| model.order)
            .max()
            .unwrap_or(Order::Any)
    }

    /// Whether any model forbids reading uncommitted values.
    pub fn forbids_dirty_reads(self) -> bool {
        self.forbids(Cycle::CircularFlow, Order::Any)
    }

    /// Whether a transaction's reads must agree with its own earlier steps.
    pub fn forbids_internal_changes(self) -> bool {
        self.models().any(|model| model.is_internal)
    }

    /// Whether any model forbids two transactions from reading and overwriting the same version.
    pub fn forbids_lost_updates(self) -> bool {
        self.models().any(|model| model.has_no_lost_updates)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_text::Text;

    #[test]
    fn combining_models_combines_their_restrictions() {
        let both = Consistency::parse("strong-read-committed , serializable").unwrap();
        assert!(both.forbids(Cycle::WriteSkew, Order::Any));
        assert!(both.forbids(Cycle::CircularFlow, Order::RealTime));
        assert!(!both.forbids(Cycle::WriteSkew, Order::RealTime));
        assert_eq!(both.names(), ["serializable", "strong-read-committed"]);
    }

    #[test]
    fn the_error_names_the_unknown_model() {
        let UsageError(text) = Consistency::parse("serializable,linearizable").unwrap_err();
        text.assert_ends_with("strict-serializable; got 'linearizable'");
    }

    #[test]
    fn the_constants_select_the_right_models() {
        assert_eq!(Consistency::READ_COMMITTED.names(), ["read-committed"]);
        assert_eq!(
            Consistency::STRICT_SERIALIZABLE.names(),
            ["strict-serializable"]
        );
    }
}
