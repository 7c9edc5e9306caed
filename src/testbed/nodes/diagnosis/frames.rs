//! Parses one frame of a stack trace, and tells the user's code from a library's.

/// Parts of the paths at which runtimes and package managers keep their code.
const LIBRARY_DIRS: &str = "/lib/python /lib64/python /lib/pypy /site-packages/ /dist-packages/ \
                            node_modules/ /rustc/ /rustlib/ /rust/deps/ /registry/src/ \
                            /git/checkouts/ /usr/src/rustc-";

/// How the paths of a runtime's built-in code start.
const BUILT_INS: &str = "< node: internal/ ext: native library/";

/// How the names of the JVM's classes, and of popular libraries', start. Its frames have no paths.
const JVM_LIBRARIES: &str = "java. javax. jakarta. jdk. sun. com.sun. kotlin. kotlinx. scala. \
                             clojure. com.fasterxml. tools.jackson. com.google. com.alibaba. \
                             com.eclipsesource. org.json. org.apache. org.springframework. \
                             io.netty. io.vertx. reactor. akka.";

/// The same for Rust's functions, whose frames have no paths in a release build.
const RUST_LIBRARIES: &str = "_ std:: core:: alloc:: hashbrown:: tokio serde futures anyhow:: rand";

/// Whose code a frame is in.
#[derive(Debug)]
pub enum Frame {
    /// The user's, at this place: `node.py:12`.
    Own(String),
    Library,
}

impl Frame {
    /// Parses `File "/home/me/node.py", line 12, in gossip`.
    pub fn parse_python(line: &str) -> Option<Frame> {
        let rest = line.trim_start().strip_prefix("File \"")?;
        let (path, rest) = rest.split_once("\", line ")?;
        Some(Frame::new(path, rest.split(',').next()?))
    }

    /// Parses an indented `at function (place)` or `at place`, as in JavaScript, Java and Rust.
    pub fn parse_at(line: &str) -> Option<Frame> {
        let rest = line
            .strip_prefix([' ', '\t'])?
            .trim_start()
            .strip_prefix("at ")?;
        let Some((function, rest)) = rest.split_once('(') else {
            return Frame::parse_place(rest.trim_end_matches(" {"));
        };

        if starts_with_any(function.trim_start_matches("app//"), JVM_LIBRARIES) {
            return Some(Frame::Library);
        }
        let (place, _) = rest.rsplit_once(')')?;
        Frame::parse_place(place).or(Some(Frame::Library))
    }

    /// Parses `path:line` or `path:line:column`.
    pub fn parse_place(place: &str) -> Option<Frame> {
        let (path, number) = split_number(place)?;
        let (path, line) = split_number(path).unwrap_or((path, number));
        Some(Frame::new(path.trim_start_matches("async "), line))
    }

    /// Parses `6: node::gossip` in a Rust backtrace. The place is the function's name.
    pub fn parse_rust_function(line: &str) -> Option<Frame> {
        let (number, function) = line.trim_start().split_once(": ")?;
        number.parse::<u32>().ok()?;

        let owner = function.trim_start_matches(['<', '&']).split(' ').next()?;
        if !owner.contains("::") || starts_with_any(owner, RUST_LIBRARIES) {
            return Some(Frame::Library);
        }
        Some(Frame::Own(
            function.trim_end_matches("::{{closure}}").into(),
        ))
    }

    fn new(path: &str, line: &str) -> Frame {
        let is_installed = LIBRARY_DIRS.split(' ').any(|dir| path.contains(dir));
        let is_libc = [".c", ".h", ".S"].iter().any(|end| path.ends_with(end));
        // Bun's own frames have only a line and a column.
        let is_built_in = starts_with_any(path, BUILT_INS) || path.parse::<u32>().is_ok();
        if is_installed || is_libc || is_built_in {
            return Frame::Library;
        }

        let name = match path.rsplit_once('/') {
            Some((_, name)) if starts_with_any(path, "/ file:") => name,
            _ => path.trim_start_matches("./"),
        };
        Frame::Own(format!("{name}:{line}"))
    }

    /// The place, if it is in the user's code.
    pub fn into_own(self) -> Option<String> {
        match self {
            Frame::Own(place) => Some(place),
            Frame::Library => None,
        }
    }
}

fn split_number(text: &str) -> Option<(&str, &str)> {
    text.rsplit_once(':')
        .filter(|(_, number)| number.parse::<u32>().is_ok())
}

fn starts_with_any(text: &str, prefixes: &str) -> bool {
    prefixes.split(' ').any(|prefix| text.starts_with(prefix))
}
