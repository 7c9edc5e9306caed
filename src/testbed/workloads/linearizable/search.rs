//! Searches for a valid order of one register's operations.
//!
//! The order must explain all replies and respect real time: an operation that ended before another
//! began must come first.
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

/// `None` if the register is unset, or holds a value that appears in no operation.
pub type Value = Option<i64>;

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

/// The cap on flags across all open operations. A read uses one, and anything else two.
pub const MAX_FLAGS: usize = 256;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Flags([u64; MAX_FLAGS / 64]);

impl Flags {
    fn one(flag: usize) -> Flags {
        let mut flags = Flags::default();
        flags.0[flag / 64] = 1 << (flag % 64);
        flags
    }

    fn with(mut self, other: Flags) -> Flags {
        self.0.iter_mut().zip(other.0).for_each(|(a, b)| *a |= b);
        self
    }

    fn without(mut self, other: Flags) -> Flags {
        self.0.iter_mut().zip(other.0).for_each(|(a, b)| *a &= !b);
        self
    }

    fn intersects(self, other: Flags) -> bool {
        self.0.iter().zip(other.0).any(|(a, b)| a & b != 0)
    }

    fn is_subset(self, other: Flags) -> bool {
        self.0.iter().zip(other.0).all(|(a, b)| a & !b == 0)
    }
}

/// One explanation of the history so far.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Configuration {
    value: Value,
    /// The flags of the open operations that are pending or used.
    flags: Flags,
}

impl Configuration {
    fn without(mut self, flags: Flags) -> Configuration {
        self.flags = self.flags.without(flags);
        self
    }
}

/// An operation that has started but not yet ended.
#[derive(Clone, Copy, Debug)]
struct OpenOperation {
    operation: usize,
    action: Action,
    ended: u64,
    /// Set while the operation still needs a place in the order.
    pending: Flags,
    /// Set once the operation has taken effect.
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
}

/// The non-redundant configurations, grouped by value.
#[derive(Debug, Default)]
struct Frontier {
    by_value: Vec<(Value, Vec<Flags>)>,
    count: usize,
}

impl Frontier {
    /// Adds a configuration unless an existing one makes it redundant, and removes any that it
    /// makes redundant in turn. Returns whether it was added.
    fn add(&mut self, new: Configuration, steps: &mut u64) -> bool {
        let position = self
            .by_value
            .iter()
            .position(|(value, _)| *value == new.value)
            .unwrap_or_else(|| {
                self.by_value.push((new.value, Vec::new()));
                self.by_value.len() - 1
            });
        let same_value = &mut self.by_value[position].1;
        *steps = steps.saturating_sub(1 + same_value.len() as u64);
        if same_value.iter().any(|old| old.is_subset(new.flags)) {
            return false;
        }
        self.count -= same_value.len();
        same_value.retain(|old| !new.flags.is_subset(*old));
        same_value.push(new.flags);
        self.count += same_value.len();
        true
    }

    fn iter(&self) -> impl Iterator<Item = Configuration> + '_ {
        self.by_value.iter().flat_map(|(value, all)| {
            let value = *value;
            all.iter().map(move |&flags| Configuration { value, flags })
        })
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
    configurations: Frontier,
    /// The open operations, sorted by end time.
    open: Vec<OpenOperation>,
    free_flags: Vec<usize>,
    /// The remaining budget. A step compares two configurations, or updates one for an open
    /// operation.
    steps: &'a mut u64,
}

/// Searches for an order of `operations`, starting from any value in `start`. The work is charged
/// to `steps`, at about a hundred million steps per second.
pub fn search(operations: &[Span], start: &[Value], steps: &mut u64) -> SearchResult {
    let mut events: Vec<(u64, usize)> = Vec::with_capacity(operations.len() * 2);
    for (index, operation) in operations.iter().enumerate() {
        events.push((operation.begun, index));
        events.extend(operation.ended.map(|ended| (ended, index)));
    }
    events.sort();
    let mut search = Search {
        configurations: Frontier::default(),
        open: Vec::new(),
        free_flags: (0..MAX_FLAGS).rev().collect(),
        steps,
    };
    for &value in start {
        let flags = Flags::default();
        search
            .configurations
            .add(Configuration { value, flags }, search.steps);
    }
    for (time, index) in events {
        let operation = &operations[index];
        let step = if operation.begun == time {
            search.handle_begin(index, operation)
        } else {
            search.handle_end(index)
        };
        if let Err(found) = step {
            return found;
        }
    }
    SearchResult::Order
}

