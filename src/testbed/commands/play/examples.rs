//! The stories in the playground's menu.

use hubcast::workload_name::Name;

use crate::explain::transcript::star;
use crate::nodes::program::Kind;
use crate::nodes::tested::TestedNode;
use crate::report::page::{list, strings};

/// Pairs a title with the contents of a story file, given by its path from the repository root. The
/// playground shows a story's opening comment, so a file without one needs an `about`.
macro_rules! example {
    ($title:literal, $path:literal $(, $about:literal)?) => {
        ($title, concat!($("# ", $about, "\n",)? include_str!(concat!("../../../../", $path))))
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

/// Shown for the star, before the lesson's stories.
const FOR_STAR: &[(&str, &str)] = &[
    example!("A tour of the star", "src/lesson/stories/tour.story"),
    ("The star at work", star::STORY),
];

/// The lesson's stories, which suit any broadcast node.
const FOR_BROADCAST: &[(&str, &str)] = &[
    example!(
        "One value",
        "src/lesson/stories/one.story",
        "One value on its way to all nodes."
    ),
    example!(
        "A batch",
        "src/lesson/stories/bus.story",
        "Three values in quick succession. Does your node send them together?"
    ),
    example!(
        "A lost message",
        "src/lesson/stories/lost.story",
        "The first message from n1 to n0 is dropped. Does your node retry?"
    ),
    example!(
        "A partition",
        "src/lesson/stories/away.story",
        "n2 is cut off for five seconds, and misses four values. Does it catch up?"
    ),
    example!(
        "The hub dies",
        "src/lesson/stories/hub-dies.story",
        "n0 is dead from the start. Does the value find a way around it?"
    ),
];

/// Stories for any counter, whether it gossips or uses a service.
const FOR_COUNTER: &[(&str, &str)] = &[
    (
        "One increment",
        "# One increment, which every node should come to see.\nnodes 3\n0 add n1 1\n",
    ),
    (
        "A race",
        "# Two nodes add at the same moment. Do both increments count?\nnodes 3\n0 add n1 1\n0 add n2 2\n",
    ),
    (
        "A partition",
        "# n2 is cut off from the other nodes while both sides add.\nnodes 3\n\
         0 cut n2\n0 add n1 1\n500 add n2 2\n3000 heal\n",
    ),
];

/// Stories for any log.
const FOR_LOG: &[(&str, &str)] = &[
    (
        "One message",
        "# One message, which every node should come to see.\nnodes 3\n0 send n1 11\n",
    ),
    (
        "A race",
        "# Two nodes append at the same moment. Do the messages get different offsets?\nnodes 3\n\
         0 send n1 11\n0 send n2 12\n",
    ),
    (
        "A partition",
        "# n2 is cut off from the other nodes while both sides append.\nnodes 3\n\
         0 cut n2\n0 send n1 11\n500 send n2 12\n3000 heal\n",
    ),
];

/// Returns the example stories for this node and workload, as a JSON array of titles and stories.
pub fn as_json(node: &TestedNode, workload: Name) -> String {
    let (setting, examples) = match (node.kind(), workload) {
        (Kind::Hubcast, _) => ("", FOR_HUBCAST),
        (Kind::Star, Name::Broadcast) => ("", &[FOR_STAR, FOR_BROADCAST].concat()[..]),
        (_, Name::Broadcast) => ("", FOR_BROADCAST),
        (_, Name::GCounter) => ("", FOR_COUNTER),
        // Without this setting, a story that only increments is treated as `g-counter`.
        (_, Name::PnCounter) => ("workload pn-counter\n", FOR_COUNTER),
        (_, Name::Kafka) => ("", FOR_LOG),
        (_, Name::Echo | Name::UniqueIds | Name::GSet) => ("", &[][..]),
        (_, Name::Txn | Name::LinKv | Name::TxnListAppend) => ("", &[][..]),
    };
    let pair = |&(title, text): &(&str, &str)| strings(&[title.into(), format!("{setting}{text}")]);
    list(examples.iter().map(pair))
}
