//! How hubcast's workloads differ in what the torture test may do to them, and expect of them.

use hubcast::workload_name::Name;

/// The properties of hubcast's implementation of a workload.
#[derive(Clone, Copy, Debug, Default)]
pub struct Traits {
    /// The nodes have no state, so the test runs this workload only if asked to.
    pub is_stateless: bool,
    /// Clients add to a sum.
    pub is_counter: bool,
    /// A write replaces the key's previous value.
    pub has_registers: bool,
    /// Replies come from applying the replicated log, so one turn can produce many.
    pub is_service: bool,
    /// Clients time out after a second or ten times the latency, whichever is longer, instead of
    /// after [`CLIENT_TIMEOUT`](super::CLIENT_TIMEOUT).
    pub has_short_timeout: bool,
    /// Messages pass through the replicated log, but its state keeps only their offsets. They then
    /// spread as items, and each node serves polls from its own copy.
    pub has_local_messages: bool,
    /// A digest lists the keys that a node has, so catching up transfers only what is missing.
    pub has_key_digests: bool,
}

impl Traits {
    pub fn of(workload: Name) -> Traits {
        let mut traits = Traits::default();
        match workload {
            Name::Broadcast | Name::GSet | Name::UniqueIds => {}
            Name::Echo => traits.is_stateless = true,
            Name::GCounter | Name::PnCounter => traits.is_counter = true,
            Name::Txn => traits.has_registers = true,
            Name::TxnListAppend => traits.is_service = true,
            Name::LinKv => {
                traits.has_registers = true;
                traits.is_service = true;
                traits.has_short_timeout = true;
            }
            Name::Kafka => {
                traits.has_local_messages = true;
                traits.has_key_digests = true;
            }
        }
        traits
    }
}
