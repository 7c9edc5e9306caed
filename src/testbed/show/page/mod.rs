//! The report page, on which a run can be watched.
//!
//! After each run, [`fn@write`] writes `report.html` beside `results.json`. The file has a replay, a
//! space-time diagram, metrics and charts, and needs no network. The key T shows only the sentence,
//! the tree and the diagram on one screen, for a talk.
//!
//! The page consists of a template (`page.html`), a stylesheet (`page.css`), a program (`script/`),
//! the results of the run, and its [`lines`]. These are the recording and the log events as they are,
//! in a [shorter form](pack). The program reads them (`recording.js`), and derives everything else
//! from them, in their order: for example links, batches and the backlog. If the run is long, the page
//! has its beginning, and says so.
//!
//! **Traces.** The page shows what happened to an item, for any node. The reader picks the item in a
//! chart or below the problems, and a failed run opens with the trace of its first cause. The
//! [`explanations`] come from [`causes`](crate::causes), and so do the items in the messages of
//! other programs.
//!
//! **Other programs.** Their messages have their own types, and move on the links that the nodes use.
//! A node fills with the result of its reads.

mod data;

pub use data::string;
mod explanations;
mod lines;
mod pack;

use std::fs;
use std::io;
use std::path::Path;

use crate::recording::MESSAGES;
use crate::recording::event::Event;
use crate::recording::stream::Stream;
use crate::run::options::Options;
use crate::run::result::{Counts, KindCounts, RunResult};
use crate::style;
use crate::style::in_html;
use crate::workloads::{Verdict, plural};
use data::{Member, data};
use hubcast::json::Json;

/// The page without its stylesheet, its program and its data.
const TEMPLATE: &str = include_str!("page.html");

const STYLE: &str = include_str!("page.css");

/// Joins files of `script/`.
macro_rules! script {
    ($($name:literal)*) => {
        concat!($(include_str!(concat!("script/", $name, ".js")), "\n"),*)
    };
}

/// The program of the page. Its files share one scope, and each uses those before it while the page is
/// loaded.
const SCRIPT: &str = script!(
    // The run.
    "basics" "unpack" "recording" "run" "links" "history" "notes"
    // Pictures.
    "drawing" "tree" "diagram" "descriptions" "legend" "charts" "latency_chart" "message_charts"
    // The reader's picks.
    "details" "message_details" "request_details" "node_details" "picking"
    // Time, texts and controls.
    "story" "playback" "texts" "disorders" "results" "legends" "controls" "appearance" "start"
);

/// Writes `report.html` into the run's folder, which has its `messages.jsonl` already.
///
/// # Errors
///
/// An error of the file system.
pub fn write(result: &RunResult, folder: &Path) -> io::Result<()> {
    let traces = explanations::members(result, folder);
    fs::write(folder.join("report.html"), page(result, folder, traces)?)
}

/// Writes `report.html` for a run that a `failure` has ended. The page has all events before it.
///
/// # Errors
///
/// An error of the file system.
pub fn write_failure(options: &Options, failure: &str, folder: &Path) -> io::Result<()> {
    let mut counts = empty_counts(options);
    counts.problems.add(failure.to_owned());
    let nodes = options.node_ids();
    // The counts of the run are lost, so the recording is counted.
    Stream::open(&folder.join(MESSAGES))?.for_each(|entry| {
        let Event::Send { message, .. } = entry.event else {
            return Ok(());
        };
        let is_client = |end| {
            let name = message.get(end).and_then(Json::as_str);
            name.is_some_and(|name| name.starts_with('c') && !nodes.iter().any(|node| node == name))
        };
        let kind = message.get("body").and_then(|body| body.get("type"));
        let kind = kind.and_then(Json::as_str).unwrap_or_default();
        let is_operation = is_client("src") && !["init", "topology"].contains(&kind);
        counts.ops += u64::from(is_operation);
        counts.server.total += u64::from(!is_client("src") && !is_client("dest"));
        Ok(())
    })?;
    let result = RunResult::new(options, counts, Verdict::default());
    // The page opens where the run ended.
    let ended = vec![("has_failed", "true".into())];
    fs::write(folder.join("report.html"), page(&result, folder, ended)?)
}

/// Counts of a run without operations, for all kinds of requests of its load.
fn empty_counts(options: &Options) -> Counts {
    let kind = |&name: &&'static str| KindCounts {
        name,
        ..KindCounts::default()
    };
    Counts {
        kinds: options.create_load().kinds().iter().map(kind).collect(),
        ..Counts::default()
    }
}

