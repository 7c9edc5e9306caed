//! Transaction operations, for [`txn`](super::txn) and [`list_append`](super::list_append), which
//! differ only in what a write does.

use std::collections::BTreeMap;

use crate::item::spelling::{Equality, JsonMap};
use crate::item::verbatim::Verbatim;
use crate::json::Json;
use crate::message::{Fields, Refusal};

/// One operation of a transaction: a read or a write.
#[derive(Clone, Debug, PartialEq)]
pub struct Operation {
    /// The key.
    pub key: Verbatim,
    /// The value to write; `None` for a read.
    pub value: Option<Verbatim>,
}

/// What a write is in one workload.
pub struct WriteKind {
    /// Its name in a request.
    pub name: &'static str,
    /// What it carries, for error messages.
    pub value: &'static str,
    /// A description of any operation's JSON, for error messages.
    pub format: &'static str,
    /// How many bytes a read returns after a value is written, given how many it returned before.
    pub size_after: fn(usize, &Verbatim) -> usize,
}

/// Reads a request's `txn` field.
///
/// # Errors
///
/// A [`Refusal`] if an operation is malformed, or a key or value exceeds its limits.
pub fn read_all(body: Fields<'_>, write: &WriteKind) -> Result<Vec<Operation>, Refusal> {
    let format = format_args!("an array in which each element is {}", write.format);
    body.read("txn", format, Json::as_array)?
        .iter()
        .map(|json| read_one(json, write))
        .collect()
}

/// Reads one operation: `[kind, key, value]`.
fn read_one(json: &Json<'_>, write: &WriteKind) -> Result<Operation, Refusal> {
    let (key, value) = match json.as_array().unwrap_or_default() {
        [Json::String(kind), key, _] if kind == "r" => (key, None),
        [Json::String(kind), key, value] if kind == write.name => (key, Some(value)),
        _ => return Err(format!("an element of txn must be {}", write.format).into()),
    };

    let key = Verbatim::from_client("a key", key)?;
    let value = value.map(|value| Verbatim::from_client(write.value, value));
    let value = value.transpose()?;
    Ok(Operation { key, value })
}

/// The same operations, with their keys spelled as in `map`.
pub fn resolve<V>(
    operations: &[Operation],
    map: &JsonMap<V>,
    equality: Equality,
) -> Vec<Operation> {
    let resolve = |Operation { key, value }: &Operation| Operation {
        key: map.resolve(key, equality),
        value: value.clone(),
    };
    operations.iter().map(resolve).collect()
}

/// Checks, before a transaction runs, that its reads return at most `limit` bytes. A short request
/// can read a large value many times. `stored_size` is the size of a key's current value.
///
/// # Errors
///
/// A [`Refusal`] that names the size and the limit.
pub fn check_reads(
    operations: &[Operation],
    write: &WriteKind,
    limit: usize,
    stored_size: impl Fn(&Verbatim) -> usize,
) -> Result<(), Refusal> {
    // Writes after the last read cannot affect the result.
    let end = operations
        .iter()
        .rposition(|operation| operation.value.is_none())
        .map_or(0, |last_read| last_read + 1);

    // Run the transaction on sizes alone. A read sees the transaction's own earlier writes.
    let mut written = BTreeMap::new();
    let mut bytes = 0_usize;
    for Operation { key, value } in &operations[..end] {
        let size = written
            .get(key)
            .copied()
            .unwrap_or_else(|| stored_size(key));
        match value {
            Some(value) => {
                written.insert(key, (write.size_after)(size, value));
            }
            None => bytes = bytes.saturating_add(size),
        }
    }

    if bytes > limit {
        let text = format!("the transaction reads too much: {bytes} bytes (the limit is {limit})");
        return Err(text.into());
    }
    Ok(())
}
