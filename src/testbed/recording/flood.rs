//! A flood: a message that a node repeats more often than clients or timers can explain.

use std::fmt;
use std::ops::Range;
use std::time::Duration;

use hubcast::json::{Json, Object};
use hubcast::time::Instant;

/// How long nodes are assumed to need to work through a flood that has ended.
const AFTERMATH: Duration = Duration::from_secs(5);

/// What keeps a flood going.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pattern {
    /// Two servers reply to each other's replies, which are usually errors.
    Bounce,
    /// The message keeps coming back to the node, which keeps sending it.
    Loop,
    /// The node sends the message again and again, without waiting.
    Repeat,
}

impl Pattern {
    const ALL: [Pattern; 3] = [Pattern::Bounce, Pattern::Loop, Pattern::Repeat];

    fn name(self) -> &'static str {
        match self {
            Pattern::Bounce => "bounce",
            Pattern::Loop => "loop",
            Pattern::Repeat => "repeat",
        }
    }
}

/// A flood, as seen on the link where it first showed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Flood {
    pub pattern: Pattern,
    /// The name of the node that repeats the message.
    pub src: String,
    /// The name of the node or service that it goes to.
    pub dest: String,
    /// The message's type and fields, shortened.
    pub excerpt: String,
    /// The first copy's `id` in the recording.
    pub first: u64,
    /// How many copies `src` sent to `dest`.
    pub copies: u64,
    /// From the first copy until any link was last flooded.
    pub period: Range<Instant>,
}

impl Flood {
    /// Whether the flood may have held up a request that was open in this period.
    pub fn may_delay(&self, request: &Range<Instant>) -> bool {
        self.period.start <= request.end && request.start <= self.period.end + AFTERMATH
    }

    pub(super) fn encode(&self, object: &mut Object<'_>) {
        object.word("pattern", self.pattern.name());
        object.text("src", &self.src);
        object.text("dest", &self.dest);
        object.text("excerpt", &self.excerpt);
        object.int("first", self.first as i64);
        object.int("copies", self.copies as i64);
        object.int("start", self.period.start.as_micros() as i64);
        object.int("end", self.period.end.as_micros() as i64);
    }

    pub(super) fn decode(line: &Json<'_>) -> Option<Flood> {
        let text = |name| line.get(name)?.as_str();
        let count = |name| line.get(name)?.as_count();
        let pattern = text("pattern")?;

        Some(Flood {
            pattern: Pattern::ALL.into_iter().find(|it| it.name() == pattern)?,
            src: text("src")?.into(),
            dest: text("dest")?.into(),
            excerpt: text("excerpt")?.into(),
            first: count("first")?,
            copies: count("copies")?,
            period: Instant::from_micros(count("start")?)..Instant::from_micros(count("end")?),
        })
    }
}

impl fmt::Display for Flood {
    /// One sentence, without a full stop.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (src, dest) = (&self.src, &self.dest);
        let (message, copies) = (&self.excerpt, self.copies);

        match self.pattern {
            Pattern::Bounce => write!(
                f,
                "{src} and {dest} flood each other with replies to replies, in a loop: {src} sent \
                 {copies} like `{message}`"
            ),
            Pattern::Loop => write!(
                f,
                "the nodes flood each other: {src} sent `{message}` to {dest} {copies} times, and \
                 other nodes kept sending it to {src}"
            ),
            Pattern::Repeat => write!(f, "{src} floods {dest}: it sent `{message}` {copies} times"),
        }
    }
}
