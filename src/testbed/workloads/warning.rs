//! Warnings, and what identifies them.
//!
//! Several parts of a screen can tell of the same thing, in different words. They compare its
//! [`Topic`] to say it only once.

use super::{CheckId, ProblemGroup};
use crate::support::failure::Failure;

/// What a sentence tells of.
#[derive(Clone, Debug, PartialEq)]
pub enum Topic {
    /// The problems that this check has found.
    Check(CheckId),
    /// Why nodes were no longer read. The number counts those reasons.
    IgnoredNodes(usize),
    /// The first reply to this type of request that the real Maelstrom has rejected.
    Rejection(&'static str),
    /// The run's cause with this index.
    Cause(usize),
    /// Operations that failed, where all should succeed.
    Availability,
    /// A load or faults that tested less than they seem to.
    Coverage,
    /// A failure of the testbed's that has left the verdict standing.
    Failure(Failure),
}

/// Something that is wrong with a run, but need not fail it.
#[derive(Clone, Debug, PartialEq)]
pub struct Warning {
    /// `None` if nothing else can tell of the same thing.
    pub topic: Option<Topic>,
    /// One sentence.
    pub text: String,
}

impl Warning {
    pub fn new(topic: Topic, text: String) -> Warning {
        let topic = Some(topic);
        Warning { topic, text }
    }

    /// Whether both tell of the same thing.
    pub fn is_like(&self, other: &Warning) -> bool {
        self.topic.is_some() && self.topic == other.topic
    }

    /// The same warning, after a `label` and a colon.
    pub fn with_label(self, label: &str) -> Warning {
        let text = format!("{label}: {}", self.text);
        Warning { text, ..self }
    }
}

impl From<String> for Warning {
    fn from(text: String) -> Warning {
        Warning { topic: None, text }
    }
}

impl From<&ProblemGroup> for Warning {
    fn from(group: &ProblemGroup) -> Warning {
        Warning::new(Topic::Check(group.check), group.summary())
    }
}

/// The sentences of these warnings.
pub fn list_texts(warnings: impl IntoIterator<Item = Warning>) -> Vec<String> {
    warnings.into_iter().map(|it| it.text).collect()
}
