//! Lets `command_line` adapt a command that has placeholders for secrets.

use std::path::Path;

use super::super::super::schema::{EnvFormat, Reference};
use super::super::interpolation::{Interpolator, Part, Variable};
use super::super::location::shown;
use super::command_line;
use super::manifest::Manifest;

/// The words by which a command is adapted. They are holdover's own, so they tell nothing private.
const KNOWN_WORDS: &str = "sh /bin/sh -c exec uv poetry pipenv npm yarn pnpm run dev fastapi flask uvicorn uwsgi \
                           runserver worker --app --reload --noreload --host --bind -b --port";

const KNOWN_HOSTS: [&str; 3] = ["0.0.0.0", "127.0.0.1", "localhost"];

/// Only a shell can run a line with one of these.
const SHELL_SYNTAX: &str = "$`<>|&;(){}[]*?~#\\";

/// Hides the line of a process in a Procfile that Git ignores. If it needs no shell, each word gets a placeholder.
pub(super) fn of_procfile(
    path: &Path,
    process: &str,
    line: String,
    manifest: &Manifest,
    interpolator: &mut Interpolator,
) -> String {
    let needs_shell = line.contains(|letter| SHELL_SYNTAX.contains(letter));
    let sets_variable = line.split_whitespace().next().is_some_and(|word| word.contains('='));
    let source = Reference {
        file: Some(shown(path)),
        name: process.into(),
        format: Some(EnvFormat::Procfile),
        ..Reference::default()
    };
    let whole =
        interpolator.value(&Variable { name: process.into(), value: line, source: Some(source) });
    let words = if needs_shell { None } else { interpolator.split(&whole) };
    let Some(mut words) = words else { return whole };
    if sets_variable {
        words.insert(0, "env".into());
    }
    join(&words, manifest, interpolator)
}

/// Returns the line that runs `words`. It reveals known words, the names of scripts, local addresses and the port.
pub(super) fn join(words: &[String], manifest: &Manifest, interpolator: &Interpolator) -> String {
    let port = port(&command_line::join(words), interpolator).map(|port| port.to_string());
    let is_known = |piece: &str| {
        KNOWN_WORDS.split(' ').any(|word| word == piece)
            || KNOWN_HOSTS.contains(&piece)
            || port.as_deref() == Some(piece)
    };
    let is_public =
        |value: &str| value.split(['=', ':']).all(is_known) || manifest.script(value).is_some();
    let words: Vec<_> = words.iter().map(|word| interpolator.reveal_if(word, is_public)).collect();
    command_line::join(&words)
}

/// A line as it would read without placeholders and their quotes. It only serves decisions.
pub(super) fn real(line: &str, interpolator: &Interpolator) -> String {
    if interpolator.has_secret(line) {
        interpolator.reveal(&line.replace('\'', ""))
    } else {
        line.into()
    }
}

pub(super) fn port(line: &str, interpolator: &Interpolator) -> Option<u16> {
    command_line::port(&command_line::on_all_addresses(&real(line, interpolator)))
}

/// Whether a server's line, once adapted, still hides a loopback address or a reloader.
pub(super) fn needs_edit(line: &str, interpolator: &Interpolator) -> bool {
    let real = real(line, interpolator);
    interpolator.has_secret(line)
        && command_line::on_all_addresses(&command_line::without_reloader(&real)) != real
}

/// Returns the command for a line. A shell stays if it must split a secret, as in `sh -c "worker $FLAGS"`.
pub(super) fn words(line: &str, interpolator: &Interpolator) -> Vec<String> {
    let unquoted = command_line::without_quoted(line);
    let is_split = |part: &Part<'_>| match part {
        Part::Secret(secret) => secret.value.contains(char::is_whitespace),
        Part::Text(_) => false,
    };
    if interpolator.parts(&unquoted).iter().any(is_split) {
        return vec!["sh".into(), "-c".into(), line.into()];
    }
    command_line::words(line)
}
