//! Measures how the number of messages depends on the latency target and the rate.
//!
//! `./run.sh frontier` prints two tables, and draws both in `target/runs/frontier/frontier.svg`.
//! `src/docs/measurements.md` has the tables.
//!
//! **The bound.** Suppose that n nodes broadcast L values per second in total, and that one node,
//! the hub, relays them between the others, the leaves. Two network hops use up part of the target
//! D, leaving time T. Each leaf receives L' values per second from the other leaves. A message to
//! it can only carry values sent within T of each other, so it takes at least one message per
//! T + 1/L'. A leaf must also send its own values within T of the oldest, which takes at least one
//! message per T + n/L. A real protocol needs more, because it cannot see the future and has to
//! send acks.

use std::fmt::Write;
use std::path::Path;
use std::time::Duration;

use super::open_run_dir;
use super::series::{efficient, measure, metrics};
use crate::report::store::entry::Status;
use crate::run::options::Options;
use crate::support::failure::Failure;
use crate::support::own_files;

/// The file with the plots, in the run's directory.
const PLOTS: &str = "frontier.svg";

/// The latency targets in the first table, in milliseconds. The rate is the default.
const TARGETS: [u64; 12] = [
    250, 300, 350, 400, 500, 600, 800, 1000, 1250, 1500, 2000, 2500,
];

/// The rates in the second table, in operations per second. The target is the default.
const RATES: [f64; 7] = [1.0, 3.0, 10.0, 30.0, 100.0, 300.0, 1000.0];

/// The minimum number of operations per run, so low-rate runs take longer. Half are broadcasts.
const MIN_OPERATIONS: f64 = 1000.0;

/// The minimum length of a run, which is that of the standard run.
const MIN_SECONDS: f64 = 20.0;

/// One row of a table, and one point of a plot.
struct Point {
    /// The latency target or the rate.
    at: f64,
    /// Messages per operation.
    messages: f64,
    /// The lower bound on `messages`, if there is one.
    bound: Option<f64>,
    /// Stable latency quantiles, in milliseconds.
    median: u64,
    p95: u64,
    max: u64,
}

impl Point {
    fn row(&self) -> String {
        let bound = self.bound.map_or("-".into(), |bound| format!("{bound:.2}"));
        let ratio = self
            .bound
            .map_or("-".into(), |bound| format!("{:.2}", self.messages / bound));
        format!(
            "{:>24.2}{bound:>8}{ratio:>9}{:>6} ms{:>6} ms{:>7} ms\n",
            self.messages, self.median, self.p95, self.max
        )
    }
}

/// A table's first line. `name` heads the first column.
fn header(name: &str) -> String {
    format!(
        "{name:>11}{:>24}{:>8}{:>9}{:>9}{:>9}{:>10}\n",
        "messages per operation", "bound", "ratio", "p50", "p95", "maximum"
    )
}

/// Simulates the `efficient` command's broadcast test once for each latency target, and once for
/// each rate of requests. Writes the plots to a file, adds the command to the list of past runs,
/// and returns two tables, of which the first begins like this:
///
/// ```text
///      target  messages per operation   bound    ratio      p50      p95   maximum
///      250 ms                    4.49    3.78     1.19   209 ms   239 ms    242 ms
/// ```
///
/// # Errors
///
/// [`Failure`] if a run fails or its files cannot be written.
pub fn main() -> Result<String, Failure> {
    let dir = open_run_dir("frontier", "frontier")?;

    let mut text = header("target");
    let mut by_target = Vec::new();
    for target in TARGETS {
        let options = efficient(&format!("--within-ms {target}"));
        let point = measure_point(target as f64, &options, &dir.path)?;
        text += &format!("{target:>8} ms{}", point.row());
        by_target.push(point);
    }

    text += &format!("\n{}", header("ops/s"));
    let mut by_rate = Vec::new();
    for rate in RATES {
        let seconds = (MIN_OPERATIONS / rate).max(MIN_SECONDS);
        let mut options = efficient("");
        options.load.rate = rate;
        options.load.time_limit = Duration::from_secs_f64(seconds);
        let point = measure_point(rate, &options, &dir.path)?;
        text += &format!("{rate:>11}{}", point.row());
        by_rate.push(point);
    }

    text += "\nbound: the fewest messages with which any single-hub protocol can meet the\n\
             latency target, not counting acks\n\
             ratio: messages per operation divided by the bound\n";

    let plots = draw_plots(&by_target, &by_rate);
    own_files::write(&dir.path, PLOTS, &plots).map_err(Failure::cannot_write)?;
    dir.list_series("frontier", Status::Finished)?;
    Ok(format!("{text}plot: {}\n", dir.path.join(PLOTS).display()))
}

