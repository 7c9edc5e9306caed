//! Scales down the long tests. Shared by the unit tests and the browser tests.

/// Returns `reduced` if `REDUCED=1` is set, as it is in CI, and `full` otherwise.
pub fn full_or_reduced<T>(full: T, reduced: T) -> T {
    let is_reduced = std::env::var_os("REDUCED").is_some_and(|value| value == "1");
    if is_reduced { reduced } else { full }
}
