use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;

use super::*;
use crate::test_text::Text;
use crate::tests::in_scratch_dir;

/// Sends a request to a server whose store has one run, and returns the response.
fn send(request_line: &str, host: &str) -> String {
    in_scratch_dir(|dir| {
        let store = dir.join("store");
        let run = store.join("echo/20261223T172250.313Z");
        std::fs::create_dir_all(run.join("node-logs")).unwrap();
        let write = |path: &Path, text: &str| std::fs::write(path, text).unwrap();
        write(&run.join("results.edn"), "{:a 1,\n :valid? false}\n");
        write(&run.join("node-logs/<b>&.log"), "it says hello\n");
        write(&dir.join("secret.txt"), "not yours\n");
        std::os::unix::fs::symlink("../secret.txt", store.join("link.txt")).unwrap();
        let mkfifo = Command::new("mkfifo").arg(store.join("pipe")).status();
        assert!(mkfifo.unwrap().success());
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let mut stream = TcpStream::connect(address).unwrap();
        write!(stream, "{request_line}\r\nHost: {host}\r\n\r\n").unwrap();
        let site = Site {
            store,
            host: "my-box".into(),
        };
        let (mut accepted, _) = listener.accept().unwrap();
        http::respond(&mut accepted, |request| site.respond(request)).unwrap();
        drop(accepted);
        let mut response = String::new();
        stream.read_to_string(&mut response).unwrap();
        response
    })
}

#[test]
fn the_index_lists_each_run_with_its_verdict_and_files() {
    let page = send("GET / HTTP/1.1", "localhost:8080");
    page.assert_starts_with("HTTP/1.1 200 OK\r\n");
    page.assert_contains_all(&[
        "2026-12-23 17:22:50 UTC",
        ">FAIL<",
        "href=\"files/echo/20261223T172250.313Z/results.edn\"",
    ]);
}

#[test]
fn directory_listings_escape_file_names() {
    let path = "/files/echo/20261223T172250.313Z/node-logs";
    let page = send(&format!("GET {path} HTTP/1.1"), "127.0.0.1");
    page.assert_contains_all(&["&lt;b&gt;&amp;.log", "%3Cb%3E%26.log"]);
    page.assert_lacks("<b>");
}

#[test]
fn logs_are_plain_text_and_head_omits_the_body() {
    let path = "/files/echo/20261223T172250.313Z/node-logs/%3Cb%3E&.log";
    let log = send(&format!("GET {path} HTTP/1.1"), "[::1]:8080");
    log.assert_contains("Content-Type: text/plain; charset=utf-8\r\n");
    log.assert_ends_with("\r\n\r\nit says hello\n");
    let head = send(&format!("HEAD {path} HTTP/1.1"), "my-box:8080");
    assert!(head.contains("Content-Length: 14\r\n") && head.ends_with("\r\n\r\n"));
}

#[test]
fn serves_only_regular_files_inside_the_store() {
    for path in [
        "/files/../secret.txt",
        "/files/%2e%2e/secret.txt",
        "/files//etc/passwd",
        "/files/link.txt",
        "/files/pipe",
        "/secret.txt",
        "/files/nothing",
    ] {
        let response = send(&format!("GET {path} HTTP/1.1"), "localhost");
        assert!(
            response.starts_with("HTTP/1.1 404 "),
            "expected a 404 for {path}, got:\n{response}"
        );
    }
}

#[test]
fn rejects_writes_foreign_hosts_and_malformed_requests() {
    for (request_line, host, status) in [
        ("GET / HTTP/1.1", "example.com", "403"),
        ("GET / HTTP/1.1", "localhost.example.com:8080", "403"),
        ("POST / HTTP/1.1", "localhost", "405"),
        ("GET /%zz HTTP/1.1", "localhost", "400"),
        ("hello", "localhost", "400"),
        (
            "POST / HTTP/1.1\r\nTransfer-Encoding: chunked",
            "localhost",
            "411",
        ),
        (
            "POST / HTTP/1.1\r\nContent-Length: 9999999",
            "localhost",
            "413",
        ),
    ] {
        send(request_line, host).assert_starts_with(&format!("HTTP/1.1 {status} "));
    }
}

#[test]
fn other_sites_may_link_to_a_page_but_not_load_it() {
    for (site, destination, status) in [
        ("cross-site", "script", "403"),
        ("cross-site", "iframe", "403"),
        ("same-site", "image", "403"),
        ("cross-site", "document", "200"),
        ("none", "document", "200"),
        ("same-origin", "script", "200"),
    ] {
        let head = format!("Sec-Fetch-Site: {site}\r\nSec-Fetch-Dest: {destination}");
        let response = send(&format!("GET / HTTP/1.1\r\n{head}"), "localhost:9000");
        response.assert_starts_with(&format!("HTTP/1.1 {status} "));
        response.assert_contains_all(&["Policy: same-origin", "Options: SAMEORIGIN"]);
    }
}

#[test]
fn a_busy_server_sends_the_body_that_it_announces() {
    let mut response = Vec::new();
    http::reject_as_busy(&mut response).unwrap();

    let response = String::from_utf8(response).unwrap();
    response.assert_contains_all(&[
        "HTTP/1.1 503 ",
        "Content-Length: 31\r\n",
        "\r\n\r\nThe server is busy. Try again.\n",
    ]);
}
