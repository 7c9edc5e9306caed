//! The consistency models that transactions can be checked for, and what each one forbids.
//!
//! The names and the rules are those of Elle 0.2.2, which Maelstrom uses. Elle also has names of
//! models without any rule that it could check, for example `linearizable`. They are refused here,
//! because a run would always be valid.

use hubcast::config::UsageError;

/// A kind of cycle. In a cycle, each transaction came before the next one, and the last one before
/// the first one. So no order of the transactions explains their reads. The kinds differ in the
/// dependencies that a cycle may have. Each kind includes all kinds before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cycle {
    /// Only writes that overwrite other writes (G0).
    DirtyWrite,
    /// Also reads of written versions (G1c).
    CircularFlow,
    /// Also one write that overwrites a version which another transaction has read (G-single-item).
    ReadSkew,
    /// Also several such writes, but never two in a row (G-nonadjacent-item).
    LongFork,
    /// Any dependencies (G2-item).
    WriteSkew,
}

impl Cycle {
    /// All kinds. The first one is forbidden by most models, and the last one by fewest.
    pub const ALL: [Cycle; 5] = [
        Cycle::DirtyWrite,
        Cycle::CircularFlow,
        Cycle::ReadSkew,
        Cycle::LongFork,
        Cycle::WriteSkew,
    ];

    /// The kind in words, and its name in Elle.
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

/// The order of transactions that a model requires besides their dependencies. Each one includes
/// the orders before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Order {
    /// None.
    Any,
    /// A client's transactions take effect in the order in which it sent them.
    Session,
    /// A transaction that begins after the end of another one also takes effect after it.
    RealTime,
}

impl Order {
    /// All orders, from weak to strong.
    pub const ALL: [Order; 3] = [Order::Any, Order::Session, Order::RealTime];
}

/// A consistency model, and what it forbids.
struct Model {
    name: &'static str,
    /// The last kind of cycles that it forbids. It forbids the kinds before it, too.
    cycle: Cycle,
    order: Order,
    /// Whether a transaction must read the values that it has written or read before.
    is_internal: bool,
    /// Whether the model forbids lost updates: two transactions read the same version and overwrite
    /// it.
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

/// All models, from weak to strong.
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

/// The models that a run must follow. Each of [`MODELS`] has a bit. The default is no model.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Consistency(u32);

impl Consistency {
    /// Each read shows a committed value.
    pub const READ_COMMITTED: Consistency = Consistency(1 << 1);
    /// There is one order of all transactions, and it keeps real time.
    pub const STRICT_SERIALIZABLE: Consistency = Consistency(1 << (MODELS.len() - 1));

    /// The models with these names. The names are separated by commas.
    ///
    /// # Errors
    ///
    /// [`UsageError`] for an unknown name.
    pub fn parse(names: &str) -> Result<Consistency, UsageError> {
        let mut bits = 0;
        for name in names.split(',').map(str::trim) {
            let place = MODELS.iter().position(|model| model.name == name);
            let place = place.ok_or_else(|| {
                let all: Vec<&str> = MODELS.iter().map(|model| model.name).collect();
                UsageError(format!(
                    "--consistency-models takes a comma-separated list of {}; got '{name}'",
                    all.join(", ")
                ))
            })?;
            bits |= 1 << place;
        }
        Ok(Consistency(bits))
    }

    /// The names of the models.
    pub fn names(self) -> Vec<&'static str> {
        self.models().map(|model| model.name).collect()
    }

    fn models(self) -> impl Iterator<Item = &'static Model> {
        let is_chosen = move |(place, _): &(usize, &Model)| self.0 & 1 << place != 0;
        MODELS
            .iter()
            .enumerate()
            .filter(is_chosen)
            .map(|(_, model)| model)
    }

    /// Whether one of the models forbids cycles of this kind if they need this order in time.
    pub fn forbids(self, cycle: Cycle, order: Order) -> bool {
        let forbids = |model: &Model| cycle <= model.cycle && order <= model.order;
        self.models().any(forbids)
    }

    /// The strongest order in time that one of the models requires.
    pub fn order(self) -> Order {
        let orders = self.models().map(|model| model.order);
        orders.max().unwrap_or(Order::Any)
    }

    /// Whether one of the models forbids reads of values that were never committed.
    pub fn forbids_dirty_reads(self) -> bool {
        self.forbids(Cycle::CircularFlow, Order::Any)
    }

    /// Whether a transaction must read the values that it has written or read before.
    pub fn forbids_internal_changes(self) -> bool {
        self.models().any(|model| model.is_internal)
    }

    /// Whether one of the models forbids that two transactions read the same version and overwrite
    /// it.
    pub fn forbids_lost_updates(self) -> bool {
        self.models().any(|model| model.has_no_lost_updates)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn several_models_forbid_everything_that_one_of_them_forbids() {
        let both = Consistency::parse("strong-read-committed , serializable").expect("names");
        assert!(both.forbids(Cycle::WriteSkew, Order::Any));
        assert!(both.forbids(Cycle::CircularFlow, Order::RealTime));
        assert!(!both.forbids(Cycle::WriteSkew, Order::RealTime));
        assert_eq!(both.names(), ["serializable", "strong-read-committed"]);
    }

    #[test]
    fn the_error_for_an_unknown_model_has_its_name() {
        let UsageError(text) =
            Consistency::parse("serializable,linearizable").expect_err("unknown");
        assert!(
            text.ends_with("strict-serializable; got 'linearizable'"),
            "{text}"
        );
    }

    #[test]
    fn the_defaults_have_their_names() {
        assert_eq!(Consistency::READ_COMMITTED.names(), ["read-committed"]);
        assert_eq!(
            Consistency::STRICT_SERIALIZABLE.names(),
            ["strict-serializable"]
        );
    }
}
