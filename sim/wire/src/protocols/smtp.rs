//! SMTP. The message after `DATA` is the only write, and every command only prepares or ends one.

use super::Protocol;
use crate::buffer::{Buffer, take_line};
use crate::codec::{Codec, Detection, Frame, FrameKind, Side};
use crate::request::Request;
use crate::response::{Response, ResponseClass};

/// The label of a message, from its first header to its final dot.
pub const MESSAGE_LABEL: &str = "MESSAGE";

/// The line that ends a message.
pub const END_OF_MESSAGE: &[u8] = b".\r\n";

/// The labels of commands. Any other word may be a credential.
const COMMANDS: [&str; 11] = [
    "EHLO",
    "HELO",
    "STARTTLS",
    "AUTH",
    "MAIL FROM",
    "RCPT TO",
    "DATA",
    "RSET",
    "NOOP",
    "VRFY",
    "QUIT",
];

pub(super) const PROTOCOL: Protocol = Protocol {
    name: "SMTP",
    is_store: false,
    has_statements: false,
    access: None,
    cells: None,
    is_multiplexed: false,
    faults: &[],
    detect,
    codec: || Box::<Smtp>::default(),
    interceptor: None,
};

/// The server speaks first. FTP has the same greeting, so the client's first word decides.
fn detect(client: &[u8], server: &[u8]) -> Detection {
    match Detection::of_prefix(b"220", server) {
        Detection::Yes => {
            let verb = client[..client.len().min(4)].to_ascii_uppercase();
            match Detection::of_prefix(b"EHLO", &verb) {
                Detection::No => Detection::of_prefix(b"HELO", &verb),
                extended => extended,
            }
        }
        Detection::NeedMore if client.is_empty() => Detection::NeedMore,
        Detection::NeedMore | Detection::No => Detection::No,
    }
}

/// What the client sends next, which the server's latest reply decides.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum Awaited {
    #[default]
    Command,
    Credential,
    Message,
    RestOfMessage,
}

#[derive(Default)]
struct Smtp {
    lines: [Buffer; 2],
    awaited: Awaited,
    has_greeted: bool,
    /// The offset of the message's second line.
    rest_start: usize,
    /// The number of bytes that the client has sent.
    client_bytes: usize,
}

impl Codec for Smtp {
    fn feed(&mut self, from: Side, mut input: &[u8], out: &mut Vec<Frame>) {
        while let Some(first) = input.first() {
            // After `STARTTLS`, a server with its own certificate cannot be read.
            let is_readable = match from {
                Side::Server => first.is_ascii_digit(),
                Side::Client => self.awaited != Awaited::Command || !matches!(first, 20..=23),
            };
            if self.lines[from].kept().is_empty() && !is_readable {
                return out.push(Frame::undecoded(self.lines[from].finish().0.start));
            }
            let piece = take_line(&mut input);
            self.lines[from].push(piece);
            if from == Side::Client {
                self.client_bytes += piece.len();
            }
            if !piece.ends_with(b"\n") {
                return;
            }
            let (mut bytes, line) = self.lines[from].finish();
            let kind = match (from, self.awaited) {
                (Side::Server, _) => self.reply(&line),
                (Side::Client, Awaited::RestOfMessage) if line != END_OF_MESSAGE => continue,
                (Side::Client, Awaited::RestOfMessage) => {
                    self.awaited = Awaited::Command;
                    bytes.start = self.rest_start;
                    FrameKind::More
                }
                // Chunks have a length instead of an end.
                (Side::Client, Awaited::Command) if starts_with(&line, "BDAT") => {
                    return out.push(Frame::undecoded(bytes.start));
                }
                (Side::Client, _) => {
                    self.rest_start = bytes.end;
                    FrameKind::request(self.request(&line), true)
                }
            };
            out.push(Frame { stream: 0, bytes, kind });
        }
    }

    fn unfinished(&self, from: Side) -> Option<Frame> {
        let bytes = self.rest_start..self.client_bytes;
        (from == Side::Client && self.awaited == Awaited::RestOfMessage && !bytes.is_empty())
            .then_some(Frame { stream: 0, bytes, kind: FrameKind::More })
    }
}

impl Smtp {
    fn request(&mut self, line: &[u8]) -> Request {
        match std::mem::take(&mut self.awaited) {
            Awaited::Message | Awaited::RestOfMessage => {
                if line != END_OF_MESSAGE {
                    self.awaited = Awaited::RestOfMessage;
                }
                Request::new(MESSAGE_LABEL, false)
            }
            Awaited::Credential => Request::new("AUTH", true),
            Awaited::Command => {
                let label = COMMANDS.into_iter().find(|label| starts_with(line, label));
                Request::new(label.unwrap_or("SMTP command"), true)
            }
        }
    }

    fn reply(&mut self, line: &[u8]) -> FrameKind {
        let is_last = line.get(3) != Some(&b'-');
        if !self.has_greeted {
            self.has_greeted = is_last;
            return FrameKind::Noise;
        }
        if !is_last {
            return FrameKind::More;
        }
        let digits = line.iter().take(3).take_while(|byte| byte.is_ascii_digit());
        let code: String = digits.map(|digit| char::from(*digit)).collect();
        match &*code {
            "334" => self.awaited = Awaited::Credential,
            "354" => self.awaited = Awaited::Message,
            _ => {}
        }
        let class = if code.starts_with(['2', '3']) {
            ResponseClass::Success
        } else {
            ResponseClass::Error(code.clone())
        };
        // The text has the id of the message.
        FrameKind::Response(Response::new(&code, class, code.as_bytes()))
    }
}

fn starts_with(line: &[u8], word: &str) -> bool {
    line.get(..word.len()).is_some_and(|start| start.eq_ignore_ascii_case(word.as_bytes()))
}
