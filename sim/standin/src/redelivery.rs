//! Recognises the HTTP/1 requests whose server has to expect a second delivery.

use holdover_wire::id_name::Basis;
use holdover_wire::{field_name, http1};
use serde_json::{Map, Value};

use crate::body::request_fields;
use crate::message::Request;
use crate::request_id::Id;
use crate::words;

/// Whether the request in these packets has an idempotency key, or the signature, the path or the body of a webhook.
pub fn expects_redelivery<'a>(packets: impl IntoIterator<Item = &'a [u8]>) -> bool {
    let Some(request) = request_in(packets) else { return false };
    let has_key = || {
        let fields = request_fields(&request).unwrap_or_default();
        Id::all_of(&request.headers, &fields).iter().any(|id| id.basis == Basis::Key)
    };
    request.headers.iter().any(|(name, _)| words::has_any(name, "signature hmac"))
        || is_webhook_path(&request.target)
        || has_key()
        || serde_json::from_slice(&request.body).is_ok_and(|fields| is_event(&fields))
}

/// Its body may be incomplete.
fn request_in<'a>(packets: impl IntoIterator<Item = &'a [u8]>) -> Option<Request> {
    let mut reader = http1::Reader::default();
    let mut request = None;
    for mut bytes in packets {
        while !bytes.is_empty() {
            match reader.read(&mut bytes, http1::Message::Request) {
                http1::Piece::Head(http1::Head { method, target, headers, .. }) => {
                    request = Some(Request { method, target, headers, body: Vec::new() });
                }
                http1::Piece::Body(part) => request.as_mut()?.body.extend_from_slice(part),
                http1::Piece::NotHttp => return request,
                http1::Piece::Other => {}
            }
        }
    }
    request
}

/// Whether a path is like `/webhook` or `/hooks/stripe`. One that only ends in the plural manages subscriptions.
fn is_webhook_path(target: &str) -> bool {
    let path = target.split('?').next().unwrap_or_default().trim_end_matches('/');
    let mut segments = path.rsplit('/');
    let last = segments.next().unwrap_or_default();
    let is_provider =
        last.chars().all(|letter| letter.is_ascii_lowercase() || "-_".contains(letter));
    field_name::split(last).last().is_some_and(|word| word == "webhook")
        || is_provider && matches!(segments.next(), Some("webhook" | "webhooks" | "hooks"))
}

/// Whether a body has an `id` and a `type` such as `payment.succeeded`. Looser names also fit bookings and subscriptions.
fn is_event(fields: &Map<String, Value>) -> bool {
    let is_word = |word: &str| {
        !word.is_empty() && word.chars().all(|letter| letter.is_ascii_alphabetic() || letter == '_')
    };
    let text = |name: &str| fields.get(name).and_then(Value::as_str);
    text("id").is_some()
        && text("type").is_some_and(|kind| kind.contains('.') && kind.split('.').all(is_word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_marks_a_webhook_but_not_its_subscription() {
        for path in ["/webhook", "/api/stripe-webhook/?v=2", "/webhooks/stripe", "/hooks/pay"] {
            assert!(is_webhook_path(path), "{path}");
        }
        for path in [
            "/webhooks",
            "/webhooks/17",
            "/webhook_rotations",
            "/orders?next=/webhook",
            "/repos/shop/hooks",
            "/hooks/17",
            "/api/hook",
            "/cart/coat-hook",
        ] {
            assert!(!is_webhook_path(path), "{path}");
        }
    }

    #[test]
    fn a_signature_or_a_key_marks_a_request_that_may_come_again() {
        let is_marked = |header: &str| {
            let rest = format!("{header}: signature\r\nContent-Length: 4\r\n\r\nhmac");
            expects_redelivery([&b"POST /signature HTTP/1.1\r\n"[..], rest.as_bytes()])
        };
        for header in
            ["Stripe-Signature", "X-Hub-Signature-256", "X-Shopify-Hmac-SHA256", "Idempotency-Key"]
        {
            assert!(is_marked(header), "{header}");
        }
        for header in ["Authorization", "X-Request-Id", "X-Api-Key", "X-Signatures-Count"] {
            assert!(!is_marked(header), "{header}");
        }
    }

    #[test]
    fn a_body_may_have_an_event_or_a_key() {
        let is_marked = |body: &str| {
            let head = format!("POST /pay HTTP/1.1\r\nContent-Length: {}\r\n\r\n", body.len());
            let (start, rest) = body.as_bytes().split_at(3);
            expects_redelivery([head.as_bytes(), start, rest])
        };
        for body in [
            r#"{"id": "evt_1", "type": "payment.succeeded"}"#,
            r#"{"idempotencyKey": "k1", "amount": 7}"#,
            r#"{"variables": {"input": {"idempotencyKey": "k1"}}}"#,
            r#"{"deduplication_id": 17}"#,
        ] {
            assert!(is_marked(body), "{body}");
        }
        for body in [
            r#"{"event_id": 7, "type": "adult.standing"}"#,
            r#"{"id": null, "type": "payment.succeeded"}"#,
            r#"{"id": "a", "type": "application/vnd.api"}"#,
            r#"{"id": "a", "type": "1.5"}"#,
            r#"{"id": "acme", "url": "http://web", "event": "payment.succeeded"}"#,
            r#"{"idempotent": true, "idempotency_key": null, "dedupe": 0}"#,
            "id=7&type=payment.succeeded",
        ] {
            assert!(!is_marked(body), "{body}");
        }
    }
}
