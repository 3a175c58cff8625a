//! The signatures of webhooks. Libraries reject an old timestamp, so each attempt is signed anew.

use data_encoding::{BASE64, BASE64_NOPAD};
use hmac::{EagerHash, Hmac, KeyInit as _, Mac as _};
use sha1::Sha1;
use sha2::Sha256;

use super::WebhookStyle;
use crate::error::DefinitionError;

/// The parts of an attempt that a signature may cover.
pub(super) struct Signed<'a> {
    pub(super) url: &'a str,
    pub(super) id: &'a str,
    pub(super) unix_s: i64,
    pub(super) body: &'a str,
}

impl Signed<'_> {
    /// The headers with the signature. There is none if the secret is not a valid [`key`].
    pub(super) fn headers(&self, style: WebhookStyle, secret: &str) -> Vec<(&'static str, String)> {
        let Self { url, id, unix_s, body } = self;
        let Ok(key) = key(style, secret) else { return Vec::new() };
        let sha256 = |text: &str| mac::<Sha256>(&key, text);
        match style {
            WebhookStyle::Stripe => {
                let signature = hex::encode(sha256(&format!("{unix_s}.{body}")));
                vec![("Stripe-Signature", format!("t={unix_s},v1={signature}"))]
            }
            WebhookStyle::GitHub => {
                vec![("X-Hub-Signature-256", format!("sha256={}", hex::encode(sha256(body))))]
            }
            WebhookStyle::Shopify => vec![("X-Shopify-Hmac-SHA256", BASE64.encode(&sha256(body)))],
            WebhookStyle::Slack => {
                let signature = hex::encode(sha256(&format!("v0:{unix_s}:{body}")));
                vec![("X-Slack-Signature", format!("v0={signature}"))]
            }
            WebhookStyle::Twilio => {
                let mut fields: Vec<_> = form_urlencoded::parse(body.as_bytes()).collect();
                fields.sort();
                let fields: String =
                    fields.iter().flat_map(|(name, value)| [&**name, value]).collect();
                vec![(
                    "X-Twilio-Signature",
                    BASE64.encode(&mac::<Sha1>(&key, &format!("{url}{fields}"))),
                )]
            }
            WebhookStyle::Standard => {
                let signature = BASE64.encode(&sha256(&format!("{id}.{unix_s}.{body}")));
                let value = format!("v1,{signature}");
                vec![("webhook-signature", value.clone()), ("svix-signature", value)]
            }
        }
    }
}

/// The key of a secret. Only Standard Webhooks decodes it; Stripe's includes its `whsec_`.
pub(super) fn key(style: WebhookStyle, secret: &str) -> Result<Vec<u8>, DefinitionError> {
    if secret.is_empty() {
        return Err(DefinitionError("the secret is empty; omit it for unsigned events".into()));
    }
    if style != WebhookStyle::Standard {
        return Ok(secret.into());
    }
    let mut base64 = BASE64_NOPAD.specification();
    base64.check_trailing_bits = false;
    let base64 = base64.encoding().expect("the specification is valid");
    let encoded = secret.strip_prefix("whsec_").unwrap_or(secret).trim_end_matches('=');
    base64.decode(encoded.as_bytes()).map_err(|_| {
        let message = "the style `standard` needs a secret in Base64, such as \"whsec_ZHVtbXk=\"";
        DefinitionError(message.into())
    })
}

fn mac<H: EagerHash>(key: &[u8], text: &str) -> Vec<u8> {
    let mac = Hmac::<H>::new_from_slice(key).expect("HMAC takes a key of any length");
    mac.chain_update(text).finalize().into_bytes().to_vec()
}
