//! The *stepper*: a small program that runs a cluster of stars on the testbed's virtual clock.
//!
//! It is a program of its own, so that an edit of the star takes effect without a new testbed, and
//! a panic ends only the stepper.
//!
//! Its stdin is a socket, used in both directions, which leaves stdout and stderr to the user's own
//! `println!`s. Times are in microseconds, and a star starts when its `ID` first appears.
//!
//! | the testbed writes the line | the stepper |
//! |---|---|
//! | `ID NOW MESSAGE` | lets that star handle the message |
//! | `ID NOW` | ends its turn, and writes the line `LENGTH [DEADLINE]` and `LENGTH` bytes of output |
//! | `ID` | forgets the star |
//!
//! After a panic, the stepper writes a description of it instead, and exits. Given the name of one
//! of the star's source files, it only prints the text that it was built from.

#[path = "../../../star.rs"]
#[allow(dead_code)] // Nothing here calls the star's `main`.
mod star;

use std::backtrace::Backtrace;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufRead, Write};
use std::os::fd::AsFd;
use std::panic::{self, PanicHookInfo};

use star::{Instant, Star};

fn main() -> io::Result<()> {
    if let Some(file) = std::env::args().nth(1) {
        return print_source(&file);
    }

    let testbed = File::from(io::stdin().as_fd().try_clone_to_owned()?);
    let last_words = testbed.try_clone()?;
    panic::set_hook(Box::new(move |panic| {
        let _ = write!(&last_words, "{}", describe_panic(panic));
    }));
    serve(testbed)
}

fn print_source(file: &str) -> io::Result<()> {
    let text = match file {
        "star.rs" => include_str!("../../../star.rs"),
        "star/json.rs" => include_str!("../../../star/json.rs"),
        "star/message.rs" => include_str!("../../../star/message.rs"),
        "star/stdio.rs" => include_str!("../../../star/stdio.rs"),
        _ => return Err(io::Error::other("this program is only for the testbed")),
    };
    io::stdout().write_all(text.as_bytes())
}

/// Carries out the testbed's requests until it closes the socket.
fn serve(mut testbed: File) -> io::Result<()> {
    let mut stars = BTreeMap::<u64, Star>::new();
    let mut out = Vec::new();

    for request in io::stdin().lock().split(b'\n') {
        let request = request?;
        let mut parts = request.splitn(3, |&byte| byte == b' ');
        let id = parse_number(parts.next().unwrap_or_default())?;
        let Some(micros) = parts.next() else {
            stars.remove(&id);
            continue;
        };

        let star = stars.entry(id).or_default();
        let now = Instant::from_micros(parse_number(micros)?);
        if let Some(message) = parts.next() {
            // The real program logs why it ignores a line. Here the reason is discarded.
            let _ = star.handle_line(now, message, &mut out);
            continue;
        }

        star.end_turn(now, &mut out);
        let header = match star.poll_timeout() {
            Some(deadline) => format!("{} {}\n", out.len(), deadline.as_nanos().div_ceil(1000)),
            None => format!("{}\n", out.len()),
        };
        testbed.write_all(&[header.as_bytes(), &out].concat())?;
        out.clear();
    }
    Ok(())
}

fn parse_number(digits: &[u8]) -> io::Result<u64> {
    String::from_utf8_lossy(digits)
        .parse()
        .map_err(io::Error::other)
}

/// Says what went wrong, and at which line of the star. A panic's own location may be inside std.
fn describe_panic(panic: &PanicHookInfo<'_>) -> String {
    let frames = Backtrace::force_capture().to_string();
    let find = |file: &str| {
        let (_, position) = frames.lines().find_map(|line| line.split_once(file))?;
        Some(format!("src{file}{position}"))
    };
    let Some(mut place) = find("/star.rs:") else {
        return format!("it {panic}").replacen('\n', " ", 1);
    };
    if let Some(in_module) = find("/star/json.rs:").or_else(|| find("/star/message.rs:")) {
        place = format!("{in_module}, called from {place}");
    }

    // This is "panicked at LOCATION:", and then the message on lines of its own. A verdict shows
    // only the first line of a reason, so the message moves up.
    let text = panic.to_string();
    let (_, message) = text.split_once('\n').unwrap_or_default();
    format!("it panicked at {place}: {message}")
}
