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
    /// Increasingly detailed labels, for a run in which different requests share `text`.
    pub(super) longer_texts: [String; 3],
    /// Distinguishes requests with one label. It is the text of a statement or script without its values, or
    /// else a path or key, which is never shown.
    pub(super) shape: String,
    /// The table, key prefix or route that it addresses, if that is known.
    pub(crate) target: String,
    /// Whether it only sets up a connection or a schema.
    pub(crate) is_setup: bool,
    /// Whether it may change the server's data.
    pub(crate) writes: bool,
    /// The last start or end of a transaction in it.
    pub(crate) boundary: Option<Boundary>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Boundary {
    Begin,
    Commit,
    Rollback,
}

impl Request {
    pub(super) fn new(text: impl Into<String>, is_setup: bool) -> Self {
        let text = text.into();
        Self {
            longer_texts: std::array::from_fn(|_| text.clone()),
            text,
            shape: String::new(),
            target: String::new(),
            is_setup,
            writes: !is_setup,
            boundary: None,
        }
    }

    /// Sets the label for a run in which different requests share this one's.
    pub(super) fn with_longer_text(self, text: &str) -> Self {
        Self { longer_texts: std::array::from_fn(|_| text.into()), ..self }
    }

    /// Combines requests that were sent together, and makes the labels printable.
    pub(super) fn pipeline(mut parts: Vec<Self>) -> Option<Self> {
        if parts.iter().any(|part| !part.is_setup) {
            parts.retain(|part| !part.is_setup);
        }
        parts.dedup();
        let is_setup = parts.first()?.is_setup;
        let label = |text: &dyn Fn(&Self) -> &str| {
            let mut texts: Vec<_> = parts.iter().map(text).collect();
            texts.dedup();
            let mut text = texts.join("; ");
            if let Some((end, _)) = text.char_indices().nth(CHARS_MAX) {
                text.replace_range(end.., "...");
            }
            one_line(&text)
        };
        let shapes: Vec<_> = parts.iter().map(|part| &*part.shape).collect();
        let mut targets = parts.iter().map(|part| &part.target);
        Some(Self {
            text: label(&|part| &part.text),
            longer_texts: std::array::from_fn(|level| label(&|part| &part.longer_texts[level])),
            shape: shapes.join("; "),
            target: targets.find(|target| !target.is_empty()).cloned().unwrap_or_default(),
            is_setup,
            writes: parts.iter().any(|part| part.writes),
            boundary: parts.iter().rev().find_map(|part| part.boundary),
        })
    }

    /// Whether it does more than set up a connection or delimit a transaction.
    pub(crate) fn is_work(&self) -> bool {
        !self.is_setup && !self.is_boundary()
    }

    /// Whether it only starts or ends a transaction.
    pub(crate) fn is_boundary(&self) -> bool {
        self.boundary.is_some() && !self.text.contains(';')
    }
}

/// Stands for a segment of a path or key that may be a value.
pub(super) const ID: &str = "{id}";

/// A longer run of letters is more likely a token than a word.
const WORD_CHARS_MAX: usize = 24;

/// Replaces the segments of a path or key that are certainly values. The result is for comparing
/// requests, not for showing them.
pub(super) fn without_ids(name: &str, separator: &str) -> String {
    let is_id = |segment: &str| {
        !is_version(segment) && segment.contains(|c: char| c.is_ascii_digit() || "@%=".contains(c))
    };
    let segments = name.split(separator).map(|segment| if is_id(segment) { ID } else { segment });
    segments.collect::<Vec<_>>().join(separator)
}

/// Whether a segment is a version such as `v2`.
pub(super) fn is_version(segment: &str) -> bool {
    segment.strip_prefix('v').is_some_and(|rest| rest.parse::<u8>().is_ok())
}

/// Whether a segment has only letters.
pub(super) fn is_word(segment: &str) -> bool {
    segment.len() <= WORD_CHARS_MAX && segment.bytes().all(|byte| byte.is_ascii_alphabetic())
}

/// Whether a segment is a name such as `jobs`, `line-items` or `payment_intents`.
pub(super) fn is_name(segment: &str) -> bool {
    let is_joined_by = |separator| segment.split(separator).all(is_word);
    segment.len() <= WORD_CHARS_MAX && (is_joined_by('-') || is_joined_by('_'))
}
