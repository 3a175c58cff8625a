//! What the response to a request that holdover has sent says.

use bytes::Bytes;
use serde_json::Value;

use crate::operation::Operation;
use crate::text::{Words, body_of, response_status};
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

    /// Like [`of`](Self::of), without the fields that only a `rival` request sets. A handler that returns the object in its
    /// memory has an older copy of those, and promises nothing about them.
    pub(super) fn beside(request: &Operation, rival: &Bytes, sent: &Words) -> Option<Self> {
        let json = |packets: &[Bytes]| serde_json::from_slice::<Value>(&body_of(packets)).ok();
        let Some((mut body, rival)) =
            json(&request.returned).zip(json(std::slice::from_ref(rival)))
        else {
            return Self::of(request, sent);
        };
        let own = json(&request.sent).unwrap_or_default();
        remove_fields(&mut body, &|key| rival.get(key).is_some() && own.get(key).is_none());
        let status = response_status(&request.returned)?;
        let returned = vec![format!("HTTP/1.1 {status} -\r\n\r\n{body}").into()];
        Self::of(&Operation { returned, ..request.clone() }, sent)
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

fn remove_fields(document: &mut Value, is_removed: &dyn Fn(&str) -> bool) {
    if let Value::Object(fields) = document {
        fields.retain(|key, _| !is_removed(key));
        fields.values_mut().for_each(|field| remove_fields(field, is_removed));
    }
}
