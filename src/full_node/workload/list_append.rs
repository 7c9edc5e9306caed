//! Strictly serializable transactions on lists (`txn-list-append`).
//!
//! | request | reply |
//! |---|---|
//! | `txn`, `txn`: `[["r", key, null], ["append", key, element], ...]` | `txn_ok`, `txn`: the same operations, with the lists that were read |
//!
//! Keys and elements are any JSON, and all [spellings](Json::to_canonical) of a key are equal. A key
//! that was never appended to reads as `null`.
//!
//! Each transaction is one command, executed atomically in [one order](crate::workload#one-order).
//! It therefore sees every transaction that completed before it, and never part of one.
//!
//! Compare [`txn`](crate::workload::txn), whose transactions run locally on each node, and cannot
//! guarantee this.

use std::mem;
use std::sync::Arc;

use super::service::{OrderedService, Service, check_room};
use crate::item::Item;
use crate::item::spelling::{Equality, JsonMap};
use crate::item::verbatim::{self, Verbatim};
use crate::json::{self, Json, Object};
use crate::message::{Fields, Refusal};
use crate::ordered::parts::group;
use crate::workload::operations::{self, Operation, WriteKind};

/// The maximum total size of the lists read by one transaction, in bytes of JSON. A restart
/// executes the journal's transactions again. With another limit, it could accept one that was
/// rejected, or the reverse, and so end up with different lists.
const MAX_READS: usize = 1 << 20;

/// A block is closed once it holds this many bytes of JSON.
const MIN_BLOCK: usize = 64 << 10;

/// The size of a read without its key, in bytes of JSON.
const READ_OVERHEAD: usize = 11;

/// The size of an append without its key and element, in bytes of JSON.
const APPEND_OVERHEAD: usize = 13;

/// An upper bound on the punctuation around one key and its list, in bytes of JSON.
const KEY_OVERHEAD: usize = 8;

/// A write appends an element to the key's list.
const APPEND: WriteKind = WriteKind {
    name: "append",
    value: "an element",
    format: r#"["r", key, null] or ["append", key, element]"#,
    size_after: |before, element| before + element.weight() + 1,
};

/// The workload.
pub type TxnListAppend = OrderedService<Lists>;

/// The lists, by key.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Lists {
    /// Copy-on-write: clones share the map.
    lists: Arc<JsonMap<List>>,
    /// The total size of the keys and lists.
    bytes: usize,
}

/// A list, stored as blocks of comma-separated JSON values. Clones share the blocks.
#[derive(Clone, Debug, PartialEq)]
struct List {
    /// All blocks but the last. Each holds at least [`MIN_BLOCK`] bytes.
    full: Vec<Arc<String>>,
    /// Most lists have only this block.
    last: Arc<String>,
}

impl List {
    fn blocks(&self) -> impl Iterator<Item = &Arc<String>> {
        self.full.iter().chain([&self.last])
    }

    /// The size of the elements, with one comma each.
    fn bytes(&self) -> usize {
        self.blocks().map(|block| block.len() + 1).sum()
    }

    /// Appends a block of elements.
    fn append(&mut self, elements: Arc<String>) {
        if self.last.len() < MIN_BLOCK {
            let last = Arc::make_mut(&mut self.last);
            last.push(',');
            last.push_str(&elements);
        } else {
            let full = mem::replace(&mut self.last, elements);
            self.full.push(full);
        }
    }

    /// The whole list as JSON.
    fn to_json(&self) -> String {
        let mut json = String::from("[");
        for block in self.blocks() {
            if json.len() > 1 {
                json.push(',');
            }
            json.push_str(block);
        }
        json + "]"
    }
}

/// A transaction's operations, in order.
#[derive(Clone, Debug, PartialEq)]
pub struct Transaction(pub Vec<Operation>);

impl Lists {
    /// A key's list as JSON; `null` if there is none.
    pub(crate) fn get(&self, key: &Verbatim) -> String {
        self.lists.get(key).map_or("null".into(), List::to_json)
    }

    /// Iterates over keys and their lists, as JSON.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&Verbatim, String)> {
        self.lists.iter().map(|(key, list)| (key, list.to_json()))
    }

    /// Appends a block of elements.
    fn append(&mut self, key: &Verbatim, elements: Arc<String>) {
        self.bytes += elements.len() + 1;
        let lists = Arc::make_mut(&mut self.lists);
        match lists.get_mut(key) {
            Some(list) => list.append(elements),
            None => {
                self.bytes += key.weight();
                let list = List {
                    full: Vec::new(),
                    last: elements,
                };
                lists.insert(key.clone(), list);
            }
        }
    }

    /// Checks the limits up front, so that a transaction never fails halfway.
    fn check(&self, operations: &[Operation]) -> Result<(), Refusal> {
        operations::check_reads(operations, &APPEND, MAX_READS, |key| {
            self.lists.get(key).map_or(0, List::bytes)
        })?;

        let appended_bytes: usize = operations
            .iter()
            .filter_map(|Operation { key, value }| {
                Some(key.weight() + value.as_ref()?.weight() + 1)
            })
            .sum();

        // A transaction that only reads needs no room.
        if appended_bytes > 0 {
            check_room(self.bytes + appended_bytes)?;
        }
        Ok(())
    }
}

/// Collects `(key, block)` pairs.
impl FromIterator<(Verbatim, Arc<String>)> for Lists {
    fn from_iter<I: IntoIterator<Item = (Verbatim, Arc<String>)>>(blocks: I) -> Lists {
        let mut lists = Lists::default();
        for (key, block) in blocks {
            lists.append(&key, block);
        }
        lists
    }
}

