//! Regular expressions that turn ordinary log lines into events.

use std::fmt;
use std::sync::Arc;

use holdover_logs::prose::Prose;
use regex::{Captures, Regex, RegexBuilder};
use serde_json::{Map, Number, Value};

/// Parsing takes up to a few thousand times as much memory.
const PATTERN_BYTES_MAX: usize = 16 << 10;

/// The `regex` crate tells only whether a compiled pattern exceeds a size, so these are tried in turn. The
/// last is its default limit.
const COMPILED_SIZES_BYTES: [usize; 8] =
    [64 << 10, 128 << 10, 256 << 10, 512 << 10, 1 << 20, 2 << 20, 4 << 20, 10 << 20];

/// Turns the log lines that match a regular expression into events. See [`Program::event_pattern`].
///
/// The expression is searched in the message of a JSON or logfmt record, and otherwise in the whole
/// line, without colour codes. Its named groups become fields, in addition to those of the record.
/// A group is a number if JSON would write that number in the same way: `7`, but not `007`.
///
/// ```ignore
/// let charged = EventPattern::new("charged", r"Charged order (?<order>\d+)")?;
/// world.program("worker", Program::new("./worker").event_pattern(charged));
/// ```
///
/// [`Program::event_pattern`]: crate::Program::event_pattern
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct EventPattern {
    pub(super) name: String,
    /// A clone of a `Regex` would start with empty caches in each run.
    regex: Arc<Regex>,
    compiled_bytes: usize,
}

/// The reason why an [`EventPattern`] is invalid.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct PatternError(String);

impl fmt::Display for PatternError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for PatternError {}

impl EventPattern {
    /// Compiles a pattern, in the syntax of the `regex` crate, for the event `name`.
    ///
    /// # Errors
    ///
    /// Fails if the name is empty, or if the pattern is malformed, is too large, matches an empty line or has a group
    /// called `event`.
    pub fn new(name: &str, pattern: &str) -> Result<Self, PatternError> {
        let invalid = |problem: &str| PatternError(format!("the pattern of `{name}` {problem}"));
        if name.trim().is_empty() {
            return Err(PatternError("the name of a pattern's event must not be empty".into()));
        }
        if pattern.contains('\u{8}') {
            return Err(invalid(r"contains a backspace; write `\b` in a string without escapes"));
        }
        if pattern.len() > PATTERN_BYTES_MAX {
            return Err(invalid(&format!(
                "is too long; the limit is {} KiB",
                PATTERN_BYTES_MAX >> 10
            )));
        }
        let (regex, compiled_bytes) = compile(pattern, &COMPILED_SIZES_BYTES).map_err(|error| {
            // The earlier lines repeat the pattern.
            let text = error.to_string();
            let cause = text.lines().last().unwrap_or_default().trim_start_matches("error: ");
            invalid(&format!("is not a valid regular expression: {cause}"))
        })?;
        if regex.is_match("") {
            return Err(invalid("matches an empty line; include some text of the log message"));
        }
        if regex.capture_names().any(|group| group == Some("event")) {
            return Err(invalid("has a group called `event`, which is reserved; rename the group"));
        }
        Ok(Self { name: name.into(), regex: regex.into(), compiled_bytes })
    }

    /// An upper bound of the compiled pattern's size.
    #[doc(hidden)]
    pub fn compiled_bytes(&self) -> usize {
        self.compiled_bytes
    }

    /// The fields of each different match. Threads that print at the same time can share a line.
    pub(super) fn matches(&self, line: &Prose) -> Vec<Map<String, Value>> {
        let text = line.texts.iter().find(|text| self.regex.is_match(text));
        let captures = text.into_iter().flat_map(|text| self.regex.captures_iter(text));
        let mut all: Vec<_> = captures.map(|captures| self.fields(&captures)).collect();
        all.dedup();
        all.into_iter().map(|own| line.fields.clone().into_iter().chain(own).collect()).collect()
    }

    fn fields(&self, captures: &Captures<'_>) -> Map<String, Value> {
        let field = |group: &str| Some((group.to_owned(), typed(captures.name(group)?.as_str())));
        self.regex.capture_names().flatten().filter_map(field).collect()
    }
}

impl fmt::Display for EventPattern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.regex.fmt(f)
    }
}

/// Returns the expression with the first of the sizes that it fits in.
fn compile(pattern: &str, sizes_bytes: &[usize]) -> Result<(Regex, usize), regex::Error> {
    match RegexBuilder::new(pattern).multi_line(true).size_limit(sizes_bytes[0]).build() {
        Err(regex::Error::CompiledTooBig(_)) if sizes_bytes.len() > 1 => {
            compile(pattern, &sizes_bytes[1..])
        }
        result => Ok((result?, sizes_bytes[0])),
    }
}

/// A conversion that changed the spelling could make two keys equal.
fn typed(text: &str) -> Value {
    let number = text.parse::<Number>().ok().filter(|number| number.to_string() == text);
    number.map_or_else(|| text.into(), Value::Number)
}
