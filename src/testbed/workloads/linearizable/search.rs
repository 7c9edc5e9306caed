//! Searches for an order of one register's operations that shows it to be [linearizable](super).
//!
//! The search makes one pass over the history, tracking every *configuration* that explains it so
//! far. A configuration is the register's value plus the state of the *open* operations, which have
//! begun but not ended. When an operation ends, the search linearizes open operations until it has
//! placed that one. If no configuration allows this, there is no order. This is *just-in-time
//! linearization* (Lowe, "Testing for linearizability", 2017).
//!
//! The running time depends on the number of configurations, which can double with each open
//! operation. Four rules keep it small:
//!
//! - A read changes nothing, so it is linearized as soon as the register has its value.
//! - A write can always go directly before another write, where nothing observes it. So once the
//!   register is written, all open writes are *settled*: they no longer need a place, but may still
//!   take effect.
//! - Among open operations with the same effect, the one that ends first is used first.
//! - A configuration tracks two *flags* per open operation: the operation is *pending* if it still
//!   needs a place in the order, and *used* if it has taken effect. A configuration is dropped if
//!   another one has the same value and a subset of its flags.
//!
//! An operation with an unknown outcome may happen at any later time, or never. It stays open until
//! the end, and is never pending.

use std::collections::VecDeque;

use super::frontier::{Configuration, Flags, Frontier};
pub use super::frontier::{MAX_FLAGS, Value};

/// An operation's effect on the register, according to its reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    Read(i64),
    Write(i64),
    /// A compare-and-set from the first value to the second.
    Cas(i64, i64),
}

impl Action {
    /// The value that the register must hold beforehand, if it matters.
    pub fn required_value(self) -> Option<i64> {
        match self {
            Action::Read(value) | Action::Cas(value, _) => Some(value),
            Action::Write(_) => None,
        }
    }

    /// The register's value afterwards.
    pub fn new_value(self) -> i64 {
        match self {
            Action::Read(value) | Action::Write(value) | Action::Cas(_, value) => value,
        }
    }

    /// True for reads, and for a compare-and-set from a value to itself.
    fn is_read_only(self) -> bool {
        self.required_value() == Some(self.new_value())
    }

    /// Whether this action only observes the register, and sees `value`.
    fn is_read_of(self, value: Value) -> bool {
        self.is_read_only() && self.required_value() == value
    }

    /// Whether this action can take effect on a register that holds `value`.
    fn is_possible_on(self, value: Value) -> bool {
        self.required_value()
            .is_none_or(|required| value == Some(required))
    }
}

/// An operation on the register. Its start and end are indices into the history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Span {
    /// The effect that the operation had, or may have had.
    pub action: Action,
    pub begun: u64,
    /// `None` if the outcome is unknown.
    pub ended: Option<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SearchResult {
    Order,
    /// No order exists, even considering only the operations that started before `last` ended.
    NoOrder {
        /// An index into the operations.
        last: usize,
    },
    GaveUp(Limit),
}

/// Why a search gave up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Limit {
    /// It exceeded [`MAX_CONFIGURATIONS`].
    Configurations,
    /// It used up the caller's step budget.
    Steps,
    /// It exceeded [`MAX_FLAGS`].
    Open,
}

impl Limit {
    /// Describes what the search would have needed in order to finish.
    pub fn text(self) -> &'static str {
        match self {
            Limit::Configurations => "too much memory",
            Limit::Steps => "too much time",
            Limit::Open => "too many concurrent operations",
        }
    }
}

/// The cap on live configurations, which take 48 bytes each.
pub const MAX_CONFIGURATIONS: usize = 1 << 20;

/// An operation that has started but not yet ended.
#[derive(Clone, Copy, Debug)]
struct OpenOperation {
    /// An index into the operations.
    index: usize,
    action: Action,
    /// When it will end, or `None` if it never does.
    ended: Option<u64>,
    /// The flag that a configuration has while the operation still needs a place in the order.
    pending: Flags,
    /// The flag that a configuration has once the operation has taken effect.
    used: Flags,
}

impl OpenOperation {
    fn is_write(&self) -> bool {
        matches!(self.action, Action::Write(_))
    }

    /// Both of its flags. Once it is linearized and has ended, they no longer matter.
    fn flags(&self) -> Flags {
        self.pending.with(self.used)
    }

    /// Whether it ends no later than `other`. An operation that never ends comes last.
    fn ends_by(&self, other: &OpenOperation) -> bool {
        match (self.ended, other.ended) {
            (Some(own), Some(other)) => own <= other,
            (None, Some(_)) => false,
            (_, None) => true,
        }
    }
}

