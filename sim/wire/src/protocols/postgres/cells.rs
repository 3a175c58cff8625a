//! The values of a connection's calls.
//!
//! A server answers in order, so each message of the client takes its answers from the front of the server's stream.
//! An error stays there until the next `Sync`, as the server skips the messages before that.

use std::collections::BTreeMap;
use std::iter::Peekable;
use std::rc::Rc;

use bytes::Buf as _;

use super::client::messages;
use super::is_startup;
use super::value::{self, take_values};
use crate::cells::{BoundedCells, Cells};
use crate::sql::{self, tokens::Dialect};

struct Column<'a> {
    name: &'a str,
    type_id: u32,
}

#[derive(Default)]
struct Statement<'a> {
    query: &'a [u8],
    parameter_types: Vec<u32>,
    columns: Rc<[Column<'a>]>,
}

#[derive(Default)]
struct Portal<'a> {
    statement: &'a [u8],
    columns: Rc<[Column<'a>]>,
    formats: Vec<u16>,
}

struct Session<'a, Answers: Iterator> {
    answers: Peekable<Answers>,
    statements: BTreeMap<&'a [u8], Statement<'a>>,
    portals: BTreeMap<&'a [u8], Portal<'a>>,
}

pub(super) fn decode(calls: &[&[u8]], mut from_server: &[u8]) -> Vec<Cells> {
    // The answer to a request for encryption has no length.
    while let [b'N' | b'S', 1..=u8::MAX, ..] = from_server {
        from_server = &from_server[1..];
    }
    let answers = messages(from_server).filter(|(tag, _)| b"tTnDCsIEZ".contains(tag)).peekable();
    let mut session = Session { answers, statements: BTreeMap::new(), portals: BTreeMap::new() };
    calls.iter().map(|call| session.call(call)).collect()
}

impl<'a, Answers: Iterator<Item = (u8, &'a [u8])>> Session<'a, Answers> {
    fn call(&mut self, mut sent: &'a [u8]) -> Cells {
        let mut out = BoundedCells::default();
        if is_startup(sent) {
            self.read_until_ready(&mut out);
            let length = (&sent[..]).get_u32() as usize;
            sent = sent.get(length..).unwrap_or_default();
        }
        let mut sent = messages(sent).peekable();
        while let Some((tag, body)) = sent.next() {
            // The server ignores a `Sync` during `COPY FROM STDIN`.
            if tag != b'S' || sent.peek().is_none_or(|(next, _)| !b"dcf".contains(next)) {
                self.read(tag, body, &mut out);
            }
        }
        out.cells
    }

    /// Returns `None` if the message is malformed, or names something unknown.
    fn read(&mut self, tag: u8, mut body: &'a [u8], out: &mut BoundedCells) -> Option<()> {
        match tag {
            b'Q' => {
                sql::cells::read(take_string(&mut body)?, Dialect::Postgres, &[], out);
                self.read_until_ready(out);
            }
            b'S' | b'F' => self.read_until_ready(out),
            b'P' => self.parse(body)?,
            b'B' => self.bind(body, out)?,
            b'D' => self.describe(body)?,
            b'E' => {
                let name = take_string(&mut body)?;
                while let Some(row) = self.answer(b"D") {
                    self.portals.entry(name).or_default().read_row(row, out);
                }
                self.answer(b"CsI");
            }
            _ => {}
        }
        Some(())
    }

    fn answer(&mut self, tags: &[u8]) -> Option<&'a [u8]> {
        self.answers.next_if(|(tag, _)| tags.contains(tag)).map(|(_, body)| body)
    }

    fn read_until_ready(&mut self, out: &mut BoundedCells) {
        let mut portal = Portal::default();
        for (tag, body) in self.answers.by_ref().take_while(|(tag, _)| *tag != b'Z') {
            match tag {
                b'T' => portal.columns = columns(body).unwrap_or_default(),
                b'D' => _ = portal.read_row(body, out),
                _ => {}
            }
        }
    }

    fn parse(&mut self, mut body: &'a [u8]) -> Option<()> {
        let statement = self.statements.entry(take_string(&mut body)?).or_default();
        let query = take_string(&mut body)?;
        // A driver may describe an unnamed statement once, and parse it again.
        if statement.query != query {
            *statement = Statement { query, ..Statement::default() };
        }
        let declared = types(body)?;
        if !declared.is_empty() {
            statement.parameter_types = declared;
        }
        Some(())
    }

    fn bind(&mut self, mut body: &'a [u8], out: &mut BoundedCells) -> Option<()> {
        let portal = self.portals.entry(take_string(&mut body)?).or_default();
        *portal = Portal { statement: take_string(&mut body)?, ..Portal::default() };
        let formats = take_formats(&mut body)?;
        let count = body.try_get_u16().ok()?;
        let values = take_values(&mut body, count.into())?;
        portal.formats = take_formats(&mut body)?;
        let statement = self.statements.get(portal.statement)?;
        portal.columns = Rc::clone(&statement.columns);
        let parameters = values.into_iter().enumerate().map(|(index, bytes)| {
            let type_id = statement.parameter_types.get(index).copied().unwrap_or(0);
            value::text(bytes?, type_id, is_binary(&formats, index))
        });
        sql::cells::read(statement.query, Dialect::Postgres, &parameters.collect::<Vec<_>>(), out);
        Some(())
    }

    fn describe(&mut self, mut body: &'a [u8]) -> Option<()> {
        let (&kind, mut name) = take_string(&mut body)?.split_first()?;
        let parameter_types = self.answer(b"t").and_then(types);
        let columns = columns(self.answer(b"Tn")?).unwrap_or_default();
        if kind == b'P' {
            let portal = self.portals.entry(name).or_default();
            portal.columns = Rc::clone(&columns);
            name = portal.statement;
        } else if let Some(portal) = self.portals.get_mut(&b""[..])
            && portal.statement == name
        {
            // tokio-postgres describes a typed query after it has bound it.
            portal.columns = Rc::clone(&columns);
        }
        let statement = self.statements.get_mut(name)?;
        statement.columns = columns;
        if let Some(described) = parameter_types {
            statement.parameter_types = described;
        }
        Some(())
    }
}

