//! The writes that clients send to the system under test.

use crate::operation::Operation;
use crate::outside::Sending;
use crate::text::{Words, words_of};
use crate::webhook::event::event_id;

/// One attempt of a client's write.
pub(crate) struct ClientRequest {
    /// Its index among the operations.
    pub(crate) call: usize,
    pub(crate) sending: Sending,
    pub(crate) tokens: Words,
    /// Whether a proxy has sent it, apart from a webhook that stands for the client's own attempt.
    pub(crate) is_copy: bool,
}

impl ClientRequest {
    pub(crate) fn of(call: usize, operation: &Operation, is_substitute: bool) -> Self {
        let is_copy = operation.delivery.packet.is_none() && !is_substitute;
        let mut tokens = words_of(&operation.sent);
        tokens.extend(event_id(operation));
        Self { call, sending: Sending::of(operation), tokens, is_copy }
    }

    pub(crate) fn repeats(&self, other: &Self) -> bool {
        (&self.sending.client, &self.tokens) == (&other.sending.client, &other.tokens)
    }
}
