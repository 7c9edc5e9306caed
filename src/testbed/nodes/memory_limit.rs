//! The limit on a process's address space, `ulimit -v`, which the nodes inherit.
//!
//! It counts reserved memory as well as used memory, and the errors that it causes do not name it.
#![allow(unsafe_code)]

use std::ffi::c_int;

unsafe extern "C" {
    fn getrlimit(resource: c_int, limits: *mut [u64; 2]) -> c_int;
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    fn mallopt(parameter: c_int, value: c_int) -> c_int;
}

/// RLIMIT_AS.
const ADDRESS_SPACE: c_int = if cfg!(target_os = "linux") { 9 } else { 5 };

/// The limit in KiB, which is the unit of `ulimit -v`; `None` if there is none, or it is unknown.
fn limit_kib() -> Option<u64> {
    let mut limits = [u64::MAX; 2];
    // SAFETY: on 64-bit systems, getrlimit(2) stores two 64-bit integers at this address.
    let is_known =
        cfg!(target_pointer_width = "64") && unsafe { getrlimit(ADDRESS_SPACE, &mut limits) } == 0;
    // "Unlimited" is the largest signed integer on macOS, and the largest unsigned one on Linux.
    (is_known && limits[0] < i64::MAX as u64).then_some(limits[0] / 1024)
}

/// A clause that names the limit as a possible cause; `None` if there is no limit.
pub fn describe() -> Option<String> {
    limit_kib().map(|kib| format!("memory is limited by ulimit -v {kib}, which may be too low"))
}

/// [`describe`], to append to a sentence. Empty if there is no limit.
pub fn hint() -> String {
    describe().map_or(String::new(), |clause| format!("; {clause}"))
}

/// Under a limit, makes all threads share one heap. glibc would reserve 64 MiB for each of up to eight
/// heaps per CPU. Call this before any thread starts.
pub fn economize() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    if limit_kib().is_some() {
        const M_ARENA_MAX: c_int = -8;
        // SAFETY: this only changes a setting of the allocator.
        unsafe { mallopt(M_ARENA_MAX, 1) };
    }
}
