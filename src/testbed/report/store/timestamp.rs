//! Converts between Unix times and the names of run directories.

use std::time::{Duration, UNIX_EPOCH};

/// The last second of the year 9999, as a Unix time.
const MAX_SECONDS: u64 = 253_402_300_799;

/// The current Unix time, in whole milliseconds.
pub fn now() -> Duration {
    let time = UNIX_EPOCH.elapsed().unwrap_or_default();
    Duration::from_millis(time.as_millis() as u64)
}

/// Formats a Unix time as a directory name, in UTC: `20261218T051822.123Z`.
pub fn format_name(time: Duration) -> String {
    let [year, month, day, hour, minute, second] = split(time);
    let millis = time.subsec_millis();
    format!("{year}{month:02}{day:02}T{hour:02}{minute:02}{second:02}.{millis:03}Z")
}

/// Formats a Unix time for people: `2026-12-18 05:18:22 UTC`.
pub fn format_readable(time: Duration) -> String {
    let [year, month, day, hour, minute, second] = split(time);
    format!("{year}-{month:02}-{day:02} {hour:02}:{minute:02}:{second:02} UTC")
}

/// Formats a Unix time as Jepsen's log does, in UTC: `2026-12-18 05:18:22,123{GMT}`.
pub fn format_for_log(time: Duration) -> String {
    let [year, month, day, hour, minute, second] = split(time);
    let millis = time.subsec_millis();
    format!("{year}-{month:02}-{day:02} {hour:02}:{minute:02}:{second:02},{millis:03}{{GMT}}")
}

/// The Unix time in a directory name; `None` for other names. Maelstrom uses local time, and ends
/// the name with its offset from UTC, as in `20251231T203000.313-0500`.
pub fn parse_name(name: &str) -> Option<Duration> {
    let number = |at: usize, digits: usize| name.get(at..at + digits)?.parse::<u64>().ok();
    let (year, month, day) = (number(0, 4)?, number(4, 2)?, number(6, 2)?);
    let (hour, minute, second) = (number(9, 2)?, number(11, 2)?, number(13, 2)?);
    let millis = number(16, 3)?;

    let months = (1970..=year).flat_map(|year| (1..=12).map(move |month| (year, month)));
    let earlier_days: u64 = months
        .take_while(|each| *each < (year, month))
        .map(|(year, month)| days_in_month(year, month))
        .sum();
    let days = earlier_days + day.checked_sub(1)?;
    let local = days * 86_400 + hour * 3600 + minute * 60 + second;

    let offset = || Some(number(20, 2)? * 3600 + number(22, 2)? * 60);
    let seconds = match name.get(19..20)? {
        "Z" => local,
        "+" => local.checked_sub(offset()?)?,
        "-" => local + offset()?,
        _ => return None,
    };
    Some(Duration::from_millis(seconds * 1000 + millis))
}

/// The year, month, day, hour, minute and second, in UTC.
fn split(time: Duration) -> [u64; 6] {
    let seconds = time.as_secs().min(MAX_SECONDS);
    let (mut days, second) = (seconds / 86_400, seconds % 86_400);

    // Every line of Jepsen's log needs a date, so skip whole years first. Only February varies.
    let (mut year, mut month) = (1970, 1);
    while days >= 366 {
        days -= 365 - 28 + days_in_month(year, 2);
        year += 1;
    }
    while days >= days_in_month(year, month) {
        days -= days_in_month(year, month);
        (year, month) = (year + month / 12, month % 12 + 1);
    }
    [
        year,
        month,
        days + 1,
        second / 3600,
        second / 60 % 60,
        second % 60,
    ]
}

/// January is month 1.
fn days_in_month(year: u64, month: u64) -> u64 {
    let is_leap = year.is_multiple_of(4) && (!year.is_multiple_of(100) || year.is_multiple_of(400));
    match month {
        2 => 28 + u64::from(is_leap),
        4 | 6 | 9 | 11 => 30,
        _ => 31,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn directory_names_are_utc_timestamps() {
        for (seconds, name) in [
            (0, "19700101T000000.000Z"),
            (951_782_400, "20000229T000000.000Z"),
            (1_767_225_599, "20251231T235959.000Z"),
        ] {
            let time = Duration::from_secs(seconds);
            assert_eq!(format_name(time), name);
            assert_eq!(parse_name(name), Some(time));
        }
    }

    #[test]
    fn maelstroms_local_times_are_converted_to_utc() {
        let convert = |name| parse_name(name).map(format_readable);
        let utc = Some("2026-01-01 01:30:00 UTC".into());
        assert_eq!(convert("20251231T203000.313-0500"), utc);
        assert_eq!(convert("20260101T070000.313+0530"), utc);
        assert_eq!(convert("3d-attempt-1"), None);
    }
}
