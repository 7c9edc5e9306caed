//! Reads and sets this process's resource limits (`ulimit`), which the nodes inherit.
//!
//! This module needs `unsafe` code, because std has no access to them.
#![allow(unsafe_code)]

use std::ffi::c_int;

unsafe extern "C" {
    fn getrlimit(resource: c_int, limits: *mut Limits) -> c_int;
    fn setrlimit(resource: c_int, limits: *const Limits) -> c_int;
}

/// Something whose use the OS limits.
#[derive(Clone, Copy, Debug)]
pub enum Resource {
    /// RLIMIT_AS, in bytes.
    AddressSpace,
    /// RLIMIT_FSIZE, in bytes.
    FileSize,
    /// RLIMIT_NOFILE.
    OpenFiles,
}

/// C's `struct rlimit` on a 64-bit system.
#[derive(Clone, Copy, Debug, Default)]
#[repr(C)]
pub struct Limits {
    /// The limit that is enforced.
    pub soft: u64,
    /// How far a process may raise its soft limit.
    pub hard: u64,
}

/// A limit of at least this much means "unlimited", which is the largest signed integer on macOS
/// and the largest unsigned one on Linux.
pub const UNLIMITED: u64 = i64::MAX as u64;

/// Elsewhere, `struct rlimit` may have another layout than [`Limits`].
const IS_SUPPORTED: bool = cfg!(target_pointer_width = "64");

impl Resource {
    /// The current limits; `None` if they are unknown.
    pub fn limits(self) -> Option<Limits> {
        let mut limits = Limits::default();
        // SAFETY: on 64-bit systems, getrlimit(2) stores two 64-bit integers at this address.
        let is_known = IS_SUPPORTED && unsafe { getrlimit(self.number(), &mut limits) } == 0;
        is_known.then_some(limits)
    }

    /// Sets the limits. Returns whether the OS accepted them.
    pub fn set_limits(self, limits: Limits) -> bool {
        // SAFETY: on 64-bit systems, setrlimit(2) reads two 64-bit integers at this address.
        IS_SUPPORTED && unsafe { setrlimit(self.number(), &limits) } == 0
    }

    /// The constant from `<sys/resource.h>`, which differs between Linux and macOS.
    fn number(self) -> c_int {
        match (self, cfg!(target_os = "linux")) {
            (Resource::AddressSpace, true) => 9,
            (Resource::AddressSpace, false) => 5,
            (Resource::FileSize, _) => 1,
            (Resource::OpenFiles, true) => 7,
            (Resource::OpenFiles, false) => 8,
        }
    }
}
