//! Bad input: each rule of the JSON grammar, mutated messages, and random bytes between valid
//! messages. None of it may cause a panic or an overflow, or make a node invent values.

mod json_grammar;
mod messages;