impl Search<'_> {
    fn handle_begin(&mut self, index: usize, operation: &Span) -> Result<(), SearchResult> {
        let action = operation.action;
        let has_reply = operation.ended.is_some();
        if action.is_read_only() && !has_reply {
            return Ok(());
        }
        let mut flag = |is_needed| {
            if is_needed {
                self.free_flags
                    .pop()
                    .map(Flags::one)
                    .ok_or(SearchResult::GaveUp(Limit::Open))
            } else {
                Ok(Flags::default())
            }
        };
        let open = OpenOperation {
            operation: index,
            action,
            ended: operation.ended.unwrap_or(u64::MAX),
            pending: flag(has_reply)?,
            used: flag(!action.is_read_only())?,
        };
        let position = self.open.partition_point(|other| other.ended <= open.ended);
        self.open.insert(position, open);
        // All configurations with the same value change in the same way, so none becomes redundant.
        for (value, all) in &mut self.configurations.by_value {
            let is_done = action.is_read_only() && *value == action.required_value();
            if has_reply && !is_done {
                all.iter_mut()
                    .for_each(|flags| *flags = flags.with(open.pending));
            }
        }
        Ok(())
    }

    /// Keeps only the configurations in which the operation can be linearized by now.
    fn handle_end(&mut self, index: usize) -> Result<(), SearchResult> {
        let position = self
            .open
            .iter()
            .position(|open| open.operation == index)
            .expect("an operation should begin before it ends");
        let ended = self.open[position];

        let done = self.linearize(&ended).map_err(SearchResult::GaveUp)?;
        if done.count == 0 {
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

    /// Applies open operations until `ended` has its place. Returns the resulting configurations.
    fn linearize(&mut self, ended: &OpenOperation) -> Result<Frontier, Limit> {
        let pending_others = self
            .open
            .iter()
            .filter(|open| !open.is_write())
            .fold(Flags::default(), |flags, open| flags.with(open.pending));

        let mut exploration = self.begin_exploration(ended);
        while let Some(configuration) = exploration.queue.pop_front() {
            // Ordering other operations before this write only helps if one of them is pending.
            let is_last = ended.is_write() && !configuration.flags.intersects(pending_others);
            let successors = self.successors(&configuration);
            let cost = 1 + successors.len() * self.open.len();
            *self.steps = self.steps.saturating_sub(cost as u64);

            for (operation, next) in successors {
                // A read is never applied: it gets its place when the register takes its value.
                let is_in_order = if ended.action.is_read_only() {
                    !next.flags.intersects(ended.pending)
                } else {
                    operation == ended.operation
                };
                if is_in_order {
                    let placed = next.without(ended.flags());
                    exploration.done.add(placed, self.steps);
                } else if !is_last {
                    exploration.enqueue(next, self.steps);
                }
            }

            if *self.steps == 0 {
                return Err(Limit::Steps);
            }
            if exploration.done.count + exploration.seen.count > MAX_CONFIGURATIONS {
                return Err(Limit::Configurations);
            }
        }
        Ok(exploration.done)
    }

    /// The configurations reached by applying one more open operation, each with that operation's
    /// index.
    fn successors(&self, from: &Configuration) -> Vec<(usize, Configuration)> {
        let mut tried: Vec<Action> = Vec::new();
        let mut all = Vec::new();
        for open in &self.open {
            let OpenOperation { action, used, .. } = *open;
            let is_possible = action
                .required_value()
                .is_none_or(|value| from.value == Some(value));
            if !is_possible
                || action.is_read_only()
                || from.flags.intersects(used)
                || tried.contains(&action)
            {
                continue;
            }
            tried.push(action);
            let value = Some(action.new_value());
            let mut flags = from.flags.without(open.pending).with(used);
            for other in &self.open {
                let is_settled = match other.action {
                    Action::Write(_) => matches!(action, Action::Write(_)),
                    _ => other.action.is_read_only() && other.action.required_value() == value,
                };
                if is_settled {
                    flags = flags.without(other.pending);
                }
            }
            all.push((open.operation, Configuration { value, flags }));
        }
        all
    }
}
