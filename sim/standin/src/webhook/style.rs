//! The ways in which providers format and retry their webhooks.

use std::str::FromStr;
use std::time::Duration;

use serde_json::Value;
use sha2::{Digest as _, Sha256};

use super::WebhookEvent;
use crate::error::DefinitionError;
use crate::words;

const MINUTE_S: u64 = 60;
const HOUR_S: u64 = 60 * MINUTE_S;

/// A provider's headers, signature, timeout and retries.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum WebhookStyle {
    /// `Stripe-Signature`, and retries for three days.
    Stripe,
    /// `X-Hub-Signature-256`, and no retry.
    GitHub,
    /// `X-Shopify-Hmac-SHA256`, and eight retries in four hours.
    Shopify,
    /// `X-Slack-Signature`, and three retries in six minutes.
    Slack,
    /// A form with `X-Twilio-Signature`, and one retry if the connection fails.
    Twilio,
    /// The headers of Standard Webhooks and of Svix, and retries for three days.
    Standard,
}

/// The way in which an attempt has failed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[doc(hidden)]
pub enum Miss {
    Unreachable,
    /// The connection ended without a response.
    Dropped,
    TimedOut,
    Status(u16),
}

impl WebhookStyle {
    const ALL: [Self; 6] =
        [Self::Stripe, Self::GitHub, Self::Shopify, Self::Slack, Self::Twilio, Self::Standard];

