//! The API of MailDev 2, which lists the oldest message first.

use mail_parser::MimeHeaders as _;
use serde_json::{Value, json};

use super::inbox::{Inbox, Query, text_response};
use super::letter::{Letter, Person, html, media_type, people};
use crate::message::Response;

pub(super) fn answer(inbox: &mut Inbox, query: &Query<'_>) -> Option<Response> {
    let json = match (query.method, &query.segments[..]) {
        ("GET", ["healthz"]) => true.into(),
        ("GET", ["email"]) => {
            let fits = |mail: &Value| {
                query
                    .parameters
                    .iter()
                    .all(|(path, wanted)| path == "skip" || has(mail, path, wanted))
            };
            inbox.letters.iter().rev().map(whole).filter(fits).skip(query.number("skip")).collect()
        }
        ("GET", ["email", id]) => whole(inbox.open(id)?),
        ("GET", ["email", id, "html"]) => {
            return Some(text_response("html", html(&inbox.open(id)?.parse())?));
        }
        ("GET", ["email", id, "source"]) => {
            return Some(text_response("plain", inbox.open(id)?.mail.data.clone()));
        }
        ("DELETE", ["email", "all"]) => {
            inbox.letters.clear();
            true.into()
        }
        ("DELETE", ["email", id]) => inbox.remove(id).map(|_| true)?.into(),
        _ => return None,
    };
    Some(Response::of(200, &json))
}

/// Applies a filter such as `to.address=ann@b.example`.
fn has(value: &Value, path: &str, wanted: &str) -> bool {
    let (key, rest) = path.split_once('.').unwrap_or((path, ""));
    match value {
        Value::Array(items) => items.iter().any(|item| has(item, path, wanted)),
        Value::Object(_) => has(&value[key], rest, wanted),
        leaf => path.is_empty() && leaf == wanted,
    }
}

fn whole(letter: &Letter) -> Value {
    let message = letter.parse();
    let list = |people: Vec<Person>| {
        people
            .iter()
            .map(|person| json!({ "address": person.address, "name": person.name }))
            .collect::<Value>()
    };
    let path = |address: &String| json!({ "address": address, "args": false });
    let headers = letter
        .headers(message.root_part())
        .into_iter()
        .map(|(name, value)| (name.to_lowercase(), value));
    let attachments = message.attachments().map(|part| {
        json!({ "contentType": media_type(part), "fileName": part.attachment_name(), "length": part.contents().len() })
    });
    let mut fields = json!({
        "id": letter.id,
        "time": letter.time(),
        "date": letter.time(),
        "read": letter.is_read,
        "size": letter.mail.data.len(),
        "priority": "normal",
        "messageId": message.message_id(),
        "subject": message.subject(),
        "text": message.body_text(0).map(|text| text.replace("\r\n", "\n")),
        "html": html(&message).map(|text| text.replace("\r\n", "\n")),
        "headers": headers.collect::<Value>(),
        "calculatedBcc": list(letter.blind_copies(&message)),
        "envelope": { "from": path(&letter.mail.sender), "to": letter.mail.recipients.iter().map(path).collect::<Value>() },
        "attachments": (message.attachment_count() > 0).then(|| attachments.collect::<Value>()),
    });
    fields["headers"]["subject"] = message.subject().into();
    for (name, header) in [
        ("from", message.from()),
        ("to", message.to()),
        ("cc", message.cc()),
        ("replyTo", message.reply_to()),
    ] {
        if header.is_some() {
            fields[name] = list(people(header));
        }
    }
    fields
}