/// A configuration that results from applying one more operation.
struct Successor {
    /// The index of that operation.
    applied: usize,
    configuration: Configuration,
}

impl Successor {
    /// Whether this step has given `operation` its place in the order.
    fn has_placed(&self, operation: &OpenOperation) -> bool {
        if operation.action.is_read_only() {
            // A read is never applied: it gets its place when the register takes its value.
            !self.configuration.flags.intersects(operation.pending)
        } else {
            self.applied == operation.index
        }
    }
}

/// A breadth-first search for the ways to linearize an operation that has ended.
#[derive(Default)]
struct Exploration {
    /// The configurations in which the operation has its place.
    done: Frontier,
    /// The configurations that have been queued.
    seen: Frontier,
    queue: VecDeque<Configuration>,
}

impl Exploration {
    /// Queues a configuration, unless an earlier one makes it redundant.
    fn enqueue(&mut self, configuration: Configuration, steps: &mut u64) {
        let is_new = self.seen.add(configuration, steps);
        if is_new {
            self.queue.push_back(configuration);
        }
    }
}

#[derive(Debug)]
struct Search<'a> {
    /// Every explanation of the history so far.
    configurations: Frontier,
    /// The open operations, sorted by end time.
    open: Vec<OpenOperation>,
    /// The flags that no open operation has.
    free_flags: Vec<usize>,
    /// The remaining budget. A step compares two configurations, or updates one for an open
    /// operation.
    steps: &'a mut u64,
}

/// Searches for an order of `operations`, starting from any value in `start`. The work is charged
/// to `steps`, at about a hundred million steps per second.
pub fn search(operations: &[Span], start: &[Value], steps: &mut u64) -> SearchResult {
    let mut search = Search::new(start, steps);
    for (time, index) in timeline(operations) {
        let operation = &operations[index];
        let progress = if time == operation.begun {
            search.handle_begin(index, operation)
        } else {
            search.handle_end(index)
        };
        if let Err(result) = progress {
            return result;
        }
    }
    SearchResult::Order
}

/// The times at which operations begin and end, in order, each with its operation's index.
fn timeline(operations: &[Span]) -> Vec<(u64, usize)> {
    let mut timeline = Vec::with_capacity(operations.len() * 2);
    for (index, operation) in operations.iter().enumerate() {
        timeline.push((operation.begun, index));
        timeline.extend(operation.ended.map(|ended| (ended, index)));
    }
    timeline.sort();
    timeline
}

