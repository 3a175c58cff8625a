//! The values of a connection's calls.
//!
//! The codec reads each command and then its whole response, and its state says what each packet is.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Buf as _;

use super::commands::{
    LATEST_STATEMENT, QUERY, STMT_BULK_EXECUTE, STMT_EXECUTE, STMT_FETCH, STMT_PREPARE,
    STMT_SEND_LONG_DATA,
};
use super::encoding::{take_integer, take_string};
use super::results::{OK, Position};
use super::value::ValueType;
use super::{MySql, Phase};
use crate::cells::{BoundedCells, Cells, utf8};
use crate::codec::Side;
use crate::length_prefixed::Messages as _;
use crate::sql::{self, tokens::Dialect};

const NULL: u8 = 0xfb;
const UNSIGNED_COLUMN: u8 = 0x20;
const BULK_HAS_TYPES: u16 = 0x80;

struct Column<'a> {
    name: &'a str,
    value_type: ValueType,
}

#[derive(Default)]
struct Statement<'a> {
    query: &'a [u8],
    parameter_count: usize,
    /// A client sends them only when they change.
    parameter_types: Vec<ValueType>,
    /// The parameters that were sent ahead, and that the next execution omits.
    long_parameters: BTreeSet<usize>,
    columns: Vec<Column<'a>>,
}

#[derive(Default)]
struct Session<'a> {
    codec: MySql,
    from_server: &'a [u8],
    statements: BTreeMap<u32, Statement<'a>>,
    latest_id: u32,
}

pub(super) fn decode(calls: &[&[u8]], from_server: &[u8]) -> Vec<Cells> {
    let mut session = Session { from_server, ..Session::default() };
    let _greeting = session.next_answer();
    calls.iter().map(|call| session.call(call)).collect()
}

/// Passes the next packet to the codec, and returns its payload.
fn take_packet<'a>(codec: &mut MySql, from: Side, rest: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = codec.length(rest.get(..MySql::HEADER_BYTES)?)?;
    let packet = rest.split_off(..length)?;
    codec.read(from, 0..length, packet, &mut Vec::new())?;
    packet.get(MySql::HEADER_BYTES..)
}

