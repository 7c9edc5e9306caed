//! `serve`: makes the runs in `store/` or `target/runs/` browsable, like Maelstrom's `serve`.
//!
//! | path | response |
//! |---|---|
//! | `/` | the runs, newest first |
//! | `/files/PATH` | the file or the directory at this path among the runs |
//!
//! The server is read-only. It only accepts requests addressed to its own host names, so that
//! another site cannot read the files by pointing its domain at this address (DNS rebinding).

pub mod browser;
mod files;
pub mod http;

use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use hubcast::usage::UsageError;

use super::print;
use crate::report::store::index;
use crate::support::args::{Arg, Spec, caller};
use crate::support::failure::Failure;
use http::{Request, Response, Status};

/// The maximum number of concurrent requests. Browsers make up to six.
const MAX_REQUESTS: usize = 64;

/// Options for `serve`.
#[derive(Clone, Debug)]
pub struct Serve {
    /// The name or address to listen on.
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
    pub const OPTIONS: &[Spec] = &[
        Spec::value("--port").or("-p"),
        Spec::value("--host").or("-b"),
    ];

    pub fn set(&mut self, arg: Arg<'_>) -> Result<(), UsageError> {
        match arg.name {
            "-b" => self.host = arg.text()?.to_owned(),
            "-p" => self.port = arg.integer(0, u64::from(u16::MAX))? as u16,
            _ => arg.unhandled(),
        }
        Ok(())
    }
}

/// Serves until the process is stopped.
///
/// # Errors
///
/// [`Failure`] if the address cannot be used.
pub fn main(options: &Serve) -> Result<(), Failure> {
    let Serve { host, port } = options;
    let listener = TcpListener::bind((host.trim_matches(['[', ']']), *port)).map_err(|error| {
        let hint = match error.kind() {
            io::ErrorKind::AddrInUse => "; choose another port with -p",
            _ => "",
        };
        Failure::new(format!("cannot listen on {host}:{port}: {error}{hint}"))
    })?;
    let address = listener.local_addr().map_err(Failure::cannot("listen"))?;

    // A container's main process has the ID 1.
    let is_in_container = std::process::id() == 1;
    let hint = if address.ip().is_loopback() && is_in_container {
        "In a container, pass -b 0.0.0.0 to reach it from the host\n"
    } else {
        ""
    };
    print(&format!("Listening on http://{address}/\n{hint}"));
    browser::open(&format!("http://{}/", local_address(address)));
    let (store, host) = (caller::runs_dir(), host.clone());
    serve(&listener, &Site { store, host });
    Ok(())
}

/// The address a local browser should use to reach a server listening on `address`.
fn local_address(address: SocketAddr) -> SocketAddr {
    if address.ip().is_unspecified() {
        (Ipv4Addr::LOCALHOST, address.port()).into()
    } else {
        address
    }
}

/// Handles each connection in its own thread.
fn serve(listener: &TcpListener, site: &Site) {
    let running = &AtomicUsize::new(0);
    thread::scope(|scope| {
        for mut stream in http::connections(listener) {
            if running.load(Ordering::Relaxed) >= MAX_REQUESTS {
                let _ = http::reject_as_busy(&mut stream);
                continue;
            }
            running.fetch_add(1, Ordering::Relaxed);
            let respond = move || {
                // Errors are ignored: a disconnected client affects no one else.
                let _ = http::respond(&mut stream, |request| site.respond(request));
                running.fetch_sub(1, Ordering::Relaxed);
            };
            if thread::Builder::new().spawn_scoped(scope, respond).is_err() {
                running.fetch_sub(1, Ordering::Relaxed);
            }
        }
    });
}

struct Site {
    store: PathBuf,
    /// The value of `--host`.
    host: String,
}

impl Site {
    fn respond(&self, request: &Request) -> Response {
        if !self.is_own_name(request.host_name()) || !request.is_same_origin() {
            return Response::error(Status::Forbidden);
        }
        if request.body.is_some() {
            return Response::error(Status::MethodNotAllowed);
        }
        if request.path == "/" {
            return Response::page(index::render(&self.store, "files/"));
        }
        request
            .path
            .strip_prefix("/files/")
            .and_then(|path| files::respond(&self.store, path))
            .unwrap_or_else(|| Response::error(Status::NotFound))
    }

    /// Whether `name` is an IP address, `localhost` or the name from the command line. Any other
    /// name may belong to another site.
    fn is_own_name(&self, name: &str) -> bool {
        name.is_empty()
            || name.eq_ignore_ascii_case("localhost")
            || name.eq_ignore_ascii_case(&self.host)
            || name.parse::<std::net::IpAddr>().is_ok()
    }
}

#[cfg(test)]
mod tests;
