//! A game with nodes in memory: after each change, the whole story runs again.

use std::fs;
use std::io;
use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};

use crate::causes::diagram::Sentence;
use crate::commands::stories::story_options;
use crate::nodes::program::Program;
use crate::recording::reader::Files;
use crate::recording::writer::Recording;
use crate::run::run_virtual;
use crate::story::Story;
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

/// Runs a story with hubcast's nodes, or with this node of the lesson. Returns the recording and the
/// transcript's sentences, which only hubcast's nodes have.
///
/// # Errors
///
/// If the story uses what the node lacks, if the node fails, or if the files cannot be written.
pub fn run(story: &Story, program: Option<&Program>) -> Result<(Files, Vec<Sentence>), String> {
    let named = |error: io::Error| format!("cannot record the run: {error}");
    let folder = Scratch::new().map_err(named)?;
    let sentences = if program.is_none() && transcript::can_describe(story) {
        transcript::run_story(story, &folder.0).map(|transcript| transcript.sentences)
    } else {
        let mut recording = Recording::create(&folder.0).map_err(named)?;
        recording.has_values = true;
        let options = story_options(story, program, &folder.0)?;
        run_virtual(&options, recording, None, false).map(|_| Vec::new())
    };
    let sentences = sentences.map_err(|failure| failure.text)?;
    Ok((Files::read(&folder.0)?, sentences))
}
