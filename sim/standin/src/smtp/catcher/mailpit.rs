//! Mailpit's API, version 1.

use std::collections::BTreeMap;

use mail_parser::{Message, MessagePart};
use serde_json::{Value, json};

use super::inbox::{Inbox, LATEST, Query, text_response};
use super::letter::{Letter, Person, download, html, media_type, people, snippet};
use crate::message::Response;

const SNIPPET_CHARS_MAX: usize = 200;

/// Parts that are nested more deeply are left out.
const PART_ID_BYTES_MAX: usize = 64;

const UNSUPPORTED_FILTERS: [&str; 7] =
    ["after:", "before:", "is:tagged", "larger:", "smaller:", "tag:", "username:"];

pub(super) fn answer(inbox: &mut Inbox, query: &Query<'_>) -> Option<Response> {
    Some(match (query.method, &query.segments[..]) {
        ("GET", [] | ["livez" | "readyz"]) => text_response("plain", ""),
        ("GET", ["api", "v1", "info"]) => Response::of(200, &info(inbox)),
        ("GET", ["api", "v1", "messages"]) => list(inbox, query, &[]),
        ("PUT", ["api", "v1", "messages"]) => set_read(inbox, query),
        ("DELETE", ["api", "v1", "messages"]) => {
            let body: Value = serde_json::from_slice(query.body).unwrap_or_default();
            inbox.letters.retain(|letter| !is_selected(letter, &body));
            text_response("plain", "ok")
        }
        ("GET" | "DELETE", ["api", "v1", "search"]) => search(inbox, query),
        ("GET", ["api", "v1", "message", id, rest @ ..]) => {
            let view = match rest {
                [] => View::Whole,
                ["headers"] => View::Headers,
                ["raw"] => View::Raw,
                ["part", part_id] => View::Part(part_id),
                _ => return None,
            };
            show(inbox, query, id, view)?
        }
        ("GET", ["view", file]) => match file.rsplit_once('.')? {
            (id, "html") => show(inbox, query, id, View::Html)?,
            (id, "txt") => show(inbox, query, id, View::Text)?,
            _ => return None,
        },
        _ => return None,
    })
}

/// The form in which a test reads one message.
#[derive(Clone, Copy)]
enum View<'a> {
    Whole,
    Html,
    Text,
    Headers,
    Raw,
    Part(&'a str),
}

fn show(inbox: &mut Inbox, query: &Query<'_>, id: &str, view: View<'_>) -> Option<Response> {
    let id = if id == LATEST {
        let Some(terms) = search_terms(query.text("query")) else { return Some(unsupported()) };
        inbox.letters.iter().find(|letter| fits_all(letter, &terms))?.id.clone()
    } else {
        id.to_owned()
    };
    Some(match view {
        View::Whole => Response::of(200, &whole(inbox.open(&id)?)),
        View::Html => text_response("html", &*html(&inbox.open(&id)?.parse())?),
        View::Text => {
            text_response("plain", &*inbox.open(&id)?.parse().body_text(0).unwrap_or_default())
        }
        View::Headers => Response::of(200, &json!(headers(inbox.get(&id)?))),
        View::Raw => text_response("plain", inbox.get(&id)?.mail.data.clone()),
        View::Part(part_id) => {
            let message = inbox.get(&id)?.parse();
            let (index, _) = part_ids(&message).into_iter().find(|(_, own)| own == part_id)?;
            download(message.part(index)?)
        }
    })
}

fn info(inbox: &Inbox) -> Value {
    json!({
        "Version": "dev",
        "LatestVersion": "disabled",
        "Database": "",
        "DatabaseSize": inbox.letters.iter().map(|letter| letter.mail.data.len()).sum::<usize>(),
        "Messages": inbox.letters.len(),
        "Unread": inbox.unread_count(),
        "Tags": {},
        "RuntimeStats": {
            "Uptime": 0,
            "Memory": 0,
            "MessagesDeleted": inbox.accepted_count - inbox.letters.len(),
            "SMTPAccepted": inbox.accepted_count,
            "SMTPAcceptedSize": inbox.accepted_bytes,
            "SMTPRejected": 0,
            "SMTPIgnored": 0,
        },
    })
}

/// Go ignores the case of a field's name.
fn field<'a>(body: &'a Value, name: &str) -> Option<&'a Value> {
    let (_, value) = body.as_object()?.iter().find(|(own, _)| own.eq_ignore_ascii_case(name))?;
    Some(value)
}

/// A body without ids selects all messages.
fn is_selected(letter: &Letter, body: &Value) -> bool {
    let ids = field(body, "IDs").and_then(Value::as_array);
    ids.is_none_or(|ids| ids.is_empty() || ids.iter().any(|id| *id == letter.id))
}

