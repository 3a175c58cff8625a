//! The labels of a client's commands.

use bytes::Buf as _;

use super::encoding::after_attributes;
use super::results::Expected;
use crate::bounded_map::BoundedMap;
use crate::request::{Boundary, Request};
use crate::sql;

const QUIT: u8 = 0x01;
const INIT_DB: u8 = 0x02;
pub(super) const QUERY: u8 = 0x03;
const FIELD_LIST: u8 = 0x04;
const REFRESH: u8 = 0x07;
const STATISTICS: u8 = 0x09;
const PROCESS_KILL: u8 = 0x0c;
const PING: u8 = 0x0e;
const CHANGE_USER: u8 = 0x11;
const BINLOG_DUMP: u8 = 0x12;
const REGISTER_REPLICA: u8 = 0x15;
pub(super) const STMT_PREPARE: u8 = 0x16;
pub(super) const STMT_EXECUTE: u8 = 0x17;
pub(super) const STMT_SEND_LONG_DATA: u8 = 0x18;
const STMT_CLOSE: u8 = 0x19;
const STMT_RESET: u8 = 0x1a;
const SET_OPTION: u8 = 0x1b;
pub(super) const STMT_FETCH: u8 = 0x1c;
const BINLOG_DUMP_GTID: u8 = 0x1e;
const RESET_CONNECTION: u8 = 0x1f;
pub(super) const STMT_BULK_EXECUTE: u8 = 0xfa;

/// MariaDB's clients use this id to execute a statement in the same round trip that prepares it.
pub(super) const LATEST_STATEMENT: u32 = u32::MAX;

#[derive(Default)]
pub(super) struct Commands {
    pub(super) has_attributes: bool,
    pub(super) has_literal_backslashes: bool,
    prepared_count: u64,
    /// By the order in which they were prepared, because the server names them later.
    prepared: BoundedMap<u64, Request>,
    numbers: BoundedMap<u32, u64>,
}

impl Commands {
    /// Returns a command with the form of its response. `None` for an unknown one.
    pub(super) fn read(&mut self, mut payload: &[u8]) -> Option<(Request, Option<Expected>)> {
        let setup = |text: &str, expected| (Request::new(text, true), expected);
        let rollback = |text: &str, expected| {
            (Request { boundary: Some(Boundary::Rollback), ..Request::new(text, true) }, expected)
        };
        let statement = |request: Request| {
            let counts_rows = request.writes && !request.target.is_empty();
            (request, Some(Expected::Results { counts_rows }))
        };
        let status = Some(Expected::Results { counts_rows: false });
        Some(match payload.try_get_u8().ok()? {
            QUERY if self.has_attributes => statement(self.parse(after_attributes(payload)?)),
            QUERY => statement(self.parse(payload)),
            STMT_PREPARE => {
                let request = self.parse(payload);
                let text = format!("PREPARE {}", request.text);
                let heap_bytes = request.shape.len() + request.target.len() + 4 * text.len();
                self.prepared_count += 1;
                self.prepared.insert(self.prepared_count, request, heap_bytes);
                self.name(self.prepared_count, LATEST_STATEMENT);
                setup(&text, Some(Expected::Statement { number: self.prepared_count }))
            }
            STMT_EXECUTE | STMT_BULK_EXECUTE => {
                let number = self.numbers.get(&payload.try_get_u32_le().ok()?);
                let known = number.and_then(|number| self.prepared.get(number));
                statement(known.cloned().unwrap_or_else(|| Request::new("EXECUTE", false)))
            }
            STMT_FETCH => {
                (Request { writes: false, ..Request::new("FETCH", false) }, Some(Expected::Rows))
            }
            STMT_CLOSE => {
                if let Some(number) = self.numbers.remove(&payload.try_get_u32_le().ok()?) {
                    self.prepared.remove(&number);
                }
                setup("DEALLOCATE", None)
            }
            STMT_SEND_LONG_DATA => setup("send parameter", None),
            STMT_RESET => setup("reset statement", status),
            QUIT => setup("disconnect", None),
            INIT_DB => setup("USE", status),
            FIELD_LIST => setup("SHOW", Some(Expected::Rows)),
            STATISTICS => setup("SHOW", Some(Expected::OnePacket)),
            SET_OPTION => setup("SET", Some(Expected::OnePacket)),
            REFRESH => setup("FLUSH", status),
            PROCESS_KILL => setup("KILL", status),
            PING => setup("ping", status),
            REGISTER_REPLICA => setup("register replica", status),
            BINLOG_DUMP | BINLOG_DUMP_GTID => setup("BINLOG DUMP", None),
            CHANGE_USER => rollback("authenticate", Some(Expected::Login)),
            RESET_CONNECTION => rollback("reset connection", status),
            _ => return None,
        })
    }

    /// The text of a command, if it is a query.
    pub(super) fn query<'a>(&self, payload: &'a [u8]) -> Option<&'a [u8]> {
        let rest = payload.strip_prefix(&[QUERY])?;
        if self.has_attributes { after_attributes(rest) } else { Some(rest) }
    }

    /// Records the id that the server has given to a statement.
    pub(super) fn name(&mut self, number: u64, id: u32) {
        self.numbers.insert(id, number, 0);
    }

    fn parse(&self, query: &[u8]) -> Request {
        sql::mysql::request(query, !self.has_literal_backslashes)
    }
}
