//! The commands in a Procfile, a Dockerfile and uWSGI's settings.

use std::path::Path;

use super::super::location::shown;
use super::command_line;
use super::manifest::read_text;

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

/// The last command and port that a Dockerfile sets.
#[derive(Default)]
pub(super) struct Dockerfile {
    pub(super) line: Option<String>,
    pub(super) port: Option<u16>,
}

impl Dockerfile {
    pub(super) fn parse(text: &str) -> Self {
        let mut file = Self::default();
        for line in text.replace("\\\n", " ").lines() {
            let (instruction, rest) = line.trim().split_once([' ', '\t']).unwrap_or_default();
            let rest = rest.trim();
            if instruction.eq_ignore_ascii_case("CMD") {
                let words = serde_json::from_str::<Vec<String>>(rest);
                let line = words.map_or_else(|_| rest.into(), |words| command_line::join(&words));
                file.line = Some(line).filter(|line| !line.contains('\0'));
            } else if instruction.eq_ignore_ascii_case("EXPOSE") {
                file.port = rest.split([' ', '/']).next().and_then(|port| port.parse().ok());
            }
        }
        file
    }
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
