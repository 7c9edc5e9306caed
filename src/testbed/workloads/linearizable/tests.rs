pub use super::search::MAX_FLAGS;
use super::search::{Action, Limit, SearchResult, Span, Value, search};
use crate::support::rng::Rng;
use crate::tests::assert_in;

fn has_order(remaining: &[Span], value: Value) -> bool {
    if remaining.iter().all(|operation| operation.ended.is_none()) {
        return true;
    }
    let first_end = remaining
        .iter()
        .filter_map(|operation| operation.ended)
        .min()
        .unwrap();
    (0..remaining.len()).any(|next| {
        let Span { action, begun, .. } = remaining[next];
        let fits = action
            .required_value()
            .is_none_or(|needed| value == Some(needed));
        let mut rest = remaining.to_vec();
        rest.remove(next);
        begun < first_end && fits && has_order(&rest, Some(action.new_value()))
    })
}

/// Generates a short history with one to four clients and random replies using up to three values.
fn random_history(rng: &mut Rng) -> Vec<Span> {
    let values = 1 + rng.below(3);
    let clients = 1 + rng.below(4) as usize;
    let mut open: Vec<Option<usize>> = vec![None; clients];
    let mut operations: Vec<Span> = Vec::new();
    let count = 2 + rng.below(6) as usize;
    let mut time = 0;
    while operations.len() < count || open.iter().any(Option::is_some) {
        time += 1;
        let client = rng.below(clients as u64) as usize;
        match open[client].take() {
            // One operation in eight gets no reply.
            Some(operation) if rng.chance(0.875) => operations[operation].ended = Some(time),
            Some(_) => {}
            None if operations.len() < count => {
                let mut value = || rng.below(values) as i64;
                let (one, other) = (value(), value());
                let action = match rng.below(3) {
                    0 => Action::Read(one),
                    1 => Action::Write(one),
                    _ => Action::Cas(one, other),
                };
                open[client] = Some(operations.len());
                let (begun, ended) = (time, None);
                operations.push(Span {
                    action,
                    begun,
                    ended,
                });
            }
            None => {}
        }
    }
    let is_checked = |operation: &Span| {
        operation.ended.is_some() || !matches!(operation.action, Action::Read(_))
    };
    operations.retain(is_checked);
    operations
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn the_search_agrees_with_brute_force() {
    let mut rng = Rng::new(1, "histories");
    let mut linearizable_count = 0;
    const HISTORIES: usize = 20_000;
    for _ in 0..HISTORIES {
        let history = random_history(&mut rng);
        let found = search(&history, &[None], &mut u64::MAX.clone());
        let expected = has_order(&history, None);
        assert_eq!(
            found == SearchResult::Order,
            expected,
            "the search (left) and brute force (right) should agree on whether an order exists, \
             but the search returned {found:?} for {history:?}"
        );
        linearizable_count += usize::from(expected);
    }
    // Both verdicts should be common.
    let common = HISTORIES / 10..HISTORIES / 2;
    assert_in(common, linearizable_count, "the linearizable histories");
}

#[test]
fn the_search_gives_up_when_it_runs_out_of_steps() {
    use Action::{Read, Write};
    let spans = [Write(1), Read(1)].map(|action| Span {
        action,
        begun: 1,
        ended: Some(2),
    });
    let found = search(&spans, &[None], &mut 1);
    assert_eq!(found, SearchResult::GaveUp(Limit::Steps));
}
