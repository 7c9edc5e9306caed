//! Tests remote access to `serve` and `play`: through a forwarded port, and under a proxy's path
//! prefix. The test runs both relays itself, on loopback.

use std::io::{self, BufRead, BufReader, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{fs, thread};

use crate::page::{DIR, Page, WIDE};
use crate::processes::{Server, installed, run_command};
use crate::replay::check_narrow_window;

const PREFIX: &str = "/proxy/lab";

#[derive(Clone, Copy, Debug)]
enum Relay {
    /// Copies bytes unchanged, like `ssh -L`.
    Tunnel,
    /// Strips [`PREFIX`] and rewrites `Host`, like nginx. Serves nothing outside the prefix.
    Proxy,
}

impl Relay {
    /// Starts relaying to `server`, and returns the URL of the front page.
    fn start(self, server: &Server) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let upstream = server.address.clone();
        thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let upstream = upstream.clone();
                thread::spawn(move || self.forward(client, &upstream));
            }
        });
        match self {
            Relay::Tunnel => format!("http://{address}/"),
            Relay::Proxy => format!("http://{address}{PREFIX}/"),
        }
    }

    fn forward(self, mut client: TcpStream, upstream: &str) -> io::Result<()> {
        let mut request = BufReader::new(client.try_clone()?);
        let mut head = String::new();
        for line in (&mut request).lines() {
            let line = line?;
            head += &match self {
                Relay::Proxy if head.is_empty() && !line.contains(PREFIX) => {
                    return client.write_all(b"HTTP/1.1 404 Not Found\r\n\r\n");
                }
                Relay::Proxy if head.is_empty() => line.replacen(PREFIX, "", 1) + "\r\n",
                Relay::Proxy if line.starts_with("Host:") => format!("Host: {upstream}\r\n"),
                _ => format!("{line}\r\n"),
            };
            if line.is_empty() {
                break;
            }
        }
        let mut server = TcpStream::connect(upstream)?;
        server.write_all(head.as_bytes())?;
        let mut body = server.try_clone()?;
        thread::spawn(move || io::copy(&mut request, &mut body));
        io::copy(&mut server, &mut client)?;
        client.shutdown(Shutdown::Write)
    }
}

fn directory() -> PathBuf {
    Path::new(DIR).join("remote")
}

fn hubcast(args: &str) -> Command {
    fs::create_dir_all(directory()).unwrap();
    installed(&directory(), args)
}

/// Follows the first link with this text, and checks the title of the page it leads to.
fn follow(page: &mut Page, text: &str, title: &str) {
    let url = page.eval(&format!(
        "all('a').find(a => a.textContent === '{text}').href"
    ));
    page.visit(url.as_str().unwrap());
    let has_title = format!("document.title.includes('{title}') || location.href");
    page.check(&format!("'{text}' leads to '{title}'"), &has_title);
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn serve_works_through_a_tunnel_and_a_proxy() {
    let page = &mut Page::start();
    for run in ["efficient --node-count 5 --bin hubcast", "test -w echo"] {
        let args = format!("{run} --virtual --time-limit 2 --seed 1");
        run_command(0, hubcast(&args));
    }
    let server = Server::start(hubcast("serve -p 0"));
    let file = format!("file://{}/store/index.html", directory().display());
    page.resize(WIDE);
    let [tunnel, proxy] = [Relay::Tunnel, Relay::Proxy].map(|relay| relay.start(&server));
    for url in [file, tunnel, proxy] {
        println!("\n{url}");
        page.visit(&url);
        page.check(
            "the list names each run's command and figures, newest first",
            r"const rows = all('tr').map(row => [...row.cells].map(cell => cell.innerText).join('|'));
              /^Command\|Verdict\|Operations\|Msgs/.test(rows[0]) && /^test -w echo\n/.test(rows[1])
                && /^efficient\n.*5 nodes.*\n.*\|PASS\|\d+\|\d+\.\d\d\|\d+ ms\|\d+ ms/.test(rows[2]) || rows",
        );
        follow(page, "efficient", "efficient, 5 nodes");
        follow(page, "All runs", "all runs");
    }
    follow(page, "logs", "node-logs");
    follow(page, "All runs", "all runs");
    follow(page, "Browse all files", "store/");
    follow(page, "latest/", "store/latest");
    follow(page, "report.html", "test -w echo");
    follow(page, "All runs", "all runs");
    page.set_media("dark", "no-preference");
    page.save_full_page("runs-dark");
    check_narrow_window(page, "runs");
}

#[test]
#[ignore = "needs a browser: ./run.sh test-page"]
fn play_works_through_a_tunnel_and_a_proxy() {
    let page = &mut Page::start();
    let server = Server::start(hubcast("play -p 0 --bin hubcast"));
    for relay in [Relay::Tunnel, Relay::Proxy] {
        let url = relay.start(&server);
        page.visit(&url);
        // The nodes appear once the page has posted its story, and the server has run it.
        page.check(
            &format!("{relay:?}: the page runs its story"),
            "until(() => !!$('node-0'))",
        );
        page.check_none(
            &format!("{relay:?}: every request stays under the page's URL and succeeds"),
            &format!(
                "const requests = performance.getEntriesByType('resource');
                 requests.length > 0 && requests.filter(each =>
                   !each.name.startsWith('{url}') || each.responseStatus !== 200).map(each => each.name)"
            ),
        );
        let foreign = "Origin: http://example.org\r\nSec-Fetch-Site: cross-site";
        let status = post_story(&url, foreign);
        let what = format!("{relay:?}: a foreign origin is rejected");
        page.record(&what, status.starts_with("HTTP/1.1 403"), status.trim());
    }
}

/// Posts an empty story with these extra headers to the page at `url`, and returns the status line.
fn post_story(url: &str, headers: &str) -> String {
    let (host, path) = url["http://".len()..].split_once('/').unwrap();
    let mut stream = TcpStream::connect(host).unwrap();
    let request = format!("POST /{path}story HTTP/1.1\r\nHost: {host}\r\n{headers}\r\n\r\n");
    stream.write_all(request.as_bytes()).unwrap();
    let mut status = String::new();
    BufReader::new(stream).read_line(&mut status).unwrap();
    status
}
