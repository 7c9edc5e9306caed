//! Edits a story's text, turning each user action into a line.

use std::collections::BTreeSet;
use std::time::Duration;

use hubcast::time::Instant;

use crate::recording::reader::Recorded;
use crate::story::{Action, Interception, Pick, Story, round_up_to_millis};
use crate::world::network::MessageFault;

/// Messages on a link that are closer together than this form a group. Their exact timing can vary
/// from run to run.
const GROUP_GAP: Duration = Duration::from_millis(40);

/// How much sooner a message that no step has caused may be sent in another run.
const LEAD: Duration = Duration::from_millis(300);

/// The error for a message that [`read_sent`] lacks.
const NO_SUCH_MESSAGE: &str = "there is no such message, or it was sent before the story began";

/// A message between two nodes.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Sent {
    /// Its `id` in the recording.
    pub id: u64,
    /// The send time, relative to the start of the story.
    pub at: Duration,
    pub src: usize,
    pub dest: usize,
    /// Whether a step has dropped, delayed or duplicated it.
    pub is_taken: bool,
}

/// A step's time in milliseconds; `None` for any other line.
fn time_of(line: &str) -> Option<u64> {
    line.split_whitespace().next()?.parse().ok()
}

/// Removes the steps after `at`, which have not happened yet, and any `end`.
pub fn truncate(story: &str, at: Duration) -> String {
    let is_before = |line: &&str| {
        let step = line.split_whitespace().nth(1);
        let is_end = step.is_some_and(|step| step.eq_ignore_ascii_case("end"));
        time_of(line).is_none_or(|time| !is_end && Duration::from_millis(time) <= at)
    };
    story
        .lines()
        .filter(is_before)
        .map(|line| format!("{line}\n"))
        .collect()
}

/// Like [`truncate`], for a story that has run beyond `at` and has `sent` these messages. It also
/// removes a step that took a later message, since that step would now take another one unseen.
/// An `either` stays, because the page marks its link.
pub fn rewind(story: &Story, at: Duration, sent: &[Sent]) -> String {
    let mut taken = BTreeSet::new();
    let mut steps = story.actions.iter();
    let mut text = String::new();

    for line in story.text.lines() {
        if time_of(line).is_some()
            && let Some((time, Action::Intercept(step))) = steps.next()
            && let Some(message) = find_taken(step, *time - Instant::ZERO, sent, &taken)
        {
            taken.insert(message.id);
            if message.at > at && step.pick != Pick::Either {
                continue;
            }
        }
        text += line;
        text.push('\n');
    }
    truncate(&text, at)
}

/// The message that a step at `time` has taken, given the IDs of those that earlier steps have.
fn find_taken<'a>(
    step: &Interception,
    time: Duration,
    sent: &'a [Sent],
    taken: &BTreeSet<u64>,
) -> Option<&'a Sent> {
    let (links, skipped) = match step.pick {
        Pick::Nth(nth) => (vec![(step.src, step.dest)], nth as usize - 1),
        Pick::Either => (vec![(step.src, step.dest), (step.dest, step.src)], 0),
    };
    sent.iter()
        .filter(|it| it.at >= time && links.contains(&(it.src, it.dest)))
        .skip(skipped)
        .find(|it| it.is_taken && !taken.contains(&it.id))
}

/// Adds a step at `at`, rounded up to a millisecond, after any other steps at that time.
pub fn add_step(story: &str, at: Duration, step: &str) -> String {
    let at = round_up_to_millis(at).as_millis() as u64;
    insert(story, &format!("{at} {step}"), |time| time > at)
}

/// A message's place among those that were sent on its link in quick succession.
struct Group {
    /// When the group's first message was sent.
    start: Duration,
    /// The message's position in the group, counting from 1.
    position: u64,
    /// When the last message before the group was sent on the link, if any was.
    previous_message: Option<Duration>,
}

impl Group {
    /// Finds the group of `message`, by walking back along its link to the first pause that is
    /// longer than [`GROUP_GAP`].
    fn of(message: &Sent, sent: &[Sent]) -> Group {
        let is_same_link = |other: &&Sent| (other.src, other.dest) == (message.src, message.dest);
        let earlier_messages: Vec<&Sent> = sent
            .iter()
            .filter(is_same_link)
            .take_while(|other| other.id != message.id)
            .collect();

        let mut group = Group {
            start: message.at,
            position: 1,
            previous_message: None,
        };
        for earlier in earlier_messages.into_iter().rev() {
            if group.start.saturating_sub(earlier.at) > GROUP_GAP {
                group.previous_message = Some(earlier.at);
                break;
            }
            group.start = earlier.at;
            group.position += 1;
        }
        group
    }

    /// A time that should still fall just before this group if the timing varies in another run.
    /// The group is from the node `src`.
    fn safe_time_before(&self, story: &Story, src: usize) -> Duration {
        // A step since the link's last message may have caused this one. A node with a slow tick
        // can then send it at any time after that step.
        let pause_start = self.previous_message.map(|it| it + GROUP_GAP);
        let mut steps = story
            .actions
            .iter()
            .map(|(time, action)| (*time - Instant::ZERO, action))
            .filter(|(time, _)| Some(*time) > pause_start && *time <= self.start);

        let is_write_to_src = |action: &Action| {
            action.target_node() == Some(src) && !matches!(action, Action::Read(_))
        };
        if let Some((time, _)) = steps.clone().rfind(|(_, action)| is_write_to_src(action)) {
            return time;
        }

        // Any other step may be unrelated, so keep away from the link's last message too.
        let early = self.start.saturating_sub(LEAD);
        let early = steps.next_back().map_or(early, |(time, _)| early.min(time));
        let middle_of_pause = self.previous_message.map(|it| it + (self.start - it) / 2);
        early.max(middle_of_pause.unwrap_or_default())
    }
}

