//! Replacing this process with a sibling program.
#![allow(unsafe_code)]

use std::ffi::{c_char, c_int};
use std::io;
use std::os::unix::ffi::{OsStrExt, OsStringExt};

unsafe extern "C" {
    fn execv(path: *const c_char, args: *const *const c_char) -> c_int;
}

/// Replaces this process with the program `name` from the same directory, passing on the arguments
/// (including `argv[0]`) and the standard streams. Returns only on failure.
pub fn exec_neighbour(name: &str) -> io::Error {
    let own = match std::env::current_exe().and_then(std::fs::canonicalize) {
        Ok(path) => path.into_os_string().into_vec(),
        Err(error) => return error,
    };
    let last_slash = own.iter().rposition(|byte| *byte == b'/').unwrap_or(0);
    // The path and the arguments, back to back and NUL-terminated.
    let mut strings = own;
    strings.truncate(last_slash + 1);
    strings.extend_from_slice(name.as_bytes());
    strings.push(0);
    let mut starts = Vec::new();
    for arg in std::env::args_os() {
        starts.push(strings.len());
        strings.extend_from_slice(arg.as_bytes());
        strings.push(0);
    }
    let first: *const c_char = strings.as_ptr().cast();
    let mut pointers = Vec::new();
    for start in starts {
        pointers.push(first.wrapping_add(start));
    }
    pointers.push(std::ptr::null());
    // SAFETY: `first` and all of `pointers` point to NUL-terminated strings, and a null pointer
    // ends the list. They outlive the call, which returns only if it has changed nothing.
    unsafe { execv(first, pointers.as_ptr()) };
    io::Error::last_os_error()
}
