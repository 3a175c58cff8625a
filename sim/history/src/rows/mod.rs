//! The committed rows of a run's databases, and the writes that changed them.

pub(crate) mod cells;
pub(crate) mod days;
mod difference;
pub(crate) mod evidence;
pub(crate) mod housekeeping;
pub(crate) mod kinds;
pub mod sqlite;
pub(crate) mod table;
pub(crate) mod tables;
mod teardown;
pub(crate) mod write;

pub use difference::{Fields, RowDifference, TableDifference};
pub(crate) use table::id_of;
pub use table::{
    ANY_VALUE, Column, Extent, ROWS_MAX, Row, Table, TableId, date_of, names_table, suggests_log,
};
pub use tables::Tables;
pub use teardown::teardown_ns;
pub use write::{RowWrite, changes};