/// Adds a step that applies `fault` to message `id`. Fails if `sent` does not contain it, or if
/// another step has taken it, since one of the two would then move on to the next message.
///
/// A story cannot name a message by its ID. Instead, `700 lose n1 n0 2` drops the second message
/// that n1 sends to n0 from 700 ms on. The step goes into the pause before the message's [`Group`],
/// so that it hits the same message in another run.
pub fn add_interception(
    story: &Story,
    sent: &[Sent],
    id: u64,
    fault: MessageFault,
) -> Result<String, &'static str> {
    let message = sent.iter().find(|it| it.id == id).ok_or(NO_SUCH_MESSAGE)?;
    if message.is_taken {
        return Err("the story already drops, delays or duplicates this message");
    }

    let group = Group::of(message, sent);
    let at = group.safe_time_before(story, message.src).as_millis() as u64;
    let step = Interception {
        src: message.src,
        dest: message.dest,
        pick: Pick::Nth(group.position),
        fault,
    };
    Ok(insert(&story.text, &format!("{at} {step}"), |time| {
        time >= at
    }))
}

/// Inserts a line before the first step whose time satisfies `is_later`, or at the end.
fn insert(story: &str, line: &str, is_later: impl Fn(u64) -> bool) -> String {
    let mut lines: Vec<&str> = story.trim_end().lines().collect();
    let index = lines
        .iter()
        .position(|line| time_of(line).is_some_and(&is_later));
    lines.insert(index.unwrap_or(lines.len()), line);
    lines.join("\n") + "\n"
}

/// The messages between nodes in a recording, from when a step can drop them.
pub fn read_sent(run: &Recorded<'_>) -> Vec<Sent> {
    run.messages_after(run.began)
        .iter()
        .filter_map(|message| {
            let (src, dest) = message.link()?;
            Some(Sent {
                id: message.id,
                at: message.sent.time - Instant::ZERO,
                src,
                dest,
                is_taken: message.fault().is_some(),
            })
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_text::Text;

    const STORY: &str = "# A story.\nnodes 3\n0 broadcast n1 11\n700 kill n1\n900 end\n";

    #[test]
    fn adding_a_step_in_the_past_discards_later_steps() {
        let at = Duration::from_micros(699_100);
        let story = add_step(&truncate(STORY, at), at, "cut n2");
        let expected = "# A story.\nnodes 3\n0 broadcast n1 11\n700 cut n2\n";
        assert_eq!(story, expected);
    }

    #[test]
    fn going_back_keeps_only_the_steps_whose_messages_have_been_sent() {
        let text = "0 lose n1 n0 2\n# Two more.\n0 delay n1 n0 by 9\n0 lose n2 n0\n";
        let sent = [100, 200].map(|at| Sent {
            id: at,
            at: Duration::from_millis(at),
            src: 1,
            dest: 0,
            is_taken: true,
        });

        let rewind_to = |at| rewind(&text.parse().unwrap(), Duration::from_millis(at), &sent);
        assert_eq!(rewind_to(200), text);
        assert_eq!(rewind_to(199), text.replace("0 lose n1 n0 2\n", ""));
        assert_eq!(rewind_to(99), "# Two more.\n0 lose n2 n0\n");
    }

    #[test]
    fn a_dropped_message_is_numbered_from_the_last_pause() {
        let sent = |id, at| Sent {
            id,
            at: Duration::from_millis(at),
            src: 1,
            dest: 0,
            is_taken: false,
        };
        let messages = [sent(1, 0), sent(4, 1000), sent(5, 1001), sent(8, 1100)];
        let story = STORY.parse().unwrap();
        let add_loss = |sent: &[Sent], id| add_interception(&story, sent, id, MessageFault::Lose);
        let loss = |id| add_loss(&messages, id).unwrap();
        loss(1).assert_contains("\n0 lose n1 n0\n");
        loss(4).assert_contains("11\n700 lose n1 n0\n700 kill");
        loss(5).assert_contains("\n700 lose n1 n0 2\n");
        loss(8).assert_contains("\n1050 lose n1 n0\n");
        assert_eq!(add_loss(&messages, 9), Err(NO_SUCH_MESSAGE));
        let slow = add_loss(&[sent(1, 650)], 1).unwrap();
        slow.assert_contains("3\n0 lose n1 n0\n0 broadcast");
    }

    #[test]
    fn a_drop_begins_no_later_than_the_step_that_may_have_caused_its_message() {
        for (steps, previous, expected) in [
            // A slow tick may come at any time after the request, also on a busy link.
            ("8000 broadcast n1 11", 400, 8000),
            ("8000 broadcast n1 11", 7900, 8000),
            ("8800 broadcast n1 11", 7900, 8800),
            ("8000 broadcast n1 11\n8500 broadcast n2 12", 400, 8000),
            // Any other step may have caused it too, or only happen to precede it.
            ("8000 broadcast n2 11", 400, 8000),
            ("8890 read n1", 400, 8600),
            ("8000 broadcast n2 11", 7900, 8400),
            // This request has had its message.
            ("8000 broadcast n1 11", 8001, 8600),
        ] {
            let sent = [previous, 8900].map(|at| Sent {
                id: at,
                at: Duration::from_millis(at),
                src: 1,
                dest: 0,
                is_taken: false,
            });
            let story = steps.parse().unwrap();
            let text = add_interception(&story, &sent, 8900, MessageFault::Lose).unwrap();
            text.assert_contains(&format!("{expected} lose n1 n0\n"));
        }
    }
}
