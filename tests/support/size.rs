//! Scales down the long tests. Shared by the unit tests and the browser tests.

/// Returns `reduced` if `REDUCED=1` is set, as it is in CI, and `full` otherwise.
pub fn full_or_reduced<T>(full: T, reduced: T) -> T {
    let is_reduced = std::env::var_os("REDUCED").is_some_and(|value| value == "1");
    if is_reduced { reduced } else { full }
}

/// The seeds in `SEEDS`, or else in `default`: a count, or a range such as `1000-2000`, which
/// excludes its end.
#[allow(dead_code, reason = "not every test binary has a range of seeds")]
pub fn seeds(default: &str) -> std::ops::Range<u64> {
    let seeds = std::env::var("SEEDS").unwrap_or(default.to_owned());
    let (start, end) = seeds.split_once('-').unwrap_or(("0", &seeds));
    let parse = |it: &str| it.parse().expect("SEEDS should be a count or a range");

    let range = parse(start)..parse(end);
    assert!(
        !range.is_empty(),
        "SEEDS={seeds} is empty: a range excludes its end"
    );
    range
}
