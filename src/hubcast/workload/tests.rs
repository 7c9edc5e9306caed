//! Tests that merging is a join in every workload: commutative, associative and idempotent.

use super::broadcast::{Broadcast, GSet};
use super::counter::{GCounter, PnCounter};
use super::log::Log;
use super::txn::Txn;
use super::unique_ids::UniqueIds;
use super::*;

pub use crate::test_random::Random;

impl Random {
    fn shuffle<T: Clone>(&mut self, items: &[T]) -> Vec<T> {
        let mut items = items.to_vec();
        for end in (1..items.len()).rev() {
            items.swap(end, self.below(end + 1));
        }
        items
    }
}

/// Returns the items that three nodes spread while they handle random `requests`. In each round
/// every node also merges about half of all earlier items.
fn generate_items<W: Workload>(requests: &[&str], random: &mut Random) -> Vec<W::Item> {
    let mut nodes: Vec<W> = (0..3).map(|_| W::default()).collect();
    for (index, node) in nodes.iter_mut().enumerate() {
        let info = NodeInfo {
            index,
            nodes: 3,
            is_root: index == 0,
            epoch: 1,
        };
        node.begin(info, Instant::ZERO);
    }
    let mut items = Vec::new();
    let mut replies = Vec::new();
    for round in 0..20 {
        for (index, node) in nodes.iter_mut().enumerate() {
            let request = requests[random.below(requests.len())].replace('#', &round.to_string());
            let line = format!(r#"{{"src":"c1","dest":"n{index}","body":{{{request}}}}}"#);
            let json = Json::parse(line.as_bytes()).expect(&line);
            let message = Message::read(&json).expect(&line);
            let mut effects = Effects::new(Instant::from_millis(round * 300), "n", &mut replies);
            let kind = message.kind().expect(&line);
            node.request(kind, &message, &mut effects).expect(&line);
            for item in items.iter().filter(|_| random.below(2) == 0) {
                if node.merge(item) {
                    node.heard(item, &mut effects);
                }
            }
            items.extend(effects.items);
        }
    }
    items
}

/// The digest and the whole state as text.
fn describe<W: Workload>(state: &W) -> String {
    let mut text = Vec::new();
    state.digest().write(&mut text);
    for piece in state.pieces() {
        text.push(b' ');
        piece.write(&mut text);
    }
    String::from_utf8(text).expect("UTF-8")
}

/// The state after a merge of `items`, in their order.
fn merge_all<'a, W: Workload>(items: impl IntoIterator<Item = &'a W::Item>) -> W
where
    W::Item: 'a,
{
    let mut state = W::default();
    for item in items {
        state.merge(item);
    }
    state
}

/// Checks the laws of a join with the items that follow from random `requests`.
fn check_merging<W: Workload>(requests: &[&str]) {
    for seed in 1..=50 {
        let mut random = Random(seed);
        let items = generate_items::<W>(requests, &mut random);
        assert!(items.len() >= 5, "seed {seed}: too few items for a test");
        let expected = describe(&merge_all::<W>(&items));

        // Commutative: the order does not matter.
        let shuffled = random.shuffle(&items);
        let state = merge_all::<W>(&shuffled);
        assert_eq!(describe(&state), expected, "seed {seed}: {shuffled:?}");

        // Idempotent: repeated items do not change the state, and `merge` returns false.
        let mut state = merge_all::<W>(shuffled.iter().chain(&items));
        assert_eq!(describe(&state), expected, "seed {seed}: {shuffled:?}");
        for item in &items {
            assert!(!state.merge(item), "seed {seed}: {item:?} is not new");
        }

        // Associative: two states that were merged from parts can be merged with each other, by
        // the items that one of them lacks.
        let (left, right) = shuffled.split_at(random.below(shuffled.len()));
        let mut left = merge_all::<W>(left);
        let right = merge_all::<W>(right);
        for item in right.missing(&left.digest()) {
            left.merge(&item);
        }
        if items[0].route() != Route::Journal {
            assert_eq!(describe(&left), expected, "seed {seed}: anti-entropy");
        }

        // A snapshot restores the same state.
        let mut restored = W::default();
        for piece in merge_all::<W>(&items).pieces() {
            restored.restore(&piece);
        }
        assert_eq!(describe(&restored), expected, "seed {seed}: snapshot");
    }
}

#[test]
fn sets_merge_by_union() {
    check_merging::<Broadcast>(&[r#""type":"broadcast","message":#"#]);
    check_merging::<GSet>(&[r#""type":"add","element":#"#]);
}

#[test]
fn counters_merge_by_the_maximum_of_each_sum() {
    check_merging::<GCounter>(&[r#""type":"add","delta":#"#]);
    check_merging::<PnCounter>(&[r#""type":"add","delta":#"#, r#""type":"add","delta":-#"#]);
}

#[test]
fn reservations_of_ids_merge_by_the_latest_time() {
    check_merging::<UniqueIds>(&[r#""type":"generate""#; 2]);
}

#[test]
fn logs_merge_by_offset() {
    check_merging::<Log>(&[
        r#""type":"send","key":"a","msg":#"#,
        r#""type":"send","key":"b","msg":["any",{"json":#}]"#,
        r#""type":"commit_offsets","offsets":{"a":#}"#,
    ]);
}

#[test]
fn registers_merge_by_the_last_writer() {
    check_merging::<Txn>(&[
        r#""type":"txn","txn":[["w",1,#],["w",2,#]]"#,
        r#""type":"txn","txn":[["r",1,null],["w",2,#],["w",{"k":3},"x#"]]"#,
        r#""type":"txn","txn":[["w",[1],#],["w",[1],"last"]]"#,
    ]);
}

#[test]
fn neighbour_with_the_same_registers_gets_no_transactions() {
    let requests = [r##""type":"txn","msg_id":1,"txn":[["w","#",1],["w",7,"#"]]"##];
    let items = generate_items::<Txn>(&requests, &mut Random(1));
    let (state, same) = (
        merge_all::<Txn>(&items),
        merge_all::<Txn>(items.iter().rev()),
    );
    assert!(!state.missing(&Txn::default().digest()).is_empty());
    assert_eq!(state.missing(&same.digest()), []);
}
