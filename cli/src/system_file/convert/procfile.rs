//! The commands in a Procfile.

use std::path::Path;

use super::checkout::text::read_text;
use super::location::shown;

/// Returns each process's name and its line for the shell.
pub(super) fn read(path: &Path) -> Result<Vec<(String, String)>, String> {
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
