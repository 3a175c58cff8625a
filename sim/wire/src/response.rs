//! Responses without their values: a status, error code or row count.

use sha2::{Digest as _, Sha256};

use crate::body::Extent;

/// The outcome of a request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum ResponseClass {
    /// Any outcome other than the following.
    Success,
    /// No row was affected or returned, or the reply is nil, zero or an empty list.
    Empty,
    /// An error code, such as an HTTP status other than 2xx, an SQLSTATE or a Redis error prefix.
    Error(String),
}

/// The SHA-256 hash that tells whether two messages have the same content.
pub type Fingerprint = [u8; 32];

/// One response of a server.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Response {
    /// The words for reports, such as `UPDATE 0`. Empty for a mere acknowledgement.
    pub kind: String,
    /// The outcome.
    pub class: ResponseClass,
    /// Excludes the parts that differ in every response, such as a date or an id.
    pub content: Fingerprint,
    /// Whether a transaction is open afterwards, if the server says so.
    pub in_transaction: Option<bool>,
    pub(crate) extent: Extent,
    /// The rows that PostgreSQL has returned or changed.
    pub(crate) row_count: u64,
}

impl Response {
    pub(crate) fn new(kind: impl Into<String>, class: ResponseClass, content: &[u8]) -> Self {
        let content = Sha256::digest(content).into();
        Self {
            kind: kind.into(),
            class,
            content,
            in_transaction: None,
            extent: Extent::default(),
            row_count: 0,
        }
    }

    /// Combines the responses to a pipeline. Its class is empty if no command had a result.
    pub(crate) fn pipeline<'a>(parts: impl IntoIterator<Item = &'a Self>) -> Self {
        let (mut kinds, mut contents) = (Vec::new(), Vec::new());
        let (mut class, mut in_transaction) = (None, None);
        let mut row_count = 0_u64;
        for part in parts {
            row_count = row_count.saturating_add(part.row_count);
            contents.extend(part.content);
            in_transaction = part.in_transaction.or(in_transaction);
            if !part.kind.is_empty() {
                kinds.push(&*part.kind);
                class = match (class, &part.class) {
                    (known @ Some(&ResponseClass::Error(_)), _)
                    | (known @ Some(_), ResponseClass::Empty) => known,
                    (_, next) => Some(next),
                };
            }
        }
        let class = class.cloned().unwrap_or(ResponseClass::Success);
        Self { in_transaction, row_count, ..Self::new(list(&kinds), class, &contents) }
    }
}

/// Joins the kinds of several results.
pub(crate) fn list(kinds: &[&str]) -> String {
    const KINDS_MAX: usize = 4;
    let more = if kinds.len() > KINDS_MAX { ", .." } else { "" };
    kinds[..kinds.len().min(KINDS_MAX)].join(", ") + more
}
