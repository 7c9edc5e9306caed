//! The outcome, for people: report and page; and for scripts, as Maelstrom writes it.

pub mod maelstrom;
pub mod motion;
pub mod page;
pub mod report;
pub mod settings;
