//! The [result](crate::run::result) of a run as text and as JSON.

mod brief;
mod details;
mod faults;
mod figures;
mod json;
mod layout;
mod stalls;
mod stderr;
mod target;
#[cfg(test)]
mod tests;
mod text;
mod verdict;
mod warnings;

use std::time::Duration;

pub use brief::Brief;
pub use layout::Layout;
pub use text::nonzero;

/// Rounds down to `decimals` places, so that 99.999% is not shown as 100%.
fn floor(part: f64, decimals: i32) -> f64 {
    let scale = 10_f64.powi(decimals);
    (part * scale).floor() / scale
}

/// Formats a share between 0 and 1 as a percentage.
fn percent(part: f64) -> String {
    if part >= 1.0 {
        return "100%".into();
    }
    format!("{:.2}%", floor(part, 4) * 100.0)
}

/// Formats a time in milliseconds, with decimals only where needed.
pub(super) fn millis(time: Duration) -> String {
    format!("{} ms", time.as_micros() as f64 / 1e3)
}
