//! The writes that clients send to the system under test.

use crate::operation::Operation;
use crate::outside::Sending;
use crate::text::{Words, words_of};

/// One attempt of a client's write.
pub(crate) struct ClientRequest {
    /// Its index among the operations.
    pub(crate) call: usize,
    pub(crate) sending: Sending,
    pub(crate) tokens: Words,
}

impl ClientRequest {
    pub(crate) fn of(call: usize, operation: &Operation) -> Self {
        Self { call, sending: Sending::of(operation), tokens: words_of(&operation.sent) }
    }

    pub(crate) fn repeats(&self, other: &Self) -> bool {
        (&self.sending.client, &self.tokens) == (&other.sending.client, &other.tokens)
    }
}
