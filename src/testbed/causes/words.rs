//! Times, numbers and lists in the sentences of explanations.

use std::time::Duration;

use hubcast::time::Instant;

/// The maximum number of names in a list. Of a longer list, one less are named.
const MAX_NAMES: usize = 6;

/// A point in time: "0.635 s".
pub fn seconds(at: Instant) -> String {
    format!("{:.3} s", at.as_secs_f64())
}

/// A duration: "0.4 ms", "100 ms" or "2.5 s".
pub fn duration(time: Duration) -> String {
    let ms = time.as_secs_f64() * 1e3;
    match ms {
        ..10.0 => format!("{ms:.1} ms"),
        10.0..10_000.0 => format!("{ms:.0} ms"),
        _ => format!("{:.1} s", ms / 1e3),
    }
}

/// How often: "once", "twice", "3 times".
pub fn times(count: usize) -> String {
    match count {
        1 => "once".into(),
        2 => "twice".into(),
        count => format!("{count} times"),
    }
}

/// These names as a list: "n0", "n0 and n1", "n0, n1, n2, n3, n4 and 7 more".
pub fn list<T: ToString>(names: impl IntoIterator<Item = T>) -> String {
    let names: Vec<String> = names.into_iter().map(|name| name.to_string()).collect();
    let (named, last) = match &names[..] {
        [] => return String::new(),
        [only] => return only.clone(),
        [named @ .., last] if names.len() <= MAX_NAMES => (named, last.clone()),
        names => {
            let (named, others) = names.split_at(MAX_NAMES - 1);
            (named, format!("{} more", others.len()))
        }
    };
    format!("{} and {last}", named.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_list_has_the_number_of_the_names_that_it_leaves_out() {
        assert_eq!(list(["n0"]), "n0");
        assert_eq!(list(1..=6), "1, 2, 3, 4, 5 and 6");
        assert_eq!(list(1..=7), "1, 2, 3, 4, 5 and 2 more");
    }
}
