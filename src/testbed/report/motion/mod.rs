//! Animates a run: messages travel, nodes fill up with values, and a counter ticks.
//!
//! The SVG uses only CSS animation, so GitHub plays it in a README, in light or dark mode. Readers
//! who prefer reduced motion see the final frame, and the alt text describes the picture.

mod layout;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::time::Duration;

use crate::explain::causes::flights::{End, Flight, Flights};
use crate::support::html::escape_html;
use crate::support::svg_text::wrap;
use crate::support::words::plural;
use hubcast::time::Instant;
use layout::{Point, layout, min_distance};

/// The side of the square that holds one run's nodes. All sizes here are in pixels.
const SIDE: f64 = 310.0;

/// The space on each side of the square.
const MARGIN: f64 = 40.0;

/// The space above the square, without the title.
const TOP: f64 = 44.0;

/// The height of a line of the title, and how many columns of its bold font fit above the square.
const TITLE_HEIGHT: f64 = 22.0;
const TITLE_COLUMNS: usize = 34;

/// The space below the square, for the count and the legend.
const BOTTOM: f64 = 92.0;

/// The default playback time in seconds, excluding the pause.
const PLAY_TIME: f64 = 6.0;

/// The pause before the animation loops, in seconds.
const PAUSE: f64 = 1.5;

/// How many keyframes are available for node and count changes.
const FRAMES: f64 = 50.0;

/// The shortest time for which a message is shown in flight, in thousandths of a loop.
const MIN_FLIGHT: f64 = 5.0;

/// A node with a smaller radius is drawn without its name.
const MIN_NAMED_RADIUS: f64 = 12.0;

/// One run to animate.
#[derive(Debug)]
pub struct Scene {
    pub title: String,
    pub nodes: Vec<String>,
    pub flights: Flights,
}

