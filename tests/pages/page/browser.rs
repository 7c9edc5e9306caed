//! Talks to the browser over two pipes (`--remote-debugging-pipe`), in NUL-terminated JSON
//! messages. This needs no port or handshake, and if the pipe closes for any reason, the browser
//! and all its processes exit. So they do not outlive the test binary.
//!
//! ```text
//! test                                             chromium
//!  |--- {"id":1,"method":"Runtime.evaluate",...} 0 -->|  descriptor 3
//!  |<-- {"method":"Runtime.exceptionThrown",...} 0 ---|  descriptor 4; an event
//!  |<-- {"id":1,"result":{...}} 0 --------------------|
//! ```

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{self, Receiver};
use std::thread;
use std::time::{Duration, Instant};

use hubcast::json::Json;

use super::DIR;

/// Starts the first browser it finds, with the two pipes as descriptors 3 and 4.
const START_SCRIPT: &str = r#"
browser=${CHROMIUM:-$(command -v chromium || command -v chromium-browser ||
    command -v google-chrome || command -v google-chrome-stable || command -v chrome)}
: "${browser:?"needs a Chromium browser (Debian's package chromium) on the PATH or in CHROMIUM"}"
exec "$browser" "$@" 3<&0 4>&1 </dev/null >/dev/null"#;

/// The sandbox is off because it works neither in containers nor as root, and the page is our own.
/// Nothing may contact a server.
const ARGUMENTS: &str = "--headless --no-sandbox --disable-gpu --disable-quic --no-first-run \
    --disable-background-networking --disable-component-update --disable-sync \
    --hide-scrollbars --remote-debugging-pipe";

/// How long the browser may take to start or to reply. On a busy machine, 140 presentation steps
/// take over half a minute.
const TIMEOUT: Duration = Duration::from_secs(180);

/// A running browser. The protocol: <https://chromedevtools.github.io/devtools-protocol/>.
pub struct Browser {
    child: Child,
    messages: Receiver<Vec<u8>>,
    last_id: i64,
}

impl Browser {
    pub fn start() -> Browser {
        let log = File::create(Path::new(DIR).join("chromium.log")).unwrap();
        let mut child = Command::new("sh")
            .args(["-c", START_SCRIPT, "test-page"])
            .args(ARGUMENTS.split_whitespace())
            .arg(format!("--user-data-dir={DIR}/profile"))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(log)
            .spawn()
            .unwrap();

        let pipe = child.stdout.take().unwrap();
        let (sender, messages) = mpsc::channel();
        thread::spawn(move || {
            BufReader::new(pipe)
                .split(0)
                .map_while(Result::ok)
                .try_for_each(|message| sender.send(message))
        });

        Browser {
            child,
            messages,
            last_id: 0,
        }
    }

    /// Calls a method of a page's session, or else of the browser itself, and waits for its result.
    /// `params` is JSON. The events that arrive meanwhile go to `handle_event`.
    pub fn call(
        &mut self,
        session: Option<&str>,
        method: &str,
        params: &str,
        mut handle_event: impl FnMut(&Json<'_>),
    ) -> Result<Json<'static>, String> {
        self.last_id += 1;
        let id = self.last_id;
        let session = session.map_or(String::new(), |id| format!(r#","sessionId":"{id}""#));
        let request = format!(r#"{{"id":{id},"method":"{method}","params":{params}{session}}}"#);

        // If the browser has exited, no reply comes, and the error below shows its log.
        let pipe = self.child.stdin.as_mut().unwrap();
        let _ = pipe.write_all(format!("{request}\0").as_bytes());

        let started = Instant::now();
        loop {
            let remaining = TIMEOUT.saturating_sub(started.elapsed());
            let message = self.messages.recv_timeout(remaining).map_err(|error| {
                let log = fs::read_to_string(format!("{DIR}/chromium.log"));
                format!("the browser did not reply to {method}: {error}\nlog: {log:?}")
            })?;

            let json = Json::parse(&message).unwrap();
            if json.get("id").and_then(Json::as_int) == Some(id) {
                let result = json.get("result").map(Json::to_static);
                return result.ok_or_else(|| format!("expected a result for {request}: {json}"));
            }
            handle_event(&json);
        }
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        // The browser exits when its input closes, which closes its output. If not, kill it.
        drop(self.child.stdin.take());
        while self.messages.recv_timeout(TIMEOUT).is_ok() {}
        let _ = self.child.kill();
        let _ = self.child.wait();

        let _ = fs::remove_dir_all(Path::new(DIR).join("profile"));
    }
}
