//! Mailpit's API, version 1.

use mail_parser::{Message, MimeHeaders as _};
use serde_json::{Value, json};

use super::inbox::{Inbox, Query, text_response};
use super::letter::{Letter, Person, html, media_type, people};
use crate::message::Response;

const SNIPPET_CHARS_MAX: usize = 200;

const UNSUPPORTED_FILTERS: [&str; 8] =
    ["after:", "before:", "has:inline", "is:tagged", "larger:", "smaller:", "tag:", "username:"];

pub(super) fn answer(inbox: &mut Inbox, query: &Query<'_>) -> Option<Response> {
    Some(match (query.method, &query.segments[..]) {
        ("GET", [] | ["livez" | "readyz"]) => text_response("plain", ""),
        ("GET", ["api", "v1", "messages"]) => list(inbox, query, &[]),
        ("DELETE", ["api", "v1", "messages"]) => {
            let body: Value = serde_json::from_slice(query.body).unwrap_or_default();
            let ids =
                body["IDs"].as_array().or(body["ids"].as_array()).map_or(&[][..], Vec::as_slice);
            inbox.letters.retain(|letter| !ids.is_empty() && ids.iter().all(|id| *id != letter.id));
            text_response("plain", "ok")
        }
        ("GET" | "DELETE", ["api", "v1", "search"]) => search(inbox, query),
        ("GET", ["api", "v1", "message", id]) => Response::of(200, &whole(inbox.open(id)?)),
        ("GET", ["api", "v1", "message", id, "raw"]) => {
            text_response("plain", inbox.open(id)?.mail.data.clone())
        }
        ("GET", ["api", "v1", "message", id, "part", number]) => {
            let message = inbox.open(id)?.parse();
            let part = message.attachment(number.parse::<u32>().ok()?.checked_sub(2)?)?;
            Response::new(200, "application/octet-stream", part.contents().into())
        }
        ("GET", ["view", file]) => match file.rsplit_once('.')? {
            (id, "html") => text_response("html", html(&inbox.open(id)?.parse())?),
            (id, "txt") => text_response("plain", &*inbox.open(id)?.parse().body_text(0)?),
            _ => return None,
        },
        _ => return None,
    })
}

fn search(inbox: &mut Inbox, query: &Query<'_>) -> Response {
    let mut is_quoted = false;
    let words = query.text("query").split(|letter| {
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
    if terms.is_empty() || terms.iter().any(is_unsupported) {
        let message =
            format!("The stand-in needs a `query` without {}", UNSUPPORTED_FILTERS.join(" "));
        return Response::error(400, "unsupported", &message);
    }
    if query.method == "GET" {
        return list(inbox, query, &terms);
    }
    inbox.letters.retain(|letter| !terms.iter().all(|term| fits(letter, term)));
    text_response("plain", "ok")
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
        Some(("has", "attachment" | "attachments")) => message.attachment_count() > 0,
        _ => {
            is_addressed(wanted)
                || has(subject, wanted)
                || has(&message.body_text(0).unwrap_or_default(), wanted)
        }
    };
    is_found == (wanted == term)
}

fn list(inbox: &Inbox, query: &Query<'_>, terms: &[String]) -> Response {
    let found: Vec<_> =
        inbox.letters.iter().filter(|letter| terms.iter().all(|term| fits(letter, term))).collect();
    let messages: Vec<_> = query.page(&found).into_iter().map(summary).collect();
    let page = json!({
        "total": inbox.letters.len(),
        "unread": inbox.letters.iter().filter(|letter| !letter.is_read).count(),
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
    let text =
        message.body_text(0).unwrap_or_default().split_whitespace().collect::<Vec<_>>().join(" ");
    let mut fields = common_fields(letter, &message);
    fields["Read"] = letter.is_read.into();
    fields["Created"] = letter.time().into();
    fields["Attachments"] = message.attachment_count().into();
    fields["Snippet"] = text.chars().take(SNIPPET_CHARS_MAX).collect::<String>().into();
    fields
}

fn whole(letter: &Letter) -> Value {
    let message = letter.parse();
    // Part 1 is the text.
    let attachments = (2_u32..).zip(message.attachments()).map(|(number, part)| {
        json!({
            "PartID": number.to_string(),
            "FileName": part.attachment_name().unwrap_or_default(),
            "ContentType": media_type(part),
            "ContentID": part.content_id().unwrap_or_default(),
            "Size": part.contents().len(),
        })
    });
    let mut fields = common_fields(letter, &message);
    fields["ReturnPath"] = letter.mail.sender.clone().into();
    fields["Date"] = letter.time().into();
    fields["Text"] = message.body_text(0).unwrap_or_default().into();
    fields["HTML"] = html(&message).unwrap_or_default().into();
    fields["Inline"] = json!([]);
    fields["Attachments"] = attachments.collect();
    fields
}
