//! A server's responses. A packet has no type of its own: its meaning follows from those before it.

use bytes::Buf as _;
use sha2::{Digest as _, Sha256};

use super::encoding::take_integer;
use crate::response::{Response, ResponseClass};

pub(super) const OK: u8 = 0x00;
const LOCAL_FILE: u8 = 0xfb;
const EOF: u8 = 0xfe;
pub(super) const ERROR: u8 = 0xff;

const IN_TRANSACTION: u16 = 0x0001;
const MORE_RESULTS: u16 = 0x0008;
const CURSOR_EXISTS: u16 = 0x0040;
pub(super) const NO_BACKSLASH_ESCAPES: u16 = 0x0200;

pub(super) const RECORD_CHANGED: u16 = 1020;
pub(super) const SHUTDOWN: u16 = 1053;
pub(super) const LOCK_TIMEOUT: u16 = 1205;
pub(super) const DEADLOCK: u16 = 1213;

/// MariaDB reports the progress of a long statement as this error.
const PROGRESS: u16 = 0xffff;

/// The results of one response that are kept. The last always is, because it has any error.
const RESULTS_MAX: usize = 16;

/// The form of a command's response.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Expected {
    /// Any exchange of an authentication method, and then its outcome.
    Login,
    /// Statuses or result sets. `counts_rows` if zero affected rows mean that nothing happened.
    Results {
        counts_rows: bool,
    },
    /// The description of a prepared statement.
    Statement {
        number: u64,
    },
    Rows,
    OnePacket,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Position {
    #[default]
    Start,
    /// Before this many more packets that describe parameters or columns.
    Definitions(u64),
    Rows(u64),
}

/// What a packet means for its connection.
pub(super) enum Step {
    More,
    /// The client will now send a file.
    Upload,
    Done(Response),
}

#[derive(Default)]
pub(super) struct Results {
    /// Whether `CLIENT_DEPRECATE_EOF` applies: nothing ends definitions, and a status ends rows.
    pub(super) omits_eof: bool,
    /// The server's latest status flags.
    pub(super) status: u16,
    /// The id of the latest prepared statement.
    pub(super) statement_id: u32,
    pub(super) position: Position,
    earlier: Vec<Response>,
    rows: Sha256,
}

impl Results {
    /// `is_full` if the payload continues in the next packet.
    pub(super) fn read(
        &mut self,
        expected: Expected,
        payload: &[u8],
        is_full: bool,
    ) -> Option<Step> {
        let (&first, mut rest) = payload.split_first()?;
        if (self.position, expected) == (Position::Start, Expected::Rows) {
            self.position = Position::Rows(0);
        }
        Some(match (self.position, expected, first) {
            (_, _, ERROR) => match rest.try_get_u16_le().ok()? {
                PROGRESS => Step::More,
                code => self.finish(error(code)),
            },
            (Position::Start, Expected::OnePacket, _) => self.finish(acknowledgement()),
            (Position::Start, Expected::Statement { .. }, OK) => self.start_statement(rest)?,
            (Position::Start, _, OK) => {
                let count = self.read_status(rest)?;
                let is_shown = count > 0 || expected == Expected::Results { counts_rows: true };
                self.end_result(if is_shown { rows(count, " affected") } else { acknowledgement() })
            }
            (Position::Start, Expected::Login, _) => Step::More,
            (Position::Start, _, LOCAL_FILE) => Step::Upload,
            (Position::Start, ..) => {
                let mut rest = payload;
                let columns = take_integer(&mut rest)?;
                // A server may omit definitions that the client already has.
                let definitions = if rest == [0] { 0 } else { columns };
                self.await_rows(definitions.checked_add((!self.omits_eof).into())?)
            }
            (Position::Definitions(1), Expected::Statement { .. }, _) => {
                self.finish(acknowledgement())
            }
            (Position::Definitions(1), _, EOF) => {
                self.read_eof(rest)?;
                if self.has(CURSOR_EXISTS) {
                    self.end_result(acknowledgement())
                } else {
                    self.await_rows(0)
                }
            }
            (Position::Definitions(left), ..) => self.await_rows(left - 1),
            // A row starts with the same byte if its first value fills the packet.
            (Position::Rows(count), _, EOF) if !is_full => {
                self.read_eof(rest)?;
                let opens_cursor = count == 0 && self.has(CURSOR_EXISTS);
                self.end_result(if opens_cursor { acknowledgement() } else { rows(count, "") })
            }
            (Position::Rows(count), ..) => {
                self.rows.update(payload);
                self.position = Position::Rows(count + 1);
                Step::More
            }
        })
    }

