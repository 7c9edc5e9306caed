//! Witnesses for `echo`. An item is a request's number, starting at 1.

use std::collections::BTreeMap;

use super::{Items, Witness, find_numbered, outcome};
use crate::explain::causes::timeline::Exchanges;
use crate::recording::reader::Recorded;
use crate::workloads::{Contradiction, Mark, Problems};

pub struct Echoes<'a> {
    run: &'a Recorded<'a>,
    /// The wrong replies, keyed by when their operation started.
    wrong: BTreeMap<Mark, Contradiction>,
}

impl<'a> Echoes<'a> {
    pub fn new(run: &'a Recorded<'a>, problems: Problems) -> Echoes<'a> {
        let wrong = problems
            .contradictions()
            .iter()
            .filter_map(|found| Some((found.operations.last()?.begun, found.clone())))
            .collect();
        Echoes { run, wrong }
    }
}

impl<'a> Items<'a> for Echoes<'a> {
    fn wrong(&self) -> Vec<String> {
        (1_usize..)
            .zip(&self.run.operations)
            .filter(|(_, echo)| self.wrong.contains_key(&echo.begun))
            .map(|(number, _)| number.to_string())
            .collect()
    }

    fn example(&self) -> Option<String> {
        Some("1".into())
    }

    fn witness(&self, item: &str, _: &Exchanges<'a>) -> Result<Witness<'a>, String> {
        let echoes = &self.run.operations;
        let Some(echo) = find_numbered(echoes, item) else {
            let count = echoes.len();
            return Err(format!(
                "there is no echo {item}: they are numbered 1 to {count}"
            ));
        };
        let title = format!("echo {item}");
        let Some(found) = self.wrong.get(&echo.begun) else {
            return Ok(Witness::new(title, outcome(self.run, echo), vec![echo]));
        };
        Ok(Witness::from_contradiction(self.run, title, found))
    }
}
