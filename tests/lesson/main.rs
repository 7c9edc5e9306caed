//! Tests of the lesson and of the pages for looking things up: what they say must be true.
//!
//! | command | what it checks |
//! |---|---|
//! | `cargo test --test lesson` | listings and links |
//! | `./run.sh lesson` | each program's stories, all commands in virtual time, and the links in `cargo doc` |
//! | `./run.sh lesson challenges` | the challenges and all other runs of the chapters that take long |
//!
//! - **Chapters.** Each program, story and output has a mark, which readers do not see. `programs.rs`
//!   lists the marks. The text may leave lines of an output out. Times may differ, and nothing else.
//! - **Reference pages and the README.** A code block `sh` has commands. The block `text` after it has
//!   lines of what the last one prints, in the same order. That is possible because virtual time makes
//!   each run the same.
//! - **Figures** in a sentence of these pages have a mark, too. `1.65<!--out-->` means that a command
//!   of this page prints the figure. `56<!--= 2*40 - {24} -->` means that the figure is the result of
//!   this formula. Numbers in braces must be printed.
//! - **Commands** can be pasted into every shell. So none has a comment behind it.
//! - **Pictures** have a text that tells their whole content, because `cargo doc` shows only that.
//! - **Links** lead to files beside the page, for readers of the sources. In `cargo doc` the same
//!   names lead to its own pages, because it reads `src/docs/rustdoc-links.txt` before each page.
//!
//! If something has changed, `REFRESH=1` before these commands corrects the pages: lines of outputs,
//! results of formulas, and line numbers in links. The sentences around them must then be reviewed.

mod commands;
mod compare;
mod figures;
mod links;
mod outputs;
mod pages;
mod pictures;
mod programs;

#[path = "../support/processes.rs"]
mod processes;