impl<'a> Session<'a> {
    fn next_answer(&mut self) -> Option<&'a [u8]> {
        take_packet(&mut self.codec, Side::Server, &mut self.from_server)
    }

    fn call(&mut self, mut sent: &'a [u8]) -> Cells {
        let mut out = BoundedCells::default();
        while let [_, _, _, sequence, ..] = *sent {
            let is_command = sequence == 0 && self.codec.phase == Phase::Commands;
            let Some(payload) = take_packet(&mut self.codec, Side::Client, &mut sent) else {
                break;
            };
            if is_command {
                self.read_command(payload, &mut out);
            }
            while !self.codec.pending.is_empty() && self.next_answer().is_some() {}
        }
        out.cells
    }

    fn read_command(&mut self, payload: &'a [u8], out: &mut BoundedCells) -> Option<()> {
        let (&command, mut rest) = payload.split_first()?;
        let dialect = Dialect::MySql { has_escapes: !self.codec.commands.has_literal_backslashes };
        match command {
            QUERY => {
                sql::cells::read(self.codec.commands.query(payload)?, dialect, &[], out);
                self.read_results(&mut Vec::new(), read_text_row, out)
            }
            STMT_PREPARE => self.prepare(rest),
            STMT_SEND_LONG_DATA => {
                let statement = self.statements.get_mut(&rest.try_get_u32_le().ok()?)?;
                statement.long_parameters.insert(rest.try_get_u16_le().ok()?.into());
                Some(())
            }
            STMT_EXECUTE | STMT_BULK_EXECUTE | STMT_FETCH => {
                let id = rest.try_get_u32_le().ok()?;
                let id = if id == LATEST_STATEMENT { self.latest_id } else { id };
                let mut statement = self.statements.remove(&id)?;
                if command == STMT_EXECUTE {
                    let parameters = statement.parameters(rest, self.codec.commands.has_attributes);
                    sql::cells::read(
                        statement.query,
                        dialect,
                        &parameters.unwrap_or_default(),
                        out,
                    );
                } else if command == STMT_BULK_EXECUTE {
                    statement.read_bulk(rest, dialect, out);
                }
                self.read_results(&mut statement.columns, read_binary_row, out);
                self.statements.insert(id, statement);
                Some(())
            }
            _ => None,
        }
    }

    fn prepare(&mut self, query: &'a [u8]) -> Option<()> {
        self.latest_id = LATEST_STATEMENT;
        let mut head = self.next_answer()?.strip_prefix(&[OK])?;
        self.latest_id = head.try_get_u32_le().ok()?;
        let _column_count = head.try_get_u16_le().ok()?;
        let parameter_count = head.try_get_u16_le().ok()?.into();
        let mut definitions = Vec::new();
        while !self.codec.pending.is_empty() {
            definitions.extend(column(self.next_answer()?));
        }
        let columns = definitions.into_iter().skip(parameter_count).collect();
        let statement = Statement { query, parameter_count, columns, ..Statement::default() };
        self.statements.insert(self.latest_id, statement);
        Some(())
    }

    /// `columns` stay as they are if the server omits their definitions.
    fn read_results(
        &mut self,
        columns: &mut Vec<Column<'a>>,
        read_row: fn(&[u8], &[Column<'_>], &mut BoundedCells),
        out: &mut BoundedCells,
    ) -> Option<()> {
        let mut defined = Vec::new();
        while !self.codec.pending.is_empty() {
            let before = self.codec.results.position;
            let payload = self.next_answer()?;
            let after = self.codec.results.position;
            match (before, after) {
                (Position::Definitions(_), _) => defined.extend(column(payload)),
                (_, Position::Rows(1..)) if before != after => read_row(payload, columns, out),
                (Position::Start, Position::Start) => {
                    if let Some(id @ 1..) = inserted_id(payload) {
                        out.add_returned([(None, Some(id.to_string()))]);
                    }
                }
                _ => {}
            }
            if !defined.is_empty() && !matches!(after, Position::Definitions(_)) {
                *columns = std::mem::take(&mut defined);
            }
        }
        Some(())
    }
}

impl Statement<'_> {
    fn parameters(&mut self, mut rest: &[u8], has_attributes: bool) -> Option<Vec<Option<String>>> {
        let long_parameters = std::mem::take(&mut self.long_parameters);
        let _flags_and_iterations = rest.split_off(..5)?;
        let count = if has_attributes {
            take_integer(&mut rest)?.try_into().ok()?
        } else {
            self.parameter_count
        };
        let nulls = rest.split_off(..count.div_ceil(8))?;
        if rest.try_get_u8().ok()? == 1 {
            self.parameter_types.clear();
            for _ in 0..count {
                self.parameter_types.push(ValueType::take(&mut rest)?);
                if has_attributes {
                    let _name = take_string(&mut rest)?;
                }
            }
        }
        let values = self.parameter_types.iter().enumerate().map(|(index, value_type)| {
            let is_absent = has_bit(nulls, index) || long_parameters.contains(&index);
            if is_absent { None } else { value_type.take_text(&mut rest) }
        });
        Some(values.collect())
    }

    /// MariaDB's batch, in which a zero precedes each value that is present.
    fn read_bulk(
        &mut self,
        mut rest: &[u8],
        dialect: Dialect,
        out: &mut BoundedCells,
    ) -> Option<()> {
        if rest.try_get_u16_le().ok()? & BULK_HAS_TYPES != 0 {
            let types = (0..self.parameter_count).map(|_| ValueType::take(&mut rest));
            self.parameter_types = types.collect::<Option<_>>()?;
        }
        while !rest.is_empty() && !self.parameter_types.is_empty() {
            let values = self.parameter_types.iter().map(|value_type| {
                if rest.try_get_u8().ok()? == 0 { value_type.take_text(&mut rest) } else { None }
            });
            sql::cells::read(self.query, dialect, &values.collect::<Vec<_>>(), out);
        }
        Some(())
    }
}

fn has_bit(bits: &[u8], index: usize) -> bool {
    bits.get(index / 8).is_some_and(|byte| (byte >> (index % 8)) & 1 == 1)
}

fn inserted_id(status: &[u8]) -> Option<u64> {
    let mut rest = status.strip_prefix(&[OK])?;
    let _affected_rows = take_integer(&mut rest)?;
    take_integer(&mut rest)
}

fn column(definition: &[u8]) -> Option<Column<'_>> {
    let mut rest = definition.strip_prefix(b"\x03def")?;
    // It follows the schema, and the table's alias and name.
    let name = std::iter::from_fn(|| take_string(&mut rest)).nth(3)?;
    let &[code, flags, _, _decimals, _, _] = rest.last_chunk()?;
    let value_type = ValueType { code, is_unsigned: flags & UNSIGNED_COLUMN != 0 };
    Some(Column { name: str::from_utf8(name).unwrap_or_default(), value_type })
}

fn read_text_row(mut rest: &[u8], columns: &[Column<'_>], out: &mut BoundedCells) {
    out.add_returned(columns.iter().map_while(|column| {
        if let Some(after) = rest.strip_prefix(&[NULL]) {
            rest = after;
            return Some((None, None));
        }
        Some((Some(column.name), utf8(take_string(&mut rest)?)))
    }));
}

fn read_binary_row(mut rest: &[u8], columns: &[Column<'_>], out: &mut BoundedCells) {
    /// The bits of the nulls follow a header byte and two reserved bits.
    const FIRST_BIT: usize = 10;
    let Some(nulls) = rest.split_off(..(FIRST_BIT + columns.len()).div_ceil(8)) else { return };
    let present = (FIRST_BIT..).zip(columns).filter(|(bit, _)| !has_bit(nulls, *bit));
    out.add_returned(
        present.map(|(_, column)| (Some(column.name), column.value_type.take_text(&mut rest))),
    );
}
