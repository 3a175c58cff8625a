//! What the response to a racing request says.

use crate::operation::Operation;
use crate::text::{Words, response_status};
use crate::workload::returned_names;

/// The words with which a successful status can still deny a request.
const DENIALS: [&str; 3] = ["false", "error", "errors"];

/// A response without its ids, its numbers and the words that clients have sent.
#[derive(PartialEq, Eq)]
pub(super) struct Reply {
    pub(super) status: u16,
    words: Words,
}

impl Reply {
    /// `None` if the request was not answered.
    pub(super) fn of(request: &Operation, sent: &Words) -> Option<Self> {
        let mut words = returned_names(request);
        words.retain(|word| matches!(&**word, "true" | "false") || !sent.contains(word));
        Some(Self { status: response_status(&request.returned)?, words })
    }

    pub(super) fn is_accepted(&self) -> bool {
        self.status < 400
    }

    pub(super) fn is_redirect(&self) -> bool {
        (300..400).contains(&self.status)
    }

    /// An upsert answers with 200 or 201.
    pub(super) fn says_the_same(&self, other: &Self) -> bool {
        self.status / 100 == other.status / 100 && self.words == other.words
    }

    /// Whether it refuses what the other grants. Two requests may both remove a thing that is then not found.
    pub(super) fn denies(&self, other: &Self) -> bool {
        let is_new = |word: &str| self.words.contains(word) && !other.words.contains(word);
        !matches!(self.status, 404 | 410)
            && (!self.is_accepted() || DENIALS.into_iter().any(is_new))
    }
}
