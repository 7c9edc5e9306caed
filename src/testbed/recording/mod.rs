//! The files that record a run. Everything said about a run afterwards comes from them.

pub mod cleanup;
pub mod encoded;
pub mod reader;
pub mod writer;
