//! As much of HTTP as a browser needs to read files.

use std::fs::File;
use std::io::{self, Read, Write};
use std::net::{IpAddr, TcpListener, TcpStream};
use std::time::Duration;

/// How long a server waits for a request, and for a reader of its answer.
const TIMEOUT: Duration = Duration::from_secs(10);

/// The maximum length of a request. Unit: bytes.
const MAX_REQUEST: usize = 16 << 10;

/// The maximum length of what a client sends. Unit: bytes.
const MAX_SENT: usize = 1 << 20;

/// The status of an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    /// The answer has what was requested.
    Found,
    /// The request is no HTTP.
    Malformed,
    /// The request is for a name that is not the server's.
    OtherHost,
    /// There is no such file.
    NotFound,
    /// The server only reads.
    ReadOnly,
    /// The request is too long.
    TooLong,
    /// The server answers too many other requests.
    Busy,
}

impl Status {
    fn line(self) -> &'static str {
        match self {
            Status::Found => "200 OK",
            Status::Malformed => "400 Bad Request",
            Status::OtherHost => "403 Forbidden",
            Status::NotFound => "404 Not Found",
            Status::ReadOnly => "405 Method Not Allowed",
            Status::TooLong => "431 Request Header Fields Too Large",
            Status::Busy => "503 Service Unavailable",
        }
    }

    /// The explanation for the reader.
    fn text(self) -> &'static str {
        match self {
            Status::Found => "",
            Status::Malformed => "This is not an HTTP request.",
            Status::OtherHost => {
                "This server rejects requests for other host names and from other sites' pages. \
                 Open it as localhost, or have your proxy send `Host: localhost`."
            }
            Status::NotFound => "There is no such file in store/.",
            Status::ReadOnly => "This server is read-only: use GET or HEAD.",
            Status::TooLong => "The request is too long.",
            Status::Busy => "The server is busy. Try again.",
        }
    }
}

/// How long to wait after a failed `accept`. The process is usually out of file descriptors, and
/// retrying at once would only spin until some are closed.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);

/// Accepts connections forever.
pub fn connections(listener: &TcpListener) -> impl Iterator<Item = TcpStream> {
    let wait = |_: &io::Error| std::thread::sleep(ACCEPT_BACKOFF);
    listener
        .incoming()
        .filter_map(move |stream| stream.inspect_err(wait).ok())
}

/// Reads the request of a connection, and writes the answer.
///
/// # Errors
///
/// An error of the connection, or of a file in the answer.
pub fn answer(stream: &mut TcpStream, find: impl Fn(&Request) -> Response) -> io::Result<()> {
    stream.set_read_timeout(Some(TIMEOUT))?;
    stream.set_write_timeout(Some(TIMEOUT))?;
    match Request::read(stream)? {
        Ok(request) => find(&request).write(stream, request.wants_body),
        Err(status) => Response::error(status).write(stream, true),
    }
}

/// A request for something to read.
#[derive(Debug, PartialEq)]
pub struct Request {
    /// The path, without its escapes.
    pub path: String,
    /// The name of the server for the client; empty if the request has none.
    pub host: String,
    /// Whether the client wants more than the head of the answer.
    pub wants_body: bool,
    /// The site whose page sends the request; empty if no page does.
    pub origin: String,
    /// Whether the browser says that the requesting page has the origin of the URL it asked for.
    pub is_from_own_page: bool,
    /// What the client sends; `None` if it only reads.
    pub sent: Option<String>,
}

impl Request {
    /// Reads a request. If there is no valid one, the inner error is the status for the answer.
    ///
    /// # Errors
    ///
    /// An error of the connection.
    pub fn read(stream: &mut impl Read) -> io::Result<Result<Request, Status>> {
        let (mut head, mut piece) = (Vec::new(), [0; 4096]);
        while !head.windows(4).any(|end| end == b"\r\n\r\n") {
            if head.len() > MAX_REQUEST {
                return Ok(Err(Status::TooLong));
            }
            match stream.read(&mut piece)? {
                0 => return Ok(Err(Status::Malformed)),
                count => head.extend_from_slice(&piece[..count]),
            }
        }
        let end = head.windows(4).position(|end| end == b"\r\n\r\n");
        let mut body = head.split_off(end.unwrap_or_default() + 4);
        let head = String::from_utf8_lossy(&head);
        let request = Request::parse(&head);
        let Ok(mut request) = request else {
            return Ok(request);
        };
        if request.sent.is_some() {
            let length = field(&head, "content-length").parse().unwrap_or(0);
            if length > MAX_SENT {
                return Ok(Err(Status::TooLong));
            }
            while body.len() < length {
                match stream.read(&mut piece)? {
                    0 => return Ok(Err(Status::Malformed)),
                    count => body.extend_from_slice(&piece[..count]),
                }
            }
            request.sent = Some(String::from_utf8_lossy(&body).into_owned());
        }
        Ok(Ok(request))
    }

