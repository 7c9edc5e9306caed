//! Identifies the request behind a command.

use crate::item::{read_numbers, write_numbers};
use crate::json::Json;

/// Identifies one [incarnation](crate::node) of a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ProcessId {
    pub node: usize,
    pub epoch: u64,
}

/// Identifies the request behind a command: the process that received it, and its number there.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Origin {
    pub(crate) process: ProcessId,
    pub(crate) number: u64,
}

impl Origin {
    pub(crate) const fn new(node: usize, epoch: u64, number: u64) -> Origin {
        let process = ProcessId { node, epoch };
        Origin { process, number }
    }

    /// Reads `[node, epoch, number]`.
    pub(crate) fn read(json: &Json<'_>) -> Option<Origin> {
        let [node, epoch, number] = read_numbers(json)?;
        Some(Origin::new(node as usize, epoch, number))
    }

    /// Appends `[node, epoch, number]`.
    pub(crate) fn write(&self, out: &mut Vec<u8>) {
        let ProcessId { node, epoch } = self.process;
        write_numbers(&[node as u64, epoch, self.number], out);
    }
}
