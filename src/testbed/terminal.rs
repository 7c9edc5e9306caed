//! The terminal: its width, colours, and the progress line.

use std::ffi::{c_int, c_ulong};
use std::io::{self, IsTerminal, Write};
use std::os::fd::AsRawFd;

/// The width assumed for files and pipes, so that their contents are reproducible. Unit: columns.
const DEFAULT_WIDTH: usize = 80;

/// The `ioctl` request for a terminal's size. Linux uses the BSD number on some architectures.
const TIOCGWINSZ: c_ulong = if cfg!(all(
    any(target_os = "linux", target_os = "android"),
    not(any(
        target_arch = "mips",
        target_arch = "mips64",
        target_arch = "powerpc",
        target_arch = "powerpc64",
        target_arch = "sparc64"
    ))
)) {
    0x5413
} else {
    0x4008_7468
};

#[allow(unsafe_code)]
fn columns(stream: &impl AsRawFd) -> usize {
    unsafe extern "C" {
        fn ioctl(fd: c_int, request: c_ulong, ...) -> c_int;
    }
    // `struct winsize`: rows, columns, and the same in pixels.
    let mut size = [0_u16; 4];
    // SAFETY: this request writes one `struct winsize`, which has the layout of `size`.
    let status = unsafe { ioctl(stream.as_raw_fd(), TIOCGWINSZ, size.as_mut_ptr()) };
    match (status, size[1]) {
        (0, columns @ 1..) => columns.into(),
        _ => DEFAULT_WIDTH,
    }
}

/// The width of stdout in columns: the terminal's, or 80 if it is not a terminal or a unit test runs.
pub fn width() -> usize {
    if cfg!(test) {
        return DEFAULT_WIDTH;
    }
    columns(&io::stdout())
}

/// The width of stderr in columns: the terminal's, or 80 if it is not a terminal.
pub fn stderr_width() -> usize {
    columns(&io::stderr())
}

/// Whether a stream is a terminal that can show colours and redraw a line.
pub fn is_interactive(stream: &impl IsTerminal) -> bool {
    !cfg!(test)
        && stream.is_terminal()
        && std::env::var_os("TERM").is_none_or(|name| name != "dumb")
}

/// Whether stdout gets colours: on a terminal, unless `NO_COLOR` is set and not empty.
pub fn is_colored() -> bool {
    is_interactive(&io::stdout()) && std::env::var_os("NO_COLOR").is_none_or(|text| text.is_empty())
}

/// How a piece of output stands out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Style {
    Pass,
    Fail,
    Warning,
    Bold,
    /// In a trace, a message that carries items.
    Delta,
    /// In a trace, a message without items.
    Ack,
    /// In a trace, a dropped message.
    Dropped,
}

/// Returns `text` in the given style if stdout gets colours, and unchanged otherwise.
pub fn paint(style: Style, text: &str) -> String {
    if !is_colored() {
        return text.to_owned();
    }
    let code = match style {
        Style::Pass => "1;32",
        Style::Fail => "1;31",
        Style::Warning => "1;33",
        Style::Bold => "1",
        Style::Delta => "32",
        Style::Ack => "34",
        Style::Dropped => "31",
    };
    format!("\x1b[{code}m{text}\x1b[0m")
}

/// Redraws the progress line on stderr: a label, a bar filled to `fraction` (0 to 1), and details.
pub fn draw_progress(label: &str, fraction: f64, details: &str) {
    let line = format_progress(label, fraction, details, stderr_width());
    let _ = write!(io::stderr(), "\r{line}\x1b[K");
}

/// Erases the progress line.
pub fn clear_progress() {
    let _ = write!(io::stderr(), "\r\x1b[K");
}

fn format_progress(label: &str, fraction: f64, details: &str, width: usize) -> String {
    let length = (width / 5).min(20);
    let filled = (fraction.clamp(0.0, 1.0) * length as f64) as usize;
    let bar = "=".repeat(filled) + if filled < length { ">" } else { "" };
    // Some terminals wrap as soon as the last column is written, and `\r` cannot undo a wrap.
    format!("{label:<8} [{bar:<length$}] {details}")
        .chars()
        .take(width - 1)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bar_fills_and_never_overflows() {
        let draw = |fraction| format_progress("running", fraction, "7 ops", 50);
        assert_eq!(draw(0.0), "running  [>         ] 7 ops");
        assert_eq!(draw(0.5), "running  [=====>    ] 7 ops");
        assert_eq!(draw(1.7), "running  [==========] 7 ops");
    }

    #[test]
    fn the_progress_line_leaves_the_last_column_free() {
        for width in 1..200 {
            let line = format_progress("settling", 0.7, &"x".repeat(300), width);
            assert_eq!(line.len(), width - 1);
        }
    }
}
