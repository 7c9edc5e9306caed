//! The interface between a node and its driver, for all workloads.
//!
//! Each of the ten workloads has its own node type. Drivers (the poll loop and the testbed) use
//! them all as an [`AnyNode`], so the node is compiled once, in the library, instead of once per
//! driver.

use std::any::Any;
use std::io;

use super::Node;
use crate::config::Config;
use crate::event::Event;
use crate::journal::{Disk, Journal};
use crate::limits::Limits;
use crate::link::LinkState;
use crate::time::Instant;
use crate::workload::counter::{GCounter, PnCounter};
use crate::workload::echo::Echo;
use crate::workload::json_set::{JsonBroadcast, JsonGSet};
use crate::workload::lin_kv::LinKv;
use crate::workload::list_append::TxnListAppend;
use crate::workload::log::Log;
use crate::workload::txn::Txn;
use crate::workload::unique_ids::UniqueIds;
use crate::workload_name::Name;

/// A node with any workload, as its driver sees it.
///
/// # The contract
///
/// - `now` never decreases.
/// - The driver works in [turns](crate::node). In each turn it calls
///   [`handle_line`](AnyNode::handle_line) for every line that has arrived, possibly none, and then
///   [`end_turn`](AnyNode::end_turn). Then it calls [`poll_transmit`](AnyNode::poll_transmit) until
///   there is no more output, and sends the output. Large replies are built only as the driver
///   takes them, so taking output can create records and move the timer.
/// - The driver may also take output between two lines. Replies to clients are ready at once.
///   Messages to neighbours are ready at the end of the turn, so that many items share a message.
/// - If the node keeps a journal ([`Config::data_dir`]), the driver calls
///   [`wants_journal`](AnyNode::wants_journal) after each line. The node needs the journal once,
///   after `init` has assigned its name. The driver then calls
///   [`open_journal`](AnyNode::open_journal) before anything else.
/// - Before the driver sends any output, it takes the new records with
///   [`poll_persist`](AnyNode::poll_persist) and *stores* them: it writes and syncs them. The
///   output depends on these records. If the driver cannot store them, it must not send the output
///   that it has taken since it last stored records, and must stop the node. Events
///   [for the operator](Event::is_for_operator) count as output. After a turn without output, the
///   records may wait for the next output. Before it stores records, the driver calls
///   [`back_up_journal`](AnyNode::back_up_journal).
/// - If the node [has a stale journal](AnyNode::has_stale_journal) after a turn, the driver stores
///   the turn's records and calls [`set_journal_aside`](AnyNode::set_journal_aside), and then ends
///   another turn. Until then the node serves no client.
/// - [`poll_timeout`](AnyNode::poll_timeout) returns when the next turn is due, with or without
///   lines. An early turn is harmless. `None` means that no turn is due before a line arrives.
/// - The driver takes events with [`poll_event`](AnyNode::poll_event) at any time. The node keeps
///   at most 10 000.
pub trait AnyNode: std::fmt::Debug {
    /// Handles one line, without its newline.
    ///
    /// An invalid line only causes an event, plus an error reply if the envelope is valid.
    fn handle_line(&mut self, now: Instant, line: &[u8]);

    /// Notes that no more lines will come, so that a reply that is waiting for one leaves with this
    /// turn.
    fn handle_end_of_input(&mut self) {}

    /// Returns the node's name if the driver must now open the journal.
    fn wants_journal(&self) -> Option<&str>;

    /// Opens the journal on `disk`, and restores the node's state from it. The node continues in a
    /// new incarnation.
    ///
    /// While the node runs, the journal is not compacted until it reaches `min_length` bytes.
    ///
    /// # Errors
    ///
    /// If the disk fails. If the journal is damaged or not this node's, the error contains a
    /// [`CorruptRecord`](crate::journal::CorruptRecord). The node is unusable after an error.
    fn open_journal(
        &mut self,
        now: Instant,
        disk: Box<dyn Disk>,
        min_length: u64,
    ) -> io::Result<Journal>;

    /// Whether the journal's [cluster](crate::cluster) differs from the majority's.
    fn has_stale_journal(&self) -> bool;

    /// Archives a stale journal and starts afresh in the majority's cluster.
    ///
    /// # Errors
    ///
    /// If the disk fails. The driver must then stop the node.
    fn set_journal_aside(&mut self, now: Instant, journal: &mut Journal) -> io::Result<()>;

    /// Copies the journal if the node has just discarded committed entries. The next records may
    /// erase them from it.
    ///
    /// # Errors
    ///
    /// The copy could not be written. The driver must then stop the node.
    fn back_up_journal(&mut self, journal: &mut Journal) -> io::Result<()>;

    /// Ends the turn, once all available lines have been handled.
    fn end_turn(&mut self, now: Instant);

    /// Appends the new journal records to `out`. Returns whether there are any.
    ///
    /// The journal must store them before the driver sends any output taken so far. One sync covers
    /// all of a turn's items (*group commit*).
    #[must_use]
    fn poll_persist(&mut self, out: &mut Vec<u8>) -> bool;

    /// A snapshot: the records that replace the journal during compaction.
    fn snapshot(&self) -> Box<dyn Iterator<Item = Vec<u8>> + '_>;

    /// Appends output to `out`: all ready replies, part of a long reply, or one message to a
    /// neighbour. Returns whether anything was written.
    #[must_use]
    fn poll_transmit(&mut self, out: &mut Vec<u8>) -> bool;

    /// When the next turn is due; `None` if the node is only waiting for input.
    #[must_use]
    fn poll_timeout(&self) -> Option<Instant>;

    /// Takes the next event, if any. Only events enabled by [`Config::log`] are queued.
    #[must_use]
    fn poll_event(&mut self) -> Option<Event>;

    /// The neighbours in tree order, with their links' stream offsets. Empty before `init`.
    #[doc(hidden)]
    fn links(&self) -> Vec<(&str, LinkState)>;

    /// How many items the node holds.
    fn items(&self) -> u64;

    /// Copies the node. The testbed uses copies to look ahead.
    #[doc(hidden)]
    fn copy(&self) -> Box<dyn AnyNode>;

    /// The [`Node`] itself, for tests that inspect its state.
    #[doc(hidden)]
    fn as_any(&self) -> &dyn Any;
}

/// Creates an uninitialised node for the configured workload.
pub fn build_node(config: Config) -> Box<dyn AnyNode> {
    build_node_with_limits(config, Limits::default())
}

/// Like [`build_node`], but with custom limits. For simulators.
#[doc(hidden)]
pub fn build_node_with_limits(config: Config, limits: Limits) -> Box<dyn AnyNode> {
    match config.workload {
        Name::Broadcast => Box::new(Node::<JsonBroadcast>::with_limits(config, limits)),
        Name::Echo => Box::new(Node::<Echo>::with_limits(config, limits)),
        Name::UniqueIds => Box::new(Node::<UniqueIds>::with_limits(config, limits)),
        Name::GSet => Box::new(Node::<JsonGSet>::with_limits(config, limits)),
        Name::GCounter => Box::new(Node::<GCounter>::with_limits(config, limits)),
        Name::PnCounter => Box::new(Node::<PnCounter>::with_limits(config, limits)),
        Name::Kafka => Box::new(Node::<Log>::with_limits(config, limits)),
        Name::Txn => Box::new(Node::<Txn>::with_limits(config, limits)),
        Name::LinKv => Box::new(Node::<LinKv>::with_limits(config, limits)),
        Name::TxnListAppend => Box::new(Node::<TxnListAppend>::with_limits(config, limits)),
    }
}
