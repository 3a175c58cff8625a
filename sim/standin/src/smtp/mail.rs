//! A message as its recipient reads it, without the parts that differ in each attempt.

use std::collections::BTreeMap;

use mail_parser::{Message, MessageParser};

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
        let mut recipients = self.recipients.clone();
        recipients.sort();
        recipients.dedup();
        let mut fields = BTreeMap::from([("to".to_owned(), recipients.join(","))]);
        let mut set = |name: &str, value: &str| {
            let letters = value.trim().chars().filter(|letter| *letter != '\r');
            fields.insert(name.into(), letters.take(TEXT_CHARS_MAX).collect());
        };
        // A program may send a bare text, without headers. The parser takes any line with a colon for one.
        let message =
            MessageParser::default().parse(&self.data).filter(|own| own.headers().has_known());
        let message = message.as_ref();
        // The envelope's sender may be an address for bounces, with an id in it.
        let author = message.and_then(|message| message.from()?.first()?.address());
        set("from", author.unwrap_or(&self.sender));
        set("subject", message.and_then(Message::subject).unwrap_or_default());
        let text = message.map(|message| message.body_text(0).unwrap_or_default());
        set("text", &text.unwrap_or_else(|| String::from_utf8_lossy(&self.data)));
        let attachments = message.into_iter().flat_map(Message::attachments);
        let names: Vec<_> =
            attachments.map(|part| part.attachment_name().unwrap_or("unnamed")).collect();
        if !names.is_empty() {
            set("attachments", &names.join(","));
        }
        fields
    }
}
