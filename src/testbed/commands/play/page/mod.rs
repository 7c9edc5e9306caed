//! Assembles the playground as a single file from its markup, style, scripts and data.

use super::answer_why;
use super::memory::MemoryRun;
use crate::causes;
use crate::causes::diagram::Sentence;
use crate::commands::stories::items;
use crate::recording::reader::Files;
use crate::show::page::string;
use crate::story::Story;

const TEMPLATE: &str = include_str!("page.html");
const STYLE: &str = include_str!("page.css");

/// The scripts share one scope. Each begins with a line that says what its job is.
const SCRIPTS: &[&str] = &[
    include_str!("script/basics.js"),
    include_str!("script/recording.js"),
    include_str!("script/wording.js"),
    include_str!("script/clients.js"),
    include_str!("script/actions.js"),
    include_str!("script/graph.js"),
    include_str!("script/table.js"),
    include_str!("script/timeline.js"),
    include_str!("script/events.js"),
    include_str!("script/playback.js"),
    include_str!("script/live.js"),
    include_str!("script/why.js"),
    include_str!("script/controls.js"),
    include_str!("script/start.js"),
];

/// The maximum length of a recording on a page of its own. Unit: bytes.
const MAX_SAVED: u64 = 4_000_000;

/// The page of a story that has been run, with its recording: it needs no server. `command` runs the story
/// again, and `note` is what the page says first.
pub fn saved_page(
    parsed: &Story,
    command: &str,
    note: &str,
    files: Files,
    sentences: Vec<Sentence>,
) -> String {
    let run = files.parse();
    let ((items, more), tell) = (items(parsed, &run), causes::tell_each(&run));
    let whys = items.iter().filter_map(|item| {
        let explanation = tell(Some(item)).ok()?;
        Some(format!(
            "{}:{}",
            string(item),
            string(&answer_why(&explanation))
        ))
    });
    let whys = whys.collect::<Vec<_>>().join(",");
    let mut note = note.to_owned();
    if files.messages.size() > MAX_SAVED {
        note += "The story is too long to show in full; this is its beginning.";
    }
    if more > 0 {
        note += &format!(" Only {} of its items are explained here.", items.len());
    }
    drop(tell);
    let run = MemoryRun { files, sentences }.json(MAX_SAVED);
    let (note, story, command) = (string(&note), string(&parsed.text), string(command));
    fill(&format!(
        "{{\"isLive\":false,\"story\":{story},\"command\":{command},\"note\":{note},\"whys\":{{{whys}}},\
         \"run\":{run}}}"
    ))
}

/// The page with its data, which is JSON. In JSON, a `<` occurs only in strings, where it can be an escape.
pub fn fill(data: &str) -> String {
    TEMPLATE
        .replace("<!--STYLE-->", STYLE)
        .replace("<!--SCRIPT-->", &SCRIPTS.concat())
        .replace("/*DATA*/", &data.replace('<', "\\u003c"))
}