impl<'a> Search<'a> {
    fn new(start: &[Value], steps: &'a mut u64) -> Search<'a> {
        let mut configurations = Frontier::default();
        for &value in start {
            let flags = Flags::NONE;
            configurations.add(Configuration { value, flags }, steps);
        }
        Search {
            configurations,
            open: Vec::new(),
            free_flags: (0..MAX_FLAGS).rev().collect(),
            steps,
        }
    }

    /// Adds an operation to the open ones, and marks it as pending in the configurations in which
    /// it needs a place in the order. Flags are bits from a fixed pool, so this returns an error,
    /// which ends the search, if too many operations are open.
    fn handle_begin(&mut self, index: usize, operation: &Span) -> Result<(), SearchResult> {
        let Span { action, ended, .. } = *operation;

        // An operation with a reply must have happened, so it needs a place in the order. A read
        // without a reply neither requires nor changes anything, so it is ignored.
        let needs_place = ended.is_some();
        let is_change = !action.is_read_only();
        if !needs_place && !is_change {
            return Ok(());
        }

        // Only a change gets a `used` flag, which keeps it from taking effect twice. The open
        // operations stay sorted by when they end.
        let pending = self.take_flag_if(needs_place)?;
        let used = self.take_flag_if(is_change)?;
        let open = OpenOperation {
            index,
            action,
            ended,
            pending,
            used,
        };
        let position = self.open.partition_point(|other| other.ends_by(&open));
        self.open.insert(position, open);

        // The operation is pending in every configuration, with one exception: a read of 5 has its
        // place at once in the configurations in which the register holds 5.
        if needs_place {
            let is_pending_at = |value| !action.is_read_of(value);
            self.configurations.set_flag(pending, is_pending_at);
        }
        Ok(())
    }

    /// Takes a free flag if one `is_needed`, and otherwise returns [`Flags::NONE`].
    fn take_flag_if(&mut self, is_needed: bool) -> Result<Flags, SearchResult> {
        if !is_needed {
            return Ok(Flags::NONE);
        }
        let flag = self.free_flags.pop();
        flag.map(Flags::one)
            .ok_or(SearchResult::GaveUp(Limit::Open))
    }

    /// Keeps only the configurations in which the operation can be linearized by now.
    fn handle_end(&mut self, index: usize) -> Result<(), SearchResult> {
        let position = self
            .open
            .iter()
            .position(|open| open.index == index)
            .expect("an operation should begin before it ends");
        let ended = self.open[position];

        let done = self.linearize(&ended).map_err(SearchResult::GaveUp)?;
        if done.count() == 0 {
            return Err(SearchResult::NoOrder { last: index });
        }
        self.configurations = done;

        self.open.remove(position);
        let own_flags = ended.flags();
        self.free_flags
            .extend((0..MAX_FLAGS).filter(|&flag| own_flags.intersects(Flags::one(flag))));
        Ok(())
    }

    /// Finds the configurations in which `ended` already has its place, and those to explore.
    fn begin_exploration(&mut self, ended: &OpenOperation) -> Exploration {
        let mut exploration = Exploration::default();
        for configuration in self.configurations.iter() {
            let is_pending = configuration.flags.intersects(ended.pending);
            if !is_pending {
                let placed = configuration.without(ended.flags());
                exploration.done.add(placed, self.steps);
            }

            // A settled write may still take effect, until it ends.
            let may_be_used = ended.is_write() && !configuration.flags.intersects(ended.used);
            if is_pending || may_be_used {
                exploration.enqueue(configuration, self.steps);
            }
        }
        exploration
    }

    /// Finds every way to give the operation that has just `ended` a place in the order. Starting
    /// from each configuration, it applies open operations one at a time, in every possible order,
    /// until `ended` has its place.
    ///
    /// Returns the set of resulting configurations, which is empty if there is no valid order.
    /// Returns an error if the budget of steps runs out, or there are too many configurations.
    fn linearize(&mut self, ended: &OpenOperation) -> Result<Frontier, Limit> {
        // The `pending` flags of all open reads and compare-and-sets.
        let pending_reads_and_cas = self
            .open
            .iter()
            .filter(|open| !open.is_write())
            .fold(Flags::NONE, |flags, open| flags.with(open.pending));

        // The search is breadth-first. `done` collects the configurations in which `ended` has its
        // place, and `seen` those that have been queued.
        let mut exploration = self.begin_exploration(ended);
        while let Some(configuration) = exploration.queue.pop_front() {
            // Each successor applies one more operation, and updates the flags of all open ones.
            let successors = self.successors(&configuration);
            let cost = 1 + successors.len() * self.open.len();
            *self.steps = self.steps.saturating_sub(cost as u64);

            // If `ended` is a write, it overwrites the effect of every operation placed before it.
            // Applying other operations first then only helps if a read or a compare-and-set still
            // needs a place.
            let is_worth_going_on =
                !ended.is_write() || configuration.flags.intersects(pending_reads_and_cas);
            for successor in successors {
                if successor.has_placed(ended) {
                    // `ended` is no longer open, so its flags are cleared for reuse.
                    let placed = successor.configuration.without(ended.flags());
                    exploration.done.add(placed, self.steps);
                } else if is_worth_going_on {
                    exploration.enqueue(successor.configuration, self.steps);
                }
            }

            if *self.steps == 0 {
                return Err(Limit::Steps);
            }
            if exploration.done.count() + exploration.seen.count() > MAX_CONFIGURATIONS {
                return Err(Limit::Configurations);
            }
        }
        Ok(exploration.done)
    }

    /// The configurations reached by applying one more open operation that changes the register.
    fn successors(&self, from: &Configuration) -> Vec<Successor> {
        let mut tried: Vec<Action> = Vec::new();
        let mut successors = Vec::new();
        for open in &self.open {
            let can_apply = open.action.is_possible_on(from.value)
                && !open.action.is_read_only()
                && !from.flags.intersects(open.used);

            // Of several operations with the same effect, only try the one that ends first.
            if can_apply && !tried.contains(&open.action) {
                tried.push(open.action);
                successors.push(Successor {
                    applied: open.index,
                    configuration: self.apply(open, from),
                });
            }
        }
        successors
    }

    /// The configuration after `operation` takes effect. Other operations may get their place too.
    fn apply(&self, operation: &OpenOperation, from: &Configuration) -> Configuration {
        let value = Some(operation.action.new_value());
        let mut flags = from.flags.without(operation.pending).with(operation.used);
        for other in &self.open {
            // A write can go directly before this write, and a read of the new value directly
            // after this operation.
            let is_overwritten = other.is_write() && operation.is_write();
            if is_overwritten || other.action.is_read_of(value) {
                flags = flags.without(other.pending);
            }
        }
        Configuration { value, flags }
    }
}
