//! Recognises the HTTP/1 requests whose server has to expect a second delivery.

use serde_json::{Map, Value};

use crate::field_name;
use crate::protocols::http1;

/// Whether the request in these packets has an idempotency key, or the signature, the path or the body of a webhook.
pub fn expects_redelivery<'a>(packets: impl IntoIterator<Item = &'a [u8]>) -> bool {
    let is_marker = |word: &String| matches!(&**word, "signature" | "hmac" | "idempotency");
    let mut reader = http1::Reader::default();
    let mut body = Vec::new();
    for mut bytes in packets {
        while !bytes.is_empty() {
            match reader.read(&mut bytes, http1::Message::Request) {
                http1::Piece::Head(head) => {
                    let mut names = head.headers.iter().map(|(name, _)| field_name::split(name));
                    if names.any(|words| words.iter().any(is_marker))
                        || is_webhook_path(&head.target)
                    {
                        return true;
                    }
                }
                http1::Piece::Body(part) => body.extend_from_slice(part),
                http1::Piece::NotHttp => return false,
                http1::Piece::Other => {}
            }
        }
    }
    serde_json::from_slice(&body).is_ok_and(|fields| is_event(&fields))
}

/// Whether a path is like `/webhook` or `/hooks/stripe`. One that only ends in the plural manages subscriptions.
fn is_webhook_path(target: &str) -> bool {
    let path = target.split('?').next().unwrap_or_default().trim_end_matches('/');
    let mut segments = path.rsplit('/');
    let last = segments.next().unwrap_or_default();
    let is_provider =
        last.chars().all(|letter| letter.is_ascii_lowercase() || "-_".contains(letter));
    field_name::split(last).last().is_some_and(|word| matches!(&**word, "webhook" | "hook"))
        || is_provider && matches!(segments.next(), Some("webhook" | "webhooks" | "hook" | "hooks"))
}

/// Whether a body has an id and a type such as `payment.succeeded`. An id alone may be that of a concert to book.
fn is_event(fields: &Map<String, Value>) -> bool {
    let is_word = |word: &str| {
        !word.is_empty() && word.chars().all(|letter| letter.is_ascii_alphabetic() || letter == '_')
    };
    let is_dotted = |kind: &str| kind.contains('.') && kind.split('.').all(is_word);
    let field = |name: &&str| fields.get(*name);
    let mut ids = ["id", "event_id", "eventId"].iter().filter_map(field);
    let kinds = ["type", "event", "event_type", "eventType"].iter().filter_map(field);
    ids.any(|id| id.is_string() || id.is_number()) && kinds.filter_map(Value::as_str).any(is_dotted)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_marks_a_webhook_but_not_its_subscription() {
        for path in
            ["/webhook", "/api/stripe-webhook/?v=2", "/webhooks/stripe", "/hooks/pay", "/pay-hook"]
        {
            assert!(is_webhook_path(path), "{path}");
        }
        for path in [
            "/webhooks",
            "/webhooks/17",
            "/webhook_rotations",
            "/orders?next=/webhook",
            "/repos/shop/hooks",
            "/hooks/17",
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
    fn an_id_and_a_dotted_type_mark_an_event() {
        let is_marked = |body: &str| {
            let head = format!("POST /pay HTTP/1.1\r\nContent-Length: {}\r\n\r\n", body.len());
            let (start, rest) = body.as_bytes().split_at(3);
            expects_redelivery([head.as_bytes(), start, rest])
        };
        for body in [
            r#"{"id": "evt_1", "type": "payment.succeeded"}"#,
            r#"{"event_id": 7, "event_type": "PAYMENT.CAPTURE.COMPLETED"}"#,
        ] {
            assert!(is_marked(body), "{body}");
        }
        for body in [
            r#"{"event_id": 7, "type": "standing"}"#,
            r#"{"id": null, "type": "payment.succeeded"}"#,
            r#"{"id": 7, "type": "application/vnd.api"}"#,
            r#"{"id": 7, "type": "1.5"}"#,
            r#"{"url": "http://web", "event": "payment.succeeded"}"#,
            "id=7&type=payment.succeeded",
        ] {
            assert!(!is_marked(body), "{body}");
        }
    }
}
