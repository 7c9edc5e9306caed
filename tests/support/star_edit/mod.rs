//! Edits a copy of the star. Every edit that a test makes has a name in `table.rs`.

#![allow(dead_code, reason = "no test file needs all of it")]

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::patch::Patch;

/// Declares a [`Patch`] for each edit, and lists them in `ALL`, so that none can go unchecked.
macro_rules! edits {
    ($($file:literal {
        $($quote:literal {
            $($(#[$doc:meta])* $name:ident: $verb:ident $text:literal,)+
        })+
    })+) => {
        $($($(
            $(#[$doc])*
            pub const $name: crate::patch::Patch = crate::patch::Patch {
                name: stringify!($name),
                file: $file,
                right: $quote,
                wrong: rewrite!($verb $quote $text),
            };
        )+)+)+

        pub const ALL: &[crate::patch::Patch] = &[$($($($name,)+)+)+];
    };
}

/// The text that takes the place of a quote.
macro_rules! rewrite {
    (replace $quote:literal $text:literal) => {
        $text
    };
    (prepend $quote:literal $text:literal) => {
        concat!($text, " ", $quote)
    };
    (append $quote:literal $text:literal) => {
        concat!($quote, " ", $text)
    };
}

mod table;
pub use table::*;

const ROOT: &str = env!("CARGO_MANIFEST_DIR");

/// Copies the star's sources into the directory `src`, and makes these `edits` there.
pub fn copy(src: &Path, edits: &[Patch]) {
    fs::create_dir_all(src).unwrap();
    let sources = ["src/star.rs", "src/star"].map(|path| Path::new(ROOT).join(path));
    let status = Command::new("cp").arg("-R").args(sources).arg(src).status();
    assert!(status.unwrap().success(), "cannot copy the star to {src:?}");

    apply(src, edits);
}

/// Makes these `edits` in the copy of the star that is in the directory `src`.
pub fn apply(src: &Path, edits: &[Patch]) {
    for edit in edits {
        let file = edit.file.strip_prefix("src/").unwrap();
        edit.apply_to_file(&src.join(file));
    }
}

/// Where an edit is, as a panic there names it: `link.rs:165`.
pub fn locate(edit: Patch) -> String {
    let source = fs::read_to_string(Path::new(ROOT).join(edit.file)).unwrap();
    let index = source.lines().position(|line| line.contains(edit.right));
    let (_, name) = edit.file.rsplit_once('/').unwrap();
    format!("{name}:{}", 1 + index.expect(edit.name))
}
