//! Reports what the nodes have [said on stderr](crate::sim::nodes::diagnosis).

use std::iter::zip;

use crate::explain::ExplainedRun;
use crate::sim::nodes::diagnosis::Diagnosis;

impl ExplainedRun {
    /// Each node's name and diagnosis, starting with the node that the first cause is about.
    fn diagnoses(&self) -> impl Iterator<Item = (String, &Diagnosis)> {
        let mut all = Vec::from_iter(zip(self.options.node_ids(), &self.counts.diagnoses));
        let first = self.causes.first().and_then(|cause| cause.node);
        let first = first.filter(|node| *node < all.len());
        all.rotate_left(first.unwrap_or_default());
        all.into_iter()
    }

    /// Reports the first data race that Go's race detector found.
    pub fn describe_race(&self) -> Option<String> {
        self.diagnoses().find_map(|(name, diagnosis)| {
            let race = diagnosis.race()?;
            Some(format!("{name} reported a data race: {race}"))
        })
    }

    /// Quotes an error that a node logged over and over.
    pub fn describe_repeated_error(&self) -> Option<String> {
        self.diagnoses().find_map(|(name, diagnosis)| {
            let (count, line) = diagnosis.repeated_error()?;
            Some(format!("{name} logged {count} errors like this: {line}"))
        })
    }

    /// Lists where one node's goroutines are stuck, one place per line.
    pub fn describe_stuck_goroutines(&self) -> Option<String> {
        self.diagnoses().find_map(|(name, diagnosis)| {
            let lines = diagnosis
                .stuck_goroutines(self.options.nodes.count)
                .join("\n  ");
            (!lines.is_empty()).then(|| format!("At the end of the run, in {name}:\n  {lines}"))
        })
    }
}
