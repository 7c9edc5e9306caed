//! Explains each symbol that a picture has used, and no others.

use super::{
    ARRIVAL_RADIUS, BASELINE, Bar, CHAR_WIDTH, Kind, LINE_HEIGHT, LaneMark, MARGIN, PAUSE_DOTS,
    Pen, Picture, SPACED_LINE_HEIGHT, WIDTH,
};

/// The length of a line's sample, and the room for any other sample, in pixels.
const LINE_WIDTH: usize = 30;
const SAMPLE_WIDTH: usize = 14;

/// The space after a sample. Entries are twice as far apart.
const GAP: usize = 8;

/// Something that a picture shows, in the order of the legend.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Symbol {
    Line(Kind),
    Dot,
    Cross,
    Ring,
    /// A line that stops short.
    Stub,
    Mark(LaneMark),
    Bar(Bar),
    Pause,
}

impl Symbol {
    /// Its meaning. A symbol that is a character comes first, and needs no sample.
    fn words(self) -> String {
        match self {
            Symbol::Line(kind) => Pen::of(kind).name.into(),
            Symbol::Dot => "received, with its values".into(),
            Symbol::Cross => "dropped".into(),
            Symbol::Ring => "queued".into(),
            Symbol::Stub => "in flight at the end".into(),
            Symbol::Mark(LaneMark::Client) => "@ client request".into(),
            Symbol::Mark(LaneMark::Fault) => "# step of the story".into(),
            Symbol::Mark(LaneMark::Batch) => "[ start of a batch".into(),
            Symbol::Mark(LaneMark::Flush) => "] flush of a batch".into(),
            Symbol::Mark(LaneMark::Event) => "! event or decision of a node".into(),
            // Any other message has a line instead.
            Symbol::Mark(mark) => format!("{mark} message from the warm-up"),
            Symbol::Bar(Bar::Batch) => "a batch waits".into(),
            Symbol::Bar(Bar::Downtime) => "the node is down".into(),
            Symbol::Bar(Bar::Partition) => "some link is cut".into(),
            Symbol::Pause => format!("{PAUSE_DOTS} idle time left out"),
        }
    }

    /// The room that its sample takes before the words.
    fn indent(self) -> usize {
        match self {
            Symbol::Line(_) => LINE_WIDTH + GAP,
            Symbol::Mark(_) | Symbol::Pause => 0,
            _ => SAMPLE_WIDTH + GAP,
        }
    }
}

impl Picture {
    /// Draws the legend from `y` down, and returns the picture's height.
    pub(super) fn draw_legend(&mut self, mut y: u64) -> u64 {
        let mut x = MARGIN;
        for symbol in std::mem::take(&mut self.symbols) {
            let words = symbol.words();
            let width = symbol.indent() + words.len() * CHAR_WIDTH;
            if x + width > WIDTH - MARGIN {
                (x, y) = (MARGIN, y + SPACED_LINE_HEIGHT);
            }

            self.draw_sample(symbol, x, y);
            self.text(x + symbol.indent(), y + BASELINE, "", &words);
            x += width + 2 * GAP;
        }
        y + LINE_HEIGHT
    }

    /// Draws a sample of a symbol, whose left edge is at `x`.
    fn draw_sample(&mut self, symbol: Symbol, x: usize, y: u64) {
        let (middle, end) = (x + SAMPLE_WIDTH / 2, x + SAMPLE_WIDTH);
        let delta = Pen::of(Kind::Delta);
        match symbol {
            Symbol::Line(kind) => self.line((x, y), (x + LINE_WIDTH, y), &Pen::of(kind).stroke()),
            Symbol::Dot => self.dot(middle, y, ARRIVAL_RADIUS, delta.colour),
            Symbol::Cross => self.cross(middle, y),
            Symbol::Ring => self.ring(middle, y, delta.colour),
            Symbol::Stub => self.line((x, y - 4), (end, y + 4), &delta.stroke()),
            Symbol::Bar(bar) => {
                if bar == Bar::Partition {
                    self.edge(x - 1, SAMPLE_WIDTH + 2, y - 9..y + 9);
                }
                let style = format!("stroke=\"{}\" stroke-width=\"16\"", bar.colour());
                self.line((x, y), (end, y), &style);
            }
            Symbol::Mark(_) | Symbol::Pause => {}
        }
    }
}
