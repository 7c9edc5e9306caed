//! The way from one program to another.
#![allow(unsafe_code)]

use std::ffi::{c_char, c_int};
use std::io;
use std::os::unix::ffi::{OsStrExt, OsStringExt};

unsafe extern "C" {
    fn execv(path: *const c_char, args: *const *const c_char) -> c_int;
}

/// Replaces this process with the program called `name` in the folder of this one. It gets the
/// same arguments, also the name by which this program was called, and the standard streams.
/// Returns only if that fails.
pub fn exec_neighbour(name: &str) -> io::Error {
    let own = match std::env::current_exe().and_then(std::fs::canonicalize) {
        Ok(path) => path.into_os_string().into_vec(),
        Err(error) => return error,
    };
    let folder = own.iter().rposition(|byte| *byte == b'/').unwrap_or(0);
    // The program and its arguments behind each other, each with a NUL at its end.
    let mut texts = own;
    texts.truncate(folder + 1);
    texts.extend_from_slice(name.as_bytes());
    texts.push(0);
    let mut starts = Vec::new();
    for arg in std::env::args_os() {
        starts.push(texts.len());
        texts.extend_from_slice(arg.as_bytes());
        texts.push(0);
    }
    let first: *const c_char = texts.as_ptr().cast();
    let mut pointers = Vec::new();
    for start in starts {
        pointers.push(first.wrapping_add(start));
    }
    pointers.push(std::ptr::null());
    // SAFETY: `first` and all of `pointers` lead to texts that end with a NUL, and a null pointer
    // ends the list. They outlive the call, which returns only if it has changed nothing.
    unsafe { execv(first, pointers.as_ptr()) };
    io::Error::last_os_error()
}
