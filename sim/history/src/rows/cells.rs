//! The values of a run's SQL calls.

use std::collections::{BTreeMap, BTreeSet};

use holdover_wire::Cells;

use crate::operation::Operation;

/// The cells of each operation that is an SQL call. It needs all calls of a connection, from its handshake on.
pub(crate) fn decode(operations: &[Operation]) -> Vec<Option<Cells>> {
    let mut connections = BTreeMap::new();
    for (index, Operation { delivery, .. }) in operations.iter().enumerate() {
        if let Some(decode) = delivery.decode_cells {
            let (_, indices) =
                connections.entry(delivery.connection).or_insert((decode, Vec::new()));
            indices.push(index);
        }
    }
    let mut all = vec![None; operations.len()];
    for (decode, indices) in connections.into_values() {
        let calls = || indices.iter().map(|index| &operations[*index]);
        let sent: Vec<_> = calls().map(|call| call.sent.concat()).collect();
        let sent: Vec<_> = sent.iter().map(Vec::as_slice).collect();
        for (index, cells) in indices.iter().zip(decode(&sent, &server_stream(calls()))) {
            all[*index] = Some(cells);
        }
    }
    all
}

/// A packet that answers several pipelined calls is listed by each. Its address tells it from an equal packet.
fn server_stream<'a>(calls: impl Iterator<Item = &'a Operation>) -> Vec<u8> {
    let mut seen = BTreeSet::new();
    let mut stream = Vec::new();
    for packet in calls.flat_map(|call| call.delivery.preamble.iter().chain(&call.returned)) {
        if seen.insert(packet.as_ptr()) {
            stream.extend_from_slice(packet);
        }
    }
    stream
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use holdover_wire::{Cell, postgres};

    use super::*;
    use crate::rows::changes;
    use crate::testing::{history, host, table};

    fn named(column: &str, value: &str) -> Cell {
        Cell::new(Some(column), value)
    }

    #[test]
    fn a_literal_statement_has_the_cells_after_its_bar() {
        let run = history(&[], |script| {
            script.sql("web", "INSERT orders | item=tea 2", 1);
            script.returns("id=7");
            script.sql("web", "UPDATE orders SET paid | id=7", 1);
            script.redis("web", "SET order | 7", 1);
        });
        let written = vec![vec![named("item", "tea"), Cell::new(None, "2")]];
        let insert = Cells { written, returned: vec![vec![named("id", "7")]], ..Cells::default() };
        let update = Cells { conditions: vec![named("id", "7")], ..Cells::default() };
        assert_eq!(decode(&run.operations), [Some(insert), Some(update), None]);
    }

    #[test]
    fn pipelined_calls_each_get_their_part_of_a_shared_packet() {
        let response = |digit| format!("D\0\0\0\x0b\0\x01\0\0\0\x01{digit}Z\0\0\0\x05I");
        let shared = Bytes::from(response(1) + &response(2));
        let run = history(&[], |script| script.sql("web", "SELECT orders", 1));
        let calls =
            [shared.clone(), shared, response(3).into(), response(3).into()].map(|packet| {
                let mut call = run.operations[0].clone();
                call.delivery.decode_cells = postgres::PROTOCOL.cells;
                call.sent = vec![postgres::query("SELECT id FROM orders").into()];
                call.returned = vec![packet];
                call
            });
        let rows: Vec<_> =
            decode(&calls).into_iter().map(|cells| cells.unwrap().returned).collect();
        assert_eq!(rows, ["1", "2", "3", "3"].map(|id| [[Cell::new(None, id)]]));
    }

    #[test]
    fn a_write_to_a_file_has_its_key_or_else_its_old_values() {
        let before = ["orders: id state, 1 new, 2 new", "totals: sum, 5"].map(table);
        let after = ["orders: id state, 1 paid, 3 NULL", "totals: sum, 6"].map(table);
        let writes = changes(&host("web"), None, &before, &after, 0);
        let cells: Vec<_> = writes.into_iter().map(|write| write.cells.unwrap()).collect();
        let expected = [
            (named("id", "1"), vec![vec![named("id", "1"), named("state", "paid")]]),
            (named("id", "3"), vec![vec![named("id", "3")]]),
            (named("id", "2"), Vec::new()),
            (named("sum", "5"), vec![vec![named("sum", "6")]]),
        ];
        let of_row = |(key, written)| Cells { conditions: vec![key], written, ..Cells::default() };
        assert_eq!(cells, expected.map(of_row));
    }
}