    /// Its name in system files.
    pub fn name(self) -> &'static str {
        match self {
            Self::Stripe => "stripe",
            Self::GitHub => "github",
            Self::Shopify => "shopify",
            Self::Slack => "slack",
            Self::Twilio => "twilio",
            Self::Standard => "standard",
        }
    }

    /// The time that an endpoint has for its response. Stripe publishes none.
    #[doc(hidden)]
    pub fn timeout(self) -> Duration {
        Duration::from_secs(match self {
            Self::Slack => 3,
            Self::Shopify => 5,
            Self::GitHub => 10,
            Self::Twilio | Self::Standard => 15,
            Self::Stripe => 20,
        })
    }

    /// The waits before the retries. Stripe and Shopify publish only their sum, and that they grow.
    /// Twilio's depend on the endpoint.
    pub(super) fn waits_s(self) -> &'static [u64] {
        const DAY_S: u64 = 24 * HOUR_S;
        match self {
            Self::GitHub | Self::Twilio => &[],
            Self::Slack => &[0, MINUTE_S, 5 * MINUTE_S],
            Self::Shopify => &[5, 20, 95, 8 * MINUTE_S, 20 * MINUTE_S, 1_800, HOUR_S, 2 * HOUR_S],
            Self::Stripe => &[5, 25, 150, 900, HOUR_S, 4 * HOUR_S, 18 * HOUR_S, DAY_S, DAY_S],
            Self::Standard => &[
                5,
                5 * MINUTE_S,
                30 * MINUTE_S,
                2 * HOUR_S,
                5 * HOUR_S,
                10 * HOUR_S,
                14 * HOUR_S,
                20 * HOUR_S,
                DAY_S,
            ],
        }
    }

    /// Whether the provider by itself sends an event that the endpoint has already received.
    #[doc(hidden)]
    pub fn repeats(self) -> bool {
        !matches!(self, Self::GitHub | Self::Twilio)
    }

    /// The style whose signature a header has, or the id of whose repeatable event.
    #[doc(hidden)]
    pub fn of_header(name: &str) -> Option<Self> {
        let has_name = |headers: &[&str]| headers.iter().any(|own| own.eq_ignore_ascii_case(name));
        Self::ALL.into_iter().find(|style| {
            has_name(style.signature_headers()) || style.repeats() && has_name(style.id_headers())
        })
    }

    fn signature_headers(self) -> &'static [&'static str] {
        match self {
            Self::Stripe => &["stripe-signature"],
            Self::GitHub => &["x-hub-signature", "x-hub-signature-256"],
            Self::Shopify => &["x-shopify-hmac-sha256"],
            Self::Slack => &["x-slack-signature"],
            Self::Twilio => &["x-twilio-signature"],
            Self::Standard => &["webhook-signature", "svix-signature"],
        }
    }

    /// The headers that may have an event's id, in lower case.
    #[doc(hidden)]
    pub fn id_headers(self) -> &'static [&'static str] {
        match self {
            Self::Stripe | Self::Slack => &[],
            Self::GitHub => &["x-github-delivery"],
            Self::Shopify => &["x-shopify-webhook-id"],
            Self::Twilio => &["i-twilio-idempotency-token"],
            Self::Standard => &["webhook-id", "svix-id"],
        }
    }

    /// The content type and the body. An event gets its id where the provider has it in the body.
    pub(super) fn body(self, event: &WebhookEvent) -> (&'static str, String) {
        let mut body = event.body.clone();
        let id_field = match self {
            Self::Stripe => Some("id"),
            Self::Slack => Some("event_id"),
            Self::Twilio => return ("application/x-www-form-urlencoded", form(&body)),
            Self::GitHub | Self::Shopify | Self::Standard => None,
        };
        if let (Some(name), Value::Object(fields)) = (id_field, &mut body) {
            fields.entry(name).or_insert_with(|| event.id.clone().into());
        }
        ("application/json", words::text(&body))
    }

    /// The provider's own headers, apart from the signature.
    pub(super) fn headers(
        self,
        event: &WebhookEvent,
        misses: &[Miss],
        unix_s: i64,
    ) -> Vec<(&'static str, String)> {
        let uuid = uuid_of(&event.id);
        let kind = event.kind.clone();
        match self {
            Self::Stripe => {
                vec![("User-Agent", "Stripe/1.0 (+https://stripe.com/docs/webhooks)".into())]
            }
            Self::GitHub => vec![
                ("User-Agent", "GitHub-Hookshot/holdover".into()),
                ("X-GitHub-Event", kind),
                ("X-GitHub-Delivery", uuid),
            ],
            Self::Shopify => {
                let mut headers = vec![
                    ("X-Shopify-Topic", kind),
                    ("X-Shopify-Shop-Domain", "example.myshopify.com".into()),
                    ("X-Shopify-API-Version", "2026-07".into()),
                    ("X-Shopify-Webhook-Id", uuid.clone()),
                    ("X-Shopify-Event-Id", uuid),
                ];
                headers.extend(
                    event.triggered_at.map(|time| ("X-Shopify-Triggered-At", format!("{time:.9}"))),
                );
                headers
            }
            Self::Slack => {
                let mut headers = vec![("X-Slack-Request-Timestamp", unix_s.to_string())];
                if let Some(miss) = misses.last() {
                    let reason = match miss {
                        Miss::Unreachable => "connection_failed",
                        Miss::Dropped => "unknown_error",
                        Miss::TimedOut => "http_timeout",
                        Miss::Status(_) => "http_error",
                    };
                    headers.push(("X-Slack-Retry-Num", misses.len().to_string()));
                    headers.push(("X-Slack-Retry-Reason", reason.into()));
                }
                headers
            }
            Self::Twilio => vec![("I-Twilio-Idempotency-Token", uuid)],
            Self::Standard => vec![
                ("webhook-id", event.id.clone()),
                ("webhook-timestamp", unix_s.to_string()),
                ("svix-id", event.id.clone()),
                ("svix-timestamp", unix_s.to_string()),
            ],
        }
    }
}

impl FromStr for WebhookStyle {
    type Err = DefinitionError;

    fn from_str(name: &str) -> Result<Self, Self::Err> {
        Self::ALL.into_iter().find(|style| style.name() == name).ok_or_else(|| {
            let names = Self::ALL.map(|style| format!("`{}`", style.name())).join(", ");
            DefinitionError(format!(
                "unknown style `{}`; expected one of {names}",
                name.escape_debug()
            ))
        })
    }
}

fn form(body: &Value) -> String {
    form_urlencoded::Serializer::new(String::new()).extend_pairs(words::leaves(body)).finish()
}

/// An id in the form of a random UUID, which applications may store in a column of that type.
fn uuid_of(id: &str) -> String {
    let hex = hex::encode(Sha256::digest(id));
    format!("{}-{}-4{}-8{}-{}", &hex[..8], &hex[8..12], &hex[12..15], &hex[15..18], &hex[18..30])
}