impl Portal<'_> {
    fn read_row(&self, mut body: &[u8], out: &mut BoundedCells) -> Option<()> {
        let count = body.try_get_u16().ok()?;
        let values = take_values(&mut body, count.into())?;
        out.add_returned(values.into_iter().enumerate().map(|(index, bytes)| {
            let column = self.columns.get(index);
            let type_id = column.map_or(0, |column| column.type_id);
            let text = |bytes| value::text(bytes, type_id, is_binary(&self.formats, index));
            (column.map(|column| column.name), bytes.and_then(text))
        }));
        Some(())
    }
}

/// A single format applies to all values.
fn is_binary(formats: &[u16], index: usize) -> bool {
    formats.get(index).or(formats.first()) == Some(&1)
}

fn take_string<'a>(rest: &mut &'a [u8]) -> Option<&'a [u8]> {
    let end = rest.iter().position(|byte| *byte == 0)?;
    rest.split_off(..=end)?.get(..end)
}

fn take_formats(rest: &mut &[u8]) -> Option<Vec<u16>> {
    (0..rest.try_get_u16().ok()?).map(|_| rest.try_get_u16().ok()).collect()
}

fn types(mut rest: &[u8]) -> Option<Vec<u32>> {
    (0..rest.try_get_u16().ok()?).map(|_| rest.try_get_u32().ok()).collect()
}

fn columns(mut rest: &[u8]) -> Option<Rc<[Column<'_>]>> {
    let count = rest.try_get_u16().ok()?;
    let column = |_| {
        let name = str::from_utf8(take_string(&mut rest)?).ok()?;
        let _table_and_position = rest.split_off(..6)?;
        let type_id = rest.try_get_u32().ok()?;
        let _size_and_format = rest.split_off(..8)?;
        Some(Column { name, type_id })
    };
    (0..count).map(column).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cells::Cell;

    fn stream(messages: &[(u8, &[u8])]) -> Vec<u8> {
        let mut bytes = Vec::new();
        for (tag, body) in messages {
            bytes.push(*tag);
            bytes.extend(u32::try_from(body.len() + 4).unwrap().to_be_bytes());
            bytes.extend(*body);
        }
        bytes
    }

    #[test]
    fn a_statement_that_is_described_after_its_binding_names_its_columns() {
        let call = stream(&[
            (b'P', b"\0SELECT id FROM jobs\0\0\0"),
            (b'B', b"\0\0\0\0\0\0\0\x01\0\x01"),
            (b'D', b"S\0"),
            (b'E', b"\0\0\0\0\0"),
            (b'S', b""),
        ]);
        let answers = stream(&[
            (b't', b"\0\0"),
            (b'T', b"\0\x01id\0\0\0\0\0\0\0\0\0\0\x17\0\x04\xff\xff\xff\xff\0\0"),
            (b'D', b"\0\x01\0\0\0\x04\0\0\0\x07"),
            (b'C', b"SELECT 1\0"),
            (b'Z', b"I"),
        ]);
        assert_eq!(decode(&[&call], &answers)[0].returned, [[Cell::new(Some("id"), "7")]]);
    }
}
