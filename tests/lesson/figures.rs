//! Says where each figure in the documentation's tables comes from.
//!
//! A cell is found as a reader finds it, by its row and its column. So a figure that is true of
//! another row does not pass.

/// The page that has the tables.
pub const PAGE: &str = "src/docs/measurements.md";
const MESSAGES: &str = "{messages per operation}";

/// A table cell, and the command that measures it.
pub struct Figure {
    /// The start of the row's first cell.
    pub row: String,
    pub column: &'static str,
    pub command: String,
    /// The cell's text. `{label}` stands for the first number after that label in the command's
    /// output, and `{label#3}` for the third.
    template: String,
}

pub fn all_figures() -> Vec<Figure> {
    three_nodes().into_iter().chain(replicated_log()).collect()
}

/// "When the full node pays off".
fn three_nodes() -> Vec<Figure> {
    let kills = "crash --virtual --nemesis kill --nemesis-kind one --time-limit 5 --volatile";
    let cost = "{messages per operation}, {stable latency, maximum} ms";
    let lost = "{FAIL:} values lost";
    let kept = "{PASS:} values lost";
    let rows = [
        ("healthy network", "efficient --virtual", [cost; 3]),
        ("5%", "efficient --loss 0.05 --virtual", [lost, cost, cost]),
        ("partitions", "partition --virtual", [lost, cost, cost]),
        ("a kill", kills, [lost, kept, kept]),
    ];

    let mut figures = Vec::new();
    for (row, args, templates) in rows {
        for (node, template) in ["flood", "star", "full node"].into_iter().zip(templates) {
            let args = select_node(args, node);
            figures.push(Figure::new(row, node, &args, template));
        }
    }

    // Only hubcast has a latency target.
    let row = "`--within-ms 1700`";
    let args = "efficient --virtual --bin hubcast -- --within-ms 1700";
    figures.push(Figure::new(row, "full node", args, cost));
    figures
}

/// "Workloads on the replicated log".
fn replicated_log() -> Vec<Figure> {
    let rows = [
        ("kafka", 2, 50, "send"),
        ("kafka", 5, 50, "send"),
        ("kafka", 25, 100, "send"),
        ("lin-kv", 5, 50, "write"),
        ("txn-list-append", 5, 50, "txn"),
    ];

    let mut figures = Vec::new();
    for (workload, nodes, latency, operation) in rows {
        let row = format!("`{workload}`, {nodes} nodes, {latency} ms: `{operation}`");
        let args = format!(
            "workload {workload} --virtual --node-count {nodes} --latency {latency} \
             --concurrency 100 --verbose"
        );
        for (column, template) in [
            ("messages per operation", MESSAGES),
            ("median reply time", &format!("{{{operation}s#4}} ms")),
            ("maximum reply time", &format!("{{{operation}s#5}} ms")),
        ] {
            figures.push(Figure::new(&row, column, &args, template));
        }
    }
    figures
}

/// Adds `--bin`, unless the command runs that node anyway. `crash` always needs it.
fn select_node(args: &str, node: &str) -> String {
    match (node, args.starts_with("crash")) {
        ("star", false) => args.to_owned(),
        ("full node", _) => format!("{args} --bin hubcast"),
        _ => format!("{args} --bin {node}"),
    }
}

impl Figure {
    fn new(row: &str, column: &'static str, args: &str, template: &str) -> Figure {
        Figure {
            row: row.to_owned(),
            column,
            command: format!("./run.sh {args}"),
            template: template.to_owned(),
        }
    }

    /// Makes the cell agree with its command's output. Returns the difference, if there was one.
    pub fn correct(&self, lines: &mut [String], printed: &str) -> Option<String> {
        let Figure { row, column, .. } = self;
        let Some((line, position)) = self.find_cell(lines) else {
            return Some(format!("{PAGE} has no cell for '{row}' and '{column}'"));
        };
        let Some(expected) = fill_in(&self.template, printed) else {
            return Some(format!("{} does not print {}", self.command, self.template));
        };

        let mut cells = split_row(&lines[line]);
        let shown = cells[position];
        if shown == expected {
            return None;
        }

        let difference = format!("{PAGE}:{}: '{column}' is {expected}, not {shown}", line + 1);
        cells[position] = &expected;
        lines[line] = format!("| {} |", cells.join(" | "));
        Some(difference)
    }

    /// Returns the index of the cell's line, and its position in that row.
    fn find_cell(&self, lines: &[String]) -> Option<(usize, usize)> {
        let line = lines.iter().position(|line| {
            line.starts_with('|') && split_row(line)[0].trim_matches('*').starts_with(&self.row)
        })?;

        let header = lines[..line]
            .iter()
            .rev()
            .take_while(|line| line.starts_with('|'))
            .last()?;
        let position = split_row(header)
            .iter()
            .position(|name| *name == self.column)?;
        Some((line, position))
    }
}

pub fn split_row(line: &str) -> Vec<&str> {
    line.trim_matches('|').split('|').map(str::trim).collect()
}

fn fill_in(template: &str, printed: &str) -> Option<String> {
    let mut parts = template.split('{');
    let mut text = parts.next()?.to_owned();
    for part in parts {
        let (placeholder, rest) = part.split_once('}')?;
        text += find_number(placeholder, printed)?;
        text += rest;
    }
    Some(text)
}

fn find_number<'a>(placeholder: &str, printed: &'a str) -> Option<&'a str> {
    let (label, ordinal) = placeholder.split_once('#').unwrap_or((placeholder, "1"));
    let ordinal: usize = ordinal.parse().ok()?;

    let (_, rest) = printed.lines().find_map(|line| line.split_once(label))?;
    // The testbed says "no values lost".
    rest.split_whitespace()
        .map(|word| if word == "no" { "0" } else { word })
        .filter(|word| word.parse::<f64>().is_ok())
        .nth(ordinal - 1)
}

#[test]
fn a_figure_from_another_row_or_column_does_not_pass() {
    let figure = Figure::new("star", "median", "", "{latency#2} ms");
    let check = |rows: [&str; 3]| figure.correct(&mut rows.map(String::from), "latency 9 ms 3 ms");
    let header = "| node | median | maximum |";
    let star = "| star | 3 ms | 9 ms |";
    let hubcast = "| hubcast | 2 ms | 8 ms |";

    assert_eq!(check([header, star, hubcast]), None);
    assert_eq!(
        check([
            header,
            "| hubcast | 3 ms | 9 ms |",
            "| star | 2 ms | 8 ms |"
        ])
        .unwrap(),
        "src/docs/measurements.md:3: 'median' is 3 ms, not 2 ms"
    );
    assert!(check(["| node | maximum | median |", star, hubcast]).is_some());
    assert!(check([header, hubcast, ""]).is_some());
}
