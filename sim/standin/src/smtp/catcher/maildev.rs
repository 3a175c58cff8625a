//! The API of MailDev 2 and 3, which lists the oldest message first.

use std::collections::BTreeSet;

use mail_parser::MessagePart;
use percent_encoding::percent_decode_str;
use serde_json::{Value, json};

use super::inbox::{Inbox, PAGE_LETTERS, Query, text_response};
use super::letter::{Letter, Person, download, html, media_type, people, snippet};
use crate::message::Response;
use crate::words;

const SUMMARIES_MAX: usize = 200;
const PREVIEW_CHARS_MAX: usize = 140;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Version {
    Two,
    /// Its routes are below `/api`.
    Three,
}

pub(super) fn answer(inbox: &mut Inbox, query: &Query<'_>) -> Option<Response> {
    let (version, route) = match &query.segments[..] {
        ["api", route @ ..] => (Version::Three, route),
        route => (Version::Two, route),
    };
    let json = match (query.method, route) {
        ("GET", ["healthz"]) => true.into(),
        ("GET", ["email"]) => list(inbox, query, version),
        ("GET", ["email", "summary"]) if version == Version::Three => summaries(inbox, query),
        ("GET", ["email", id]) => whole(inbox.open(id)?, version),
        ("GET", ["email", id, rest @ ..]) => return content(inbox.get(id)?, rest),
        ("PATCH", ["email", "read-all"]) => {
            let count = inbox.unread_count();
            for letter in &mut inbox.letters {
                letter.is_read = true;
            }
            count.into()
        }
        ("POST", ["email", "delete"]) if version == Version::Three => {
            return Some(delete_some(inbox, query));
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

fn content(letter: &Letter, route: &[&str]) -> Option<Response> {
    let message = letter.parse();
    Some(match route {
        ["html"] => text_response("html", &*html(&message)?),
        ["source"] => text_response("plain", letter.mail.data.clone()),
        ["download"] => letter.download(),
        ["attachment", name] => {
            let name = percent_decode_str(name).decode_utf8_lossy();
            let (_, part) = message.attachments().enumerate().find(|(index, part)| {
                generated_name(*index, *part) == name || part.attachment_name() == Some(&*name)
            })?;
            download(part)
        }
        _ => return None,
    })
}

fn delete_some(inbox: &mut Inbox, query: &Query<'_>) -> Response {
    let body: Value = serde_json::from_slice(query.body).unwrap_or_default();
    let Ok(mut ids) = serde_json::from_value::<Vec<String>>(body["ids"].clone()) else {
        return Response::error(400, "invalid", "`ids` must be an array of strings.");
    };
    let mut seen = BTreeSet::new();
    ids.retain(|id| seen.insert(id.clone()));
    let (deleted, absent): (Vec<_>, Vec<_>) =
        ids.into_iter().partition(|id| inbox.remove(id).is_some());
    Response::of(200, &json!({ "deleted": deleted, "notFound": absent }))
}

fn list(inbox: &Inbox, query: &Query<'_>, version: Version) -> Value {
    let options: &[&str] = match version {
        Version::Two => &["skip"],
        Version::Three => &["skip", "limit", "sort"],
    };
    let fits = |mail: &Value| {
        let mut parameters = query.parameters.iter();
        parameters.all(|(path, wanted)| {
            options.contains(&path.as_str()) || has(mail, path, wanted, version)
        })
    };
    let mut found: Vec<_> =
        inbox.letters.iter().map(|letter| whole(letter, version)).filter(fits).collect();
    if query.text("sort") != "desc" {
        found.reverse();
    }
    let limit = query.text("limit").parse().unwrap_or(usize::MAX);
    found.into_iter().skip(query.number("skip")).take(limit).collect()
}

/// Applies a filter such as `to.address=ann@b.example`. In version 2, only a string can match.
fn has(value: &Value, path: &str, wanted: &str, version: Version) -> bool {
    let (key, rest) = path.split_once('.').unwrap_or((path, ""));
    match value {
        Value::Array(items) => items.iter().any(|item| has(item, path, wanted, version)),
        Value::Object(_) => has(&value[key], rest, wanted, version),
        Value::Bool(_) | Value::Number(_) if version == Version::Three => {
            path.is_empty() && words::text(value) == wanted
        }
        leaf => path.is_empty() && leaf == wanted,
    }
}

/// Unlike the list, this has the newest message first.
fn summaries(inbox: &Inbox, query: &Query<'_>) -> Value {
    let wanted = query.text("search").trim().to_lowercase();
    let mut found: Vec<_> =
        inbox.letters.iter().filter(|letter| mentions(letter, &wanted)).collect();
    if query.text("unread") == "true" {
        found.retain(|letter| !letter.is_read);
    }
    if query.text("sort") == "asc" {
        found.reverse();
    }
    let skip = query.number("skip");
    let limit = match query.number("limit") {
        0 => PAGE_LETTERS,
        limit => limit.min(SUMMARIES_MAX),
    };
    json!({
        "items": found.iter().copied().skip(skip).take(limit).map(summary).collect::<Value>(),
        "total": found.len(),
        "storeTotal": inbox.letters.len(),
        "unread": inbox.unread_count(),
        "skip": skip,
        "limit": limit,
    })
}

fn mentions(letter: &Letter, wanted: &str) -> bool {
    let message = letter.parse();
    let is_in = |text: &str| text.to_lowercase().contains(wanted);
    let mut named = [message.from(), message.to(), message.cc()].into_iter().flat_map(people);
    is_in(message.subject().unwrap_or_default())
        || is_in(&message.body_text(0).unwrap_or_default())
        || named.any(|person| is_in(&person.name) || is_in(&person.address))
}

fn summary(letter: &Letter) -> Value {
    let message = letter.parse();
    let mut all = whole(letter, Version::Three);
    let mut fields = json!({
        "attachmentCount": message.attachments().len(),
        "preview": snippet(&message, PREVIEW_CHARS_MAX),
    });
    for name in ["id", "time", "read", "subject", "size", "from", "to", "cc"] {
        if let Some(value) = all.get_mut(name) {
            fields[name] = value.take();
        }
    }
    fields
}

/// The name in an attachment's URL. MailDev has a hash before the extension.
fn generated_name(index: usize, part: MessagePart<'_>) -> String {
    let name = part.attachment_name().unwrap_or_default();
    let extension = name.rfind('.').map_or("", |dot| &name[dot..]);
    format!("{index:032x}{extension}")
}

fn attachment(index: usize, part: MessagePart<'_>, version: Version) -> Value {
    let is_inline = part.content_disposition().is_some_and(|own| own.is_inline());
    let disposition = if is_inline { "inline" } else { "attachment" };
    let mut fields = json!({
        "contentType": media_type(part),
        "contentDisposition": disposition,
        "contentId": part.content_id(),
        "generatedFileName": generated_name(index, part),
    });
    let (name_key, size_key) = match version {
        Version::Two => ("fileName", "length"),
        Version::Three => ("filename", "size"),
    };
    fields[name_key] = part.attachment_name().into();
    fields[size_key] = part.decoded_len().into();
    fields
}

fn whole(letter: &Letter, version: Version) -> Value {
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
    let attachments =
        message.attachments().enumerate().map(|(index, part)| attachment(index, part, version));
    let lists_attachments = version == Version::Three || message.has_attachments();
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
        "attachments": lists_attachments.then(|| attachments.collect::<Value>()),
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
