//! Bugs that stall the replicated log on a broken, slow or narrow network, or make catching up
//! expensive. The tests of the transport and of whole nodes must catch them.

use crate::patched::Patch;

const ROUTES: &str = "src/hubcast/workload/ordered/transport/routes.rs";
const TRANSPORT: &str = "src/hubcast/workload/ordered/transport/mod.rs";
const TRANSFERS: &str = "src/hubcast/workload/ordered/transport/transfers.rs";
const PREVOTE: &str = "src/hubcast/workload/ordered/voter/prevote.rs";
const REQUESTS: &str = "src/hubcast/workload/ordered/requests.rs";

pub const PROGRESS: &[Patch] = &[
    Patch {
        mistake: "packets never leave the tree",
        file: ROUTES,
        right: "self.0.get(&to)?.relays.as_deref()",
        wrong: "self.0.get(&to)?.relays.as_deref().filter(|_| false)",
    },
    Patch {
        mistake: "pings are never flooded",
        file: ROUTES,
        right: "return Some(Reach::Flood);",
        wrong: "return Some(Reach::Direct);",
    },
    Patch {
        mistake: "a detour outlasts the fault",
        file: ROUTES,
        right: "if !route.has_relays() || now < route.next_shortcut {",
        wrong: "if true || now < route.next_shortcut {",
    },
    Patch {
        mistake: "an overtaken packet is discarded",
        file: TRANSPORT,
        right: "|| !set.insert(id)",
        wrong: "|| set.range(id..(id.0 + 1, 0, 0)).next().is_some() || !set.insert(id)",
    },
    Patch {
        mistake: "a part is resent as soon as a receipt lacks it",
        file: TRANSFERS,
        right: "|round| round < answered",
        wrong: "|round| round <= answered",
    },
    Patch {
        mistake: "a transfer sends all its parts at once",
        file: TRANSFERS,
        right: "bytes += part.weight();",
        wrong: "bytes += part.weight().min(0);",
    },
    Patch {
        mistake: "a long message is resent while it is in flight",
        file: "src/hubcast/consensus/turn.rs",
        right: "self.peers[voter].is_receiving = is_receiving;",
        wrong: "self.peers[voter].is_receiving = is_receiving && false;",
    },
    Patch {
        mistake: "every message repeats the large entries in flight",
        file: "src/hubcast/consensus/turn.rs",
        right: "bytes += self.scale.0(&pending.command);",
        wrong: "bytes += 0;",
    },
    Patch {
        mistake: "a voter begins terms without reaching a majority",
        file: PREVOTE,
        right: "is_majority(self.voters, answered.chain([self.own]))",
        wrong: "is_majority(self.voters, answered.chain(0..self.voters))",
    },
    Patch {
        mistake: "elections ignore the round trip",
        file: PREVOTE,
        right: "const ROUND_TRIPS: u32 = 4;",
        wrong: "const ROUND_TRIPS: u32 = 0;",
    },
    Patch {
        mistake: "a leader is deposed in the middle of a transfer",
        file: PREVOTE,
        right: "self.held_until = now + TRANSFER_PATIENCE;",
        wrong: "self.held_until = now;",
    },
    Patch {
        mistake: "a non-voter never returns to the leader",
        file: "src/hubcast/workload/ordered/mod.rs",
        right: "self.requests.target = leader % voter::VOTERS;",
        wrong: "let _ = leader;",
    },
    Patch {
        mistake: "the timeout error ignores the latency",
        file: REQUESTS,
        right: "timeout.saturating_sub(round_trip / 2)",
        wrong: "timeout",
    },
    Patch {
        mistake: "a paused node sends its timeout errors late",
        file: REQUESTS,
        right: "&& effects.now < request.created + self.patience",
        wrong: "",
    },
    Patch {
        mistake: "kafka entries only ever travel down",
        file: "src/hubcast/workload/ordered/log/mod.rs",
        right: "effects.may_parent_lack_items |= !is_root_leading;",
        wrong: "",
    },
];
