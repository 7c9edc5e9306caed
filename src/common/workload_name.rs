//! Workload names.

/// The workloads, as `--workload` names them. `src/docs/workloads.md` has their requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Name {
    /// `broadcast`
    Broadcast,
    /// `echo`
    Echo,
    /// `unique-ids`
    UniqueIds,
    /// `g-set`
    GSet,
    /// `g-counter`
    GCounter,
    /// `pn-counter`
    PnCounter,
    /// `kafka`
    Kafka,
    /// `txn-rw-register`
    Txn,
    /// `lin-kv`
    LinKv,
    /// `txn-list-append`
    TxnListAppend,
}

impl Name {
    /// All workloads, with the names that Maelstrom uses.
    pub const ALL: [(&'static str, Name); 10] = [
        ("broadcast", Name::Broadcast),
        ("echo", Name::Echo),
        ("unique-ids", Name::UniqueIds),
        ("g-set", Name::GSet),
        ("g-counter", Name::GCounter),
        ("pn-counter", Name::PnCounter),
        ("kafka", Name::Kafka),
        ("txn-rw-register", Name::Txn),
        ("lin-kv", Name::LinKv),
        ("txn-list-append", Name::TxnListAppend),
    ];

    /// The workload's name in Maelstrom.
    pub const fn name(self) -> &'static str {
        Name::ALL[self as usize].0
    }

    /// Whether the workload keeps a [replicated log](crate::consensus).
    pub const fn has_log(self) -> bool {
        match self {
            Name::Kafka | Name::LinKv | Name::TxnListAppend => true,
            Name::Broadcast | Name::GSet | Name::GCounter | Name::PnCounter => false,
            Name::Echo | Name::UniqueIds | Name::Txn => false,
        }
    }

    /// Whether the workload adds the node's time to its epoch, and takes that for the wall clock.
    pub const fn reads_wall_clock(self) -> bool {
        match self {
            Name::Txn => true,
            Name::Broadcast | Name::GSet | Name::GCounter | Name::PnCounter => false,
            Name::Echo | Name::UniqueIds | Name::Kafka | Name::LinKv | Name::TxnListAppend => false,
        }
    }
}

// `Name::ALL` must list the variants in declaration order.
const _: () = {
    let mut index = 0;
    while index < Name::ALL.len() {
        assert!(Name::ALL[index].1 as usize == index);
        index += 1;
    }
    assert!(Name::TxnListAppend as usize + 1 == Name::ALL.len());
};
