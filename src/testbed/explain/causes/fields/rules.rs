//! Narrows a run's fields down to those that carry items, by [the four rules](super). A field that
//! has passed the rules so far is a *candidate*.
//!
//! Fields, items, nodes and messages are all identified by their indices.

use std::collections::{BTreeMap, BTreeSet};

use super::{ANY_ELEMENT, Field, ItemEvent, POSITIONS, Search};
use crate::recording::reader::Party;
use crate::world::services;

/// The fraction of a field's numbers that may break a rule, since nodes have bugs.
const MAX_CONTRADICTIONS: f64 = 0.002;

/// A looser limit for when no field passes, which suggests that items are also sent in an
/// unrecognised encoding.
const MAX_FALLBACK_CONTRADICTIONS: f64 = 0.3;

/// A field with at most this many distinct items may be a constant, such as a node's index.
const MAX_CONSTANT_ITEMS: usize = 2;

/// The fields of a client's request that a node has forwarded. Alone in a message, neither is a
/// constant.
const FORWARDED: [&str; 2] = ["broadcast.message", "add.element"];

/// In a run with fewer items than this, a real carrier may look constant too.
const MIN_ITEMS_TO_VARY: usize = 6;

/// A field that held this many numbers had the chance to vary.
const MIN_NUMBERS_TO_VARY: usize = 21;

/// A field with this many distinct items shows that items do vary in the run's messages.
const MIN_VARIED_ITEMS: usize = 11;

/// A field must count up by one this often before it is taken for a counter.
const MIN_COUNTER_STEPS: usize = 3;

/// Rule 3 needs a field whose [hit rate](Effect) is above this, to compare the others with.
const POOR_HIT_RATE: f64 = 0.5;

/// A field with this many hits certainly carries items.
const CERTAIN_HITS: usize = 30;

/// A field that had a hit is only removed after this many hits and misses.
const MIN_TRIALS: usize = 3;

/// With more items than this, a field is unlikely to pass the first three rules by coincidence.
const FEW_ITEMS: usize = 12;

/// Whether the new items in one field showed up in the receiver's next read (rule 3).
#[derive(Clone, Copy, Default)]
struct Effect {
    /// The items that the read returned, and that only this field had delivered.
    hits: usize,
    /// The items that the read omitted, or that another field of the same message held too.
    misses: usize,
}

impl Effect {
    fn hit_rate(self) -> f64 {
        self.hits as f64 / (self.misses + self.hits).max(1) as f64
    }
}

/// How an item first reached a node.
struct Delivery {
    message: usize,
    /// The candidate fields of that message that held the item.
    fields: Vec<usize>,
}

/// The items that one node has had, as far as the candidates tell.
struct Inbox {
    is_known: Vec<bool>,
    /// The items that first arrived since the node's last read.
    new: BTreeMap<usize, Delivery>,
}

impl Inbox {
    fn new(items: usize) -> Inbox {
        Inbox {
            is_known: vec![false; items],
            new: BTreeMap::new(),
        }
    }

    /// Notes that a `field` of a `message` delivered an `item`.
    fn receive(&mut self, message: usize, field: usize, item: usize) {
        if !self.is_known[item] {
            self.is_known[item] = true;
            let fields = vec![field];
            self.new.insert(item, Delivery { message, fields });
        } else if let Some(first) = self.new.get_mut(&item)
            && !first.fields.contains(&field)
        {
            if first.message == message {
                first.fields.push(field);
            } else {
                // The next read cannot show which of the two messages had an effect.
                self.new.remove(&item);
            }
        }
    }
}

