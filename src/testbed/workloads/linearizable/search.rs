//! The search for an order of one register's operations.
//!
//! The order must explain all answers, and it must keep real time: if one operation ended before
//! another one began, it is also the earlier one in the order.
//!
//! The search goes through the history once. It keeps all *configurations* that explain the history
//! so far. A configuration consists of the register's value and the state of the *open* operations,
//! which have begun and not ended. When an operation ends, it must be in the order. If it is not,
//! the search adds open operations to the order until it is. If that is possible from no
//! configuration, there is no order. This algorithm is *just-in-time linearization* (Lowe, "Testing
//! for linearizability", 2017).
//!
//! The number of configurations decides the time. In the worst case it doubles with each open
//! operation. Four rules keep it small:
//!
//! - A read changes nothing, so it is in the order as soon as the register has its value.
//! - A write can always stand right before another write, where no other operation notices it. So
//!   once the register is written, all open writes are *settled*: they need no place any more, but
//!   may still take effect.
//! - Of several open operations with the same effect, the one that ends first is used first.
//! - A configuration has two *flags* for an open operation: it is *pending* if it still needs a
//!   place in the order, and *used* if it has taken effect. A configuration is dropped if another
//!   one has the same value and a subset of its flags.
//!
//! An operation with an unknown outcome may happen at any later time, or never. It stays open until
//! the end, and is never pending.

use std::collections::VecDeque;

/// The effect of an operation on the register, as its answer shows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// A read that showed this value.
    Read(i64),
    /// A write of this value.
    Write(i64),
    /// A compare-and-set that replaced the first value by the second one.
    Cas(i64, i64),
}

impl Action {
    /// The value that the register must have before the operation. `None` if it may have any.
    pub fn required_value(self) -> Option<i64> {
        match self {
            Action::Read(value) | Action::Cas(value, _) => Some(value),
            Action::Write(_) => None,
        }
    }

    /// The value that the register has after the operation.
    pub fn new_value(self) -> i64 {
        match self {
            Action::Read(value) | Action::Write(value) | Action::Cas(_, value) => value,
        }
    }

    /// Whether the operation keeps the value. This is so for reads, and if both values of a
    /// compare-and-set are equal.
    fn is_read_only(self) -> bool {
        self.required_value() == Some(self.new_value())
    }
}

/// An operation on the register. Its moments are indices in the history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Span {
    /// The effect that the operation had, or may have had.
    pub action: Action,
    /// The beginning.
    pub begun: u64,
    /// The end. `None` if the outcome is unknown.
    pub ended: Option<u64>,
}

/// The value of a register. `None` if it has no value yet, or one that no operation names.
pub type Value = Option<i64>;

/// The result of a search.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SearchResult {
    /// There is an order.
    Order,
    /// There is no order. The operations that had begun by the end of `last` have none already.
    NoOrder {
        /// The index of this operation.
        last: usize,
    },
    /// The search has reached this limit.
    GaveUp(Limit),
}

/// The limits of the search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Limit {
    /// The limit [`MAX_CONFIGURATIONS`].
    Configurations,
    /// The number of steps that the caller allows.
    Steps,
    /// The limit [`MAX_FLAGS`].
    Open,
}

impl Limit {
    /// The resource that the search lacks, in words.
    pub fn text(self) -> &'static str {
        match self {
            Limit::Configurations => "too much memory",
            Limit::Steps => "too much time",
            Limit::Open => "too many concurrent operations",
        }
    }
}

/// The maximum number of configurations at a time. One needs 48 bytes.
pub const MAX_CONFIGURATIONS: usize = 1 << 20;

/// The maximum number of flags of all open operations. A read has one, any other operation two.
pub const MAX_FLAGS: usize = 256;

/// A set of flags.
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

/// An operation that has begun and not ended.
#[derive(Clone, Copy, Debug)]
struct OpenOperation {
    operation: usize,
    action: Action,
    ended: u64,
    /// The flag for *pending*: the operation still needs a place in the order.
    pending: Flags,
    /// The flag for *used*: the operation has taken effect.
    used: Flags,
}

/// Configurations by value, without redundant ones.
#[derive(Debug, Default)]
struct Frontier {
    by_value: Vec<(Value, Vec<Flags>)>,
    count: usize,
}

impl Frontier {
    /// Adds a configuration, unless a present one makes it redundant. Returns whether it was added.
    /// Removes the configurations that it makes redundant.
    fn add(&mut self, new: Configuration, steps: &mut u64) -> bool {
        let place = self
            .by_value
            .iter()
            .position(|(value, _)| *value == new.value);
        let place = place.unwrap_or_else(|| {
            self.by_value.push((new.value, Vec::new()));
            self.by_value.len() - 1
        });
        let alike = &mut self.by_value[place].1;
        *steps = steps.saturating_sub(1 + alike.len() as u64);
        if alike.iter().any(|old| old.is_subset(new.flags)) {
            return false;
        }
        self.count -= alike.len();
        alike.retain(|old| !new.flags.is_subset(*old));
        alike.push(new.flags);
        self.count += alike.len();
        true
    }

    fn iter(&self) -> impl Iterator<Item = Configuration> + '_ {
        self.by_value.iter().flat_map(|(value, all)| {
            let value = *value;
            all.iter().map(move |&flags| Configuration { value, flags })
        })
    }
}

