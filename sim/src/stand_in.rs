//! Stand-ins for outside HTTP APIs, which check that no effect is repeated or overwritten.
//!
//! See [`holdover_harness::stand_in`](mod@holdover_harness::stand_in) for an introduction.

#[doc(inline)]
pub use holdover_harness::stand_in::{
    DefinitionError, Fence, Idempotency, ModelReply, OpenApi, Route, StandIn, Version,
    WebhookStyle, Webhooks,
};
