//! A game with nodes in memory: after each change, the whole story runs again.

use std::fs;
use std::io;
use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};

use super::string;
use crate::causes::diagram::Sentence;
use crate::commands::stories::story_options;
use crate::nodes::Failure;
use crate::nodes::program::Program;
use crate::recording::reader::Files;
use crate::recording::writer::Recording;
use crate::run::run_virtual;
use crate::story::Story;
use crate::terminal::strip_controls;
use crate::transcript;

/// A folder for the files of one run, which is removed with this value.
struct Scratch(PathBuf);

impl Scratch {
    fn new() -> io::Result<Scratch> {
        static RUNS: AtomicUsize = AtomicUsize::new(0);
        let run = RUNS.fetch_add(1, Ordering::Relaxed);
        let name = format!("hubcast-play-{}-{run}", std::process::id());
        let path = std::env::temp_dir().join(name);
        fs::create_dir(&path)?;
        Ok(Scratch(path))
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        // What cannot be removed is small, and harms nobody.
        let _ = fs::remove_dir_all(&self.0);
    }
}

/// The run of a story.
#[derive(Debug)]
pub struct MemoryRun {
    pub files: Files,
    /// What happened, in words. Only hubcast's nodes are described.
    pub sentences: Vec<Sentence>,
}

impl MemoryRun {
    /// Runs a story with hubcast's nodes, or with this node of the lesson.
    ///
    /// # Errors
    ///
    /// If the story uses what the node lacks, if the node fails, or if the files cannot be written.
    pub fn new(story: &Story, program: Option<&Program>) -> Result<MemoryRun, String> {
        let named = |error: io::Error| format!("cannot record the run: {error}");
        let folder = Scratch::new().map_err(named)?;
        let failed = |failure: Failure| failure.to_string();
        let sentences = match program {
            None if transcript::can_describe(story) => {
                let transcript = transcript::run_story(story, &folder.0);
                transcript.map_err(failed)?.sentences
            }
            program => {
                let mut recording = Recording::create(&folder.0).map_err(named)?;
                recording.has_values = true;
                let options = story_options(story, program, &folder.0)?;
                let run = run_virtual(&options, recording, None, false);
                run.map_err(failed)?;
                Vec::new()
            }
        };
        let files = Files::read(&folder.0)?;
        Ok(MemoryRun { files, sentences })
    }

    /// The run as JSON for the page, with the first `max` bytes of its recording.
    pub fn json(&self, max: u64) -> String {
        let lines = strip_controls(&self.files.events_as_json(max));
        let sentences: Vec<String> = self.sentences.iter().map(sentence).collect();
        let sentences = sentences.join(",");
        format!("{{\"lines\":{lines},\"sentences\":[{sentences}]}}")
    }
}

/// A line of the transcript as JSON. `message` counts the messages between nodes from 0.
fn sentence(sentence: &Sentence) -> String {
    format!(
        r#"{{"at":{},"mark":"{}","message":{},"words":{}}}"#,
        sentence.at.as_micros(),
        sentence.mark(),
        sentence
            .message
            .map_or("null".into(), |index| index.to_string()),
        string(&sentence.words),
    )
}
