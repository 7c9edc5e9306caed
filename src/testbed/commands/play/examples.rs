//! The stories in the playground's menu.

use hubcast::workload::Name;

use crate::nodes::program::{Kind, Program};
use crate::show::page::string;

/// Pairs a title with the text of a story file, whose path is relative to the repository's root.
macro_rules! example {
    ($title:literal, $path:literal) => {
        ($title, include_str!(concat!("../../../../", $path)))
    };
}

/// Stories that show hubcast's own protocol at work.
const FOR_HUBCAST: &[(&str, &str)] = &[
    example!("One value", "tests/stories/one-value.story"),
    example!("A batch", "tests/stories/batch.story"),
    example!("A lost message", "tests/stories/hole.story"),
    example!("A partition", "tests/stories/partition.story"),
    example!("The hub dies", "tests/stories/hub-away.story"),
    example!("The leader dies", "tests/stories/leader-dies.story"),
];

/// The lesson's stories, which suit any broadcast node.
const FOR_ANY_NODE: &[(&str, &str)] = &[
    example!("One value", "src/lesson/stories/one.story"),
    example!("A batch", "src/lesson/stories/bus.story"),
    example!("A lost message", "src/lesson/stories/lost.story"),
    example!("A partition", "src/lesson/stories/away.story"),
    example!("The hub dies", "src/lesson/stories/hub-dies.story"),
];

/// Returns the stories that suit a program for this workload, as a JSON array of titles and texts.
pub fn as_json(program: Option<&Program>, workload: Name) -> String {
    let examples = match (program.map(|program| program.kind), workload) {
        (None | Some(Kind::Hubcast), _) => FOR_HUBCAST,
        (_, Name::Broadcast) => FOR_ANY_NODE,
        _ => &[],
    };
    let pairs: Vec<String> = examples
        .iter()
        .map(|(title, text)| format!("[{},{}]", string(title), string(text)))
        .collect();
    format!("[{}]", pairs.join(","))
}
