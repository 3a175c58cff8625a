//! A message as its recipient reads it, without the parts that differ in each attempt.

use std::collections::BTreeMap;

use mail_parser::{MessageParser, MimeHeaders as _};

/// The rules compare this much of a text.
const TEXT_CHARS_MAX: usize = 64 << 10;

/// A message with its envelope.
#[derive(Default)]
#[doc(hidden)]
pub struct Mail {
    pub(super) sender: String,
    pub(super) recipients: Vec<String>,
    pub(super) data: Vec<u8>,
}

impl Mail {
    /// `from`, `to`, `subject`, `text`, and the names of any `attachments`. `to` includes blind copies.
    pub(super) fn fields(&self) -> BTreeMap<String, String> {
        let message = MessageParser::default().parse(&self.data).unwrap_or_default();
        // The envelope's sender may be an address for bounces, with an id in it.
        let author = message.from().and_then(|from| from.first()?.address());
        let mut recipients = self.recipients.clone();
        recipients.sort();
        recipients.dedup();
        // A program may send a bare text, without headers.
        let is_bare = message.parts.first().is_none_or(|part| part.headers.is_empty());
        let text = if is_bare {
            String::from_utf8_lossy(&self.data)
        } else {
            message.body_text(0).unwrap_or_default()
        };
        let text: String =
            text.trim().chars().filter(|it| *it != '\r').take(TEXT_CHARS_MAX).collect();
        let mut fields = BTreeMap::from([
            ("from".to_owned(), author.unwrap_or(&self.sender).to_owned()),
            ("to".to_owned(), recipients.join(",")),
            ("subject".to_owned(), message.subject().unwrap_or_default().to_owned()),
            ("text".to_owned(), text),
        ]);
        let names = message.attachments().map(|part| part.attachment_name().unwrap_or("unnamed"));
        let names: Vec<_> = names.collect();
        if !names.is_empty() {
            fields.insert("attachments".into(), names.join(","));
        }
        fields
    }
}