    /// The `Host` header without its port or brackets. The port proves nothing, and a tunnel such as
    /// `ssh -L` changes it.
    pub fn host_name(&self) -> &str {
        let name = match self.host.rsplit_once(':') {
            Some((name, port)) if port.bytes().all(|byte| byte.is_ascii_digit()) => name,
            _ => &self.host,
        };
        name.trim_matches(['[', ']'])
    }

    /// Whether the request is addressed to `localhost` or a loopback address. Any other name may be a
    /// foreign site's that resolves to this machine (DNS rebinding).
    pub fn is_for_loopback(&self) -> bool {
        let name = self.host_name();
        name.eq_ignore_ascii_case("localhost")
            || name.parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
    }

    /// Whether the request comes from one of this server's pages, or from no page at all.
    ///
    /// A proxy may rewrite `Host`, so that it no longer matches `Origin`. Then `Sec-Fetch-Site` decides,
    /// which pages cannot forge.
    pub fn is_same_origin(&self) -> bool {
        let authority = self
            .origin
            .split_once("://")
            .map(|(_, authority)| authority);
        self.origin.is_empty()
            || authority.is_some_and(|authority| authority.eq_ignore_ascii_case(&self.host))
            || self.is_from_own_page
    }

    fn parse(head: &str) -> Result<Request, Status> {
        let first = head.split("\r\n").next().unwrap_or_default();
        let first: Vec<&str> = first.split(' ').collect();
        let [method, target, version] = first[..] else {
            return Err(Status::Malformed);
        };
        if !version.starts_with("HTTP/1.") {
            return Err(Status::Malformed);
        }
        if !["GET", "HEAD", "POST"].contains(&method) {
            return Err(Status::ReadOnly);
        }
        let path = target.split(['?', '#']).next().unwrap_or_default();
        Ok(Request {
            path: decode(path).ok_or(Status::Malformed)?,
            host: field(head, "host").to_owned(),
            wants_body: method != "HEAD",
            origin: field(head, "origin").to_owned(),
            is_from_own_page: field(head, "sec-fetch-site") == "same-origin",
            sent: (method == "POST").then(String::new),
        })
    }
}

/// A field in the head of a request; empty if it is not there.
fn field<'a>(head: &'a str, name: &str) -> &'a str {
    let mut fields = head.split("\r\n").filter_map(|line| line.split_once(':'));
    let field = fields.find(|(known, _)| known.eq_ignore_ascii_case(name));
    field.map_or("", |(_, value)| value.trim())
}

/// An answer.
#[derive(Debug)]
pub struct Response {
    pub status: Status,
    /// The type of the content (MIME).
    pub content_type: &'static str,
    pub body: Body,
}

/// The content of an answer.
#[derive(Debug)]
pub enum Body {
    Text(String),
    /// A file, with its length when it was opened. A run may still write to it.
    File(File, u64),
}

impl Response {
    /// A page of this server.
    pub fn page(html: String) -> Response {
        Response {
            status: Status::Found,
            content_type: "text/html; charset=utf-8",
            body: Body::Text(html),
        }
    }

    /// An answer without what was requested.
    pub fn error(status: Status) -> Response {
        Response {
            status,
            content_type: "text/plain; charset=utf-8",
            body: Body::Text(format!("{}\n", status.text())),
        }
    }

    /// Writes the answer, after which the connection ends.
    ///
    /// # Errors
    ///
    /// An error of the connection, or of the file.
    pub fn write(self, stream: &mut impl Write, wants_body: bool) -> io::Result<()> {
        let length = match &self.body {
            Body::Text(text) => text.len() as u64,
            Body::File(_, length) => *length,
        };
        write!(
            stream,
            "HTTP/1.1 {}\r\nContent-Type: {}\r\nContent-Length: {length}\r\n\
             X-Content-Type-Options: nosniff\r\nCache-Control: no-cache\r\nConnection: close\r\n\r\n",
            self.status.line(),
            self.content_type,
        )?;
        match self.body {
            _ if !wants_body => {}
            Body::Text(text) => stream.write_all(text.as_bytes())?,
            Body::File(file, length) => {
                io::copy(&mut file.take(length), stream)?;
            }
        }
        stream.flush()
    }
}

/// Replaces the escapes in a path: `%20` is a blank. `None` if one is wrong, or if the result is no
/// UTF-8.
fn decode(path: &str) -> Option<String> {
    let mut pieces = path.split('%');
    let mut bytes = pieces.next()?.as_bytes().to_vec();
    for piece in pieces {
        let (code, rest) = piece.split_at_checked(2)?;
        let is_code = code.bytes().all(|byte| byte.is_ascii_hexdigit());
        bytes.push(u8::from_str_radix(code, 16).ok().filter(|_| is_code)?);
        bytes.extend_from_slice(rest.as_bytes());
    }
    String::from_utf8(bytes).ok()
}
