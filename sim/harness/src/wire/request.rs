//! A decoded request, without its parameter values.

use std::ops::Range;

use holdover_events::text::one_line;

/// The most characters in a label.
const CHARS_MAX: usize = 64;

/// The requests in a client's stream, each with the bytes that it occupies.
pub(super) type Decoded = Vec<(Range<usize>, Request)>;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Request {
    /// The label, such as `UPDATE jobs`.
    pub(crate) text: String,
    /// Distinguishes requests with one label, such as two updates of a table. It is never shown.
    pub(super) shape: String,
    /// Whether it only sets up a connection or a schema.
    pub(crate) is_setup: bool,
    /// Whether it may change the server's data.
    pub(crate) writes: bool,
    /// The last start or end of a transaction in it.
    pub(super) boundary: Option<Boundary>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Boundary {
    Begin,
    Commit,
    Rollback,
}

impl Request {
    pub(super) fn new(text: impl Into<String>, is_setup: bool) -> Self {
        let (shape, writes) = (String::new(), !is_setup);
        Self { text: text.into(), shape, is_setup, writes, boundary: None }
    }

    /// Combines requests that were sent together, and makes the label printable.
    pub(super) fn pipeline(mut parts: Vec<Self>) -> Option<Self> {
        if parts.iter().any(|part| !part.is_setup) {
            parts.retain(|part| !part.is_setup);
        }
        parts.dedup();
        let is_setup = parts.first()?.is_setup;
        let mut texts: Vec<_> = parts.iter().map(|part| &*part.text).collect();
        texts.dedup();
        let mut text = texts.join("; ");
        if let Some((end, _)) = text.char_indices().nth(CHARS_MAX) {
            text.replace_range(end.., "...");
        }
        let writes = parts.iter().any(|part| part.writes);
        let boundary = parts.iter().rev().find_map(|part| part.boundary);
        let shape = parts.into_iter().map(|part| part.shape).collect();
        Some(Self { text: one_line(&text), shape, is_setup, writes, boundary })
    }
}

/// Replaces the segments of a path or key that look like values. A version such as `v2` stays.
pub(super) fn without_ids(name: &str, separator: &str) -> String {
    let is_id = |segment: &str| {
        let is_version = segment.strip_prefix('v').is_some_and(|rest| rest.parse::<u8>().is_ok());
        !is_version && segment.contains(|c: char| c.is_ascii_digit() || "@%=".contains(c))
    };
    let segments =
        name.split(separator).map(|segment| if is_id(segment) { "{id}" } else { segment });
    segments.collect::<Vec<_>>().join(separator)
}
