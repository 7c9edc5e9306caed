use std::io::{Read, Write};
use std::path::Path;

use super::*;
use crate::tests::in_scratch_folder;

/// The server's answer to a request with this first line and host, for a store with one run.
fn ask(first: &str, host: &str) -> String {
    in_scratch_folder(|folder| {
        let store = folder.join("store");
        let run = store.join("echo/20261223T172250.313Z");
        std::fs::create_dir_all(run.join("node-logs")).expect("a folder");
        let write = |path: &Path, text: &str| std::fs::write(path, text).expect("a file");
        write(&run.join("results.edn"), "{:a 1,\n :valid? false}\n");
        write(&run.join("node-logs/<b>&.log"), "it says hello\n");
        write(&folder.join("secret.txt"), "not yours\n");
        std::os::unix::fs::symlink("../secret.txt", store.join("link.txt")).expect("a link");
        let pipe = std::process::Command::new("mkfifo")
            .arg(store.join("pipe"))
            .status();
        assert!(pipe.is_ok_and(|status| status.success()));
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let address = listener.local_addr().expect("an address");
        let mut stream = TcpStream::connect(address).expect("the server");
        write!(stream, "{first}\r\nHost: {host}\r\n\r\n").expect("a request");
        let site = Site {
            store,
            host: "my-box".into(),
        };
        let (mut accepted, _) = listener.accept().expect("a connection");
        site.answer_stream(&mut accepted).expect("an answer");
        drop(accepted);
        let mut answer = String::new();
        stream.read_to_string(&mut answer).expect("UTF-8");
        answer
    })
}

#[test]
fn the_first_page_lists_each_run_with_its_verdict_and_its_files() {
    let page = ask("GET / HTTP/1.1", "localhost:8080");
    assert!(page.starts_with("HTTP/1.1 200 OK\r\n"), "{page}");
    for part in [
        "2026-12-23 17:22:50 UTC",
        ">FAIL<",
        "href=\"files/echo/20261223T172250.313Z/results.edn\"",
    ] {
        assert!(page.contains(part), "{part}: {page}");
    }
}

#[test]
fn a_folder_shows_its_files_whose_names_stay_text() {
    let page = ask(
        "GET /files/echo/20261223T172250.313Z/node-logs HTTP/1.1",
        "127.0.0.1",
    );
    assert!(page.contains("&lt;b&gt;&amp;.log"), "{page}");
    assert!(page.contains("%3Cb%3E%26.log") && !page.contains("<b>"));
}

#[test]
fn a_log_is_a_text_and_head_returns_only_its_length() {
    let path = "/files/echo/20261223T172250.313Z/node-logs/%3Cb%3E&.log";
    let log = ask(&format!("GET {path} HTTP/1.1"), "[::1]:8080");
    assert!(log.contains("Content-Type: text/plain; charset=utf-8\r\n"));
    assert!(log.ends_with("\r\n\r\nit says hello\n"), "{log}");
    let head = ask(&format!("HEAD {path} HTTP/1.1"), "my-box:8080");
    assert!(head.contains("Content-Length: 14\r\n") && head.ends_with("\r\n\r\n"));
}

#[test]
fn only_regular_files_inside_the_store_are_found() {
    for path in [
        "/files/../secret.txt",
        "/files/%2e%2e/secret.txt",
        "/files//etc/passwd",
        "/files/link.txt",
        "/files/pipe",
        "/secret.txt",
        "/files/nothing",
    ] {
        let answer = ask(&format!("GET {path} HTTP/1.1"), "localhost");
        assert!(answer.starts_with("HTTP/1.1 404 "), "{path}: {answer}");
    }
}

#[test]
fn only_reading_requests_to_the_servers_own_names_are_answered() {
    for (first, host, status) in [
        ("GET / HTTP/1.1", "example.com", "403"),
        ("GET / HTTP/1.1", "localhost.example.com:8080", "403"),
        ("POST / HTTP/1.1", "localhost", "405"),
        ("GET /%zz HTTP/1.1", "localhost", "400"),
        ("hello", "localhost", "400"),
    ] {
        let answer = ask(first, host);
        let expected = format!("HTTP/1.1 {status} ");
        assert!(answer.starts_with(&expected), "{first}, {host}: {answer}");
    }
}
