//! The commands in a Procfile and in uWSGI's settings.

use std::path::Path;

use super::super::location::shown;
use super::text::read_text;

/// Returns each process's name and its line for the shell.
pub(super) fn procfile(path: &Path) -> Result<Vec<(String, String)>, String> {
    let mut entries: Vec<(String, String)> = Vec::new();
    for (number, line) in (1..).zip(read_text(path)?.lines().map(str::trim)) {
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        let locate = |problem| format!("{}:{number}: {problem}", shown(path));
        let (name, command) = line.split_once(':').unwrap_or_default();
        let name = name.trim();
        let is_name =
            name.chars().all(|letter| letter.is_ascii_alphanumeric() || "-_".contains(letter));
        if name.is_empty() || !is_name {
            return Err(locate("expected NAME: COMMAND, such as `web: node server.js`"));
        }
        if shlex::split(command).is_none_or(|words| words.is_empty()) {
            return Err(locate("expected a command on one line, with closed quotes"));
        }
        if entries.iter().any(|(known, _)| known == name) {
            return Err(locate("an earlier line has the same name"));
        }
        entries.push((name.into(), command.trim().into()));
    }
    Ok(entries)
}

/// Returns the workers that uWSGI always starts beside its server.
pub(super) fn uwsgi_daemons(text: &str) -> Vec<String> {
    let mut daemons = Vec::new();
    let mut is_conditional = false;
    for line in text.lines() {
        let (key, value) = line.split_once('=').unwrap_or((line, ""));
        match key.trim() {
            "attach-daemon" if !is_conditional => daemons.push(value.trim().into()),
            "endif" => is_conditional = false,
            key => is_conditional |= key.starts_with("if-"),
        }
    }
    daemons
}
