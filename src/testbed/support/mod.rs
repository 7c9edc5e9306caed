//! Utilities that know nothing about nodes or workloads.

pub mod args;
pub mod failure;
pub mod files;
pub mod html;
pub mod ids;
pub mod output;
pub mod own_files;
pub mod rng;
pub mod svg_text;
pub mod terminal;
pub mod words;
