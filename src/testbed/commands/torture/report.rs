//! Prints what `torture --bin` finds, as it finds it. The evidence comes first, and leaves room on
//! the screen for the verdict.

use std::fs;
use std::path::{Path, PathBuf};

use super::news::find_news;
use super::plays::{Ended, Finding};
use super::verdict::{Tally, Verdict, describe_verdict, labeled};
use crate::commands::{bin_option, print};
use crate::nodes::program::Program;
use crate::recording::writer::cannot_write;
use crate::run::result::Outcome;
use crate::support::args::caller::{self, quote_path};
use crate::support::failure::Failure;
use crate::support::screen::{self, Part, Rank};
use crate::support::terminal::{self, Style, fill};
use crate::torture::stories::BuiltIn;

/// How much the user has been told about a failure.
#[derive(Clone, Copy, PartialEq)]
enum Told {
    Nothing,
    Summary,
    /// The evidence of the story with this index.
    Evidence(usize),
}

/// The output of one command.
pub struct Report<'a> {
    stories: &'a [BuiltIn],
    /// Where failed stories are saved.
    dir: &'a Path,
    bin: &'a Program,
    is_verbose: bool,
    told: Told,
    /// How many printed lines must stay on the screen.
    used: usize,
    /// The warnings so far, each with its key.
    warnings: Vec<(String, String)>,
    /// What is printed along with the verdict.
    pub parts: Vec<Part>,
}

impl<'a> Report<'a> {
    /// Starts a report about the program `bin`, which saves failed stories in `dir`.
    pub fn new(stories: &'a [BuiltIn], dir: &'a Path, bin: &'a Program, is_verbose: bool) -> Self {
        Report {
            stories,
            dir,
            bin,
            is_verbose,
            told: Told::Nothing,
            used: 0,
            warnings: Vec::new(),
            parts: Vec::new(),
        }
    }

    /// Prints wrapped text at once.
    pub fn print(&mut self, text: &str) {
        terminal::clear_progress();
        print(text);
        self.used += screen::height(text);
    }

    /// Tells of the simplest failure among the plays that have ended, unless that has been done.
    /// While a simpler story may still fail, it prints only a summary. After that, it adds the
    /// evidence and saves the story.
    ///
    /// # Errors
    ///
    /// [`Failure`] if the story cannot be saved.
    pub fn tell_news(&mut self, ended: &Ended) -> Result<(), Failure> {
        let Some(news) = find_news(self.stories, ended) else {
            return Ok(());
        };
        let (story, finding) = (&self.stories[news.index], news.finding);
        let summary = fill(&format!("'{}' failed: {}", story.name, finding.summary));

        match self.told {
            Told::Nothing | Told::Summary if news.is_settled => {
                self.print_evidence(summary, story, finding)?;
                self.told = Told::Evidence(news.index);
            }
            Told::Nothing => {
                self.print(&summary);
                self.told = Told::Summary;
            }
            Told::Summary | Told::Evidence(_) => {}
        }
        Ok(())
    }

    /// Saves a failed story, and prints its `summary` with as much evidence as fits on the screen.
    fn print_evidence(
        &mut self,
        summary: String,
        story: &BuiltIn,
        finding: &Finding,
    ) -> Result<(), Failure> {
        let commands = self.save_story(story)?;
        let mut parts = vec![Rank::Verdict.of(summary)];
        parts.extend_from_slice(&finding.evidence);
        parts.extend(commands);

        // Leave room for a line that announces the replays, and for the verdict. That is not known
        // yet, so a sample stands in for it.
        let sample = describe_verdict(Verdict::Broken(Tally::default()), story, finding);
        let reserved = 1 + screen::height(&sample);
        self.print(&screen::fit(&parts, self.used + reserved));
        Ok(())
    }

    /// Adds the story that the verdict is about, unless it is on the screen already.
    ///
    /// # Errors
    ///
    /// [`Failure`] if the story cannot be saved.
    pub fn add_story(&mut self, story: &BuiltIn, finding: &Finding) -> Result<(), Failure> {
        if let Told::Evidence(index) = self.told
            && self.stories[index].parsed == story.parsed
            && !self.is_verbose
        {
            return Ok(());
        }

        let lines = story.parsed.text.lines();
        let listing: String = lines.map(|line| format!("  {line}\n")).collect();
        self.parts.push(Rank::Verbose.of(format!("\n{listing}")));

        if self.is_verbose
            && let Some(trace) = &finding.trace
        {
            self.add_evidence(Some(story.name), &[Rank::Verbose.of(trace)]);
        } else {
            self.add_evidence(Some(story.name), &finding.evidence);
        }
        self.parts.extend(self.save_story(story)?);
        Ok(())
    }

