//! Finds the lines of a failed program's output that say why it failed.
//!
//! Neither the first nor the last error is always the cause. MariaDB ends with `[ERROR] Aborting`, and a
//! Python application may turn a `KeyError` into a helpful message. So both are quoted. Logged errors before
//! a crash are left out, because the program survived them.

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

/// Quotes the errors among `lines`. The last line of a program that `has_ended` may be one without saying so.
pub(super) fn describe(lines: &[&str], has_ended: bool) -> Option<String> {
    let lines: Vec<_> = lines.iter().copied().filter(|line| !line.trim().is_empty()).collect();
    let mut errors = crashes(&lines);
    let first_crash = errors.first().map(|(index, _)| *index);
    let logged = RegexSet::new(LOGGED_ERRORS).expect("the patterns are valid");
    let after_crashes = errors.last().map_or(0, |(index, _)| index + 1);
    for (index, line) in lines.iter().enumerate().skip(after_crashes) {
        let is_in_stack = first_crash.is_some() && is_indented(line);
        let is_last_word =
            has_ended && first_crash.is_none() && errors.len() < 2 && index + 1 == lines.len();
        if is_last_word || !is_in_stack && logged.is_match(line) {
            errors.push((index, line.trim().into()));
        }
    }
    let (_, first) = errors.first()?;
    let (_, last) = errors.last()?;
    Some(if first.contains(last.as_str()) {
        format!("it printed \"{first}\"")
    } else {
        format!("it printed \"{first}\", and later \"{last}\"")
    })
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
