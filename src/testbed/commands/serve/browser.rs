//! Opens a page in the user's browser.

use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};
use std::thread;
use std::{env, io};

use crate::support::terminal::is_interactive;

/// Opens `url` with the first command that starts. If none does, the user can open the printed URL.
pub fn open(url: &str) {
    let variable = |name: &str| env::var(name).ok().filter(|value| !value.is_empty());
    for words in openers(url, variable, is_interactive(&io::stdout())) {
        let mut command = Command::new(&words[0]);
        command.args(&words[1..]);
        command.stdin(Stdio::null()).stdout(Stdio::null());
        // In its own process group, the browser survives Ctrl-C.
        command.stderr(Stdio::null()).process_group(0);
        if let Ok(mut opener) = command.spawn() {
            let _ = thread::Builder::new().spawn(move || drop(opener.wait()));
            return;
        }
    }
}

/// Candidate commands for opening `url`, best first. Each has at least one word.
///
/// `$BROWSER` is a colon-separated list of commands, with `%s` standing for the URL. It applies
/// even over SSH, where editors set it to reach the local browser. The system opener is only used
/// from a local terminal.
fn openers(
    url: &str,
    variable: impl Fn(&str) -> Option<String>,
    has_terminal: bool,
) -> Vec<Vec<String>> {
    let is_set = |names: [&str; 2]| names.into_iter().any(|name| variable(name).is_some());
    let commands = match variable("BROWSER") {
        Some(commands) => commands,
        None if !has_terminal || is_set(["SSH_CONNECTION", "SSH_TTY"]) => String::new(),
        None if is_set(["WSL_DISTRO_NAME", "WSL_INTEROP"]) => "wslview:explorer.exe".into(),
        None if cfg!(target_os = "macos") => "open".into(),
        None if is_set(["DISPLAY", "WAYLAND_DISPLAY"]) => "xdg-open".into(),
        None => String::new(),
    };
    commands
        .split(':')
        .filter(|command| !command.trim().is_empty())
        .map(|command| command_line(command, url))
        .collect()
}

fn command_line(command: &str, url: &str) -> Vec<String> {
    // A path such as /mnt/c/Program Files/... is one word.
    if std::path::Path::new(command).is_file() {
        return vec![command.into(), url.into()];
    }

    let last = (!command.contains("%s")).then(|| url.to_owned());
    command
        .split_whitespace()
        .map(|word| word.replace("%s", url))
        .chain(last)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn commands(variables: &[(&str, &str)], has_terminal: bool) -> Vec<String> {
        let variable = |name: &str| {
            let (_, value) = variables.iter().find(|(known, _)| *known == name)?;
            Some(value.to_string())
        };
        openers("URL", variable, has_terminal)
            .iter()
            .map(|words| words.join("|"))
            .collect()
    }

    #[test]
    fn the_browser_variable_applies_even_over_ssh() {
        let variables = [("BROWSER", "a -n::b --url=%s"), ("SSH_TTY", "/dev/pts/0")];
        assert_eq!(commands(&variables, false), ["a|-n|URL", "b|--url=URL"]);
    }

    #[test]
    fn wsl_opens_the_windows_browser_for_a_local_user() {
        let wsl = ("WSL_DISTRO_NAME", "Ubuntu");
        let expected = ["wslview|URL", "explorer.exe|URL"];
        assert_eq!(commands(&[wsl, ("DISPLAY", ":0")], true), expected);
        assert!(commands(&[wsl], false).is_empty());
        assert!(commands(&[wsl, ("SSH_TTY", "/dev/pts/0")], true).is_empty());
    }
}
