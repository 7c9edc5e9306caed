//! `play`: a page on which a person acts in a cluster of a few nodes, and sees what happens.
//!
//! All that the person does is a line of a [story](crate::story). With nodes in memory, the page
//! sends the whole story with each step, and gets the recording of its run. So the server has no state,
//! and each moment of the run can be shown again, and changed. With processes, the run goes on while the
//! person acts ([`live`]).
//!
//! | address | answer |
//! |---|---|
//! | `GET /` | the page |
//! | `POST /story` | runs the story that is sent |
//! | `POST /step` | adds a step to a story, and carries it out |
//! | `POST /page` | the page with the recording of the story that is sent, for a browser alone |
//! | `GET /why/12` | what happened to the value 12 |
//! | `GET /lines/700/1200000` | with processes: the recording from byte 700 on, the logs after 1.2 s |
//!
//! The first line of a `/step` has its time in microseconds, or `now`, and the step, such as `cut n3`.
//! `lose 17` is the loss of the message with this `id` in the recording. The story follows. The answer
//! has the new story, and with nodes in memory also the recording of its run.

mod live;
mod memory;
mod page;
mod story;

use std::io;
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use hubcast::config::UsageError;

use super::open_folder;
use super::serve::browser;
use super::serve::http::{self, Body, Request, Response, Status};
use super::stories::{is_in_memory, read_story, story_options};
use super::{job, print};
use crate::args::Given;
use crate::args::caller;
use crate::causes;
use crate::nodes::program::Program;
use crate::nodes::{Failure, locked};
use crate::recording::reader::Files;
use crate::show::page::string;
use crate::story::{BadLine, Story};
use live::Live;
use memory::MemoryRun;
use page::fill;
pub use page::saved_page;

/// The story of a new game.
const BEGIN: &str = "nodes 5\n";

/// The same for processes. People need time to see a message, and to lose it.
const BEGIN_LIVE: &str = "nodes 5\nlatency 1000\n";

/// The options of `play`.
#[derive(Clone, Debug, Default)]
pub struct Play {
    /// The node's program; `None`: hubcast.
    pub bin: Option<Program>,
    /// The file with the first story.
    pub file: Option<PathBuf>,
    /// The workload of a new game; `None`: broadcast.
    pub workload: Option<String>,
    /// The port; 0 lets the system choose one.
    pub port: u16,
}

impl Play {
    /// Sets one option.
    ///
    /// # Errors
    ///
    /// [`UsageError`] for a bad value.
    pub fn set(&mut self, given: Given<'_>) -> Result<(), UsageError> {
        match given.name {
            "--bin" => self.bin = Some(Program::resolve(given.value)),
            "-w" => self.workload = Some(given.value.to_owned()),
            "--story" => self.file = Some(PathBuf::from(given.value)),
            _ => self.port = given.whole(0, u64::from(u16::MAX))? as u16,
        }
        Ok(())
    }
}

/// Serves the page until the process is ended.
///
/// # Errors
///
/// [`Failure`] if there is no such program or story, or if the port is in use.
pub fn main(options: &Play) -> Result<(), Failure> {
    let has_processes = !is_in_memory(options.bin.as_ref());
    let story = match &options.file {
        Some(file) => read_story(Some(file)).map_err(Failure::usage)?.text,
        None => {
            let begin = if has_processes { BEGIN_LIVE } else { BEGIN };
            let name = options.workload.as_ref();
            let setting = name.map_or(String::new(), |name| format!("workload {name}\n"));
            setting + begin
        }
    };
    parse_story(&story)
        .and_then(|parsed| story_options(&parsed, options.bin.as_ref(), Path::new("")))
        .map_err(Failure::usage)?;
    if has_processes {
        job::find_program(options.bin.as_deref())?;
    }
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, options.port)).map_err(|error| {
        Failure::new(format!("cannot listen on port {}: {error}", options.port))
    })?;
    let address = listener.local_addr()?;
    let folder = match has_processes {
        true => Some(open_folder("play", "play")?),
        false => None,
    };
    let (live, game) = (folder.as_ref())
        .map(|folder| live::create(&folder.path, &story))
        .unzip();
    let site = Arc::new(Site {
        program: options.bin.clone(),
        story: story.clone(),
        last_run: Mutex::default(),
        live,
    });
    print(&format!(
        "Open http://{address}/ in a browser. Press Ctrl-C to stop.\n"
    ));
    browser::open(&format!("http://{address}/"));
    let serve = move || {
        for mut stream in listener.incoming().flatten() {
            let site = Arc::clone(&site);
            // The other end may be gone. That matters to nobody else.
            thread::spawn(move || drop(site.answer_stream(&mut stream)));
        }
    };
    match (game, &options.bin) {
        (Some(game), Some(program)) => {
            thread::spawn(serve);
            game.run(&story, program)
        }
        _ => {
            serve();
            Ok(())
        }
    }
}

/// What the server needs for its answers.
struct Site {
    program: Option<Program>,
    story: String,
    /// The last run with nodes in memory.
    last_run: Mutex<Option<Files>>,
    live: Option<Live>,
}

impl Site {
    fn answer_stream(&self, stream: &mut TcpStream) -> io::Result<()> {
        http::answer(stream, |request| self.answer(request))
    }

