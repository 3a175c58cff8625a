//! Responses without their values: a status, error code or row count.

use std::ops::Range;

use sha2::{Digest as _, Sha256};

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum ResponseClass {
    Success,
    /// No row was affected or returned, or the reply is nil, zero or an empty list.
    Empty,
    /// An HTTP status other than 2xx, an SQLSTATE or a Redis error prefix.
    Error(String),
}

/// A hash that tells whether two messages have the same content.
pub(crate) type Fingerprint = [u8; 32];

pub(super) fn fingerprint(content: &[u8]) -> Fingerprint {
    Sha256::digest(content).into()
}

/// One response in a server's stream.
#[derive(Clone, Debug)]
pub(super) struct Reply {
    pub(super) bytes: Range<usize>,
    /// The offset of the byte with which the outcome is known.
    pub(super) decided_at: usize,
    /// The words for reports, such as `UPDATE 0`. Empty for a mere acknowledgement.
    pub(super) kind: String,
    pub(super) class: ResponseClass,
    /// Excludes the parts that differ in every response, such as a date or an id.
    pub(super) content: Fingerprint,
    /// The id of its request, in a protocol that can answer out of order.
    pub(super) id: Option<String>,
}

impl Reply {
    pub(super) fn new(
        bytes: Range<usize>,
        kind: String,
        class: ResponseClass,
        content: &[u8],
    ) -> Self {
        let decided_at = bytes.end.saturating_sub(1);
        Self { bytes, decided_at, kind, class, content: fingerprint(content), id: None }
    }

    /// The class of the replies to a pipeline. It is empty if no command had a result.
    pub(super) fn class_of<'a>(replies: impl IntoIterator<Item = &'a Self>) -> ResponseClass {
        let mut class = None;
        for reply in replies.into_iter().filter(|reply| !reply.kind.is_empty()) {
            match &reply.class {
                ResponseClass::Error(_) => return reply.class.clone(),
                ResponseClass::Success => class = Some(ResponseClass::Success),
                ResponseClass::Empty => class = class.or(Some(ResponseClass::Empty)),
            }
        }
        class.unwrap_or(ResponseClass::Success)
    }
}

/// Joins the kinds of several results.
pub(super) fn list(kinds: &[&str]) -> String {
    const KINDS_MAX: usize = 4;
    let more = if kinds.len() > KINDS_MAX { ", .." } else { "" };
    kinds[..kinds.len().min(KINDS_MAX)].join(", ") + more
}
