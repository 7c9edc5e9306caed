//! The address space limit (`ulimit -v`), which the nodes inherit.
//!
//! Reserved memory counts towards it too, and the resulting errors never mention the limit.
#![allow(unsafe_code)]

use super::rlimit::{Resource, UNLIMITED};

/// The limit in KiB, as in `ulimit -v`; `None` if unlimited or unknown.
fn limit_kib() -> Option<u64> {
    let limit = Resource::AddressSpace.limits()?.soft;
    (limit < UNLIMITED).then_some(limit / 1024)
}

/// A clause that names the limit as a possible cause; `None` if there is no limit.
pub fn describe() -> Option<String> {
    limit_kib().map(|kib| format!("memory is limited by ulimit -v {kib}, which may be too low"))
}

/// Whether this output has an error that the limit can cause.
pub fn is_symptom(output: &str) -> bool {
    let memory = ["memoryerror", "out of memory", "allocat", "map segment"];
    let threads = ["new thread", "spawn thread"];
    let output = output.to_lowercase();
    memory.iter().chain(&threads).any(|it| output.contains(it))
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
        use std::ffi::c_int;
        unsafe extern "C" {
            fn mallopt(parameter: c_int, value: c_int) -> c_int;
        }
        const M_ARENA_MAX: c_int = -8;

        // std cannot configure glibc's allocator.
        // SAFETY: this only changes a setting of the allocator.
        unsafe { mallopt(M_ARENA_MAX, 1) };
    }
}