    fn answer(&self, request: &Request) -> Response {
        if !request.is_for_loopback() || !request.is_same_origin() {
            return Response::error(Status::OtherHost);
        }
        let answer = match (request.path.as_str(), &request.sent, &self.live) {
            ("/", None, _) => return Response::page(self.page()),
            ("/story", Some(story), _) => self.begin(story),
            ("/step", Some(sent), _) => self.add_step(sent),
            ("/page", Some(story), _) => self.save(story),
            (path, None, _) if path.starts_with("/why/") => self.tell(&path["/why/".len()..]),
            (path, None, Some(live)) if path.starts_with("/lines/") => {
                live.lines(&path["/lines/".len()..])
            }
            _ => return Response::error(Status::NotFound),
        };
        let text = answer.unwrap_or_else(|error| format!("{{\"error\":{}}}", string(&error)));
        Response {
            status: Status::Found,
            content_type: "application/json",
            body: Body::Text(text),
        }
    }

    /// Tells what happened to a value.
    fn tell(&self, value: &str) -> Result<String, String> {
        let story = match &self.live {
            Some(live) => causes::tell(&live.read()?.parse(), Some(value)),
            None => match &*locked(&self.last_run) {
                Some(files) => causes::tell(&files.parse(), Some(value)),
                None => Err("no story has run yet".into()),
            },
        }?;
        Ok(format!("{{\"text\":{}}}", string(&answer_why(&story))))
    }

    fn page(&self) -> String {
        let (is_live, story) = (self.live.is_some(), string(&self.story));
        let command = string(&self.command());
        let live = self.live.as_ref();
        let is_running = live.is_some_and(|live| live.is_untouched(&self.story));
        let data = format!(
            "{{\"command\":{command},\"isLive\":{is_live},\"isRunning\":{is_running},\"story\":{story}}}"
        );
        fill(&data)
    }

    /// The command that runs the saved story.
    fn command(&self) -> String {
        let bin = self.program.as_ref();
        let bin = bin.map_or(String::new(), |path| {
            format!(" --bin {}", caller::quote(&path.to_string_lossy()))
        });
        format!("hubcast trace my.story{bin}")
    }

    /// The page of the story so far, with the recording of its run.
    fn save(&self, story: &str) -> Result<String, String> {
        let parsed = parse_story(story)?;
        let run = match &self.live {
            Some(live) => MemoryRun {
                files: live.read()?,
                sentences: Vec::new(),
            },
            None => self.run(story)?,
        };
        let page = saved_page(&parsed, &self.command(), "", run.files, run.sentences);
        Ok(format!(
            "{{\"page\":{}}}",
            hubcast::json::Json::String(page.into())
        ))
    }

    /// Carries out a step, and adds it to the story.
    fn add_step(&self, sent: &str) -> Result<String, String> {
        let (first, story) = sent.split_once('\n').unwrap_or((sent, ""));
        let (time, step) = first.split_once(' ').ok_or("a step needs a time")?;
        if let (Some(live), "now") = (&self.live, time) {
            let story = string(&live.step(step, story)?);
            return Ok(format!("{{\"story\":{story}}}"));
        }
        let time = time
            .parse()
            .map_err(|_| "a time must be a number of microseconds")?;
        let time = Duration::from_micros(time);
        let story = story::cut_off(story, time);
        let Some(id) = read_loss(step) else {
            return self.begin(&story::add_step(&story, time, step));
        };
        let sent = match &self.live {
            Some(live) => live.read_sent(),
            // Another page may have run another story meanwhile.
            None => story::read_sent(&self.run(&story)?.files.parse()),
        };
        let story = story::add_loss(&story, &sent, id);
        self.begin(&story.ok_or("there is no such message")?)
    }

    /// Runs a story with nodes in memory.
    fn run(&self, story: &str) -> Result<MemoryRun, String> {
        MemoryRun::new(&parse_story(story)?, self.program.as_ref())
    }

    /// Runs a story from its beginning.
    fn begin(&self, story: &str) -> Result<String, String> {
        let recorded = match &self.live {
            Some(live) => live.begin(story).map(|()| "null".into()),
            None => self.run(story).map(|run| {
                let json = run.json(u64::MAX);
                *locked(&self.last_run) = Some(run.files);
                json
            }),
        }?;
        let story = string(story);
        Ok(format!("{{\"story\":{story},\"run\":{recorded}}}"))
    }
}

/// The `id` of the message that a step such as `lose 17` names. `None` for other steps.
fn read_loss(step: &str) -> Option<u64> {
    step.strip_prefix("lose ")?.parse().ok()
}

fn parse_story(text: &str) -> Result<Story, String> {
    text.parse().map_err(|bad: BadLine| bad.to_string())
}

/// The answer to "why?": the conclusion, followed by the evidence if something went wrong.
fn answer_why(explanation: &causes::Explanation) -> String {
    if explanation.mistake.is_none() {
        return explanation.conclusion.clone();
    }
    // The browser wraps the lines.
    let rows = explanation.timeline().text(usize::MAX);
    format!("{}\n\n{}", explanation.conclusion, rows.trim_end())
}
