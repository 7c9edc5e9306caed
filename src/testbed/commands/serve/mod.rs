//! `serve`: shows the runs in `store/` to a browser, as Maelstrom's command does.
//!
//! | address | answer |
//! |---|---|
//! | `/` | the runs, newest first |
//! | `/files/PATH` | the file or the folder at this path below `store/` |
//!
//! The server only reads. It answers requests for its own names alone, so a page of another site
//! cannot read the files by giving its own name to this address.

pub mod browser;
mod files;
pub mod http;

use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use hubcast::config::UsageError;

use super::print;
use crate::args::{Given, caller};
use crate::nodes::Failure;
use crate::store::index;
use http::{Request, Response, Status};

/// The maximum number of requests at the same time. A browser uses six.
const MAX_REQUESTS: usize = 64;

/// The options of `serve`.
#[derive(Clone, Debug)]
pub struct Serve {
    /// The name or the address at which the server listens.
    pub host: String,
    /// The port; 0 lets the system choose one.
    pub port: u16,
}

impl Default for Serve {
    fn default() -> Serve {
        Serve {
            host: "127.0.0.1".into(),
            port: 8080,
        }
    }
}

impl Serve {
    /// Sets one option.
    ///
    /// # Errors
    ///
    /// [`UsageError`] for a bad value.
    pub fn set(&mut self, given: Given<'_>) -> Result<(), UsageError> {
        match given.name {
            "-b" => self.host = given.text()?.to_owned(),
            _ => self.port = given.whole(0, u64::from(u16::MAX))? as u16,
        }
        Ok(())
    }
}

/// Serves until the process is ended.
///
/// # Errors
///
/// [`Failure`] if the address cannot be used.
pub fn main(options: &Serve) -> Result<(), Failure> {
    let Serve { host, port } = options;
    let listener = TcpListener::bind((host.trim_matches(['[', ']']), *port));
    let listener = listener.map_err(|error| {
        let hint = match error.kind() {
            io::ErrorKind::AddrInUse => "; choose another port with -p",
            _ => "",
        };
        Failure::new(format!("cannot listen on {host}:{port}: {error}{hint}"))
    })?;
    let address = listener.local_addr()?;
    let hint = match address.ip().is_loopback() && std::process::id() == 1 {
        true => "In a container, pass -b 0.0.0.0 to reach it from the host\n",
        false => "",
    };
    print(&format!("Listening on http://{address}/\n{hint}"));
    browser::open(&format!("http://{}/", local_address(address)));
    let (store, host) = (caller::runs_folder(), host.clone());
    serve(&listener, &Site { store, host });
    Ok(())
}

/// The address at which a browser on this machine reaches a server that listens on `address`.
fn local_address(address: SocketAddr) -> SocketAddr {
    if address.ip().is_unspecified() {
        (Ipv4Addr::LOCALHOST, address.port()).into()
    } else {
        address
    }
}

/// Answers all connections, each in a thread of its own.
fn serve(listener: &TcpListener, site: &Site) {
    let running = &AtomicUsize::new(0);
    thread::scope(|scope| {
        for mut stream in http::connections(listener) {
            if running.load(Ordering::Relaxed) >= MAX_REQUESTS {
                let _ = Response::error(Status::Busy).write(&mut stream, false);
                continue;
            }
            running.fetch_add(1, Ordering::Relaxed);
            let answer = move || {
                // The other end may be gone. That matters to nobody else.
                let _ = site.answer_stream(&mut stream);
                running.fetch_sub(1, Ordering::Relaxed);
            };
            if thread::Builder::new().spawn_scoped(scope, answer).is_err() {
                running.fetch_sub(1, Ordering::Relaxed);
            }
        }
    });
}

/// What the server shows.
struct Site {
    /// The folder with the runs.
    store: PathBuf,
    /// The name that the user gave to the server.
    host: String,
}

impl Site {
    /// Reads a request and answers it.
    fn answer_stream(&self, stream: &mut TcpStream) -> io::Result<()> {
        http::answer(stream, |request| self.answer(request))
    }

    /// The answer to a request.
    fn answer(&self, request: &Request) -> Response {
        if !self.is_own_name(request.host_name()) || !request.is_same_origin() {
            return Response::error(Status::OtherHost);
        }
        if request.sent.is_some() {
            return Response::error(Status::ReadOnly);
        }
        if request.path == "/" {
            return Response::page(index::render(&self.store, "files/"));
        }
        let path = request.path.strip_prefix("/files/");
        path.and_then(|path| files::answer(&self.store, path))
            .unwrap_or_else(|| Response::error(Status::NotFound))
    }

    /// Whether this is a name of the server: an address, `localhost` or the name from the command
    /// line. Any other name may belong to a foreign site.
    fn is_own_name(&self, name: &str) -> bool {
        name.is_empty()
            || name.eq_ignore_ascii_case("localhost")
            || name.eq_ignore_ascii_case(&self.host)
            || name.parse::<std::net::IpAddr>().is_ok()
    }
}

#[cfg(test)]
mod tests;
