//! Stand-ins for outside HTTP APIs, which check that no effect is repeated or overwritten.
//!
//! A [`StandIn`] is a host that behaves like a REST store. It brings the rules `effect-once`,
//! `one-intent-per-key`, `no-stale-overwrite`, `work-finishes` and `same-data`, which compare its writes with those of
//! fault-free runs. [`StandIn::model`] and [`StandIn::smtp`] take the place of a language model and a mail server.
//!
//! ```
//! use std::time::Duration;
//!
//! use holdover::net::TcpStream;
//! use holdover::stand_in::StandIn;
//! use holdover::time::{sleep, timeout};
//! use tokio::io::{AsyncReadExt, AsyncWriteExt};
//!
//! async fn charge() -> std::io::Result<u8> {
//!     let mut stream = TcpStream::connect("api.payments.example:80").await?;
//!     stream.write_all(b"POST /charges?order=7 HTTP/1.1\r\n\r\n").await?;
//!     stream.read_u8().await
//! }
//!
//! let shop = holdover::system("shop", |world| {
//!     world.client("buyer", || async {
//!         // The retry has no idempotency key.
//!         while !matches!(timeout(Duration::from_secs(1), charge()).await, Ok(Ok(_))) {
//!             sleep(Duration::from_millis(100)).await;
//!         }
//!     });
//! });
//! let shop = shop.stand_in(StandIn::new("payments").alias("api.payments.example"));
//! assert_eq!(shop.sweep().first_failure().unwrap().finding.class(), "effect-once");
//! ```

mod clock;
pub(crate) mod courier;
mod definition;
pub(crate) mod deliveries;
pub(crate) mod facts;
mod host;
mod mail_host;
pub(crate) mod notice_wording;
mod offer;
pub(crate) mod rules;
pub(crate) mod sender;
mod surroundings;

pub use definition::StandIn;
#[doc(hidden)]
pub use holdover_standin::{Answered, Fate, Role, Write};
pub use holdover_standin::{
    DefinitionError, Fence, Idempotency, ModelReply, OpenApi, Route, Version, WebhookStyle,
    Webhooks,
};
#[doc(hidden)]
pub use offer::Offer;
#[doc(hidden)]
pub use rules::DefaultRule;
