//! A library for `LD_PRELOAD` that lets a test skip time. The monotonic clock is ahead by as many
//! seconds as the file `$SKIPPED` has bytes. `play_long.rs` compiles it.

use std::ffi::{CStr, c_char, c_int, c_long, c_void};
use std::mem::transmute;

/// Seconds and nanoseconds.
type Time = [c_long; 2];

const CLOCK_MONOTONIC: c_int = 1;
const FUTEX_WAIT_BITSET_PRIVATE: c_int = 9 | 128;
const SYS_FUTEX: c_long = if cfg!(target_arch = "x86_64") {
    202
} else {
    98
};

unsafe extern "C" {
    fn dlsym(handle: isize, name: *const c_char) -> *const c_void;
}

/// The C library's own function of this name.
fn find_original(name: &CStr) -> *const c_void {
    const RTLD_NEXT: isize = -1;
    unsafe { dlsym(RTLD_NEXT, name.as_ptr()) }
}

fn skipped_secs() -> c_long {
    std::fs::metadata(env!("SKIPPED")).map_or(0, |file| file.len() as c_long)
}

#[unsafe(no_mangle)]
unsafe extern "C" fn clock_gettime(clock: c_int, time: &mut Time) -> c_int {
    let original: extern "C" fn(c_int, &mut Time) -> c_int =
        unsafe { transmute(find_original(c"clock_gettime")) };
    let status = original(clock, time);

    if clock == CLOCK_MONOTONIC {
        time[0] += skipped_secs();
    }
    status
}

/// Rust's timed waits give the kernel a deadline, which must be on the kernel's clock.
#[unsafe(no_mangle)]
unsafe extern "C" fn syscall(
    number: c_long,
    first: c_long,
    operation: c_long,
    third: c_long,
    mut deadline: *const Time,
    fifth: c_long,
    sixth: c_long,
) -> c_long {
    let real_deadline;
    let is_wait = number == SYS_FUTEX && operation as c_int == FUTEX_WAIT_BITSET_PRIVATE;
    if is_wait && let Some([secs, nanos]) = unsafe { deadline.as_ref() } {
        real_deadline = [(secs - skipped_secs()).max(0), *nanos];
        deadline = &real_deadline;
    }

    let original: unsafe extern "C" fn(c_long, ...) -> c_long =
        unsafe { transmute(find_original(c"syscall")) };
    unsafe { original(number, first, operation, third, deadline, fifth, sixth) }
}
