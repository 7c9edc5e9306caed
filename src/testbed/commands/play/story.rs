//! Changes the text of a story: what a person does becomes a line of it.

use std::time::Duration;

use hubcast::time::Instant;

use crate::recording::reader::Recorded;

/// Messages between the same two nodes belong to one group if less time is between them. Another run
/// may send each of them a little earlier or later.
const GROUP_GAP: Duration = Duration::from_millis(40);

/// How long before a message its loss may stand in the story.
const MAX_ADVANCE: Duration = Duration::from_millis(300);

/// A message between two nodes.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Sent {
    /// Its `id` in the recording.
    pub id: u64,
    /// When it was sent, since the beginning of the story.
    pub at: Duration,
    pub src: usize,
    pub dest: usize,
}

/// The time of a line; `None` if the line is no step. Unit: milliseconds.
fn time_of(line: &str) -> Option<u64> {
    line.split_whitespace().next()?.parse().ok()
}

/// Removes all steps after a time: they have not happened. The end of the story is one of them.
pub fn cut_off(story: &str, at: Duration) -> String {
    let is_before = |line: &&str| {
        let step = line.split_whitespace().nth(1);
        let is_end = step.is_some_and(|step| step.eq_ignore_ascii_case("end"));
        time_of(line).is_none_or(|time| !is_end && Duration::from_millis(time) <= at)
    };
    let lines = story.lines().filter(is_before);
    lines.map(|line| format!("{line}\n")).collect()
}

/// Adds a step behind all others of its time, which is rounded up to whole milliseconds.
pub fn add_step(story: &str, at: Duration, step: &str) -> String {
    let at = at.as_micros().div_ceil(1000) as u64;
    insert(story, &format!("{at} {step}"), |time| time > at)
}

/// Adds the loss of the message with this `id`. `sent` has the messages of the run so far. `None` if
/// the message is none of them.
pub fn add_loss(story: &str, sent: &[Sent], id: u64) -> Option<String> {
    let message = sent.iter().find(|message| message.id == id)?;
    let is_same = |other: &&Sent| (other.src, other.dest) == (message.src, message.dest);
    let before = sent.iter().filter(is_same).take_while(|each| each.id != id);
    let before: Vec<Duration> = before.map(|message| message.at).collect();
    // The line stands in the pause before the message's group, and names the place in the group.
    let (mut first, mut number, mut pause) = (message.at, 1, None);
    for &earlier in before.iter().rev() {
        if first.saturating_sub(earlier) > GROUP_GAP {
            pause = Some(earlier + (first - earlier) / 2);
            break;
        }
        (first, number) = (earlier, number + 1);
    }
    // The first message between these nodes may follow from the step before it. In another run the nodes
    // may be faster.
    let steps = story.lines().filter_map(time_of).map(Duration::from_millis);
    let last_step = steps.take_while(|step| *step <= first).last();
    let at = first.saturating_sub(MAX_ADVANCE);
    let at = match pause {
        Some(pause) => at.max(pause),
        None => at.min(last_step.unwrap_or(at)),
    };
    let at = at.as_millis() as u64;
    let (src, dest) = (message.src, message.dest);
    let number = match number {
        1 => String::new(),
        number => format!(" {number}"),
    };
    let line = format!("{at} lose n{src} n{dest}{number}");
    Some(insert(story, &line, |time| time >= at))
}

/// Inserts a line before the first step whose time is late enough, or at the end.
fn insert(story: &str, line: &str, is_later: impl Fn(u64) -> bool) -> String {
    let mut lines: Vec<&str> = story.trim_end().lines().collect();
    let place = lines
        .iter()
        .position(|line| time_of(line).is_some_and(&is_later));
    lines.insert(place.unwrap_or(lines.len()), line);
    lines.join("\n") + "\n"
}

/// The messages between nodes in a recording.
pub fn read_sent(run: &Recorded<'_>) -> Vec<Sent> {
    run.messages
        .iter()
        .filter_map(|message| {
            let (src, dest) = message.link()?;
            let (id, at) = (message.id, message.sent.time - Instant::ZERO);
            Some(Sent { id, at, src, dest })
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const STORY: &str = "# A story.\nnodes 3\n0 broadcast n1 11\n700 kill n1\n900 end\n";

    #[test]
    fn a_step_at_an_earlier_moment_replaces_all_later_ones() {
        let at = Duration::from_micros(699_100);
        let story = add_step(&cut_off(STORY, at), at, "cut n2");
        assert_eq!(
            story,
            "# A story.\nnodes 3\n0 broadcast n1 11\n700 cut n2\n"
        );
    }

    #[test]
    fn a_lost_message_is_named_by_its_place_after_the_last_pause() {
        let sent = |id, at| Sent {
            id,
            at: Duration::from_millis(at),
            src: 1,
            dest: 0,
        };
        let sent = [sent(1, 0), sent(4, 1000), sent(5, 1001), sent(8, 1100)];
        let loss = |id| {
            let story = add_loss(STORY, &sent, id)?;
            let mut lines = story.lines().map(String::from);
            lines.find(|line| line.contains("lose"))
        };
        assert_eq!(loss(1).as_deref(), Some("0 lose n1 n0"));
        assert_eq!(loss(4).as_deref(), Some("700 lose n1 n0"));
        assert_eq!(loss(5).as_deref(), Some("700 lose n1 n0 2"));
        assert_eq!(loss(8).as_deref(), Some("1050 lose n1 n0"));
        assert_eq!(loss(9), None);
        let slow = [Sent {
            at: Duration::from_millis(650),
            ..sent[0]
        }];
        let story = add_loss(STORY, &slow, 1).expect("a story");
        assert!(story.contains("3\n0 lose n1 n0\n0 broadcast"), "{story}");
        let story = add_loss(STORY, &sent, 4).expect("a story");
        assert!(story.contains("11\n700 lose n1 n0\n700 kill"), "{story}");
    }
}