    /// Adds the evidence for the verdict, which is about the named `story` or else about the setup.
    /// Any earlier evidence may scroll away.
    pub fn add_evidence(&mut self, story: Option<&str>, evidence: &[Part]) {
        if let Told::Evidence(index) = self.told {
            self.used = 0;

            let told = self.stories[index].name;
            if story != Some(told) {
                let text = format!("The verdict is not about '{told}', which failed above.");
                self.parts.push(Rank::Verdict.of(fill(&text)));
            }
        }

        self.parts.push(Rank::Verdict.of("\n"));
        self.parts.extend_from_slice(evidence);
    }

    /// Adds a play's warnings. A bug shows up in story after story, so each is reported only once.
    pub fn add_warnings(&mut self, story: &BuiltIn, finding: &Finding) {
        for warning in &finding.warnings {
            if self.warnings.iter().all(|(key, _)| *key != warning.key) {
                let text = format!("in '{}', {}", story.name, warning.text);
                let text = labeled(Style::Warning, "warning", &text);
                self.warnings.push((warning.key.clone(), text));
            }
        }
    }

    /// Prints all parts, and a verdict that no story failed. No evidence competes for the screen.
    pub fn finish_in_full(self, verdict: &str) {
        let warnings: String = self.warnings.into_iter().map(|(_, text)| text).collect();
        print(&(screen::join_all(&self.parts) + &warnings + verdict));
    }

    /// Prints the parts that fit, and the verdict. If that lets the node pass, no warning is cut.
    pub fn finish(mut self, outcome: Outcome, verdict: String) {
        let rank = match outcome {
            Outcome::Pass => Rank::Verdict,
            _ => Rank::Detail,
        };
        self.parts
            .extend(self.warnings.iter().map(|(_, text)| rank.of(text)));
        self.parts.push(Rank::Verdict.of(verdict));

        if self.is_verbose {
            print(&screen::join_all(&self.parts));
        } else {
            print(&screen::fit(&self.parts, self.used));
        }
    }

    /// Saves a story, and returns the commands that replay it.
    fn save_story(&self, story: &BuiltIn) -> Result<[Part; 2], Failure> {
        let file = choose_story_file(self.dir, story.name, self.stories);
        fs::write(&file, &story.parsed.text).map_err(cannot_write(&file))?;

        let hubcast = caller::adapt_text("./run.sh");
        let args = quote_path(&file) + &bin_option(Some(self.bin));
        Ok([
            Rank::Verdict.of(format!("rerun:  {hubcast} trace {args}\n")),
            Rank::Detail.of(format!("watch:  {hubcast} play {args}\n")),
        ])
    }
}

/// Where to save a story: `<name>.story`, or a numbered file if the user has edited that one.
fn choose_story_file(dir: &Path, name: &str, stories: &[BuiltIn]) -> PathBuf {
    let is_unedited = |text: String| stories.iter().any(|each| each.parsed.text == text);
    let mut file = dir.join(format!("{name}.story"));
    let mut number = 1;
    while file.exists() && !fs::read_to_string(&file).is_ok_and(is_unedited) {
        number += 1;
        file = dir.join(format!("{name}-{number}.story"));
    }
    file
}

#[cfg(test)]
mod tests {
    use hubcast::workload::Name;

    use super::*;
    use crate::tests::in_scratch_dir;
    use crate::torture::stories;

    #[test]
    fn an_edited_story_is_not_overwritten() {
        in_scratch_dir(|dir| {
            fs::create_dir_all(dir).unwrap();
            let stories = stories::for_workload(Name::Kafka);
            let saved = dir.join("one.story");
            fs::write(&saved, &stories[0].parsed.text).unwrap();
            let choose = || choose_story_file(dir, "one", &stories);
            assert_eq!(choose(), saved);
            fs::write(&saved, "nodes 2").unwrap();
            assert_eq!(choose(), dir.join("one-2.story"));
        });
    }
}
