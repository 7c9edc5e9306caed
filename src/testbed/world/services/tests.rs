use super::*;
use crate::test_text::Text;
use crate::tests::assert_in;

/// Sends `body` to a service and returns the reply as JSON.
fn ask(services: &mut Services, service: &str, client: &str, body: &str) -> String {
    let index = NAMES.iter().position(|name| *name == service).unwrap();
    let body = Json::parse(body.as_bytes()).unwrap();
    let reply = services.reply(index, client, &body);
    let members = reply.into_iter().map(|(name, value)| (name.into(), value));
    Json::Object(members.collect()).to_string()
}

/// Sends each request in turn and checks its reply.
fn check_replies(service: &str, history: &[(&str, &str)]) {
    let mut services = Services::new(1);
    for (body, reply) in history {
        let actual = ask(&mut services, service, "n0", body);
        assert_eq!(actual, *reply, "the reply of {service} to {body}");
    }
}

const READ: &str = r#"{"type":"read","key":"x"}"#;
const WRITE_OK: &str = r#"{"type":"write_ok"}"#;
const CAS_OK: &str = r#"{"type":"cas_ok"}"#;
const MISSING: &str = r#"{"type":"error","code":20,"text":"key does not exist"}"#;

fn write(value: i64) -> String {
    format!(r#"{{"type":"write","key":"x","value":{value}}}"#)
}

fn cas(from: i64, to: i64) -> String {
    format!(r#"{{"type":"cas","key":"x","from":{from},"to":{to}}}"#)
}

fn read_ok(value: i64) -> String {
    format!(r#"{{"type":"read_ok","value":{value}}}"#)
}

/// The value in a read's reply, or 0 if the key does not exist.
fn value(reply: &str) -> i64 {
    let json = Json::parse(reply.as_bytes()).unwrap();
    json.get("value").and_then(Json::as_int).unwrap_or(0)
}

#[test]
fn one_client_sees_its_own_writes_in_lin_kv_and_seq_kv() {
    let rejected = r#"{"type":"error","code":22,"text":"current value 2 is not 1"}"#;
    let history = [
        (READ, MISSING),
        (&cas(1, 2), MISSING),
        (&write(1), WRITE_OK),
        (READ, &read_ok(1)),
        (&cas(1, 2), CAS_OK),
        (&cas(1, 3), rejected),
        (READ, &read_ok(2)),
    ];
    check_replies("lin-kv", &history);
    check_replies("seq-kv", &history);
}

#[test]
fn cas_can_create_a_key_but_not_overwrite_one() {
    let create = r#"{"type":"cas","key":"x","from":0,"to":5,"create_if_not_exists":true}"#;
    let rejected = r#"{"type":"error","code":22,"text":"current value 5 is not 0"}"#;
    check_replies("lin-kv", &[(create, CAS_OK), (create, rejected)]);
    let no_create = r#"{"type":"cas","key":"x","from":0,"to":5,"create_if_not_exists":false}"#;
    check_replies("lin-kv", &[(no_create, MISSING)]);
    check_replies("lww-kv", &[(create, MISSING)]);
}

#[test]
fn keys_and_values_may_be_any_json() {
    let write_object = r#"{"type":"write","key":1,"value":{"b":[1.5],"a":null}}"#;
    let cas_reordered = r#"{"type":"cas","key":1,"from":{"a":null,"b":[1.5]},"to":null}"#;
    let null = r#"{"type":"read_ok","value":null}"#;
    let history = [
        (write_object, WRITE_OK),
        (r#"{"type":"read","key":"1"}"#, MISSING),
        (cas_reordered, CAS_OK),
        (r#"{"type":"read","key":1}"#, null),
        (
            r#"{"type":"write","key":{"k":1,"l":2},"value":7}"#,
            WRITE_OK,
        ),
        (r#"{"type":"read","key":{"l":2,"k":1}}"#, &read_ok(7)),
        (r#"{"type":"write","value":8}"#, WRITE_OK),
        (r#"{"type":"read","key":null}"#, &read_ok(8)),
    ];
    check_replies("lin-kv", &history);
}

#[test]
fn unknown_requests_get_error_10() {
    for (service, kind) in [("lin-kv", "ts"), ("seq-kv", "delete"), ("lin-tso", "read")] {
        let request = format!(r#"{{"type":"{kind}"}}"#);
        let reply = ask(&mut Services::new(1), service, "n0", &request);
        reply.assert_contains_all(&[r#""code":10"#, service, kind]);
    }
}

#[test]
fn lin_kv_always_returns_the_last_write() {
    let (mut services, mut rng, mut last) = (Services::new(1), Rng::new(1, "test"), 0);
    for step in 1..=2000 {
        let client = format!("n{}", rng.below(5));
        match rng.below(3) {
            0 => {
                ask(&mut services, "lin-kv", &client, &write(step));
                last = step;
            }
            1 => {
                let from = if rng.chance(0.5) { last } else { last + 1 };
                let is_done = ask(&mut services, "lin-kv", &client, &cas(from, step)) == CAS_OK;
                assert_eq!(
                    is_done,
                    from == last && last > 0,
                    "whether a cas from {from} succeeds when the value is {last} (0 means unset)"
                );
                last = if is_done { step } else { last };
            }
            _ => assert_eq!(value(&ask(&mut services, "lin-kv", &client, READ)), last),
        }
    }
    assert!(last > 1000, "expected a write after step 1000");
}

/// What a `seq-kv` client saw of an increasing key.
#[derive(Clone, Copy, Default)]
struct Reads {
    last: i64,
    stale: u32,
    fresh: u32,
    decreases: u32,
}

/// Writes the numbers up to `last`. Each client reads after every so many writes. One that reads
/// after every 100th finds that the states it saw have been evicted.
fn follow_writes(mut services: Services, last: i64, intervals: &[i64]) -> Vec<Reads> {
    let mut clients = vec![Reads::default(); intervals.len()];
    for step in 1..=last {
        ask(&mut services, "seq-kv", "writer", &write(step));
        for (client, reads) in clients.iter_mut().enumerate() {
            if step % intervals[client] == 0 {
                let now = value(&ask(&mut services, "seq-kv", &format!("n{client}"), READ));
                assert!(
                    now > step - STATES as i64,
                    "expected one of the last {STATES} writes, but read {now} after write {step}"
                );
                reads.stale += u32::from(now < step);
                reads.fresh += u32::from(now == step);
                reads.decreases += u32::from(now < reads.last);
                reads.last = now;
            }
        }
    }
    clients
}

#[test]
fn seq_kv_reads_are_stale_but_monotonic() {
    let clients = follow_writes(Services::new(1), 500, &[1, 1, 100]);
    assert!(clients.iter().map(|reads| reads.stale).sum::<u32>() > 200);
    assert!(clients.iter().map(|reads| reads.fresh).sum::<u32>() > 50);
    assert!(clients.iter().all(|reads| reads.decreases == 0));
    let clients = follow_writes(Services::new(1), 5000, &[1, 100]);
    assert!(clients.iter().all(|reads| reads.decreases == 0));
}

#[test]
fn infrequent_readers_can_go_backwards_as_in_maelstrom() {
    let mut services = Services::new(1);
    services.disable_monotonic_reads();
    // The ring wraps three times between the second client's reads, so they still increase.
    assert_eq!(follow_writes(services, 5000, &[1, 100])[1].decreases, 0);
    let mut regressions = 0;
    for seed in 0..200 {
        let mut services = Services::new(seed);
        services.disable_monotonic_reads();
        (1..=100).for_each(|step| drop(ask(&mut services, "seq-kv", "writer", &write(step))));
        let mut read = || value(&ask(&mut services, "seq-kv", "n0", READ));
        regressions += u32::from(read() > read());
    }
    assert_in(50..100, regressions, "the seeds with an older second read");
}

#[test]
fn a_stale_read_is_remembered_until_the_client_catches_up() {
    let mut services = Services::new(1);
    let (mut stale, mut fresh) = (0, 0);
    for step in 1..=100 {
        ask(&mut services, "seq-kv", "writer", &write(step));
        let read = format!(r#"{{"type":"read","key":"x","msg_id":{step}}}"#);
        let shown = value(&ask(&mut services, "seq-kv", "n0", &read));
        let replies: Vec<_> = services.stale_reads().collect();
        if shown == step {
            fresh += 1;
            assert_eq!(replies, []);
            continue;
        }
        stale += 1;
        let reply = StaleRead {
            request: Json::Int(step),
            shown: (shown > 0).then_some(Json::Int(shown)),
            newest: Some(Json::Int(step)),
        };
        assert_eq!(replies, [("n0", r#""x""#, &reply)]);
    }
    assert_in(21.., stale, "the number of stale reads");
    assert_in(21.., fresh, "the number of fresh reads");
}

#[test]
fn a_seq_kv_client_catches_up_by_writing() {
    let mut services = Services::new(1);
    for step in 1..=200 {
        ask(&mut services, "seq-kv", "n0", &write(step));
        let barrier = format!(r#"{{"type":"write","key":"n1","value":{step}}}"#);
        ask(&mut services, "seq-kv", "n1", &barrier);
        assert_eq!(ask(&mut services, "seq-kv", "n1", READ), read_ok(step));
        // The same holds for a client whose cas would succeed only on an old state.
        ask(&mut services, "seq-kv", "n2", &cas(step - 1, -1)).assert_lacks("cas_ok");
    }
}

#[test]
fn seq_kv_may_apply_a_no_op_write_to_an_old_state() {
    // This history is from Maelstrom's documentation.
    let outcomes = (0..100).map(|seed| {
        let mut services = Services::new(seed);
        ask(&mut services, "seq-kv", "n1", &write(1));
        ask(&mut services, "seq-kv", "n2", &cas(1, 2));
        ask(&mut services, "seq-kv", "n1", &write(1));
        value(&ask(&mut services, "seq-kv", "n2", READ))
    });
    let two = outcomes.filter(|shown| *shown == 2).count();
    assert_in(20..100, two, "the number of reads that return 2");
}

#[test]
fn lww_kv_may_lose_writes_but_converges() {
    let mut lost = 0;
    for seed in 0..100 {
        let mut services = Services::new(seed);
        for step in 1..=3 {
            ask(&mut services, "lww-kv", "n0", &write(step));
        }
        // Each request merges two replicas.
        let read = |_| value(&ask(&mut services, "lww-kv", "n0", READ));
        let reads: Vec<i64> = (0..40).map(read).collect();
        assert_eq!(
            reads[30..],
            [reads[29]; 10],
            "reads should converge with seed {seed}"
        );
        lost += u32::from(reads[29] != 3);
    }
    assert_in(5..60, lost, "the number of runs that lose the last write");
}

#[test]
fn a_write_after_a_merge_gets_a_later_timestamp() {
    let change = |replica: &mut Replica, body: &str| {
        replica.change(&Json::parse(body.as_bytes()).unwrap());
    };
    let [mut one, mut other] = [Replica::default(), Replica::default()];
    for step in 1..=3 {
        change(&mut one, &write(step));
    }
    other.merge(one.clone());
    change(&mut other, &write(4));
    one.merge(other);
    assert_eq!(one.keys[r#""x""#].1, Json::Int(4));
}

#[test]
fn lin_tso_counts_up_from_0() {
    let mut services = Services::new(1);
    for expected in 0..100 {
        let client = ["n0", "n1"][expected % 2];
        let reply = ask(&mut services, "lin-tso", client, r#"{"type":"ts"}"#);
        assert_eq!(reply, format!(r#"{{"type":"ts_ok","ts":{expected}}}"#));
    }
}

#[test]
fn replies_depend_only_on_the_seed_and_the_requests() {
    let history = |seed| {
        let mut services = Services::new(seed);
        let ask = |step: i64| {
            ask(&mut services, "seq-kv", "n0", &write(step));
            ask(&mut services, "seq-kv", "n1", READ)
        };
        (0..50).map(ask).collect::<Vec<_>>()
    };
    assert_eq!(history(1), history(1));
    assert_ne!(history(1), history(2));
}

#[test]
fn floats_are_compared_by_value_and_never_equal_integers() {
    let history = [
        (r#"{"type":"write","key":0.50,"value":[1.50]}"#, WRITE_OK),
        (
            r#"{"type":"cas","key":0.5,"from":[15e-1],"to":1e3}"#,
            CAS_OK,
        ),
        (
            r#"{"type":"cas","key":0.5,"from":1000,"to":0}"#,
            r#"{"type":"error","code":22,"text":"current value 1000.0 is not 1000"}"#,
        ),
    ];
    check_replies("lin-kv", &history);
}

#[test]
fn the_two_zeros_are_equal_in_keys_and_values() {
    let history = [
        (
            r#"{"type":"write","key":0.0,"value":{"a":[0.0]}}"#,
            WRITE_OK,
        ),
        (
            r#"{"type":"cas","key":-0.0,"from":{"a":[-0.0]},"to":-0.0}"#,
            CAS_OK,
        ),
        (
            r#"{"type":"read","key":0.0}"#,
            r#"{"type":"read_ok","value":-0.0}"#,
        ),
    ];
    check_replies("lin-kv", &history);
}
