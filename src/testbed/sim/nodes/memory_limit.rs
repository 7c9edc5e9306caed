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
    if !cfg!(target_pointer_width = "64") {
        return None;
    }

    let mut limits = [u64::MAX; 2];
    // std cannot read resource limits.
    // SAFETY: on 64-bit systems, getrlimit(2) stores two 64-bit integers at this address.
    let status = unsafe { getrlimit(ADDRESS_SPACE, &mut limits) };
    let [soft_limit, _] = limits;

    // "Unlimited" is the largest signed integer on macOS, and the largest unsigned one on Linux.
    (status == 0 && soft_limit < i64::MAX as u64).then_some(soft_limit / 1024)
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
        // std cannot configure glibc's allocator.
        // SAFETY: this only changes a setting of the allocator.
        unsafe { mallopt(M_ARENA_MAX, 1) };
    }
}
