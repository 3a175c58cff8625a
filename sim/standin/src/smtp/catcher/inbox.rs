//! The messages that a test can read, and its request for them.

use std::collections::{BTreeMap, VecDeque};

use super::super::mail::Mail;
use super::letter::Letter;
use crate::message::Response;

/// Mailpit's default. The oldest messages make room.
const LETTERS_MAX: usize = 500;
const BYTES_MAX: usize = 64 << 20;

pub(super) const PAGE_LETTERS: usize = 50;

/// Stands for the id of the newest message.
pub(super) const LATEST: &str = "latest";

#[derive(Default)]
pub(in super::super) struct Inbox {
    /// The newest is first.
    pub(super) letters: VecDeque<Letter>,
    /// The totals include deleted messages.
    pub(super) accepted_count: usize,
    pub(super) accepted_bytes: usize,
}

impl Inbox {
    pub(in super::super) fn add(&mut self, id: String, mail: Mail, unix_s: i64) {
        self.accepted_count += 1;
        self.accepted_bytes += mail.data.len();
        self.letters.push_front(Letter { id, mail, unix_s, is_read: false });
        self.letters.truncate(LETTERS_MAX);
        let mut bytes = 0;
        self.letters.retain(|letter| {
            bytes += letter.mail.data.len();
            bytes <= BYTES_MAX
        });
    }

    pub(super) fn unread_count(&self) -> usize {
        self.letters.iter().filter(|letter| !letter.is_read).count()
    }

    fn position(&self, id: &str) -> Option<usize> {
        self.letters.iter().position(|letter| id == LATEST || letter.id == id)
    }

    pub(super) fn get(&self, id: &str) -> Option<&Letter> {
        self.letters.get(self.position(id)?)
    }

    /// Returns a message, and marks it as read.
    pub(super) fn open(&mut self, id: &str) -> Option<&Letter> {
        let position = self.position(id)?;
        let letter = &mut self.letters[position];
        letter.is_read = true;
        Some(letter)
    }

    pub(super) fn remove(&mut self, id: &str) -> Option<Letter> {
        self.letters.remove(self.letters.iter().position(|letter| letter.id == id)?)
    }
}

pub(super) struct Query<'a> {
    pub(super) method: &'a str,
    pub(super) segments: Vec<&'a str>,
    pub(super) parameters: BTreeMap<String, String>,
    pub(super) body: &'a [u8],
}

impl Query<'_> {
    pub(super) fn text(&self, name: &str) -> &str {
        self.parameters.get(name).map_or("", String::as_str)
    }

    pub(super) fn number(&self, name: &str) -> usize {
        self.text(name).parse().unwrap_or_default()
    }

    /// Applies `start` and `limit`.
    pub(super) fn page<'a>(&self, letters: &[&'a Letter]) -> Vec<&'a Letter> {
        let limit = if self.number("limit") == 0 { PAGE_LETTERS } else { self.number("limit") };
        letters.iter().copied().skip(self.number("start")).take(limit).collect()
    }
}

pub(super) fn text_response(subtype: &str, text: impl Into<Vec<u8>>) -> Response {
    Response::new(200, &format!("text/{subtype}; charset=utf-8"), text.into())
}
