//! The *stepper*: a small program that runs one whole star, from its `main`, on the testbed's
//! virtual clock. [`virtual_time`] says how.
//!
//! It is a program of its own, so that an edit of the star takes effect without a new testbed. Its
//! stdout and stderr are the star's, and its stdin carries the [`protocol`].

#[path = "../../../star.rs"]
mod star;
// This lets `crate::message` resolve, as it does in the real program.
#[allow(unused_imports)]
use star::*;

mod protocol;
mod virtual_time;

use std::io::{self, Write};
use std::os::fd::AsFd;
use std::os::unix::net::UnixStream;
use std::process::{ExitCode, Termination};

fn main() -> io::Result<ExitCode> {
    let mut testbed = UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
    if testbed.local_addr().is_err() {
        eprintln!("star-stepper is only for the testbed; try `hubcast trace --bin star`");
        return Ok(ExitCode::FAILURE);
    }

    let mut request = String::new();
    io::stdin().read_line(&mut request)?;
    let reply = match request.as_str() {
        "star.rs\n" => include_str!("../../../star.rs"),
        "star/json.rs\n" => include_str!("../../../star/json.rs"),
        "star/message.rs\n" => include_str!("../../../star/message.rs"),
        "star/stdio.rs\n" => include_str!("../../../star/stdio.rs"),
        protocol::VERSION => match virtual_time::begin(&testbed) {
            Ok(()) => return Ok(star::main().report()),
            Err(error) => &format!("error: {error}\n"),
        },
        _ => protocol::VERSION,
    };
    testbed.write_all(reply.as_bytes())?;
    Ok(ExitCode::SUCCESS)
}
