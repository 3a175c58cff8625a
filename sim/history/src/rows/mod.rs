//! The committed rows of a run's databases, and the writes that changed them.

pub(crate) mod cells;
mod difference;
pub(crate) mod housekeeping;
pub(crate) mod kinds;
pub(crate) mod layout;
mod links;
pub(crate) mod mask;
mod movable;
mod origin;
mod racing;
pub mod sqlite;
mod steady;
pub(crate) mod table;
pub(crate) mod tables;
mod teardown;
pub(crate) mod varying;
pub(crate) mod write;

pub(crate) use difference::has_grown_by;
pub use difference::{Fields, RowDifference, TableDifference};
pub use mask::TableId;
pub use table::{
    ANY_VALUE, Column, Extent, ROWS_MAX, Row, Table, date_of, names_table, suggests_log,
};
pub use tables::Tables;
pub use teardown::teardown_ns;
pub use write::{RowWrite, changes};
