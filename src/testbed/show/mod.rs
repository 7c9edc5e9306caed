//! Presents a run's outcome: as text and HTML for people, and in Maelstrom's formats for scripts.

pub mod maelstrom;
pub mod motion;
pub mod page;
pub mod report;
pub mod settings;