/// `at` is the point's latency target or rate.
fn measure_point(at: f64, options: &Options, dir: &Path) -> Result<Point, Failure> {
    let (messages, [median, p95, max]) = metrics(&measure(options, dir)?);
    Ok(Point {
        at,
        messages,
        bound: lower_bound(options),
        median,
        p95,
        max,
    })
}

/// A lower bound on messages per operation, for any protocol in which n - 1 leaves send to one hub
/// and every value reaches all nodes within D. Each value crosses two links.
///
/// Clients send L values per second (half of the operations), at random times to random nodes. With
/// a message latency of l, that leaves T = D - 2l for batching. There is no bound unless T is
/// positive.
///
/// - *Messages to a leaf.* Consider the other leaves' values in one message. The message arrives at
///   least 2l after the newest of them, and at most D after the oldest. So they all fall within a
///   span of T. The n - 2 other leaves produce values at the rate L' = L (n - 2)/n. The number of
///   messages is lowest if each span begins with the first value that no message has carried yet.
///   Then there is one message per T + 1/L'.
/// - *Messages from a leaf.* A leaf must send its own values within T of the oldest. They arrive at
///   the rate L/n, so there is one message per T + n/L.
///
/// No message is both to and from a leaf. So all leaves together need at least (n - 1) (1/(T +
/// 1/L') + 1/(T + n/L)) messages per second. The hub's own values and acks are left out, so the
/// bound may be too low, but never too high. It may be unattainable: the bound assumes that all
/// nodes know the future, that one leaf's best schedule never conflicts with another's, and that a
/// message to a leaf never waits for one from another leaf.
///
/// Deciding when waiting saves a message and when it only costs time is the *dynamic TCP
/// acknowledgment problem* (Dooly, Goldman and Scott, 1998). In trees it is *delay-sensitive
/// aggregation* (Oswald, Schmid and Wattenhofer, 2008).
fn lower_bound(options: &Options) -> Option<f64> {
    let span = options
        .latency_target()?
        .within
        .checked_sub(options.network.latency * 2)?
        .as_secs_f64();
    if span <= 0.0 || options.nodes.count < 3 {
        return None;
    }
    let (nodes, values) = (options.nodes.count as f64, options.load.rate / 2.0);
    let others = values * (nodes - 2.0) / nodes;
    let to_leaf = 1.0 / (span + 1.0 / others);
    let from_leaf = 1.0 / (span + nodes / values);
    Some((nodes - 1.0) * (to_leaf + from_leaf) / options.load.rate)
}

/// A plot with messages per operation on the vertical axis. Both axes are logarithmic.
struct Panel {
    /// The left edge. All positions are in pixels.
    left: f64,
    /// The x-axis label.
    name: &'static str,
    /// The x-axis range.
    range: [f64; 2],
    /// The values that get a grid line and a label.
    ticks: &'static [f64],
}

impl Panel {
    const WIDTH: f64 = 380.0;
    const TOP: f64 = 60.0;
    const BOTTOM: f64 = 400.0;
    /// The y-axis range.
    const MESSAGES: [f64; 2] = [0.1, 30.0];

