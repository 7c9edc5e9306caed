//! Assembles the playground as a single file from its markup, style, scripts and data.

use hubcast::time::Instant;

use super::{Source, explain_why};
use crate::commands::stories::items;
use crate::explain::causes;
use crate::explain::causes::diagram::Sentence;
use crate::recording::reader::Files;
use crate::report::page::{escape_for_script, list, script, string};
use crate::report::style::{STYLESHEET, header};
use crate::sim::nodes::program::{Kind, Program};
use crate::sim::story::{Action, Story};
use crate::support::args::caller;
use crate::support::html::escape_html;
use crate::support::terminal::strip_controls;

const TEMPLATE: &str = include_str!("page.html");
const STYLE: &str = include_str!("page.css");

/// The scripts share one scope. Each starts with a one-line description.
const SCRIPT: &str = script!(
    "basics" "recording" "wording" "clients" "protocol" "actions" "layout" "graph" "table"
    "timeline" "outcome" "events" "playback" "live" "why" "controls" "start"
);

/// The header button that hides everything but the headline, graph and timeline.
const PRESENT: &str =
    r#"<button id="present" title="Show only the cluster, for a talk (T)">Present</button>"#;

/// The maximum size of the recording embedded in a saved page, in bytes.
const MAX_SAVED: u64 = 4_000_000;

/// Returns a page that shows a story's recording without a server. `program` ran the story (`None`
/// for hubcast), and `note` is shown when the page opens.
pub fn saved_page(
    parsed: &Story,
    program: Option<&Program>,
    source: Source<'_>,
    note: &str,
    files: &Files,
    sentences: &[Sentence],
) -> String {
    let run = files.parse();
    let ((items, omitted), explain_item) = (items(parsed, &run), causes::explain_each(&run));
    let explanations = items
        .iter()
        .filter_map(|item| {
            let why = explain_why(&explain_item(Some(item)).ok()?);
            Some(format!("{}:{}", string(item), string(&why)))
        })
        .collect::<Vec<_>>()
        .join(",");
    let mut note = note.to_owned();
    if files.messages.size() > MAX_SAVED {
        note += " The story is too long to show in full; this is its beginning.";
    }
    if omitted > 0 {
        note += &format!(" Only {} of its items are explained here.", items.len());
    }
    let run = run_as_json(files, sentences, MAX_SAVED);
    let note = string(note.trim_start());
    let fields = format!(r#""isLive":false,"note":{note},"whys":{{{explanations}}},"run":{run}"#);
    fill(parsed, program, source, &fields)
}

/// Returns the page for a story. `fields` are the remaining members of `PageData` in `basics.js`,
/// as JSON.
pub fn fill(story: &Story, program: Option<&Program>, source: Source<'_>, fields: &str) -> String {
    let kind = match program.map_or(Kind::Hubcast, |program| program.kind) {
        Kind::Hubcast => "hubcast",
        Kind::Star => "star",
        Kind::Flood | Kind::External => "other",
    };
    let (story, commands) = (story_as_json(story), commands_as_json(source, program));
    let data = format!(r#"{{"story":{story},"program":"{kind}","commands":{commands},{fields}}}"#);
    let node = node_name(program);

    // The data goes in last, so that nothing in it is mistaken for a placeholder.
    TEMPLATE
        .replace("<!--STYLE-->", &[STYLESHEET, STYLE].concat())
        .replace("<!--NODE-->", &escape_html(&node))
        .replace(
            "<!--HEADER-->",
            &header(&node, "in the playground", PRESENT),
        )
        .replace("<!--SCRIPT-->", SCRIPT)
        .replace("<!--DATA-->", &escape_for_script(&data))
}

/// The file name of the node under test.
fn node_name(program: Option<&Program>) -> String {
    program
        .and_then(|program| program.file_name())
        .map_or("hubcast".into(), |name| name.to_string_lossy().into_owned())
}

/// Returns the commands that the page suggests: `Commands` in `basics.js`.
fn commands_as_json(source: Source<'_>, program: Option<&Program>) -> String {
    let caller = caller::adapt_text("./run.sh");
    format!(
        r#"{{"caller":{},"trace":{},"play":{},"needsDownload":{}}}"#,
        string(&caller),
        string(&format!("{caller} {}", source.trace_command(program))),
        string(&format!("{caller} {}", source.play_command(program))),
        source.needs_download(),
    )
}

/// Returns a run as JSON for the page, with the first `max` bytes of its recording.
pub fn run_as_json(files: &Files, sentences: &[Sentence], max: u64) -> String {
    let lines = strip_controls(&files.events_as_json(max));
    let sentences = list(sentences.iter().map(sentence_as_json));
    format!(r#"{{"lines":{lines},"sentences":{sentences}}}"#)
}

/// Returns a line of the transcript as JSON. `message` is a zero-based index into the messages
/// between nodes.
fn sentence_as_json(sentence: &Sentence) -> String {
    let (at, mark) = (sentence.at.as_micros(), sentence.mark());
    let message = sentence.message.map_or("null".into(), |n| n.to_string());
    let words = string(&sentence.words);
    format!(r#"{{"at":{at},"mark":"{mark}","message":{message},"words":{words}}}"#)
}

/// Returns what the page needs to know about a story: `Story` in `basics.js`.
pub fn story_as_json(story: &Story) -> String {
    let (mut steps, mut captions) = (Vec::new(), Vec::new());
    let mut highest = story.values().fold(10, i64::max);
    for (at, action) in &story.actions {
        let at = (*at - Instant::ZERO).as_millis();
        let (kind, link) = match action {
            Action::Lose(..) => ("lose", String::new()),
            Action::LoseEither(a, b) => ("lose", format!(r#","link":[{a},{b}]"#)),
            Action::Kill(_) => ("kill", String::new()),
            Action::Isolate(_) | Action::Cut(..) | Action::CutLink(..) => ("cut", String::new()),
            Action::End => ("end", String::new()),
            _ => ("other", String::new()),
        };
        steps.push(format!(r#"{{"at":{at},"kind":"{kind}"{link}}}"#));
        match action {
            Action::Say(text) => captions.push(format!("[{at},{}]", string(text))),
            Action::Txn(_, parts) => {
                let written = parts.iter().filter_map(|(_, value)| *value);
                highest = written.fold(highest, i64::max);
            }
            _ => {}
        }
    }
    format!(
        r#"{{"text":{},"about":{},"nodes":{},"workload":"{}","latency":{},"nextValue":{},"steps":{},"captions":{}}}"#,
        string(&story.text),
        string(&opening_comment(&story.text)),
        story.nodes,
        story.workload.name(),
        story.latency.as_millis(),
        highest.saturating_add(1),
        list(steps),
        list(captions),
    )
}

/// The first block of comment lines in a story's settings, as one paragraph.
fn opening_comment(text: &str) -> String {
    let lines: Vec<&str> = text
        .lines()
        .map(str::trim)
        .take_while(|line| !line.starts_with(|first: char| first.is_ascii_digit()))
        .skip_while(|line| !line.starts_with('#'))
        .map_while(|line| Some(line.strip_prefix('#')?.trim()))
        .collect();
    lines.join(" ")
}
