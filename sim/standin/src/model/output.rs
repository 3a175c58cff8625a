//! What a model responds, in any dialect, and the source of its ids and wording.

use serde_json::Value;
use sha2::{Digest as _, Sha256};

use super::prompt::ToolCall;
use crate::message::Response;
use crate::words;

/// A text is streamed in at most this many events, each of which costs simulated packets.
const PIECES_MAX: usize = 3;

const BYTES_PER_TOKEN: usize = 4;

const WORD_LETTERS: usize = 10;

pub(super) struct Output {
    /// The id of the response, without its prefix.
    pub(super) id: String,
    pub(super) text: Option<String>,
    pub(super) calls: Vec<ToolCall>,
}

impl Output {
    pub(super) fn message_id(&self) -> String {
        format!("msg_{}", self.id)
    }

    /// The input and output tokens. An application may bill them, so they depend on no id or wording.
    pub(super) fn usage(&self, request: &Value) -> [usize; 2] {
        let arguments = self.calls.iter().map(|call| tokens(&call.arguments));
        let text = self.text.as_ref().map_or(0, |text| text.len().div_ceil(BYTES_PER_TOKEN));
        [tokens(request), text + arguments.sum::<usize>()]
    }
}

/// About the number of tokens in the strings of a value. It counts words, so a longer id does not change it.
pub(super) fn tokens(value: &Value) -> usize {
    let leaves = words::leaves(value);
    leaves.values().map(|text| text.split_whitespace().count()).sum::<usize>().max(1)
}

/// Words that never repeat, and that differ between seeds.
pub(super) struct Ids {
    seed: u64,
    count: u64,
}

impl Ids {
    pub(super) fn new(seed: u64) -> Self {
        Self { seed, count: 0 }
    }

    /// The word is long and has a digit, so that every rule takes it for generated, and none for a new state such as
    /// `failed`.
    pub(super) fn word(&mut self) -> String {
        self.count += 1;
        let hash = Sha256::digest([self.seed.to_le_bytes(), self.count.to_le_bytes()].concat());
        let letters = hash[1..=WORD_LETTERS].iter().map(|byte| char::from(b'a' + byte % 26));
        format!("w{}{}", hash[0] % 10, letters.collect::<String>())
    }
}

/// The parts in which a text is streamed.
pub(super) fn pieces(text: &str) -> Vec<String> {
    let words: Vec<_> = text.split_inclusive([' ', ':']).collect();
    words.chunks(words.len().div_ceil(PIECES_MAX).max(1)).map(<[&str]>::concat).collect()
}

/// Server-sent events. Each is named after its `type`, if it has one.
pub(super) fn stream(events: &[Value]) -> Response {
    let event = |data: &Value| match data["type"].as_str() {
        Some(name) => format!("event: {name}\ndata: {}\n\n", words::text(data)),
        None => format!("data: {}\n\n", words::text(data)),
    };
    let events = events.iter().map(event).collect();
    Response { events, ..Response::new(200, "text/event-stream", Vec::new()) }
}
