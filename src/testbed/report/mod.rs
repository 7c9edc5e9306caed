//! Presents a run's outcome: as text and HTML for people, and in Maelstrom's formats for scripts.

pub mod maelstrom;
pub mod motion;
pub mod page;
pub mod store;
pub mod style;
pub mod summary;

/// Stands in for the verdict of a run that was stopped by a signal.
pub const INTERRUPTED: &str = "INTERRUPTED";

/// The label of a run that has ended, but gets no verdict.
pub const FINISHED: &str = "FINISHED";
