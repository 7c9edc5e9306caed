use super::*;
use crate::support::rng::Rng;
use crate::workloads::transactions::graph::tests::closure;
use crate::workloads::{OperationId, Problems};

struct NoDescription;

impl Describe<()> for NoDescription {
    fn dependency(&self, _from: usize, _to: usize, (): ()) -> String {
        String::new()
    }

    fn txn(&self, _number: usize) -> String {
        String::new()
    }
}

fn has_cycle(dependencies: &Dependencies<()>, models: &str) -> bool {
    let mut anomalies = Anomalies::default();
    let models = Consistency::parse(models).unwrap();
    assert!(dependencies.report_cycles(models, &mut anomalies, &NoDescription));
    let mut problems = Problems::default();
    anomalies.report(&mut problems, |_| OperationId::default());
    !problems.all().is_empty()
}

#[test]
fn forbidden_cycles_agree_with_brute_force_on_a_sample() {
    compare_with_brute_force(200);
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn forbidden_cycles_agree_with_brute_force() {
    compare_with_brute_force(1000);
}

fn compare_with_brute_force(graphs: usize) {
    let mut rng = Rng::new(1, "dependencies");
    let mut found = [0; 9];
    for _ in 0..graphs {
        let count = 3 + rng.below(5) as usize;
        let mut ended = |number: usize| (number + 1 + rng.below(4) as usize).min(count);
        let ended: Vec<usize> = (0..count).map(&mut ended).collect();
        let spans = ended.iter().map(|&ended| {
            Some(Span {
                client: 0,
                ended: Some(ended),
            })
        });
        let mut dependencies = Dependencies::new(&spans.collect::<Vec<_>>());
        let mut edges: [Vec<(usize, usize)>; 3] = Default::default();
        for _ in 0..count + 1 {
            let mut draw = || rng.below(count as u64) as usize;
            let (from, to) = (draw(), draw());
            if from != to {
                let kind = rng.below(3) as usize;
                edges[kind].push((from, to));
                let kinds = [Kind::WriteWrite, Kind::WriteRead, Kind::ReadWrite];
                dependencies.add(from, to, kinds[kind], ());
            }
        }
        let real_time: Vec<_> = (0..count)
            .flat_map(|from| (ended[from]..count).map(move |to| (from, to)))
            .collect();
        let [ww, wr, rw] = edges;
        let has_loop = |reaches: Vec<Vec<bool>>| (0..count).any(|number| reaches[number][number]);
        let mut expected = Vec::new();
        for time in [Vec::new(), real_time] {
            let writes = [ww.clone(), time].concat();
            let flow = [writes.clone(), wr.clone()].concat();
            let reaches = closure(count, &flow);
            let has_flow = has_loop(reaches.clone());
            // Each non-rw edge may be followed by one rw edge.
            let extended = flow.iter().flat_map(|&(from, via)| {
                rw.iter()
                    .filter(move |(start, _)| *start == via)
                    .map(move |&(_, to)| (from, to))
            });
            let forked = [flow.clone(), extended.collect()].concat();
            expected.extend([
                has_loop(closure(count, &writes)),
                has_flow,
                has_loop(closure(count, &forked)),
                has_loop(closure(count, &[flow, rw.clone()].concat())),
            ]);
            if expected.len() == 4 {
                expected.push(has_flow || rw.iter().any(|&(from, to)| reaches[to][from]));
            }
        }
        let models = [
            "read-uncommitted",
            "read-committed",
            "snapshot-isolation",
            "serializable",
            "consistent-view",
            "strong-read-uncommitted",
            "strong-read-committed",
            "strong-snapshot-isolation",
            "strict-serializable",
        ];
        let forbidden = models.map(|model| has_cycle(&dependencies, model));
        assert_eq!(
            forbidden[..],
            expected,
            "the search (left) and brute force (right) should agree on which of {models:?} forbid \
             {dependencies:?}"
        );
        for (count, is_forbidden) in found.iter_mut().zip(forbidden) {
            *count += usize::from(is_forbidden);
        }
    }
    let margin = graphs * 3 / 100;
    let is_mixed = found
        .iter()
        .all(|found| (margin..graphs - margin).contains(found));
    assert!(
        is_mixed,
        "each model should pass and fail often; failures per model: {found:?}"
    );
}

#[test]
#[ignore = "slow: ./run.sh test-long"]
fn the_search_reaches_the_end_of_a_long_history() {
    const COUNT: usize = 60_000;
    let span = |number| Span {
        client: number % 5,
        ended: Some(number + 5),
    };
    let spans: Vec<_> = (0..COUNT).map(|number| Some(span(number))).collect();
    let mut dependencies = Dependencies::new(&spans);
    for number in 5..COUNT {
        dependencies.add(number - 5, number, Kind::ReadWrite, ());
        dependencies.add(number - 1, number, Kind::WriteRead, ());
    }
    assert!(!has_cycle(&dependencies, "strict-serializable"));
    dependencies.add(COUNT - 1, 0, Kind::ReadWrite, ());
    assert!(has_cycle(&dependencies, "strict-serializable"));
}