fn set_read(inbox: &mut Inbox, query: &Query<'_>) -> Response {
    let Ok(body) = serde_json::from_slice::<Value>(query.body) else {
        return Response::error(400, "invalid", "The body must be JSON.");
    };
    let text = field(&body, "Search").and_then(Value::as_str).unwrap_or_default();
    let Some(terms) = search_terms(text) else { return unsupported() };
    for letter in &mut inbox.letters {
        if is_selected(letter, &body) && fits_all(letter, &terms) {
            letter.is_read = field(&body, "Read").and_then(Value::as_bool).unwrap_or_default();
        }
    }
    text_response("plain", "ok")
}

fn search(inbox: &mut Inbox, query: &Query<'_>) -> Response {
    let Some(terms) = search_terms(query.text("query")).filter(|terms| !terms.is_empty()) else {
        return unsupported();
    };
    if query.method == "GET" {
        return list(inbox, query, &terms);
    }
    inbox.letters.retain(|letter| !fits_all(letter, &terms));
    text_response("plain", "ok")
}

/// Returns `None` if a filter is not supported.
fn search_terms(text: &str) -> Option<Vec<String>> {
    let mut is_quoted = false;
    let words = text.split(|letter| {
        is_quoted ^= letter == '"';
        letter == ' ' && !is_quoted
    });
    let terms: Vec<_> = words
        .filter(|word| !word.is_empty())
        .map(|word| word.replace('"', "").to_lowercase())
        .collect();
    let is_unsupported = |term: &String| {
        UNSUPPORTED_FILTERS
            .iter()
            .any(|start| term.trim_start_matches(['-', '!']).starts_with(start))
    };
    if terms.iter().any(is_unsupported) { None } else { Some(terms) }
}

fn unsupported() -> Response {
    let message = format!("The stand-in needs a `query` without {}", UNSUPPORTED_FILTERS.join(" "));
    Response::error(400, "unsupported", &message)
}

fn fits_all(letter: &Letter, terms: &[String]) -> bool {
    terms.iter().all(|term| fits(letter, term))
}

fn fits(letter: &Letter, term: &str) -> bool {
    let wanted = term.trim_start_matches(['-', '!']);
    let message = letter.parse();
    let has = |text: &str, part: &str| text.to_lowercase().contains(part);
    let names = |list: Vec<Person>, part: &str| {
        list.iter().any(|person| has(&person.name, part) || has(&person.address, part))
    };
    let is_addressed = |part: &str| {
        let headers = [message.from(), message.to(), message.cc(), message.reply_to()];
        headers.into_iter().any(|header| names(people(header), part))
            || names(letter.blind_copies(&message), part)
    };
    let subject = message.subject().unwrap_or_default();
    let is_found = match wanted.split_once(':') {
        Some(("from", part)) => names(people(message.from()), part),
        Some(("to", part)) => names(people(message.to()), part),
        Some(("cc", part)) => names(people(message.cc()), part),
        Some(("bcc", part)) => names(letter.blind_copies(&message), part),
        Some(("reply-to", part)) => names(people(message.reply_to()), part),
        Some(("addressed", part)) => is_addressed(part),
        Some(("subject", part)) => has(subject, part),
        Some(("message-id", part)) => has(message.message_id().unwrap_or_default(), part),
        Some(("is", "read")) => letter.is_read,
        Some(("is", "unread")) => !letter.is_read,
        Some(("has", "attachment" | "attachments")) => message.root().parts().any(is_attachment),
        Some(("has", "inline" | "inlines")) => message.root().parts().any(is_inline),
        _ => {
            let mut attachments = message.root().parts().filter(|part| is_attachment(*part));
            is_addressed(wanted)
                || has(subject, wanted)
                || has(&letter.mail.sender, wanted)
                || attachments.any(|part| has(part.attachment_name().unwrap_or_default(), wanted))
                || has(&message.body_text(0).unwrap_or_default(), wanted)
        }
    };
    is_found == (wanted == term)
}

fn list(inbox: &Inbox, query: &Query<'_>, terms: &[String]) -> Response {
    let found: Vec<_> = inbox.letters.iter().filter(|letter| fits_all(letter, terms)).collect();
    let messages: Vec<_> = query.page(&found).into_iter().map(summary).collect();
    let page = json!({
        "total": inbox.letters.len(),
        "unread": inbox.unread_count(),
        "count": messages.len(),
        "messages_count": found.len(),
        "messages_unread": found.iter().filter(|letter| !letter.is_read).count(),
        "start": query.number("start"),
        "tags": [],
        "messages": messages,
    });
    Response::of(200, &page)
}

