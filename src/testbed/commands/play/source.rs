//! Where a page's story comes from, and so which commands run it again.

use hubcast::workload_name::Name;

use crate::commands::bin_option;
use crate::nodes::tested::TestedNode;
use crate::support::args::caller;

/// The file that the Download button writes (`controls.js`).
const DOWNLOAD: &str = "my.story";

/// The origin of the story on a page.
#[derive(Clone, Copy, Debug)]
pub enum Source<'a> {
    /// The user's actions in the playground. They are in no file until the user downloads them.
    Playground,
    /// A file, as the user typed its path.
    File(&'a str),
    /// The story that `trace` has for this workload, or its default story.
    BuiltIn(Option<Name>),
}

impl Source<'_> {
    /// The command that replays the story with `node`, quoted for a shell and without the testbed's
    /// name.
    pub fn trace_command(self, node: &TestedNode) -> String {
        let story = match self {
            Source::BuiltIn(None) => String::new(),
            Source::BuiltIn(Some(workload)) => format!(" -w {}", workload.name()),
            Source::Playground | Source::File(_) => format!(" {}", self.quoted_file()),
        };
        format!("trace{story}{}", bin_option(node))
    }

    /// The command that continues the story in the playground, in the same form.
    pub fn play_command(self, node: &TestedNode) -> String {
        format!("play --story {}{}", self.quoted_file(), bin_option(node))
    }

    /// Whether the user must download the story before [`Source::play_command`] works.
    pub fn needs_download(self) -> bool {
        !matches!(self, Source::File(_))
    }

    fn quoted_file(self) -> String {
        match self {
            Source::File(path) => caller::quote(path),
            Source::Playground | Source::BuiltIn(_) => DOWNLOAD.into(),
        }
    }
}