/// The state of a search.
#[derive(Debug)]
struct Search<'a> {
    configurations: Frontier,
    /// The open operations, in the order in which they end.
    open: Vec<OpenOperation>,
    free_flags: Vec<usize>,
    /// The number of steps that are left. A step compares two configurations, or changes one for an
    /// open operation.
    steps: &'a mut u64,
}

/// Searches for an order of these operations on a register. Before them, the register has any one
/// of the values in `start`. The search takes its steps from `steps`. About a hundred million steps
/// take a second.
pub fn search(operations: &[Span], start: &[Value], steps: &mut u64) -> SearchResult {
    let mut events: Vec<(u64, usize)> = Vec::with_capacity(operations.len() * 2);
    for (index, operation) in operations.iter().enumerate() {
        events.push((operation.begun, index));
        events.extend(operation.ended.map(|ended| (ended, index)));
    }
    events.sort_unstable();
    let mut search = Search {
        configurations: Frontier::default(),
        open: Vec::new(),
        free_flags: (0..MAX_FLAGS).rev().collect(),
        steps,
    };
    for &value in start {
        let flags = Flags::default();
        (search.configurations).add(Configuration { value, flags }, search.steps);
    }
    for (time, index) in events {
        let operation = &operations[index];
        let step = match operation.begun == time {
            true => search.handle_begin(index, operation),
            false => search.handle_end(index),
        };
        if let Err(found) = step {
            return found;
        }
    }
    SearchResult::Order
}

impl Search<'_> {
    /// An operation begins.
    fn handle_begin(&mut self, index: usize, operation: &Span) -> Result<(), SearchResult> {
        let action = operation.action;
        let is_answered = operation.ended.is_some();
        if action.is_read_only() && !is_answered {
            return Ok(());
        }
        let mut flag = |is_needed| match is_needed {
            true => {
                (self.free_flags.pop().map(Flags::one)).ok_or(SearchResult::GaveUp(Limit::Open))
            }
            false => Ok(Flags::default()),
        };
        let open = OpenOperation {
            operation: index,
            action,
            ended: operation.ended.unwrap_or(u64::MAX),
            pending: flag(is_answered)?,
            used: flag(!action.is_read_only())?,
        };
        let place = self.open.partition_point(|other| other.ended <= open.ended);
        self.open.insert(place, open);
        // All configurations with the same value change in the same way, so none becomes redundant.
        for (value, all) in &mut self.configurations.by_value {
            let is_done = action.is_read_only() && *value == action.required_value();
            if is_answered && !is_done {
                all.iter_mut()
                    .for_each(|flags| *flags = flags.with(open.pending));
            }
        }
        Ok(())
    }

    /// An operation ends, so it must be in the order.
    fn handle_end(&mut self, index: usize) -> Result<(), SearchResult> {
        let is_same = |open: &OpenOperation| open.operation == index;
        let place = self.open.iter().position(is_same).expect("it has begun");
        let ended = self.open[place];
        let is_write = matches!(ended.action, Action::Write(_));
        let others = self
            .open
            .iter()
            .filter(|open| !matches!(open.action, Action::Write(_)));
        let pending_others = others.fold(Flags::default(), |flags, open| flags.with(open.pending));
        // Once the operation is in the order and has ended, its flags have no meaning.
        let both = ended.pending.with(ended.used);
        let (mut done, mut seen) = (Frontier::default(), Frontier::default());
        let mut queue = VecDeque::new();
        for configuration in self.configurations.iter() {
            let is_pending = configuration.flags.intersects(ended.pending);
            if !is_pending {
                done.add(configuration.without(both), self.steps);
            }
            // A settled write may still take effect, until it ends.
            let may_be_used = is_write && !configuration.flags.intersects(ended.used);
            if (is_pending || may_be_used) && seen.add(configuration, self.steps) {
                queue.push_back(configuration);
            }
        }
        while let Some(configuration) = queue.pop_front() {
            // Other operations before this write only help if one of them is pending.
            let is_last = is_write && !configuration.flags.intersects(pending_others);
            let next = self.successors(&configuration);
            *self.steps = (self.steps).saturating_sub((1 + next.len() * self.open.len()) as u64);
            for (operation, next) in next {
                let is_in_order = match ended.action.is_read_only() {
                    true => !next.flags.intersects(ended.pending),
                    false => operation == index,
                };
                if is_in_order {
                    done.add(next.without(both), self.steps);
                } else if !is_last && seen.add(next, self.steps) {
                    queue.push_back(next);
                }
            }
            if *self.steps == 0 {
                return Err(SearchResult::GaveUp(Limit::Steps));
            }
            if done.count + seen.count > MAX_CONFIGURATIONS {
                return Err(SearchResult::GaveUp(Limit::Configurations));
            }
        }
        if done.count == 0 {
            return Err(SearchResult::NoOrder { last: index });
        }
        self.configurations = done;
        self.open.remove(place);
        self.free_flags
            .extend((0..MAX_FLAGS).filter(|&flag| both.intersects(Flags::one(flag))));
        Ok(())
    }

    /// The configurations after one more open operation has taken effect, each with the index of
    /// this operation.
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
