//! Tracks applied commands, so that none is applied twice.

use std::collections::BTreeMap;

use super::parts::group;
use super::{Origin, ProcessId};
use crate::interval_set::IntervalSet;
use crate::item::{Digest, Ranges, read_numbers, write_numbers};
use crate::json::{self, Json, Object};
use crate::message::Fields;

/// The first and the last of some consecutive command numbers.
type NumberRange = (i64, i64);

/// The applied command numbers, by node index and epoch.
///
/// A retried command may be committed twice. Consecutive numbers share a range, so a process takes
/// about 100 bytes however many commands it sends.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct AppliedCommands(BTreeMap<ProcessId, IntervalSet>);

/// The maximum JSON size of a range and its process, in bytes: five numbers of up to 19 digits.
const MAX_RANGE: usize = 128;

impl AppliedCommands {
    /// Adds a command. Returns whether it is new.
    pub fn insert(&mut self, Origin { process, number }: Origin) -> bool {
        let numbers = self.0.entry(process).or_default();
        numbers.insert(number.cast_signed())
    }

    /// Adds all earlier commands from the same process.
    pub fn insert_below(&mut self, Origin { process, number }: Origin) {
        if number > 0 {
            self.insert_range(process, (0, number.cast_signed() - 1));
        }
    }

    fn insert_range(&mut self, process: ProcessId, (first, last): NumberRange) {
        self.0.entry(process).or_default().insert_range(first, last);
    }

    /// Whether a command was applied.
    pub fn contains(&self, Origin { process, number }: Origin) -> bool {
        self.0
            .get(&process)
            .is_some_and(|numbers| numbers.contains(number.cast_signed()))
    }

    /// An upper bound on the JSON size, in bytes.
    pub fn weight(&self) -> usize {
        self.0
            .values()
            .map(IntervalSet::count_ranges)
            .sum::<usize>()
            * MAX_RANGE
    }

    /// Adds the commands in one of the [parts](AppliedCommands::into_parts).
    pub fn add_part(&mut self, part: AppliedCommands) {
        for (process, range) in part.into_ranges() {
            self.insert_range(process, range);
        }
    }

    fn into_ranges(self) -> impl Iterator<Item = (ProcessId, NumberRange)> {
        self.0.into_iter().flat_map(|(process, numbers)| {
            let ranges: Vec<_> = numbers.ranges().collect();
            ranges.into_iter().map(move |range| (process, range))
        })
    }

    /// Splits the commands into parts that each fit in a message.
    pub fn into_parts(self) -> impl Iterator<Item = AppliedCommands> {
        group(self.into_ranges(), |_| MAX_RANGE)
    }

    /// Writes the commands as an object field.
    pub fn write(&self, name: &'static str, out: &mut Object<'_>) {
        out.list(name, &self.0, |(process, numbers), out| {
            json::object(out, |out| {
                write_numbers(&[process.node as u64, process.epoch], out.field("node"));
                Ranges(numbers.ranges().collect()).write(out.field("numbers"));
            });
        });
    }

    /// Reads the field written by [`write`](AppliedCommands::write).
    pub fn read(name: &str, json: &Json<'_>) -> Option<AppliedCommands> {
        let processes = Fields(json).list(name, "a node's commands", |json| {
            let Ranges(ranges) = Ranges::read(json.get("numbers")?)?;
            let mut numbers = IntervalSet::new();
            for (first, last) in ranges {
                numbers.insert_range(first, last);
            }
            let [node, epoch] = read_numbers(json.get("node")?)?;
            let node = node as usize;
            Some((ProcessId { node, epoch }, numbers))
        });
        Some(AppliedCommands(processes.ok()?.into_iter().collect()))
    }
}

/// Collects ranges of numbers, each with its node's index and epoch.
impl FromIterator<(ProcessId, NumberRange)> for AppliedCommands {
    fn from_iter<I: IntoIterator<Item = (ProcessId, NumberRange)>>(ranges: I) -> AppliedCommands {
        let mut commands = AppliedCommands::default();
        for (process, range) in ranges {
            commands.insert_range(process, range);
        }
        commands
    }
}
