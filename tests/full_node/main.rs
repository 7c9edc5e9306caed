//! Tests the full node from outside: its process, its journal, and what it does with bad input.

#[path = "../support/processes.rs"]
mod processes;
#[path = "../support/random.rs"]
mod random;
#[path = "../support/text.rs"]
mod text;

mod any_request;
mod bad_input;
mod journal;
mod process;
