//! The state that has no schema: the answers to the tests' reads, the keys of Redis and the files of servers.
//!
//! Each is a [`Record`] with a name and some leaves. Records whose names differ only in ids form a *collection*, such as
//! `order:*`. A *field* is one path in a collection, such as `items[].price`, and has the values of all its records in any
//! order. So neither an id nor an order matters, but every doubled, missing or changed value does.

pub(crate) mod collection;
mod compression;
mod coverage;
mod difference;
mod field_difference;
mod files;
pub(crate) mod leaves;
pub(crate) mod names;
mod page;
mod queues;
pub mod read_back;
mod record;
pub(crate) mod writes;

pub use collection::{CollectionId, State, Value};
pub use compression::BYTES_MAX;
pub use coverage::{Coverage, coverage};
pub use difference::Difference;
pub(crate) use difference::{differences, expiring_numbers};
pub use field_difference::FieldDifference;
pub use files::FilePath;
pub use leaves::Leaf;
pub(crate) use leaves::SIZE;
pub(crate) use page::is_embedded;
pub(crate) use record::is_of_member;
pub use record::{Content, Omission, PRESENCE, RECORDS_MAX, Record, Source};
