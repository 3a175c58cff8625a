//! The one comparison of a run's end with that of a reference, for tables, keys, files, reads and stand-ins.
//!
//! A *collection* is a table, or the keys, files, reads or objects whose names differ only in ids. Each of its
//! [items](items) has fields, and each field any number of values. The fault-free runs show [how much of each
//! field](precision) can be compared. The masked items of two runs are then [paired](pairing).
//!
//! The rules look for direct evidence in the result, as [rows](crate::rows::TableDifference) or as
//! [fields](crate::state::Difference). What is left is an [outcome](crate::outcome).

pub(crate) mod compared;
pub(crate) mod entry;
pub(crate) mod gaps;
mod identity;
pub(crate) mod items;
pub(crate) mod layout;
mod links;
mod movable;
mod moved;
pub(crate) mod noise;
mod origin;
pub(crate) mod pairing;
pub(crate) mod precision;
pub(crate) mod quotes;
mod shape;
mod steady;
mod times;
pub(crate) mod usual;
