//! The address space limit (`ulimit -v`), which the nodes inherit.
//!
//! Reserved memory counts towards it too, and the resulting errors never mention the limit.
#![allow(unsafe_code)]

use std::ffi::c_int;

unsafe extern "C" {
    fn getrlimit(resource: c_int, limits: *mut [u64; 2]) -> c_int;
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    fn mallopt(parameter: c_int, value: c_int) -> c_int;
}

/// RLIMIT_AS.
const ADDRESS_SPACE: c_int = if cfg!(target_os = "linux") { 9 } else { 5 };

/// The limit in KiB, as in `ulimit -v`; `None` if unlimited or unknown.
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

/// [`describe`] as a sentence suffix. Empty if there is no limit.
pub fn hint() -> String {
    describe().map_or(String::new(), |clause| format!("; {clause}"))
}

/// If memory is limited, makes all threads share one heap. Otherwise glibc reserves 64 MiB per
/// heap, for up to eight heaps per CPU. Call this before spawning any threads.
pub fn economize() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    if limit_kib().is_some() {
        const M_ARENA_MAX: c_int = -8;
        // SAFETY: this only changes a setting of the allocator.
        unsafe { mallopt(M_ARENA_MAX, 1) };
    }
}
