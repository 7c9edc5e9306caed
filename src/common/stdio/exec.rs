//! Replacing this process with a sibling program.

use std::os::unix::process::CommandExt;
use std::process::Command;
use std::{env, fs, io};

use super::signals::ignore_broken_pipes;

/// Replaces this process with the program `name` from the same directory, passing on the arguments
/// (including `argv[0]`) and the standard streams. Returns only on failure.
pub fn exec_neighbour(name: &str) -> io::Error {
    // Follow symbolic links: the sibling is next to the real file.
    let own = match env::current_exe().and_then(fs::canonicalize) {
        Ok(path) => path,
        Err(error) => return error,
    };

    // `exec` runs a file that is not a program as a shell script. An empty one, as an interrupted
    // copy leaves behind, would exit with 0 and look like a run that passed.
    let program = own.with_file_name(name);
    if fs::metadata(&program).is_ok_and(|file| file.len() == 0) {
        return io::Error::other("the file is empty");
    }

    let mut command = Command::new(program);
    let mut args = env::args_os();
    if let Some(own_name) = args.next() {
        command.arg0(own_name);
    }
    let error = command.args(args).exec();

    // `exec` has reset SIGPIPE for the new program, but this one goes on and has more to print.
    ignore_broken_pipes();
    error
}