    fn x(&self, at: f64) -> f64 {
        let [min, max] = self.range;
        self.left + (at / min).ln() / (max / min).ln() * Self::WIDTH
    }

    fn y(messages: f64) -> f64 {
        let [min, max] = Self::MESSAGES;
        Self::BOTTOM - (messages / min).ln() / (max / min).ln() * (Self::BOTTOM - Self::TOP)
    }

    /// Draws a vertical grid line for each tick with its label below.
    fn draw_x_axis(&self, svg: &mut String) {
        let (top, bottom) = (Self::TOP, Self::BOTTOM);
        let label_y = bottom + 18.0;
        for tick in self.ticks {
            let x = self.x(*tick);
            let _ = writeln!(
                svg,
                "<path d=\"M{x:.1} {top}V{bottom}\" stroke=\"#ddd\"/>\
                 <text x=\"{x:.1}\" y=\"{label_y}\" text-anchor=\"middle\">{tick}</text>"
            );
        }
    }

    /// Draws the horizontal grid lines, each with its label on the left.
    fn draw_y_axis(&self, svg: &mut String) {
        let (left, right) = (self.left, self.left + Self::WIDTH);
        for messages in [0.1, 0.2, 0.5, 1.0, 2.0, 5.0, 10.0, 20.0] {
            let y = Self::y(messages);
            let (label_x, label_y) = (left - 8.0, y + 4.0);
            let _ = writeln!(
                svg,
                "<path d=\"M{left} {y:.1}H{right}\" stroke=\"#ddd\"/>\
                 <text x=\"{label_x:.1}\" y=\"{label_y:.1}\" text-anchor=\"end\">{messages}</text>"
            );
        }
    }

    /// Writes the name of the x-axis under its middle.
    fn draw_name(&self, svg: &mut String) {
        let (x, y) = (self.left + Self::WIDTH / 2.0, Self::BOTTOM + 44.0);
        let name = self.name;
        let _ = writeln!(
            svg,
            "<text x=\"{x:.1}\" y=\"{y}\" text-anchor=\"middle\">{name}</text>"
        );
    }

    /// Returns the SVG path of a line through the points, at the height that `messages` gives each.
    /// A point without a height is skipped.
    fn path_through(&self, points: &[Point], messages: fn(&Point) -> Option<f64>) -> String {
        let corner = |point: &Point| {
            let (x, y) = (self.x(point.at), Self::y(messages(point)?));
            Some(format!("{x:.1} {y:.1}"))
        };
        let corners: Vec<String> = points.iter().filter_map(corner).collect();
        format!("M{}", corners.join("L"))
    }

    /// Draws a measured point as a dot, with its figures as a tooltip.
    fn draw_dot(&self, point: &Point, svg: &mut String) {
        let (x, y) = (self.x(point.at), Self::y(point.messages));
        let _ = writeln!(
            svg,
            "<circle cx=\"{x:.1}\" cy=\"{y:.1}\" r=\"4\" fill=\"#0b7285\">\
             <title>{:.2} messages per operation, median {} ms, maximum {} ms</title></circle>",
            point.messages, point.median, point.max
        );
    }

    /// Draws the axes, the bound as a dashed line, and the measured points on a solid line.
    fn draw(&self, points: &[Point], svg: &mut String) {
        self.draw_x_axis(svg);
        self.draw_y_axis(svg);
        self.draw_name(svg);

        let bound = self.path_through(points, |point| point.bound);
        let measured = self.path_through(points, |point| Some(point.messages));
        let _ = writeln!(
            svg,
            "<path d=\"{bound}\" fill=\"none\" stroke=\"#999\" stroke-dasharray=\"5 4\"/>\n\
             <path d=\"{measured}\" fill=\"none\" stroke=\"#0b7285\"/>"
        );
        for point in points {
            self.draw_dot(point, svg);
        }
    }
}

