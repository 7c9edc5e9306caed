//! Evidence from the nodes' logs that needs more than a [`Diagnosis`].

use std::cmp::Reverse;
use std::path::PathBuf;

use super::ExplainedRun;
use crate::nodes::diagnosis::{Diagnosis, Excerpt, is_fatal};
use crate::nodes::log_path;
use crate::recording::reader::{Party, Recorded};
use crate::support::words::abridge;

/// How many bytes of all logs together are searched for lines to quote.
const MAX_SEARCHED: u64 = 32 << 20;

/// A node's log.
#[derive(Clone, Debug)]
pub struct Log {
    pub node: String,
    pub path: PathBuf,
    pub excerpt: Excerpt,
}

impl ExplainedRun {
    /// Each node's name and diagnosis, starting with the node that the first cause is about.
    pub fn diagnoses(&self) -> impl Iterator<Item = (String, &Diagnosis)> {
        let names = self.options.node_ids().into_iter();
        let mut all = Vec::from_iter(names.zip(&self.counts.diagnoses));
        let first = self.causes.first().and_then(|cause| cause.node);
        let first = first.filter(|node| *node < all.len());
        all.rotate_left(first.unwrap_or_default());
        all.into_iter()
    }

    /// The log most likely to show trouble. Ties go by the order of the
    /// [diagnoses](Self::diagnoses).
    pub fn find_troubled_log(&self) -> Option<&Log> {
        let dir = self.log_dir.as_ref()?;
        let budget = MAX_SEARCHED / self.options.nodes.count as u64;
        let read = |(node, diagnosis): (String, &Diagnosis)| {
            let path = log_path(dir, &node);
            let excerpt = Excerpt::read(&path, diagnosis, budget);
            Log {
                node,
                path,
                excerpt,
            }
        };

        let find = || {
            self.diagnoses()
                .map(read)
                .filter(|log| log.excerpt.variety() > 0)
                .min_by_key(|Log { excerpt, .. }| {
                    Reverse((
                        excerpt.has_crash(),
                        excerpt.has_complaint(),
                        excerpt.variety(),
                    ))
                })
        };
        self.log.get_or_init(find).as_ref()
    }

    pub(super) fn find_messages_before_crashes(&mut self, run: &Recorded<'_>) {
        let nodes = run.nodes.iter().zip(&self.counts.diagnoses).enumerate();
        let quotes = nodes.filter_map(|(node, (name, diagnosis))| {
            let quote = quote_message_before_crash(run, node, diagnosis)?;
            Some((name.clone(), quote))
        });
        self.messages_before_crashes = quotes.collect();
    }
}

/// Quotes the last message that a node got before it lost a thread or a task to an uncaught error.
fn quote_message_before_crash(
    run: &Recorded<'_>,
    node: usize,
    diagnosis: &Diagnosis,
) -> Option<String> {
    let crash = diagnosis.exception().filter(|it| it.is_crash())?;
    // Runtimes put a thread's name before the error, and Rust puts the reason on its own line.
    let is_error = |line: &str| {
        let is_panic = is_fatal(line) && line.contains(" panicked at ");
        is_panic || line.ends_with(crash.text())
    };
    let logged = run.read_log(node).iter().find(|it| is_error(&it.text))?.at;

    let received = run.list_arrivals(Party::Node(node));
    let (_, last) = received.iter().rfind(|(at, _)| at.time <= logged)?;
    let body = abridge(last.body.load());
    Some(format!("{body} from {}", run.name(last.src)))
}
