//! MailHog's API, which shows a message without decoding it.

use mail_parser::MessagePart;
use serde_json::{Value, json};

use super::inbox::{Inbox, Query, text_response};
use super::letter::Letter;
use crate::message::Response;

/// Each level of parts repeats the text within it.
const DEPTH_MAX: usize = 4;

pub(super) fn answer(inbox: &mut Inbox, query: &Query<'_>) -> Option<Response> {
    Some(match (query.method, &query.segments[..]) {
        ("GET", ["api", "v2", "messages"]) => list(inbox, query, &|_| true),
        ("GET", ["api", "v2", "search"]) => search(inbox, query),
        ("GET", ["api", "v1", "messages", id]) => Response::of(200, &whole(inbox.open(id)?)),
        ("GET", ["api", "v1", "messages", id, "download"]) => inbox.get(id)?.download(),
        ("DELETE", ["api", "v1", "messages", id]) => {
            inbox.remove(id).map(|_| text_response("plain", ""))?
        }
        _ => return None,
    })
}

fn search(inbox: &Inbox, query: &Query<'_>) -> Response {
    let wanted = query.text("query").to_lowercase();
    let has = |text: &str| text.to_lowercase().contains(&wanted);
    let in_header = |letter: &Letter, name: &'static str| {
        let message = letter.parse();
        message
            .headers()
            .get(name)
            .is_some_and(|own| has(&String::from_utf8_lossy(own.raw_value())))
    };
    match query.text("kind") {
        "from" => {
            list(inbox, query, &|letter| has(&letter.mail.sender) || in_header(letter, "From"))
        }
        "to" => list(inbox, query, &|letter| {
            has(&letter.mail.recipients.join(" ")) || in_header(letter, "To")
        }),
        "containing" => {
            list(inbox, query, &|letter| has(&String::from_utf8_lossy(&letter.mail.data)))
        }
        _ => Response::error(400, "invalid", "`kind` is from, to or containing."),
    }
}

fn list(inbox: &Inbox, query: &Query<'_>, fits: &dyn Fn(&Letter) -> bool) -> Response {
    let found: Vec<_> = inbox.letters.iter().filter(|letter| fits(letter)).collect();
    let items: Vec<_> = query.page(&found).into_iter().map(whole).collect();
    let page = json!({ "total": found.len(), "count": items.len(), "start": query.number("start"), "items": items });
    Response::of(200, &page)
}

fn whole(letter: &Letter) -> Value {
    let path = |address: &String| {
        let (mailbox, domain) = address.split_once('@').unwrap_or((address, ""));
        json!({ "Relays": null, "Mailbox": mailbox, "Domain": domain, "Params": "" })
    };
    let mail = &letter.mail;
    let message = letter.parse();
    let mut content = content(letter, message.root_part(), 0);
    let parts = content["MIME"].take();
    json!({
        "ID": letter.id,
        "From": path(&mail.sender),
        "To": mail.recipients.iter().map(path).collect::<Value>(),
        "Content": content,
        "Created": letter.time(),
        "MIME": parts,
        "Raw": { "From": mail.sender, "To": mail.recipients, "Data": String::from_utf8_lossy(&mail.data), "Helo": "" },
    })
}

fn content(letter: &Letter, part: MessagePart<'_>, depth: usize) -> Value {
    let parts = (depth < DEPTH_MAX && part.is_multipart()).then(|| {
        let parts = part.children().map(|child| content(letter, child, depth + 1));
        json!({ "Parts": parts.collect::<Value>() })
    });
    json!({
        "Headers": letter.headers(part).into_iter().map(|(name, value)| (name, vec![value])).collect::<Value>(),
        "Body": letter.raw(part.offset_body(), part.offset_end()).trim_end_matches("\r\n"),
        "Size": part.offset_end().saturating_sub(part.offset_header()),
        "MIME": parts,
    })
}