/// The light and dark colours. `m`, `u` and `x` are useful, redundant and dropped messages.
const COLOURS: &str = "\
text{text-anchor:middle;fill:#1f2328;font-size:18px}.s{font-size:11px}.l{font-size:13px;text-anchor:start}.b{fill:#fff}\
.e{stroke:#d1d9e0;stroke-width:1.2}.n{fill:#fff;stroke:#57606a;stroke-width:1.5}.f{fill:#9ecae9}\
.m{fill:#d55e00}.u{fill:#fff;stroke:#6e7781;stroke-width:2}.x{stroke:#cf222e;stroke-width:2.5}
@media(prefers-color-scheme:dark){text{fill:#f0f6fc}.b,.n,.u{fill:#0d1117}.e{stroke:#3d444d}\
.n,.u{stroke:#9198a1}.f{fill:#1f6feb}.m{fill:#ffa657}.x{stroke:#ff7b72}}
";

/// The shapes of those messages, around the origin: a disc, a ring and a cross.
const SHAPES: [(&str, &str); 3] = [
    ("m", "circle r=\"4.5\""),
    ("u", "circle r=\"3.5\""),
    ("x", "path d=\"M-5-5L5 5M-5 5L5-5\""),
];

/// Disables the animation for readers who prefer reduced motion.
const REDUCED_MOTION: &str = "@media(prefers-reduced-motion:reduce){*{animation:none!important}}";

/// Maps run time to animation time.
struct Clock {
    /// The slowdown factor.
    slower: f64,
    /// The length of one loop, in seconds.
    period: f64,
    /// How much of the run is shown, in seconds.
    length: f64,
}

impl Clock {
    fn new(scenes: &[Scene], slower: Option<f64>) -> Clock {
        let mut length: f64 = 0.001;
        for Scene { flights, .. } in scenes {
            let ends = flights.messages.iter().map(|flight| &flight.ended);
            if let Some(last) = ends.chain(flights.arrivals.iter().flatten()).max() {
                length = length.max((*last - flights.start).as_secs_f64());
            }
        }
        let slower = slower.unwrap_or(PLAY_TIME / length);
        Clock {
            slower,
            period: length * slower + PAUSE,
            length,
        }
    }

    /// The frame at this time, starting at 0.
    fn frame(&self, time: Duration) -> usize {
        (time.as_secs_f64() / self.length * FRAMES).round() as usize
    }

    /// Converts seconds of run time to a percentage of the loop.
    fn percent(&self, seconds: f64) -> f64 {
        seconds * self.slower / self.period * 100.0
    }
}

/// Draws these runs side by side, slowed down by the factor `slower`. By default, the animation
/// takes a few seconds.
pub fn picture(scenes: &[Scene], slower: Option<f64>) -> String {
    let clock = Clock::new(scenes, slower);
    let titles = Vec::from_iter(scenes.iter().map(|it| wrap(&it.title, TITLE_COLUMNS)));
    let top = TOP + TITLE_HEIGHT * titles.iter().map(Vec::len).max().unwrap_or(0) as f64;

    let (mut body, mut frames, mut lengths) = (String::new(), BTreeSet::new(), BTreeSet::new());
    for (index, (scene, title)) in scenes.iter().zip(titles).enumerate() {
        let left = index as f64 * (SIDE + 2.0 * MARGIN) + MARGIN;
        let mut panel = Panel::new(scene, &clock, (left, top));
        panel.draw(&title);
        body += &panel.out;
        frames.extend(panel.frames);
        lengths.extend(panel.lengths);
    }

    let width = scenes.len() as f64 * (SIDE + 2.0 * MARGIN);
    let height = top + SIDE + BOTTOM;
    body += &draw_legend((width / 2.0, height - 21.0));

    let label = escape_html(&describe(scenes));
    let shapes = SHAPES.map(|(id, shape)| format!("<{shape} id=\"{id}\" class=\"{id}\"/>"));
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {width} {height}\" \
         width=\"{width}\" role=\"img\" aria-label=\"{label}\" \
         font-family=\"-apple-system,Segoe UI,Helvetica,Arial,sans-serif\">\n\
         <style>{COLOURS}{}{REDUCED_MOTION}</style>\n<defs>{}</defs>\n\
         <rect class=\"b\" width=\"{width}\" height=\"{height}\" rx=\"8\"/>\n{body}</svg>\n",
        motion(&clock, &frames, &lengths),
        shapes.concat()
    )
}

/// Draws a line that explains the [`SHAPES`] and the nodes' fill, centred on this point. It fits
/// under a single run.
fn draw_legend((centre, y): Point) -> String {
    let [new, redundant, dropped] = SHAPES;
    let mut out = String::new();
    for ((class, shape), offset, words) in [
        (new, -183.0, "new value"),
        (redundant, -89.0, "nothing new"),
        (dropped, 20.0, "dropped"),
        (("f", "circle r=\"7\""), 104.0, "values kept"),
    ] {
        let _ = writeln!(
            out,
            "<g transform=\"translate({} {y})\"><{shape} class=\"{class}\"/>\
             <text class=\"l\" x=\"10\" y=\"5\">{words}</text></g>",
            centre + offset
        );
    }
    out
}

/// The CSS animations: one per frame in which something appears, and one per flight duration.
fn motion(clock: &Clock, frames: &BTreeSet<usize>, lengths: &BTreeSet<usize>) -> String {
    let period = clock.period;
    let mut css = String::from("use{opacity:0}\n");
    for frame in frames {
        let at = clock.percent(*frame as f64 / FRAMES * clock.length);
        let _ = writeln!(
            css,
            "@keyframes k{frame}{{0%,{at:.1}%{{opacity:0}}{:.1}%,to{{opacity:1}}}}\
             .k{frame}{{animation:k{frame} {period:.2}s infinite}}",
            at + 0.1
        );
    }
    for length in lengths {
        let end = *length as f64 / 10.0;
        let destination = "transform:translate(var(--x),var(--y))";
        let _ = writeln!(
            css,
            "@keyframes g{length}{{0%{{opacity:1}}{end}%{{opacity:1;{destination}}}{:.2}%,to{{opacity:0;{destination}}}}}\
             .g{length}{{animation:g{length} {period:.2}s linear infinite}}",
            end + 0.01
        );
    }
    css
}

/// The alt text, which describes the whole picture in a sentence or two.
fn describe(scenes: &[Scene]) -> String {
    let facts: Vec<String> = scenes.iter().map(describe_scene).collect();
    let values = scenes.iter().map(|scene| scene.flights.values).max();
    let values = plural(values.unwrap_or_default(), "value");
    format!("How {values} spread. {}.", facts.join(". "))
}

fn describe_scene(scene: &Scene) -> String {
    let flights = &scene.flights;
    let is_full = |times: &&Vec<Instant>| times.len() == flights.values;
    let full = flights.arrivals.iter().filter(is_full).count();
    let nodes = plural(scene.nodes.len(), "node");
    let messages = plural(flights.messages.len(), "message");
    let mut text = format!("{full} of {nodes} get all of them, with {messages}");
    for (end, one, several) in [
        (End::Redundant, "brings nothing new", "bring nothing new"),
        (End::Dropped, "is dropped", "are dropped"),
    ] {
        match flights.messages.iter().filter(|it| it.end == end).count() {
            0 => {}
            1 => text += &format!(", one of which {one}"),
            count => text += &format!(", {count} of which {several}"),
        }
    }
    if scene.title.is_empty() {
        text
    } else {
        format!("{}: {text}", scene.title)
    }
}

/// Draws one run.
struct Panel<'a> {
    scene: &'a Scene,
    clock: &'a Clock,
    /// The nodes' positions, in pixels.
    points: Vec<Point>,
    /// The pairs of neighbours.
    edges: BTreeSet<(usize, usize)>,
    /// The radius of a node.
    radius: f64,
    /// The middle of the square's lower edge.
    foot: Point,
    out: String,
    /// The frames in which something appears.
    frames: BTreeSet<usize>,
    /// Flight durations, in thousandths of a loop.
    lengths: BTreeSet<usize>,
}

impl<'a> Panel<'a> {
    fn new(scene: &'a Scene, clock: &'a Clock, (left, top): Point) -> Panel<'a> {
        let flights = scene.flights.messages.iter();
        let messages: Vec<_> = flights.map(|flight| (flight.src, flight.dest)).collect();
        let layout = layout(scene.nodes.len(), &messages);
        let points: Vec<Point> = layout
            .points
            .iter()
            .map(|(x, y)| (left + x * SIDE, top + y * SIDE))
            .collect();
        Panel {
            scene,
            clock,
            radius: (min_distance(&points) * 0.4).clamp(3.0, 18.0),
            points,
            edges: layout.edges,
            foot: (left + SIDE / 2.0, top + SIDE),
            out: String::new(),
            frames: BTreeSet::new(),
            lengths: BTreeSet::new(),
        }
    }

    fn draw(&mut self, title: &[String]) {
        let (centre, _) = self.foot;
        for (index, line) in title.iter().enumerate() {
            let (y, line) = (32.0 + TITLE_HEIGHT * index as f64, escape_html(line));
            let _ = writeln!(
                self.out,
                "<text x=\"{centre}\" y=\"{y}\" font-weight=\"600\">{line}</text>"
            );
        }

        self.draw_edges();
        // Messages are drawn first, so they pass under the nodes.
        for flight in &self.scene.flights.messages {
            self.draw_flight(flight);
        }
        for node in 0..self.points.len() {
            self.draw_node(node);
        }
        self.draw_count();
    }

    fn draw_edges(&mut self) {
        self.out += "<path class=\"e\" d=\"";
        for (one, other) in &self.edges {
            let ((x, y), (end_x, end_y)) = (self.points[*one], self.points[*other]);
            let _ = write!(self.out, "M{x:.0} {y:.0}L{end_x:.0} {end_y:.0}");
        }
        self.out += "\"/>\n";
    }

    /// Returns each frame in which one of these sorted times falls, with the number of times up to
    /// the end of that frame. The CSS class `k{frame}` makes an element appear then.
    fn count_by_frame(&mut self, times: &[Instant]) -> BTreeMap<usize, usize> {
        let frame = |at: &Instant| self.clock.frame(*at - self.scene.flights.start);
        let mut counts = BTreeMap::new();
        counts.extend(times.iter().map(frame).zip(1..));
        self.frames.extend(counts.keys().copied());
        counts
    }

    /// Draws a node whose filled area grows with its value count.
    fn draw_node(&mut self, node: usize) {
        let ((x, y), radius) = (self.points[node], self.radius);
        let _ = write!(
            self.out,
            "<circle class=\"n\" cx=\"{x:.0}\" cy=\"{y:.0}\" r=\"{radius:.0}\"/>"
        );
        for (frame, count) in self.count_by_frame(&self.scene.flights.arrivals[node]) {
            let share = count as f64 / self.scene.flights.values as f64;
            let filled = (radius - 1.0) * share.sqrt();
            let _ = write!(
                self.out,
                "<circle class=\"f k{frame}\" cx=\"{x:.0}\" cy=\"{y:.0}\" r=\"{filled:.1}\"/>"
            );
        }
        if radius >= MIN_NAMED_RADIUS {
            let (name, y) = (escape_html(&self.scene.nodes[node]), y + 4.0);
            let _ = write!(
                self.out,
                "<text class=\"s\" x=\"{x:.0}\" y=\"{y:.0}\">{name}</text>"
            );
        }
        self.out.push('\n');
    }

    fn draw_flight(&mut self, flight: &Flight) {
        let start = self.scene.flights.start;
        let ((x, y), (dest_x, dest_y)) = (self.points[flight.src], self.points[flight.dest]);
        // A dropped message stops halfway.
        let (symbol, part) = match flight.end {
            End::New => ("m", 1.0),
            End::Redundant => ("u", 1.0),
            End::Dropped => ("x", 0.5),
        };

        let duration = (flight.ended - flight.sent).as_secs_f64();
        let thousandths = self.clock.percent(duration) * 10.0;
        let length = thousandths.round().max(MIN_FLIGHT) as usize;
        self.lengths.insert(length);

        let delay = (flight.sent - start).as_secs_f64() * self.clock.slower;
        let _ = writeln!(
            self.out,
            "<use href=\"#{symbol}\" class=\"g{length}\" x=\"{x:.0}\" y=\"{y:.0}\" \
             style=\"--x:{:.0}px;--y:{:.0}px;animation-delay:{delay:.2}s\"/>",
            (dest_x - x) * part,
            (dest_y - y) * part
        );
    }

    /// Draws the running message count. Each number covers the previous one.
    fn draw_count(&mut self) {
        let (centre, y) = (self.foot.0, self.foot.1 + 44.0);
        let flights = &self.scene.flights.messages;
        let sent: Vec<Instant> = flights.iter().map(|flight| flight.sent).collect();
        let _ = writeln!(self.out, "<text x=\"{centre}\" y=\"{y}\">0 messages</text>");
        for (frame, count) in self.count_by_frame(&sent) {
            let count = plural(count, "message");
            let _ = writeln!(
                self.out,
                "<g class=\"k{frame}\"><rect class=\"b\" x=\"{}\" y=\"{}\" width=\"200\" height=\"24\"/>\
                 <text x=\"{centre}\" y=\"{y}\">{count}</text></g>",
                centre - 100.0,
                y - 18.0
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A two-node scene in which n1 gets only one of the two values.
    fn scene(title: &str) -> Scene {
        let at = Instant::from_millis;
        let flight = |sent, end| Flight {
            src: 0,
            dest: 1,
            sent: at(sent),
            ended: at(sent + 100),
            end,
        };
        Scene {
            title: title.into(),
            nodes: vec!["n0".into(), "n1".into()],
            flights: Flights {
                values: 2,
                start: at(50),
                messages: vec![
                    flight(50, End::New),
                    flight(60, End::Redundant),
                    flight(70, End::Dropped),
                ],
                arrivals: vec![vec![at(50), at(60)], vec![at(150)]],
            },
        }
    }

    #[test]
    fn the_alt_text_describes_the_picture() {
        let text = describe(&[scene("mine")]);
        assert_eq!(
            text,
            "How 2 values spread. mine: 1 of 2 nodes get all of them, with 3 messages, one of which \
             brings nothing new, one of which is dropped."
        );
    }

    #[test]
    fn a_long_title_wraps_and_pushes_the_nodes_down() {
        let title = "Flooding on a grid, with 100 ms between the nodes";
        let svg = picture(&[scene(title), scene("short")], None);
        assert!(svg.contains(">Flooding on a grid, with 100 ms<"), "{svg}");
        assert!(
            svg.contains("cy=\"88\"") && !svg.contains("cy=\"66\""),
            "{svg}"
        );
    }

    #[test]
    fn has_no_scripts_and_escapes_its_text() {
        let svg = picture(&[scene("<script>&"), scene("")], Some(10.0));
        assert!(svg.contains("&lt;script&gt;&amp;") && !svg.contains("<script"));
        assert_eq!(svg.matches("<use ").count(), 6);
        assert!(svg.contains("3 messages") && svg.contains("prefers-reduced-motion"));
        assert_eq!(svg, picture(&[scene("<script>&"), scene("")], Some(10.0)));
    }
}
