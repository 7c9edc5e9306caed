//! `picture`: draws one or two runs as a [moving picture](crate::show::motion), for a README.

use std::path::{Path, PathBuf};
use std::time::Duration;

use hubcast::config::UsageError;

use crate::args::Given;
use crate::args::caller;
use crate::causes::flights::find_flights;
use crate::nodes::{Failure, describe_path};
use crate::recording::reader::Files;
use crate::show::motion::{Scene, picture};

/// The options of `picture`.
#[derive(Clone, Debug)]
pub struct Picture {
    /// The folders of the runs.
    pub runs: Vec<PathBuf>,
    /// Their titles. There may be fewer.
    pub titles: Vec<String>,
    /// The number of values.
    pub values: usize,
    /// How long after the first value a message is in the picture at the latest; `None`: always.
    pub until: Option<Duration>,
    /// How many times slower than the run the picture plays; `None`: so that it takes some seconds.
    pub slower: Option<f64>,
    /// The file of the picture.
    pub out: PathBuf,
}

impl Default for Picture {
    fn default() -> Picture {
        Picture {
            runs: Vec::new(),
            titles: Vec::new(),
            values: 10,
            until: None,
            slower: None,
            out: "picture.svg".into(),
        }
    }
}

impl Picture {
    /// Sets one option.
    ///
    /// # Errors
    ///
    /// [`UsageError`] for a bad value.
    pub fn set(&mut self, given: Given<'_>) -> Result<(), UsageError> {
        match given.name {
            "-o" => self.out = given.text()?.into(),
            "--title" => self.titles.push(given.value.to_owned()),
            "--until" => self.until = Some(given.seconds(0.0)?),
            "--values" => self.values = given.whole(1, 100)? as usize,
            _ => self.slower = Some(given.number(0.1, 1000.0)?),
        }
        Ok(())
    }
}

/// Draws the picture. Returns the text that says where it is.
///
/// # Errors
///
/// [`Failure`] if a folder has no recording with values, or if the picture cannot be written.
pub fn main(options: &Picture) -> Result<String, Failure> {
    let mut scenes = Vec::new();
    for (index, run) in options.runs.iter().enumerate() {
        let title = options.titles.get(index).cloned().unwrap_or_default();
        scenes.push(read_scene(run, title, options)?);
    }
    let out = &options.out;
    std::fs::write(out, picture(&scenes, options.slower))
        .map_err(|error| Failure::new(format!("{}: {error}", describe_path(out))))?;
    Ok(format!("Saved the picture to {}\n", out.display()))
}

fn read_scene(run: &Path, title: String, options: &Picture) -> Result<Scene, Failure> {
    let files = Files::read(&caller::find_path(run)).map_err(Failure::usage)?;
    let recorded = files.parse();
    let flights = find_flights(&recorded, options.values);
    let mut flights = flights.map_err(|why| Failure::new(format!("{}: {why}", run.display())))?;
    if let Some(until) = options.until {
        let last = flights.start + until;
        flights.messages.retain(|flight| flight.sent <= last);
    }
    Ok(Scene {
        title,
        nodes: recorded.nodes.clone(),
        flights,
    })
}
