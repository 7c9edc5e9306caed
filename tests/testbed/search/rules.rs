//! The rules of `src/docs/stories.md` and `results-json.md`, worked out again from a recording.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use hubcast::json::Json;

use crate::processes::trace_story;
use crate::search::recording::{Line, Recording, body, field, int, list, party, text, time};
use crate::search::story::{Node, RECOVERY_MS, Story};
use crate::search::traces::find_false_claim;

/// The first rule that is broken, if any.
type Checked = Result<(), &'static str>;

/// A set of a [`Story`]'s writes, with one bit for each.
type Writes = i64;

const READS: [&str; 2] = ["read", "poll"];

/// Traces a story in `dir`, and checks all rules.
pub fn check(dir: &Path, story: &Story) -> Checked {
    let run = trace(dir, story)?;
    check_timeouts(&run)?;
    check_restarts(story, &run)?;
    check_recovery(story, &run)?;
    check_files(story, &run)?;
    check_silence(story, &run)?;
    check_verdict(story, &run)?;
    check_claim(story, &run)?;
    if story.node == Node::Star {
        check_transcript(dir, &run)?;
    }
    if story.write == "broadcast"
        && matches!(story.node, Node::Star | Node::Full)
        && let Some(claim) = find_false_claim(dir, &run)
    {
        return Err(claim.rule);
    }

    let captioned = trace(dir, &story.with_captions())?;
    require(
        captioned.events(&["send"]).eq(run.events(&["send"]))
            && captioned.problems().eq(run.problems()),
        "captions change no message and no verdict",
    )
}

fn trace(dir: &Path, story: &Story) -> Result<Recording, &'static str> {
    let mut command = trace_story(dir, story.to_string(), story.node.args());
    // This has the deaf star compiled only once.
    command.env("HUBCAST_BUILDS", dir);

    let run = Recording::of(&mut command, "trace").map_err(|error| {
        // Shrinking makes invalid stories, which must not pass for a crash of the testbed.
        if error.contains("my.story, line") {
            "the story is valid"
        } else {
            "a valid story has a result"
        }
    })?;
    require(
        run.has_one_verdict(),
        "the screen, the exit code and results.json agree",
    )?;
    Ok(run)
}

fn require(holds: bool, rule: &'static str) -> Checked {
    if holds { Ok(()) } else { Err(rule) }
}

fn check_timeouts(run: &Recording) -> Checked {
    if has_hang(run) {
        return require(!run.has_passed(), "a timeout before any fault fails");
    }
    let is_blamed = run.problems().any(|it| it.contains("did not reply within"));
    require(!is_blamed, "an earlier fault excuses a timeout")
}

/// The star and flood reject a request only if it comes before `init`.
fn check_restarts(story: &Story, run: &Recording) -> Checked {
    let mut bodies = run.events(&["send"]).map(body);
    require(
        story.node == Node::Full || bodies.all(|body| text(body, "type") != "error"),
        "clients wait for a restarting node",
    )
}

/// Checks a correct node whose faults are over, and that has had time to recover.
fn check_recovery(story: &Story, run: &Recording) -> Checked {
    let is_correct =
        story.node == Node::Star || story.node == Node::Full && !may_forget(story, run);
    let is_healed = run.events(&["cut"]).count() == run.events(&["heal"]).count();
    if !is_correct || !is_healed || count_running(story, run) < story.nodes || story.has_end() {
        return Ok(());
    }

    // A `lose` or `delay` may wait a long time for its message, so go by the recording.
    let faults = run.times(&["start", "heal", "drop"]);
    let delays = run.events(&["delay"]).map(|it| time(it) + int(it, "by"));
    let last_fault = faults.chain(delays).max();
    let recovered = last_fault.map_or(0, |at| at + RECOVERY_MS as i64 * 1000);
    for write in run.operations(&[story.write]) {
        require(
            write.ok.is_some() || time(write.invoke) < recovered,
            "a correct node acknowledges every write ten seconds after the last fault",
        )?;
    }

    if may_forget(story, run) {
        let held = Some(find_held(run));
        return require(
            find_final_reads(story, run).values().all(|it| *it == held),
            "no value is lost while a running star holds it",
        );
    }
    require(
        run.has_passed() || find_acknowledged(story, run) == 0,
        "a correct node passes once its faults are over",
    )
}

