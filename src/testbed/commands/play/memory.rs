//! A session with in-memory nodes, which reruns the whole story after each change.

use crate::commands::stories::story_options;
use crate::explain::causes::diagram::Sentence;
use crate::explain::transcript::{self, star};
use crate::nodes::program::Program;
use crate::recording::reader::Files;
use crate::recording::scratch::Scratch;
use crate::recording::writer::Recording;
use crate::run::{ProgressLine, run_virtual};
use crate::story::Story;
use crate::support::failure::Failure;

/// Runs a story against hubcast, `flood` or a star. Returns the recording and, for
/// hubcast and the star, the transcript's sentences.
///
/// # Errors
///
/// If the story needs a feature that the node lacks, if the node fails, or if the files cannot be
/// written.
pub fn run(story: &Story, program: Option<&Program>) -> Result<(Files, Vec<Sentence>), String> {
    let dir = Scratch::new().map_err(|error| Failure::cannot_write(error).text)?;
    if program.is_none() && transcript::can_describe(story) {
        let (transcript, _) =
            transcript::run_story(story, dir.path()).map_err(|failure| failure.text)?;
        return Ok((Files::read(dir.path())?, transcript.sentences));
    }

    let mut recording = Recording::create(dir.path()).map_err(|failure| failure.text)?;
    recording.has_values = true;
    let mut options = story_options(story, program, dir.path())?;
    options.load.is_in_playground = true;
    run_virtual(&options, recording, Some(dir.path()), ProgressLine::Hidden)
        .map_err(|failure| failure.text)?;

    let files = Files::read(dir.path())?;
    let transcript = program.and_then(|program| star::narrate(story, program, &files.parse()));
    Ok((files, transcript.unwrap_or_default().sentences))
}