/// The page of a run. `others` are the members of its data that only some pages have.
fn page(result: &RunResult, folder: &Path, others: Vec<Member>) -> io::Result<String> {
    let options = &result.options;
    let title = format!(
        "{}, {}, seed {}",
        options.title(),
        plural(options.nodes, "node"),
        options.seed
    );
    let data = data(result, folder, others)?;
    let program = data::program(options);
    Ok(fill(&program, &title, &result.text(), &data))
}

/// Fills the gaps of the template. `data` is JSON.
fn fill(program: &str, title: &str, text: &str, data: &str) -> String {
    let header = style::header(program, "", r#"<span class="badge" id="badge"></span>"#);
    let (program, title) = (in_html(program), in_html(title));
    let (text, data) = (in_html(text), in_script(data));
    // They have the order of the template, so that a filling is not searched for the next mark.
    let gaps = [
        ("<!--PROGRAM-->", program.as_str()),
        ("<!--TITLE-->", &title),
        ("<!--STYLE-->", &[style::STYLESHEET, STYLE].concat()),
        ("<!--HEADER-->", &header),
        ("<!--TEXT-->", &text),
        ("<!--DATA-->", &data),
        ("<!--SCRIPT-->", SCRIPT),
    ];
    let (mut page, mut rest) = (String::new(), TEMPLATE);
    for (mark, filling) in gaps {
        let Some((before, after)) = rest.split_once(mark) else {
            unreachable!("page.html has each mark once, in this order; a test fills it");
        };
        page += before;
        page += filling;
        rest = after;
    }
    page + rest
}

/// Returns JSON that is safe inside a script element. In JSON, a `<` occurs only in strings, where it
/// can be an escape. Without it, there is no `</script>` and no `<!--`.
fn in_script(json: &str) -> String {
    json.replace('<', "\\u003c")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::options::Job;
    use crate::tests::in_scratch_folder;

    /// The page of a run with this recording.
    fn page_of(recording: &str, bin: Option<&str>) -> String {
        let options = Options {
            nodes: 3,
            virtual_time: true,
            bin: bin.map(crate::nodes::program::Program::resolve),
            ..Options::new(Job::Partition)
        };
        let result = RunResult::new(&options, Counts::default(), Verdict::default());
        in_scratch_folder(|folder| {
            fs::create_dir_all(folder).expect("a folder");
            fs::write(folder.join("messages.jsonl"), recording).expect("a recording");
            page(&result, folder, Vec::new()).expect("a page")
        })
    }

    #[test]
    fn text_of_a_message_cannot_end_the_script_element_of_the_data() {
        let text =
            "</script><script>alert(1)</script><!-- \u{2028} \u{FEFF} \u{1F600} \\ud800 \\u0000";
        let line =
            r#"{"t":601,"event":"send","id":7,"message":{"src":"n2","dest":"n0","body":{"x":""#;
        let recording = format!("{line}{text}\"}}}}}}\n");
        let page = page_of(&recording, None);
        let begin = r#"<script type="application/json" id="data">"#;
        let (_, rest) = page.split_once(begin).expect("the data");
        let (data, rest) = rest.split_once("</script>").expect("its end");
        assert!(rest.contains("JSON.parse"), "the page's program comes next");
        assert!(!data.contains('<'));
        let data = Json::parse(data.as_bytes()).expect("JSON");
        let lines = data.get("lines").and_then(Json::as_str).expect("lines");
        assert_eq!(pack::unpack(lines), recording);
    }

    #[test]
    fn another_program_has_its_name_on_the_page() {
        let page = page_of("", Some("solutions/my.py"));
        assert!(page.contains("<title>my.py: partition"), "{page}");
        assert!(page.contains("<h1>my.py <small"));
    }

    #[test]
    fn no_filling_can_break_the_template() {
        let page = fill(
            "my.py",
            "a <b> & \"c\" <!--DATA-->",
            "<pre>",
            r#"{"x":"</script>"}"#,
        );
        assert!(page.contains("a &lt;b&gt; &amp; &quot;c&quot; &lt;!--DATA--&gt;"));
        assert!(page.contains("&lt;pre&gt;"));
        assert!(page.contains(r#"{"x":"\u003c/script>"}"#));
        assert!(!page.contains("<!--"), "no mark is left");
        assert_eq!(
            page.matches("<script").count(),
            page.matches("</script>").count()
        );
    }

    #[test]
    fn the_page_loads_no_other_file() {
        let page = fill("my.py", "a run", "PASS", "{}");
        for part in ["http:", "https:", "src=", "@import", "url(", "fetch("] {
            assert!(!page.contains(part), "{part}");
        }
    }
}
