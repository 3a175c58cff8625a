//! Command output: results go to standard output, everything else to standard error.
//!
//! With `--quiet`, only errors are printed.

use std::io::{self, ErrorKind, Write as _};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use holdover_events::text::{printable, printable_json};
use holdover_harness::report::{Page, annotation};

use crate::Problem;

/// Whether `--quiet` was given.
static QUIET: AtomicBool = AtomicBool::new(false);

/// The first reason why a result could not be printed.
static PRINT_ERROR: OnceLock<String> = OnceLock::new();

/// The global `--quiet` flag.
#[derive(clap::Args, Clone, Copy)]
pub struct Loudness {
    /// Print only errors; the exit code gives the result.
    #[arg(long, short, global = true)]
    quiet: bool,
}

impl Loudness {
    /// Applies the flag to all later output.
    pub fn apply(self) {
        QUIET.store(self.quiet, Ordering::Relaxed);
    }
}

/// Returns whether `--quiet` was given.
pub(crate) fn is_quiet() -> bool {
    QUIET.load(Ordering::Relaxed)
}

/// Prints a result. If that fails, [`end`](crate::end) reports it, unless the reader closed its pipe.
pub fn say(text: &str) {
    let _ = try_print(text);
}

/// Like [`say`], for a command that stops when its output is closed.
pub(crate) fn try_print(text: &str) -> io::Result<()> {
    if is_quiet() {
        return Ok(());
    }
    // anstream strips colours if the output is not a terminal, or with `NO_COLOR`.
    writeln!(anstream::stdout(), "{}", escaped(text)).inspect_err(record_print_error)
}

pub(crate) fn record_print_error(error: &io::Error) {
    if error.kind() != ErrorKind::BrokenPipe {
        PRINT_ERROR.get_or_init(|| format!("cannot write to standard output: {error}"));
    }
}

/// Fails if any result could not be printed.
pub(crate) fn check_printed() -> Result<(), Problem> {
    PRINT_ERROR.get().map_or(Ok(()), |error| Err(error.as_str().into()))
}

/// Combines the results of independent writes, so that one failure does not prevent the others.
///
/// # Errors
///
/// Returns the messages of all that failed.
#[doc(hidden)]
pub fn all_written(writes: impl IntoIterator<Item = Result<(), Problem>>) -> Result<(), Problem> {
    let mut errors: Vec<_> =
        writes.into_iter().filter_map(|write| Some(write.err()?.to_string())).collect();
    errors.dedup();
    if errors.is_empty() { Ok(()) } else { Err(errors.join("; ").into()) }
}

/// Prints to standard error, without escaping unless a runner reads it. Unlike `eprint!`, it does not panic on a
/// full disk.
pub(crate) fn verbatim(text: &str) {
    let text = if annotation::are_wanted() { &printable(text) } else { text };
    let _ = io::stderr().write_all(text.as_bytes());
}

/// Prints commands for GitHub's runner. It also reads standard error, and standard output may be JSON.
pub(crate) fn workflow_commands(commands: &str) {
    let _ = io::stderr().write_all(commands.as_bytes());
}

/// Prints a progress or status message to standard error.
pub fn note(text: &str) {
    if !is_quiet() {
        error(text);
    }
}

/// Prints to standard error, even with `--quiet`.
pub fn error(text: &str) {
    // The test harness captures only what the standard macros print.
    #[cfg(test)]
    eprintln!("{}", escaped(text));
    #[cfg(not(test))]
    let _ = writeln!(anstream::stderr(), "{}", escaped(text));
}

/// Escapes anything in `text` that a terminal or a CI runner would execute, except colours.
///
/// Reports escape the names in them. This is the last line of defence, and it also covers a `::`
/// that wrapping moved to the start of a line.
fn escaped(text: &str) -> String {
    if text.starts_with(['{', '[']) && serde_json::from_str::<serde::de::IgnoredAny>(text).is_ok() {
        return printable_json(text);
    }
    let mut parts = text.split('\u{1b}');
    let mut escaped = printable(parts.next().unwrap_or_default());
    for part in parts {
        let end = part
            .strip_prefix('[')
            .map(|code| code.trim_start_matches(|c: char| c.is_ascii_digit() || c == ';'));
        match end.and_then(|end| end.strip_prefix('m')) {
            Some(rest) => {
                escaped.extend(["\u{1b}", &part[..part.len() - rest.len()], &printable(rest)]);
            }
            None => escaped.extend([r"\u{1b}", &printable(part)]),
        }
    }
    // A colour may divide a command, whose parts would join when it is stripped.
    let plain = anstream::adapter::strip_str(&escaped).to_string();
    let safe = printable(&plain);
    if safe == plain { escaped } else { safe }
}

/// Returns the layout for reports. Its width is `COLUMNS`, or else that of the terminal.
pub fn page() -> Page {
    let configured = std::env::var("COLUMNS").ok().and_then(|columns| columns.parse().ok());
    let detected = || terminal_size::terminal_size().map(|(width, _)| usize::from(width.0));
    let columns = configured.filter(|columns| *columns > 0).or_else(detected);
    Page { columns: columns.unwrap_or(Page::default().columns), has_colours: true }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_colours_survive_in_text() {
        let text = "\u{1b}[1;31mred\u{1b}[0m \u{1b}[2J\u{7}\n  ::error::x";
        assert_eq!(escaped(text), "\u{1b}[1;31mred\u{1b}[0m \\u{1b}[2J\\u{7}\n  \\::error::x");
    }

    #[test]
    fn a_colour_hides_no_workflow_command() {
        assert_eq!(escaped(":\u{1b}[0m:error::a #\u{1b}[1m#[error]b"), "\\::error::a ##\\[error]b");
    }

    #[test]
    fn json_keeps_its_values() {
        let value = serde_json::json!({ "name": "é ##[error] \u{9b}\u{7f}\u{202e}\n::x" });
        let json = escaped(&value.to_string());
        assert!(!json.contains("##[") && !json.contains(char::is_control), "{json}");
        assert_eq!(serde_json::from_str::<serde_json::Value>(&json).unwrap(), value);
    }
}