/// Draws both plots: messages per operation by latency target and by rate.
fn draw_plots(by_target: &[Point], by_rate: &[Point]) -> String {
    let mut svg = String::from(concat!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 940 460\" font-family=\"sans-serif\" font-size=\"12\">\n",
        "<title>Messages per operation by latency target and rate</title>\n",
        "<rect width=\"940\" height=\"460\" fill=\"white\"/>\n",
        "<text x=\"70\" y=\"28\" font-size=\"15\">hubcast, 25 nodes, 100 ms latency: messages per operation by latency target and rate</text>\n",
        "<circle cx=\"79\" cy=\"44\" r=\"4\" fill=\"#0b7285\"/><text x=\"92\" y=\"48\">messages per operation</text>\n",
        "<path d=\"M260 44H278\" stroke=\"#999\" stroke-dasharray=\"5 4\"/><text x=\"284\" y=\"48\">lower bound for any single-hub protocol</text>\n",
    ));
    let target = Panel {
        left: 70.0,
        name: "latency target (ms), at 100 ops/s",
        range: [225.0, 2800.0],
        ticks: &[250.0, 400.0, 600.0, 1000.0, 1500.0, 2500.0],
    };
    target.draw(by_target, &mut svg);
    let rate = Panel {
        left: 520.0,
        name: "ops/s, at a latency target of 400 ms",
        range: [0.8, 1250.0],
        ticks: &RATES,
    };
    rate.draw(by_rate, &mut svg);
    svg + "</svg>\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bound_for(rate: f64, within: &str) -> Option<f64> {
        let mut options = efficient(&format!("--within-ms {within}"));
        options.load.rate = rate;
        lower_bound(&options)
    }

    #[test]
    fn the_bound_sums_messages_to_and_from_each_leaf() {
        // T is 200 ms. Each second, a leaf gets 46 values from other leaves and has 2 of its own.
        let expected = 24.0 * (1.0 / (0.2 + 1.0 / 46.0) + 1.0 / (0.2 + 0.5)) / 100.0;
        let actual = bound_for(100.0, "400").unwrap();
        assert!(
            (actual - expected).abs() < 1e-9,
            "expected a bound of {expected}, got {actual}"
        );
        assert!(
            (1.42..1.43).contains(&actual),
            "expected a bound between 1.42 and 1.43, got {actual}"
        );
    }

    #[test]
    fn without_batching_each_value_costs_one_message_per_link() {
        // One value every thousand seconds. Out of every 25, a leaf gets 23 from other leaves and
        // originates one.
        let actual = bound_for(0.002, "400").unwrap();
        let expected = 24.0 * 0.5 * 24.0 / 25.0;
        assert!(
            (actual - expected).abs() < 0.01,
            "expected a bound of about {expected}, got {actual}"
        );
    }

    #[test]
    fn there_is_no_bound_if_the_target_leaves_no_time_to_batch() {
        assert_eq!(bound_for(100.0, "200"), None);
        assert_eq!(bound_for(100.0, "150"), None);
        assert!(bound_for(100.0, "201").is_some());
    }

    #[test]
    fn points_are_drawn_inside_the_correct_plot() {
        let point = |at| Point {
            at,
            messages: 1.5,
            bound: Some(1.25),
            median: 250,
            p95: 350,
            max: 400,
        };
        let xs: Vec<f64> = draw_plots(&[point(250.0), point(2500.0)], &[point(1.0), point(1000.0)])
            .split("<circle cx=\"")
            // The first circle is the legend's.
            .skip(2)
            .map(|part| part.split_once('"').unwrap().0.parse().unwrap())
            .collect();
        assert!(
            xs.len() == 4 && xs.is_sorted(),
            "expected four points from left to right, got x = {xs:?}"
        );
        assert!(
            xs[1] < 450.0 && xs[2] > 520.0,
            "expected two points in each plot, got x = {xs:?}"
        );
    }
}
