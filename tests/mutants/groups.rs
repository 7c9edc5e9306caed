//! Mutants of the groups, bridges and search, and of the digests that a failover exchanges.

use crate::patched::Patch;

pub const GROUPS: &[Patch] = &[
    Patch {
        name: "two backup hubs use each other forever",
        file: "src/full_node/gossip/backup_hub/choice.rs",
        right: "is_earlier && is_replying",
        wrong: "(is_earlier || true) && is_replying",
    },
    Patch {
        name: "a backup hub stays in use forever",
        file: "src/full_node/gossip/backup_hub/links.rs",
        right: "if needed.contains(&index) != kind.is_needed()",
        wrong: "if needed.contains(&index) && !kind.is_needed()",
    },
    Patch {
        name: "a searched backup hub is sent a digest at once",
        file: "src/full_node/gossip/search/mod.rs",
        right: "link.request_echo();",
        wrong: "link.request_digest();",
    },
    Patch {
        name: "no bridges",
        file: "src/full_node/gossip/backup_hub/choice.rs",
        right: "let is_useful = other.group < reach.group || other.includes_root();",
        wrong: "let is_useful = false;",
    },
    Patch {
        name: "bridges lead only to the root's group",
        file: "src/full_node/gossip/backup_hub/choice.rs",
        right: "let is_useful = other.group < reach.group || other.includes_root();",
        wrong: "let is_useful = other.group == 0;",
    },
    Patch {
        name: "a node opens a bridge to everybody who replies",
        file: "src/full_node/gossip/backup_hub/choice.rs",
        right: "let is_new = !reach.includes_root() && !reach.includes(other.group);",
        wrong: "let is_new = reach.group != 0;",
    },
    Patch {
        name: "only the first node of a group searches",
        file: "src/full_node/gossip/search/mod.rs",
        right: "Role::First => missing,",
        wrong: "Role::First => missing, Role::CutOff => 0,",
    },
    Patch {
        name: "a slot that no child can make must have a delta",
        file: "src/full_node/gossip/detector/pulse.rs",
        right: "=> next + period,",
        wrong: "=> next + period * 0,",
    },
    Patch {
        name: "every round starts with the same nodes",
        file: "src/full_node/gossip/search/mod.rs",
        right: "self.cursor = (position + 1 + nodes - own) % nodes;",
        wrong: "",
    },
    Patch {
        name: "members probe the nodes that their group has reached",
        file: "src/full_node/gossip/backup_hub/scope.rs",
        right: "&& !is_adopted[position] && !neighbours.is_in_contact(position)",
        wrong: "",
    },
    Patch {
        name: "a lost hub's leaves are not looked for",
        file: "src/full_node/gossip/backup_hub/scope.rs",
        right: "is_lost[leaf] = true;",
        wrong: "let _ = leaf;",
    },
    Patch {
        name: "the root does not hear whom the other hubs have lost",
        file: "src/full_node/gossip/backup_hub/news.rs",
        right: "LinkKind::Tree => self.lost.clone(),",
        wrong: "LinkKind::Tree => Ranges::default(),",
    },
    Patch {
        name: "a ping from below does not go on upwards",
        file: "src/full_node/gossip/backup_hub/receive.rs",
        right: "Some(Doubt::Routine)",
        wrong: "None",
    },
    Patch {
        name: "rounds do not ping silent links",
        file: "src/full_node/gossip/search/mod.rs",
        right: "neighbour.is_idle_for(silence, now) {",
        wrong: "neighbour.is_idle_for(silence, now) && false {",
    },
    Patch {
        name: "rounds leave a watched link to its own pings",
        file: "src/full_node/gossip/search/mod.rs",
        right: "&& neighbour.is_idle_for(silence, now)",
        wrong: "&& neighbour.link.is_quiet() && neighbour.is_idle_for(silence, now)",
    },
    Patch {
        name: "a routine doubt leaves a watched link to its own pings",
        file: "src/full_node/gossip/detector/mod.rs",
        right: "|| neighbour.is_idle_for(MIN_SILENCE, now)",
        wrong: "|| (false && neighbour.is_idle_for(MIN_SILENCE, now))",
    },
    Patch {
        name: "a probe from a group that is joined to the root's is no way out",
        file: "src/full_node/gossip/backup_hub/receive.rs",
        right: "needs_bridge(&self.reach, sender)",
        wrong: "needs_bridge(&self.reach, sender) && sender.group == ROOT_GROUP",
    },
    Patch {
        name: "a node that stops replying stays in contact for several long pauses",
        file: "src/full_node/gossip/search/mod.rs",
        right: "if sent.missed_replies > 0 {",
        wrong: "if sent.missed_replies > 0 && false {",
    },
    Patch {
        name: "a search outlasts its fault",
        file: "src/full_node/gossip/search/mod.rs",
        right: "if !situation.uses_backup &&",
        wrong: "if !situation.uses_backup && self.round_at.is_none() &&",
    },
    Patch {
        name: "items held up by a failover wait for a whole period",
        file: "src/full_node/gossip/transmit.rs",
        right: "neighbour.has_missing_items || is_retransmission",
        wrong: "is_retransmission",
    },
    Patch {
        name: "any timeout before the first sample causes a failover",
        file: "src/full_node/gossip/neighbours.rs",
        right: "link.has_timed_out(is_measured)",
        wrong: "link.has_timed_out(is_measured || true)",
    },
    Patch {
        name: "slots outlive the network they were planned for",
        file: "src/full_node/gossip/schedule/children_schedule.rs",
        right: "slots.period <= period + self.slot_margin()",
        wrong: "slots.period <= period + self.target",
    },
    Patch {
        name: "one far child sets the minimum period",
        file: "src/full_node/gossip/schedule/network.rs",
        right: "self.typical.saturating_sub(",
        wrong: "self.smoothed.max(self.typical).saturating_sub(",
    },
    Patch {
        name: "the buckets of a set are ignored",
        file: "src/full_node/workload/json_set/integers.rs",
        right: "values.retain(|value| !is_hashed(value) || differs(mix(*value as u64)));",
        wrong: "values.retain(|value| differs(*value as u64) || true);",
    },
    Patch {
        name: "values below the hashed ones are not sent",
        file: "src/full_node/workload/json_set/integers.rs",
        right: "|value| !is_hashed(value) || differs(",
        wrong: "|value| is_hashed(value) && differs(",
    },
    Patch {
        name: "an overwritten register stays in its bucket",
        file: "src/full_node/workload/txn.rs",
        right: "let old = last.map_or(0, |last| hash_register(hash, last));",
        wrong: "let old = 0;",
    },
];
