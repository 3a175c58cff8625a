//! The stand-in of [holdover](https://docs.rs/holdover) for outside HTTP APIs, as a state machine
//! without I/O.
//!
//! Tests should depend on `holdover`, which re-exports the types that they need in `holdover::stand_in`.
//! This crate has no stable API apart from what holdover's manual names.

mod api;
mod body;
mod error;
mod guess;
mod idempotency;
mod message;
mod model;
mod notice;
mod now;
mod openapi;
mod operation;
mod precondition;
mod provider;
mod redelivery;
mod request_id;
mod route;
#[doc(hidden)]
pub mod schema;
mod shortfall;
mod size;
mod smtp;
mod store;
mod template;
mod webhook;
#[doc(hidden)]
pub mod words;
mod write;

#[doc(hidden)]
pub use api::{Answer, Api, Definition, Now, Provider};
#[doc(hidden)]
pub use body::request_fields;
pub use error::DefinitionError;
pub use idempotency::Idempotency;
#[doc(hidden)]
pub use message::{BODY_BYTES_MAX, Request, Response};
#[doc(hidden)]
pub use model::Model;
pub use model::ModelReply;
#[doc(hidden)]
pub use notice::{List, Notice, NoticeKind, Omission};
pub use openapi::OpenApi;
#[doc(hidden)]
pub use precondition::{Counter, Preconditions, Unmet, is_epoch_name, is_version_name};
pub use precondition::{Fence, Version};
#[doc(hidden)]
pub use provider::stripe_event_types;
#[doc(hidden)]
pub use redelivery::expects_redelivery;
#[doc(hidden)]
pub use request_id::Id;
pub use route::Route;
#[doc(hidden)]
pub use shortfall::Shortfall;
#[doc(hidden)]
pub use smtp::{Accepted, Mail, Mailbox, SmtpSession, SmtpStep};
#[doc(hidden)]
pub use webhook::{Miss, WebhookEvent};
pub use webhook::{WebhookStyle, Webhooks};
#[doc(hidden)]
pub use write::{Answered, Basis, Change, Fate, Role, Write};