impl Search<'_> {
    /// Rule 1: a field is a candidate if clients had already sent its numbers. A nearly constant
    /// field, such as a node's index, passes that test by coincidence, so it is left out.
    pub(super) fn remove_unknown_numbers(&mut self) {
        let has_enough_items = self.items.len() >= MIN_ITEMS_TO_VARY;
        let is_varied = |field: &Field| field.distinct.len() >= MIN_VARIED_ITEMS;
        let has_varied_field = self.fields.iter().any(is_varied);

        // Go's structs put a zero into such a field even if the values are in another.
        let is_forwarded = |field: &Field| FORWARDED.contains(&field.name.as_str());
        let others = self
            .fields
            .iter()
            .filter(|it| it.numbers > 0 && !is_forwarded(it));
        let kinds_with_others = BTreeSet::from_iter(others.map(|field| field.kind));

        for field in &mut self.fields {
            let is_request = is_forwarded(field) && !kinds_with_others.contains(&field.kind);
            let could_vary =
                has_enough_items && (field.numbers >= MIN_NUMBERS_TO_VARY || has_varied_field);
            let is_constant =
                could_vary && field.distinct.len() <= MAX_CONSTANT_ITEMS && !is_request;
            let allowed = field.numbers as f64 * MAX_CONTRADICTIONS;
            let holds_items = field.unknown as f64 <= allowed && !is_constant;
            field.is_candidate = field.numbers > 0 && (holds_items || field.is_known);
        }
    }

    /// Rule 2: removes the fields that hold items which their sender could not have known.
    pub(super) fn remove_impossible_senders(&mut self) {
        let initial_candidates = self.candidates();
        let initial_fractions = self.find_impossible();

        // Without a removed field, its receivers know less, which may contradict further fields.
        let mut fractions = initial_fractions.clone();
        loop {
            let mut contradicted = self.candidates();
            contradicted.retain(|field| fractions[*field] > MAX_CONTRADICTIONS);
            if contradicted.is_empty() {
                break;
            }
            self.remove(&contradicted);
            fractions = self.find_impossible();
        }

        if self.candidates().is_empty() {
            for field in initial_candidates {
                self.fields[field].is_candidate =
                    initial_fractions[field] < MAX_FALLBACK_CONTRADICTIONS;
            }
        }
    }

    fn remove(&mut self, fields: &[usize]) {
        for field in fields {
            self.fields[*field].is_candidate = false;
        }
    }

    /// A party's index in per-party tables: nodes, then services, then one entry for all clients.
    fn party_index(&self, party: Party) -> usize {
        match party {
            Party::Node(node) => node,
            Party::Service(service) => self.run.nodes.len() + service,
            Party::Client(_) => self.run.nodes.len() + services::NAMES.len(),
        }
    }

    /// For each field, the fraction of its numbers that are items which the sender had not yet
    /// received, from a client or in a candidate field. For example, if n1 sends `"seq":5` before
    /// it has received item 5, then that 5 cannot be the item, and counts against `seq`.
    fn find_impossible(&self) -> Vec<f64> {
        let mut impossible = vec![0; self.fields.len()];
        // Replay the run, tracking whether each party knows each item. The parties are the nodes,
        // the key-value services, and one more that stands for all clients.
        let parties = self.run.nodes.len() + services::NAMES.len() + 1;
        let mut knows = vec![vec![false; self.items.len()]; parties];
        for message in self.find_omitted_zeros() {
            knows[self.party_index(message.dest)][self.by_number[&0]] = true;
        }

        for &(_, event) in &self.events {
            match event {
                ItemEvent::Given { item, node } => knows[node][item] = true,
                ItemEvent::Arrived { message } => {
                    let receiver = self.party_index(self.run.messages[message].dest);
                    for (_, item) in self.candidate_items(message) {
                        knows[receiver][item] = true;
                    }
                }
                ItemEvent::Sent { message } => {
                    let sender = self.party_index(self.run.messages[message].src);
                    // A range holds consecutive items, which each occur `times` times in one field.
                    for range in &self.found[message] {
                        let is_known = &knows[sender][range.items()];
                        let unknown = is_known.iter().filter(|is_known| !**is_known).count();
                        impossible[range.field()] += unknown * range.times as usize;
                    }
                }
                ItemEvent::Read { .. } => {}
            }
        }

        self.fields
            .iter()
            .zip(impossible)
            .map(|(field, count)| count as f64 / field.numbers.max(1) as f64)
            .collect()
    }

    /// If a whole list is a candidate, its individual positions are not.
    pub(super) fn remove_positions(&mut self) {
        for list in 0..self.fields.len() {
            let children = &self.fields[list].children;
            let any_element = children.get(ANY_ELEMENT);
            if any_element.is_some_and(|field| self.is_candidate(*field)) {
                let positions = POSITIONS.iter().filter_map(|name| children.get(*name));
                self.remove(&Vec::from_iter(positions.copied()));
            }
        }
    }

    /// Finds the fields that could carry items even if receivers ignore them. A count or a clock
    /// can stay within the items' range too, so a field must either hold lists longer than a vector
    /// clock, or have a suggestive name and not simply count up.
    pub(super) fn find_mentions(&mut self) {
        let clock_length = self.run.nodes.len().max(POSITIONS.len());
        for index in self.candidates() {
            let field = &self.fields[index];
            let is_long_list = field.longest > clock_length;
            let is_counter =
                field.longest == 1 && field.increments >= MIN_COUNTER_STEPS && field.jumps == 0;
            let is_mention = is_long_list || (self.has_suggestive_name(index) && !is_counter);

            let field = &mut self.fields[index];
            field.is_mention = is_mention;
            field.is_reference = is_mention || field.name.ends_with(ANY_ELEMENT);
        }
    }

    /// Rule 3: removes the fields whose new items do not show up in the receiver's next read. A new
    /// item that shows up is a *hit* for the field, and one that does not is a *miss*.
    ///
    /// A faulty node loses items whichever field brings them, so even the right field may have
    /// misses. A field is therefore removed if its hit rate is below half of the best field's. If
    /// the best rate is poor too, the reads prove nothing, and all fields stay.
    pub(super) fn remove_ineffective(&mut self) {
        let candidates = self.candidates();
        if candidates.len() < 2 || self.reads.is_empty() {
            return;
        }

        let effects = self.count_effects();
        let best_rate = candidates
            .iter()
            .map(|field| effects[*field].hit_rate())
            .fold(0.0, f64::max);
        if best_rate <= POOR_HIT_RATE {
            return;
        }

        let has_certain_field = candidates
            .iter()
            .any(|field| effects[*field].hits >= CERTAIN_HITS);
        for field in candidates {
            let effect = effects[field];
            let trials = effect.hits + effect.misses;
            let is_ineffective = if trials == 0 {
                // No read tested this field. Remove it if another field certainly carries items,
                // but only if it had a chance: at least one of its messages must have arrived.
                has_certain_field && self.fields[field].has_arrived
            } else {
                let is_conclusive = trials >= MIN_TRIALS || effect.hits == 0;
                is_conclusive && effect.hit_rate() < best_rate / 2.0
            };
            self.fields[field].is_candidate = !is_ineffective;
        }
    }

    /// Replays the run to count each field's [hits and misses](Self::remove_ineffective). A field
    /// that really carries items has mostly hits.
    fn count_effects(&self) -> Vec<Effect> {
        let mut effects = vec![Effect::default(); self.fields.len()];
        let new_inbox = |_| Inbox::new(self.items.len());
        let mut inboxes: Vec<Inbox> = (0..self.run.nodes.len()).map(new_inbox).collect();

        for &(_, event) in &self.events {
            match event {
                ItemEvent::Given { item, node } => inboxes[node].is_known[item] = true,
                ItemEvent::Sent { .. } => {}
                ItemEvent::Arrived { message } => {
                    if let Party::Node(node) = self.run.messages[message].dest {
                        for (field, item) in self.candidate_items(message) {
                            inboxes[node].receive(message, field, item);
                        }
                    }
                }
                ItemEvent::Read { read } => {
                    let read = &self.reads[read];
                    let new_items = std::mem::take(&mut inboxes[read.node].new);
                    for (item, Delivery { fields, .. }) in new_items {
                        // If several fields of one message held the item, the read cannot show
                        // which of them the node used, so each of them counts a miss.
                        let is_returned = read.shown.contains(self.items[item].number);
                        if is_returned && let [only] = fields[..] {
                            effects[only].hits += 1;
                        } else {
                            for field in fields {
                                effects[field].misses += 1;
                            }
                        }
                    }
                }
            }
        }
        effects
    }

    /// Rule 4: removes the candidates that are not needed to explain the final reads.
    pub(super) fn keep_fewest(&mut self) {
        let mut received = self.received_items();
        if self.find_omitted_zeros().next().is_some() {
            received.retain(|&(_, item)| self.items[item].number != 0);
        }

        let candidates = self.candidates();
        if received.is_empty() {
            return self.prefer_suggestive_names(&candidates);
        }
        if candidates.len() < 2 {
            return;
        }
        let Some(chosen) = self.choose_fewest(&candidates, received) else {
            // The fields do not explain everything, so keep them all.
            return;
        };

        // A message type without a chosen field may still carry items, for example in
        // retransmissions that nobody needed. It keeps the candidates that are plausible.
        let chosen_kinds: BTreeSet<usize> = chosen.iter().map(|&it| self.fields[it].kind).collect();
        let has_many_items = self.items.len() > FEW_ITEMS;
        for index in candidates {
            let field = &mut self.fields[index];
            let is_plausible = has_many_items || field.is_mention;
            let is_spared = is_plausible && !chosen_kinds.contains(&field.kind);
            field.is_candidate = chosen.contains(&index) || is_spared;
        }
    }

    /// Decides between the fields of a message type by their names, for a run in which no node
    /// needed a message: `values` then beats `ack`.
    fn prefer_suggestive_names(&mut self, candidates: &[usize]) {
        let (suggestive, mut others): (Vec<usize>, Vec<usize>) = candidates
            .iter()
            .partition(|field| self.has_suggestive_name(**field));
        let kinds = BTreeSet::from_iter(suggestive.iter().map(|field| self.fields[*field].kind));

        others.retain(|field| kinds.contains(&self.fields[*field].kind));
        self.remove(&others);
    }

    /// Chooses a few `candidates` that together delivered all the `unexplained` (node, item) pairs,
    /// or returns `None` if some pair was never delivered. This is the greedy algorithm for set
    /// cover: it keeps taking the field that explains the most remaining pairs.
    fn choose_fewest(
        &self,
        candidates: &[usize],
        mut unexplained: BTreeSet<(usize, usize)>,
    ) -> Option<BTreeSet<usize>> {
        let mut delivered: BTreeMap<usize, BTreeSet<(usize, usize)>> = BTreeMap::new();
        for (field, node, item) in self.deliveries() {
            if unexplained.contains(&(node, item)) {
                delivered.entry(field).or_default().insert((node, item));
            }
        }

        let mut chosen = BTreeSet::new();
        while !unexplained.is_empty() {
            let count_explained = |field: usize| {
                let pairs = delivered.get(&field).into_iter().flatten();
                pairs.filter(|pair| unexplained.contains(pair)).count()
            };
            // Ties go to a field with a suggestive name, and then to the first field.
            let rank = |&field: &usize| (count_explained(field), self.has_suggestive_name(field));
            let best = candidates.iter().copied().rev().max_by_key(rank)?;
            if count_explained(best) == 0 {
                return None;
            }

            chosen.insert(best);
            unexplained.retain(|pair| !delivered[&best].contains(pair));
        }
        Some(chosen)
    }

    /// Whether a field's name, without the message type, suggests that it holds values.
    fn has_suggestive_name(&self, field: usize) -> bool {
        let name = &self.fields[field].name;
        let (_, name) = name.split_once('.').unwrap_or_default();
        let words = ["val", "mes", "msg", "data", "elem", "item"];
        words.iter().any(|word| name.contains(word))
    }
}
