//! Keeps the panics and the logs of thousands of runs off the screen. These macros replace std's in
//! the star, so that its log shows only when a failure is replayed.
#![allow(unused_macros, dead_code)] // The unedited star uses none of them.

use std::cell::RefCell;
use std::fmt::{Arguments, Debug};
use std::panic::{self, AssertUnwindSafe};
use std::sync::Once;

thread_local! {
    /// Is `Some` while this thread is quiet, and then holds the place of any panic.
    static PLACE: RefCell<Option<String>> = const { RefCell::new(None) };
}

macro_rules! eprint {
    ($($words:tt)+) => { crate::quiet::log(format_args!($($words)+)) };
}

macro_rules! eprintln {
    () => { eprint!("\n") };
    ($($words:tt)+) => { eprint!("{}\n", format_args!($($words)+)) };
}

macro_rules! dbg {
    ($($value:expr),* $(,)?) => { ($(crate::quiet::show(stringify!($value), $value)),*) };
}

pub fn log(words: Arguments<'_>) {
    if PLACE.with_borrow(Option::is_none) {
        std::eprint!("{words}");
    }
}

#[track_caller]
pub fn show<T: Debug>(name: &str, value: T) -> T {
    eprintln!("[{}] {name} = {value:#?}", panic::Location::caller());
    value
}

pub struct Panic {
    /// The file and line, which tell one kind of failure from another.
    pub place: String,
    pub reason: String,
}

/// Catches a panic without printing it. All threads share the hook, so it passes on those of others.
pub fn catch_quietly(action: impl FnOnce()) -> Option<Panic> {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let print = panic::take_hook();
        panic::set_hook(Box::new(move |info| match PLACE.take() {
            Some(_) => PLACE.set(info.location().map(ToString::to_string)),
            None => print(info),
        }));
    });

    PLACE.set(Some(String::new()));
    let result = panic::catch_unwind(AssertUnwindSafe(action));
    let place = PLACE.take().unwrap_or_default();

    let error = result.err()?;
    let formatted = error.downcast_ref::<String>().map(String::as_str);
    let reason = formatted.or(error.downcast_ref::<&str>().copied());
    let reason = reason.unwrap_or("a panic").into();
    Some(Panic { place, reason })
}