fn common_fields(letter: &Letter, message: &Message<'_>) -> Value {
    let person = |person: &Person| json!({ "Name": person.name, "Address": person.address });
    let list = |people: Vec<Person>| people.iter().map(person).collect::<Value>();
    json!({
        "ID": letter.id,
        "MessageID": message.message_id().unwrap_or(&letter.id),
        "From": person(people(message.from()).first().unwrap_or(&Person::default())),
        "To": list(people(message.to())),
        "Cc": list(people(message.cc())),
        "Bcc": list(letter.blind_copies(message)),
        "ReplyTo": list(people(message.reply_to())),
        "Subject": message.subject().unwrap_or_default(),
        "Size": letter.mail.data.len(),
        "Tags": [],
        "Username": "",
    })
}

fn summary(letter: &Letter) -> Value {
    let message = letter.parse();
    let mut fields = common_fields(letter, &message);
    fields["Read"] = letter.is_read.into();
    fields["Created"] = letter.time().into();
    fields["Attachments"] =
        message.root().parts().filter(|part| is_attachment(*part)).count().into();
    fields["Snippet"] = snippet(&message, SNIPPET_CHARS_MAX).into();
    fields
}

fn whole(letter: &Letter) -> Value {
    let message = letter.parse();
    let mut fields = common_fields(letter, &message);
    fields["ReturnPath"] = letter.mail.sender.clone().into();
    fields["Date"] = letter.time().into();
    fields["Text"] = message.body_text(0).unwrap_or_default().into();
    fields["HTML"] = html(&message).unwrap_or_default().into();
    fields["Inline"] = files(&message, |part| is_inline(part) || is_other_file(part));
    fields["Attachments"] = files(&message, is_attachment);
    fields["ListUnsubscribe"] = list_unsubscribe(letter);
    fields
}

/// The values of each header, by its name as Go spells it, such as `Message-Id`.
fn headers(letter: &Letter) -> BTreeMap<String, Vec<String>> {
    let capitalised = |word: &str| {
        let (initial, rest) = word.split_at_checked(1).unwrap_or(("", word));
        initial.to_ascii_uppercase() + &rest.to_ascii_lowercase()
    };
    let mut all = BTreeMap::<String, Vec<String>>::new();
    for (name, value) in letter.headers(letter.parse().root_part()) {
        all.entry(name.split_inclusive('-').map(capitalised).collect()).or_default().push(value);
    }
    all.entry("Return-Path".into()).or_insert_with(|| vec![format!("<{}>", letter.mail.sender)]);
    all
}

fn list_unsubscribe(letter: &Letter) -> Value {
    let all = headers(letter);
    let first =
        |name: &str| all.get(name).and_then(|values| values.first()).map_or("", String::as_str);
    let header = first("List-Unsubscribe");
    let links: Vec<_> =
        header.split('<').filter_map(|rest| Some(rest.split_once('>')?.0)).collect();
    json!({ "Header": header, "Links": links, "Errors": "", "HeaderPost": first("List-Unsubscribe-Post") })
}

fn is_attachment(part: MessagePart<'_>) -> bool {
    part.content_disposition().is_some_and(|own| own.is_attachment())
        || part.is_content_type("application", "octet-stream")
}

fn is_inline(part: MessagePart<'_>) -> bool {
    part.content_disposition().is_some_and(|own| own.is_inline())
}

fn is_other_file(part: MessagePart<'_>) -> bool {
    part.content_disposition().is_none()
        && !is_attachment(part)
        && !matches!(&*media_type(part), "text/plain" | "text/html")
}

/// The id of each part that has no parts, by its index. `1.2` is the second part of the first.
fn part_ids(message: &Message<'_>) -> BTreeMap<u32, String> {
    let mut ids = BTreeMap::new();
    let mut pending = vec![(message.root_part(), String::from("0"))];
    while let Some((part, id)) = pending.pop() {
        if !part.is_multipart() {
            ids.insert(part.id(), id);
        } else if id.len() < PART_ID_BYTES_MAX {
            let prefix = if part.parent().is_none() { String::new() } else { id + "." };
            for (number, child) in (1_u32..).zip(part.children()) {
                pending.push((child, format!("{prefix}{number}")));
            }
        }
    }
    ids
}

/// Lists the parts of one kind that have a name or a content id.
fn files(message: &Message<'_>, is_wanted: fn(MessagePart<'_>) -> bool) -> Value {
    let describe = |(index, id): (u32, String)| {
        let part = message.part(index).filter(|part| is_wanted(*part))?;
        let name = part.attachment_name().or(part.content_id())?;
        Some(json!({
            "PartID": id,
            "FileName": name,
            "ContentType": media_type(part),
            "ContentID": part.content_id().unwrap_or_default(),
            "Size": part.decoded_len(),
        }))
    };
    part_ids(message).into_iter().filter_map(describe).collect()
}