/// Checks what the screen and the report say about the star's deltas.
fn check_transcript(dir: &Path, run: &Recording) -> Checked {
    let report = std::fs::read_to_string(dir.join("target/runs/trace/report.html")).unwrap();
    let (_, data) = report.split_once(r#""sentences":"#).unwrap();
    let (data, _) = data.split_once("</script>").unwrap();

    let bugs = [
        " skips ",
        "uses offset",
        "already acknowledged",
        " had not ",
        " has not sent ",
    ];
    // Only a restarted node, whose name has a letter for its life, can join a stream in the middle.
    let mut gaps = data.match_indices(" has not received ");
    let is_restarted = |(at, _)| data[..at].ends_with(char::is_alphabetic);
    require(
        data.contains(r#""end":null"#)
            && !bugs.iter().any(|it| data.contains(it))
            && gaps.all(is_restarted),
        "the star is not accused of a bug",
    )?;
    require(
        !data.contains("incarnation") || run.events(&["kill"]).next().is_some(),
        "incarnations come up only after a kill",
    )
}

fn check_files(story: &Story, run: &Recording) -> Checked {
    require(
        find_final_reads(story, run).len() == count_running(story, run),
        "the history marks a final read for each running node",
    )?;
    require(
        int(&run.results, "timeouts") == run.timeouts().count() as i64,
        "results.json counts the recorded timeouts",
    )?;

    let faults = list(&run.results, "faults").iter();
    let seconds = faults.filter_map(|it| field(it, "end_s").to_string().parse::<f64>().ok());
    let micros = seconds.map(|it| (it * 1e6).round() as i64);
    let mut ends = Vec::from_iter(micros.map(|it| it - run.begin_in_results));
    ends.sort_unstable();
    require(
        run.times(&["start", "heal"]).eq(ends),
        "results.json says when each fault ended",
    )
}

fn check_silence(story: &Story, run: &Recording) -> Checked {
    if !story.expects_silence {
        return Ok(());
    }

    let is_node = |it: &Line, end| party(it, end).starts_with('n');
    let last_send = run
        .events(&["send"])
        .filter(|it| is_node(it, "src") && is_node(it, "dest"))
        .map(time)
        .max();
    let limit = (story.last_event_ms() as i64 + 90_000) * 1000;
    require(
        !has_chatter(run) || last_send >= Some(limit),
        "the nodes get 90 s to fall silent",
    )?;

    // The final reads may set timers, so only the deadlines before them count.
    let is_final = |it: &&Line| it.get("final") == Some(&Json::Bool(true));
    let reads = run.operations(&READS).into_iter().map(|it| it.invoke);
    if let Some(end) = reads.filter(is_final).map(time).min() {
        let sleeps = run.events(&["sleep"]).filter(|it| time(it) < end);
        let deadlines: BTreeMap<_, _> = sleeps
            .map(|it| (int(it, "node"), field(it, "until").as_int()))
            .collect();
        let has_timer = deadlines.values().any(|until| *until > Some(end));
        require(
            has_chatter(run) || !has_timer || may_forget(story, run) || end >= limit,
            "a pending timer gets 90 s to send",
        )?;
    }

    let has_row = |words| run.screen.contains(&format!("{words} after "));
    let is_contradicted = if has_chatter(run) {
        has_row("silence") || has_row("idle")
    } else {
        run.has_passed() && has_row("still active")
    };
    require(!is_contradicted, "the last row agrees with the verdict")
}

fn has_chatter(run: &Recording) -> bool {
    run.problems().any(|it| it.contains("never fell silent"))
}

fn check_verdict(story: &Story, run: &Recording) -> Checked {
    let final_reads = find_final_reads(story, run);
    let is_everywhere = |writes: Writes| {
        let mut reads = final_reads.values();
        reads.all(|read| read.is_some_and(|read| read & writes == writes))
    };

    let acknowledged = find_acknowledged(story, run);
    if acknowledged == 0 || final_reads.is_empty() {
        return require(!run.has_passed(), "a story with nothing to check fails");
    }
    if !is_everywhere(acknowledged) {
        return require(!run.has_passed(), "a failed or incomplete final read fails");
    }

    // The checkers also require what a read has returned. And a node that forgets may reuse an
    // offset, or return a smaller sum than before.
    let reads = run.operations(&READS).into_iter().filter_map(|it| it.ok);
    let returned = reads.fold(0, |all, read| all | find_returned(story, read));
    let may_fail_checker =
        !is_everywhere(returned) || story.write != "broadcast" && may_forget(story, run);
    require(
        run.has_passed() || has_hang(run) || has_chatter(run) || may_fail_checker,
        "a story that meets every condition passes",
    )
}

fn check_claim(story: &Story, run: &Recording) -> Checked {
    let writes = story.to_string().matches(story.write).count();
    let is_partial = (find_acknowledged(story, run).count_ones() as usize) < writes;
    require(
        run.pass_line()
            .is_none_or(|line| line.contains("acknowledged") == is_partial),
        "a PASS speaks of all writes exactly if all were acknowledged",
    )
}

/// Whether a request timed out before any kill, and before any dropped or delayed message was sent.
fn has_hang(run: &Recording) -> bool {
    let withheld: BTreeSet<i64> = run
        .events(&["drop", "delay"])
        .filter(|it| it.get("copy").is_none())
        .map(|it| int(it, "id"))
        .collect();
    let sent = run
        .events(&["send"])
        .filter(|it| withheld.contains(&int(it, "id")));
    let mut faults = sent.chain(run.events(&["kill"]));

    let first = run.timeouts().next();
    first.is_some_and(|timeout| faults.all(|fault| time(timeout) <= time(fault)))
}

/// Whether a node without a journal was killed.
fn may_forget(story: &Story, run: &Recording) -> bool {
    !story.has_journal && run.events(&["kill"]).next().is_some()
}

/// The values that have reached any node since it was last killed, in a delta or from a client.
fn find_held(run: &Recording) -> Writes {
    let mut held: BTreeMap<String, Writes> = BTreeMap::new();
    let (mut deltas, mut requests) = (BTreeMap::new(), BTreeMap::new());
    let mut kills = BTreeMap::new();
    for (index, line) in run.events(&["send", "recv", "kill"]).enumerate() {
        if text(line, "event") == "kill" {
            for node in list(line, "nodes") {
                held.remove(&format!("n{node}"));
                kills.insert(format!("n{node}"), (index, time(line)));
            }
        } else if text(line, "event") == "send" {
            let (src, dest, body) = (party(line, "src"), party(line, "dest"), body(line));
            match text(body, "type") {
                "delta" => _ = deltas.insert(int(line, "id"), (dest, list(body, "values"))),
                "broadcast" => {
                    requests.insert((src, int(body, "msg_id")), (index, int(body, "message")));
                }
                "broadcast_ok" => {
                    // A node's last reply can be recorded just after its death.
                    let (asked, value) = requests[&(dest, int(body, "in_reply_to"))];
                    let is_after_death = |&(killed, at)| asked < killed && at == time(line);
                    if !kills.get(src).is_some_and(is_after_death) {
                        *held.entry(src.into()).or_default() |= value;
                    }
                }
                _ => {}
            }
        } else if let Some((dest, values)) = deltas.get(&int(line, "id")) {
            let values: Writes = values.iter().filter_map(Json::as_int).sum();
            *held.entry(dest.to_string()).or_default() |= values;
        }
    }
    held.values().fold(0, |all, values| all | values)
}

fn count_running(story: &Story, run: &Recording) -> usize {
    story.nodes + run.events(&["start"]).count() - run.events(&["kill"]).count()
}

fn find_acknowledged(story: &Story, run: &Recording) -> Writes {
    let name = match story.write {
        "broadcast" => "value",
        "send" => "msg",
        _ => "delta",
    };
    let writes = run.operations(&[story.write]).into_iter();
    writes
        .filter(|write| write.ok.is_some())
        .map(|write| int(write.invoke, name))
        .sum()
}

/// What each client's final read returned; `None` if it failed. A log's may take several polls.
fn find_final_reads<'a>(story: &Story, run: &'a Recording) -> BTreeMap<&'a str, Option<Writes>> {
    let mut reads: BTreeMap<&str, Option<Writes>> = BTreeMap::new();
    for read in run.operations(&READS) {
        if read.invoke.get("final") == Some(&Json::Bool(true)) {
            let returned = reads.entry(text(read.invoke, "client")).or_default();
            if let Some(ok) = read.ok {
                *returned.get_or_insert(0) |= find_returned(story, ok);
            }
        }
    }
    reads
}

/// The writes in a successful read of a set, a log or a counter.
fn find_returned(story: &Story, read: &Line) -> Writes {
    let at = |pair: &Line, index: usize| pair.as_array().unwrap()[index].as_int().unwrap();
    let writes: Vec<Writes> = match story.write {
        "broadcast" => {
            let ranges = list(read, "ranges").iter();
            ranges.flat_map(|it| at(it, 0)..=at(it, 1)).collect()
        }
        "send" => {
            // A poll may leave out a key that has no new entries.
            let log = field(read, "msgs")
                .get("0")
                .map(|it| it.as_array().unwrap());
            log.into_iter().flatten().map(|it| at(it, 1)).collect()
        }
        _ => vec![int(read, "value")],
    };
    writes.iter().fold(0, |all, write| all | write)
}
