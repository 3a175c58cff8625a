//! A stored message, and the parts of it that all catchers show.

use std::borrow::Cow;

use jiff::Timestamp;
use mail_parser::{AddressList, Message, MessageParser, MessagePart, PartKind};

use super::super::mail::Mail;
use crate::message::Response;

pub(super) struct Letter {
    pub(super) id: String,
    pub(super) mail: Mail,
    pub(super) unix_s: i64,
    pub(super) is_read: bool,
}

#[derive(Default)]
pub(super) struct Person {
    pub(super) name: String,
    pub(super) address: String,
}

impl Letter {
    pub(super) fn parse(&self) -> Message<'_> {
        MessageParser::default().parse(&self.mail.data).unwrap_or_default()
    }

    pub(super) fn time(&self) -> String {
        format!("{:.3}", Timestamp::from_second(self.unix_s).unwrap_or_default())
    }

    /// The recipients that no header names.
    pub(super) fn blind_copies(&self, message: &Message<'_>) -> Vec<Person> {
        let named: Vec<_> = [message.to(), message.cc()].into_iter().flat_map(people).collect();
        let is_blind = |address: &&String| {
            !named.iter().any(|person| person.address.eq_ignore_ascii_case(address))
        };
        let blind = self.mail.recipients.iter().filter(is_blind);
        blind.map(|address| Person { name: String::new(), address: address.clone() }).collect()
    }

    pub(super) fn download(&self) -> Response {
        Response::new(200, "message/rfc822", self.mail.data.clone())
    }

    pub(super) fn raw(&self, start: u32, end: u32) -> String {
        String::from_utf8_lossy(
            self.mail.data.get(start as usize..end as usize).unwrap_or_default(),
        )
        .into()
    }

    /// The names and values as they were sent, but each on one line.
    pub(super) fn headers(&self, part: MessagePart<'_>) -> Vec<(String, String)> {
        let lines = part
            .headers()
            .iter()
            .map(|header| self.raw(header.offset_field(), header.offset_end()));
        let split = |line: String| {
            let (name, value) = line.split_once(':')?;
            Some((name.into(), value.trim().replace(['\r', '\n'], "")))
        };
        lines.filter_map(split).collect()
    }
}

pub(super) fn people(header: Option<AddressList<'_>>) -> Vec<Person> {
    let all = header.into_iter().flat_map(|list| list.mailboxes());
    all.map(|own| Person {
        name: own.name().unwrap_or_default().into(),
        address: own.address().unwrap_or_default().into(),
    })
    .collect()
}

/// The parser would make up HTML for a plain text.
pub(super) fn html<'a>(message: &'a Message<'_>) -> Option<Cow<'a, str>> {
    message.html_body().find(|part| matches!(part.kind(), PartKind::Html))?.text()
}

pub(super) fn media_type(part: MessagePart<'_>) -> String {
    part.content_type().map_or("text/plain".into(), |own| {
        format!("{}/{}", own.ctype(), own.subtype().unwrap_or_default())
    })
}

/// The start of the text, on one line.
pub(super) fn snippet(message: &Message<'_>, chars_max: usize) -> String {
    let text = message.body_text(0).unwrap_or_default();
    text.split_whitespace().collect::<Vec<_>>().join(" ").chars().take(chars_max).collect()
}

pub(super) fn download(part: MessagePart<'_>) -> Response {
    // The sender has chosen the type, which must not end the header.
    let content_type = media_type(part).replace(char::is_control, " ");
    Response::new(200, &content_type, part.decoded().into())
}
