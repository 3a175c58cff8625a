//! Reads the numbers that a write assigns, adds or subtracts.

use holdover_standin::words;
use holdover_wire::{Cell, Change};

use crate::history::History;
use crate::text::text_of;

/// The difference of two decimal amounts is not exact in binary.
const ROUNDING_MAX: f64 = 1e-6;

/// The commands of Redis that replace a value.
const ASSIGNMENTS: &str = "SET GETSET HMSET HSET MSET PSETEX SETEX ZADD";

pub(super) fn are_equal(number: f64, other: f64) -> bool {
    (number - other).abs() < ROUNDING_MAX
}

/// The numbers in one write.
#[derive(Default, PartialEq)]
pub(super) struct Numbers {
    /// Those that replace a value.
    pub(super) assigned: Vec<f64>,
    /// Those that it may add or subtract.
    pub(super) operands: Vec<f64>,
}

impl Numbers {
    /// `None` for a write to a SQLite file. It has no statement, but is known to have changed its row.
    pub(super) fn of(act: usize, history: &History) -> Option<Self> {
        let call = history.operations.get(act)?;
        let number = |text: &str| text.parse::<f64>().ok().filter(|number| number.is_finite());
        if let Some(cells) = &history.cells()[act] {
            // The values of an upsert may be added to those of an existing row.
            let is_assigned = |cell: &&Cell| cell.column.is_some() && call.change() != Change::Add;
            let (assigned, mut operands): (Vec<_>, Vec<_>) =
                cells.written.iter().flatten().partition(is_assigned);
            operands.extend(cells.conditions.iter().filter(|cell| cell.column.is_none()));
            let [assigned, operands] = [assigned, operands]
                .map(|cells| cells.iter().filter_map(|cell| number(&cell.value)).collect());
            return Some(Self { assigned, operands });
        }
        let text = text_of(&call.sent);
        let parts = text.split(|letter: char| !letter.is_alphanumeric() && !"-.".contains(letter));
        let numbers = parts.filter_map(number).collect();
        let command = words::tokens(&text).next().unwrap_or_default().to_uppercase();
        Some(if call.delivery.store.is_some() && words::is_among(&command, ASSIGNMENTS) {
            Self { assigned: numbers, ..Self::default() }
        } else {
            Self { operands: numbers, ..Self::default() }
        })
    }

    pub(super) fn has_operand(&self, amount: f64) -> bool {
        self.operands.iter().any(|operand| are_equal(operand.abs(), amount))
    }
}
