//! Recognises a value that its client had already replaced, in rows, keys, files and reads alike.
//!
//! A client sends `paid` and then `shipped`, and the store ends with `paid`. That value is *superseded* if the client was
//! done with its request before it sent the other: the server had answered, or the client had given up.
//!
//! A value is assumed to come from the latest request that has all of its words. Requests that overlap, or that come from
//! different clients, have no order.

use super::copies;
use crate::history::History;
use crate::operation::Operation;
use crate::request::ClientRequest;
use crate::text::Words;

/// The two versions of a value that differs.
pub(super) struct Versions<'a> {
    /// Its words in the run.
    pub(super) own: Words,
    /// Its words in the reference.
    pub(super) usual: Words,
    /// Whether a request may concern the record that has it.
    pub(super) is_about_record: &'a dyn Fn(&ClientRequest, &Operation) -> bool,
}

impl Versions<'_> {
    /// The run's request that has superseded the run's version with the reference's.
    pub(super) fn newer_request<'a>(
        &self,
        run: &'a History,
        reference: &History,
    ) -> Option<&'a ClientRequest> {
        let [older, newer] = self.sources(run)?;
        // A client that usually waits for a response, and goes on without one, has given up.
        let is_abandoned = || {
            !older.is_copy
                && !older.sending.was_accepted()
                && older.call < newer.call
                && self.sources(reference).is_some_and(|usual| are_in_sequence(usual, reference))
        };
        let is_ordered = older.sending.client == newer.sending.client
            && (are_in_sequence([older, newer], run) || is_abandoned());
        is_ordered.then_some(newer)
    }

    fn sources<'a>(&self, history: &'a History) -> Option<[&'a ClientRequest; 2]> {
        let source = |words: &Words| {
            history.requests.iter().rfind(|request| {
                let call = &history.operations[request.call];
                words.is_subset(&request.tokens)
                    && (self.is_about_record)(request, call)
                    // The user's retry or a second request rightly sets the value again.
                    && (!request.is_copy || call.delivery.is_retry || !copies::counts_once(history, call))
            })
        };
        Some([source(&self.own)?, source(&self.usual)?])
    }
}

fn are_in_sequence([older, newer]: [&ClientRequest; 2], history: &History) -> bool {
    history.operations[older.call].end_ns() < newer.sending.sent_ns
}
