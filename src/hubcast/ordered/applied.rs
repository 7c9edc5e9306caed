//! The commands that were applied, so that none is applied twice.

use std::collections::BTreeMap;

use super::Origin;
use super::parts::group;
use crate::item::interval_set::IntervalSet;
use crate::item::{Digest, Ranges, read_numbers, write_numbers};
use crate::json::{self, Json, Object};
use crate::message::Fields;

/// The numbers of the applied commands, for the index and the epoch of each node.
///
/// A command may be committed twice if its node had to send it again. Successive numbers share a
/// range, so a process takes about 100 bytes, whatever the number of its commands.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct AppliedCommands(BTreeMap<[u64; 2], IntervalSet>);

/// The maximum length of a range as JSON, with its process.
///
/// Unit: bytes. It has five numbers of up to 19 digits.
const MAX_RANGE: usize = 128;

impl AppliedCommands {
    /// Adds a command. Returns whether it is new.
    pub fn insert(&mut self, [node, epoch, number]: Origin) -> bool {
        let numbers = self.0.entry([node, epoch]).or_default();
        numbers.insert(number.cast_signed())
    }

    /// Adds all commands of the same process below this one.
    pub fn insert_below(&mut self, [node, epoch, number]: Origin) {
        if number > 0 {
            self.insert_range([node, epoch], (0, number.cast_signed() - 1));
        }
    }

    fn insert_range(&mut self, process: [u64; 2], (first, last): (i64, i64)) {
        let numbers = self.0.entry(process).or_default();
        numbers.insert_range(first, last);
    }

    /// Whether a command was applied.
    pub fn contains(&self, [node, epoch, number]: Origin) -> bool {
        let numbers = self.0.get(&[node, epoch]);
        numbers.is_some_and(|numbers| numbers.contains(number.cast_signed()))
    }

    /// The maximum length as JSON. Unit: bytes.
    pub fn weight(&self) -> usize {
        self.0
            .values()
            .map(IntervalSet::count_ranges)
            .sum::<usize>()
            * MAX_RANGE
    }

    /// Adds the commands of a part.
    pub fn add_part(&mut self, part: AppliedCommands) {
        for (process, range) in part.into_ranges() {
            self.insert_range(process, range);
        }
    }

    fn into_ranges(self) -> impl Iterator<Item = ([u64; 2], (i64, i64))> {
        self.0.into_iter().flat_map(|(process, numbers)| {
            let ranges: Vec<_> = numbers.ranges().collect();
            ranges.into_iter().map(move |range| (process, range))
        })
    }

    /// Divides the commands into parts.
    pub fn into_parts(self) -> impl Iterator<Item = AppliedCommands> {
        group(self.into_ranges(), |_| MAX_RANGE)
    }

    /// Writes the commands as a field of an object.
    pub fn write(&self, name: &'static str, out: &mut Object<'_>) {
        out.list(name, &self.0, |(process, numbers), out| {
            json::object(out, |out| {
                write_numbers(process, out.field("node"));
                Ranges(numbers.ranges().collect()).write(out.field("numbers"));
            });
        });
    }

    /// Reads the field that [`write`](AppliedCommands::write) has written.
    pub fn read(name: &str, json: &Json<'_>) -> Option<AppliedCommands> {
        let processes = Fields(json).list(name, "a node's commands", |json| {
            let Ranges(ranges) = Ranges::read(json.get("numbers")?)?;
            let mut numbers = IntervalSet::new();
            for (first, last) in ranges {
                numbers.insert_range(first, last);
            }
            Some((read_numbers(json.get("node")?)?, numbers))
        });
        Some(AppliedCommands(processes.ok()?.into_iter().collect()))
    }
}

/// The ranges of numbers, each with the index and the epoch of its node.
impl FromIterator<([u64; 2], (i64, i64))> for AppliedCommands {
    fn from_iter<I: IntoIterator<Item = ([u64; 2], (i64, i64))>>(ranges: I) -> AppliedCommands {
        let mut commands = AppliedCommands::default();
        for (process, range) in ranges {
            commands.insert_range(process, range);
        }
        commands
    }
}
