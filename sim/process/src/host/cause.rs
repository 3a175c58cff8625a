//! Finds the lines of a failed program's output that say why it failed.
//!
//! Neither the first nor the last error is always the cause. MariaDB ends with `[ERROR] Aborting`, and a
//! Python application may turn a `KeyError` into a helpful message. So both are quoted. Logged errors before
//! a crash are left out, because the program survived them. It may also have survived what looks like a crash, so
//! its own last line follows the errors.

use regex::RegexSet;

/// The messages with which runtimes end a program.
const CRASHES: [&str; 5] = [
    // Python, Node, Java, and an error that Rust's `main` returns.
    r#"^(Caused by: |Exception in thread ".*" )?[[:word:].$]*(Error|Exception)( \[[[:word:]]+\])?:"#,
    // Rust.
    "^thread .* panicked at ",
    // Go.
    "^(panic|fatal error): ",
    // Ruby.
    "^[^[:space:]]+:[0-9]+:in [`'][^']*': ",
    // Shells.
    "^[^[:space:]]+: (line )?[0-9]+: .*not found$",
];

const LOGGED_ERRORS: [&str; 3] = [
    r"\b(ERROR|FATAL|PANIC|CRITICAL)\b",
    r"(?i)\b(error|fatal|emerg)(: |\])",
    r#"(?i)level[":= ]+(error|fatal)"#,
];

/// What runtimes and launchers print after the message of a crash.
const CRASH_TRAILERS: [&str; 6] = [
    // A frame, or the end of an error's fields.
    r"^([ \t]|[[:punct:]]+$)",
    r"^(Node\.js|Bun) v[0-9]",
    "^(npm (ERR!|error|notice)|info Visit )",
    // Rust.
    "^(note: |[Ss]tack backtrace:)",
    // Go, and the functions of its stack.
    r"^(goroutine [0-9]|created by |exit status [0-9]|\[signal )",
    r"^[^[:space:]]+\(.*\)$",
];

/// Quotes the errors among `lines`. The last line of a program that `has_ended` may be one without saying so.
///
/// The lines must be masked already, because a part of a secret would not be recognised.
pub(super) fn describe(lines: &[&str], has_ended: bool) -> Option<String> {
    let lines: Vec<_> = lines.iter().copied().filter(|line| !line.trim().is_empty()).collect();
    let crashes = crashes(&lines);
    let logged = RegexSet::new(LOGGED_ERRORS).expect("the patterns are valid");
    let trailers = RegexSet::new(CRASH_TRAILERS).expect("the patterns are valid");
    let after_crashes = crashes.last().map_or(0, |(index, _)| index + 1);
    let mut errors: Vec<_> = crashes.iter().map(|(_, message)| message.as_str()).collect();
    let mut last_line = None;
    for line in &lines[after_crashes..] {
        if !crashes.is_empty() && trailers.is_match(line) {
            continue;
        }
        if logged.is_match(line) {
            errors.push(line.trim());
        }
        if has_ended {
            last_line = Some(line.trim());
        }
    }
    let mut quotes: Vec<&str> = Vec::new();
    for text in [errors.first().copied(), errors.last().copied(), last_line].into_iter().flatten() {
        if !quotes.iter().any(|earlier| earlier.contains(text)) {
            quotes.push(text);
        }
    }
    (!quotes.is_empty()).then(|| format!("it printed \"{}\"", quotes.join("\", and later \"")))
}

/// The message of each crash, after the index of its line.
fn crashes(lines: &[&str]) -> Vec<(usize, String)> {
    let patterns = RegexSet::new(CRASHES).expect("the patterns are valid");
    let mut found = Vec::new();
    let mut is_in_traceback = false;
    for (index, line) in lines.iter().enumerate() {
        let line = line.trim_end();
        let later = &lines[index + 1..];
        if line.ends_with("Traceback (most recent call last):") {
            is_in_traceback = true;
        } else if line == "Caused by:" {
            let deepest = later.iter().take_while(|line| is_indented(line)).last();
            found.extend(deepest.map(|cause| (index, cause.trim().to_owned())));
        } else if is_in_traceback && !is_indented(line) || patterns.is_match(line) {
            is_in_traceback = false;
            let message = match later.first() {
                Some(next) if line.ends_with(':') => format!("{line} {}", next.trim()),
                _ => line.to_owned(),
            };
            found.push((index, message));
        }
    }
    found
}

fn is_indented(line: &str) -> bool {
    line.starts_with([' ', '\t'])
}