    fn has(&self, flag: u16) -> bool {
        self.status & flag != 0
    }

    fn await_rows(&mut self, definitions: u64) -> Step {
        self.position =
            if definitions == 0 { Position::Rows(0) } else { Position::Definitions(definitions) };
        Step::More
    }

    fn start_statement(&mut self, mut rest: &[u8]) -> Option<Step> {
        self.statement_id = rest.try_get_u32_le().ok()?;
        let counts = [rest.try_get_u16_le().ok()?, rest.try_get_u16_le().ok()?];
        let has_definitions = rest.get(3) != Some(&0);
        let lists = counts.into_iter().filter(|count| has_definitions && *count > 0);
        Some(match lists.map(|count| u64::from(count) + u64::from(!self.omits_eof)).sum() {
            0 => self.finish(acknowledgement()),
            definitions => self.await_rows(definitions),
        })
    }

    /// Returns the number of affected rows.
    fn read_status(&mut self, mut rest: &[u8]) -> Option<u64> {
        let (count, _inserted_id) = (take_integer(&mut rest)?, take_integer(&mut rest)?);
        self.status = rest.try_get_u16_le().ok()?;
        Some(count)
    }

    fn read_eof(&mut self, rest: &[u8]) -> Option<()> {
        match *rest {
            [_, _, low, high] => self.status = u16::from_le_bytes([low, high]),
            _ => _ = self.read_status(rest)?,
        }
        Some(())
    }

    fn end_result(&mut self, mut result: Response) -> Step {
        result.in_transaction = Some(self.has(IN_TRANSACTION));
        if !self.has(MORE_RESULTS) {
            return self.finish(result);
        }
        self.earlier.push(result);
        self.earlier.truncate(RESULTS_MAX);
        self.position = Position::Start;
        Step::More
    }

    fn finish(&mut self, last: Response) -> Step {
        self.position = Position::Start;
        self.earlier.push(last);
        let response = Response::pipeline(&std::mem::take(&mut self.earlier));
        Step::Done(Response { content: self.rows.finalize_reset().into(), ..response })
    }
}

fn acknowledgement() -> Response {
    Response::new("", ResponseClass::Success, &[])
}

fn rows(count: u64, suffix: &str) -> Response {
    let class = if count == 0 { ResponseClass::Empty } else { ResponseClass::Success };
    Response::new(format!("{count} row{}{suffix}", if count == 1 { "" } else { "s" }), class, &[])
}

/// The server's message may quote values, so the errors that faults cause have names here.
fn error(code: u16) -> Response {
    let name = match code {
        RECORD_CHANGED => " (record changed)",
        SHUTDOWN => " (shutdown)",
        1062 => " (duplicate key)",
        LOCK_TIMEOUT => " (lock wait timeout)",
        DEADLOCK => " (deadlock)",
        1317 => " (interrupted)",
        1451 | 1452 => " (foreign key)",
        _ => "",
    };
    let class = ResponseClass::Error(code.to_string());
    // An error has no status flags. Most undo only their statement.
    let in_transaction = [DEADLOCK, RECORD_CHANGED].contains(&code).then_some(false);
    Response { in_transaction, ..Response::new(format!("error {code}{name}"), class, &[]) }
}
