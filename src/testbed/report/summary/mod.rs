//! The [result](crate::run::result) of a run as text and as JSON.

mod brief;
mod details;
mod faults;
mod figures;
mod json;
mod layout;
mod reasons;
pub mod settings;
mod stalls;
mod stderr;
mod table;
mod target;
#[cfg(test)]
mod tests;
mod text;
mod verdict;
mod warnings;

pub use brief::Brief;
pub use layout::Layout;
pub use table::{Column, Metrics, NO_FIGURE};
pub use text::nonzero;