impl Service for Lists {
    type Command = Transaction;

    const REQUESTS: &'static [&'static str] = &["txn"];

    fn read_request(_kind: &str, body: Fields<'_>) -> Result<Transaction, Refusal> {
        operations::read_all(body, &APPEND).map(Transaction)
    }

    fn execute(
        &mut self,
        transaction: &Transaction,
        equality: Equality,
        reply: &mut Object<'_>,
    ) -> Result<(), Refusal> {
        let resolved = operations::resolve(&transaction.0, &self.lists, equality);
        self.check(&resolved)?;

        // Each operation runs as its result is written, so a read sees the appends before it.
        reply.word("type", "txn_ok");
        let operations = transaction.0.iter().zip(&resolved);
        reply.list("txn", operations, |(requested, operation), out| {
            let (key, spelled) = (&operation.key, requested.key.text());
            if let Some(element) = &operation.value {
                self.append(key, Arc::new(element.text().to_owned()));
                verbatim::list([r#""append""#, spelled, element.text()], out);
            } else {
                verbatim::list([r#""r""#, spelled, &self.get(key)], out);
            }
        });
        Ok(())
    }

    fn keys(&self) -> u64 {
        self.lists.len() as u64
    }

    fn into_parts(self) -> Vec<Lists> {
        let blocks = self
            .lists
            .iter()
            .flat_map(|(key, list)| list.blocks().map(|block| (key.clone(), block.clone())));
        group(blocks, |(key, block)| {
            key.weight() + block.len() + "[,[]],".len()
        })
        .collect()
    }

    fn add_part(&mut self, part: Lists) {
        for (key, list) in part.lists.iter() {
            for block in list.blocks() {
                self.append(key, block.clone());
            }
        }
    }
}

/// `{"txn":[["r",1,null],["append",1,2]]}`, as the client sent it.
impl Item for Transaction {
    const WHAT: &'static str = "a transaction";

    fn write(&self, out: &mut Vec<u8>) {
        json::object(out, |out| {
            out.list("txn", &self.0, |Operation { key, value }, out| {
                let texts = match value {
                    None => [r#""r""#, key.text(), "null"],
                    Some(element) => [r#""append""#, key.text(), element.text()],
                };
                verbatim::list(texts, out);
            });
        });
    }

    fn read(json: &Json<'_>) -> Option<Transaction> {
        Lists::read_request("txn", Fields(json)).ok()
    }

    fn weight(&self) -> usize {
        self.0
            .iter()
            .map(|Operation { key, value }| match value {
                None => key.weight() + READ_OVERHEAD,
                Some(element) => key.weight() + element.weight() + APPEND_OVERHEAD,
            })
            .sum()
    }
}

/// `[[key, [element, ...]], ...]`
impl Item for Lists {
    const WHAT: &'static str = "keys with their lists";

    fn write(&self, out: &mut Vec<u8>) {
        json::list(out, self.iter(), |(key, list), out| {
            verbatim::list([key.text(), &list], out);
        });
    }

    fn read(json: &Json<'_>) -> Option<Lists> {
        let mut lists = Lists::default();
        for list in json.as_array()? {
            let [key, elements] = list.as_array()? else {
                return None;
            };
            let key = Verbatim::from_json(key);
            for element in elements.as_array()? {
                lists.append(&key, Arc::new(element.to_string()));
            }
        }
        Some(lists)
    }

    fn weight(&self) -> usize {
        self.bytes + KEY_OVERHEAD * self.lists.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_text::Text;
    use crate::workload::service::execute;

    /// Executes a transaction. Returns the reply body.
    fn run(lists: &mut Lists, operations: &str) -> Result<String, Refusal> {
        let body = format!(r#"{{"txn":[{operations}]}}"#);
        let json = Json::parse(body.as_bytes()).unwrap();
        let transaction = Lists::read_request("txn", Fields(&json))?;
        let reply = execute(lists, &transaction, Equality::Value)?;
        Ok(reply.text().to_owned())
    }

    #[test]
    fn transaction_sees_its_own_and_earlier_appends() {
        let mut lists = Lists::default();
        let reply = run(&mut lists, r#"["r",1,null],["append",1,6],["r",1,null]"#);
        let expected = r#"{"type":"txn_ok","txn":[["r",1,null],["append",1,6],["r",1,[6]]]}"#;
        assert_eq!(reply.as_deref(), Ok(expected));
        let reply = run(&mut lists, r#"["append",1,[]],["r",1,null],["r","1",null]"#);
        let expected = r#"{"type":"txn_ok","txn":[["append",1,[]],["r",1,[6,[]]],["r","1",null]]}"#;
        assert_eq!(reply.as_deref(), Ok(expected));
    }

    #[test]
    fn malformed_transaction_error_lists_the_valid_operations() {
        for operations in [r#"["w",1,2]"#, r#"["r",1]"#, r#"["append",1,2,3]"#, "7"] {
            let refusal = run(&mut Lists::default(), operations).unwrap_err();
            refusal.text.assert_contains(APPEND.format);
        }
    }

    /// The reply would be 3 GB.
    #[test]
    fn transaction_over_the_read_limit_appends_nothing() {
        let mut lists = Lists::default();
        let append = format!(r#"["append",1,"{}"]"#, "x".repeat(100_000));
        let reads = vec![r#"["r",1,null]"#; 30_000].join(",");
        let refusal = run(&mut lists, &format!("{append},{reads}")).unwrap_err();
        refusal.text.assert_contains("the limit is 1048576");
        assert_eq!(lists, Lists::default());
    }
}
