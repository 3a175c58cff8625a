//! Line-by-line decoding of logs: format detection, envelopes and field mapping.
//!
//! A [`Decoder`] takes the lines of one stream, from a file or from a running program, and yields
//! the records that the application logged. It detects the format of each line, because logs get
//! mixed. Input that looks like a receipt is either decoded or reported, never skipped.
//!
//! ```
//! use holdover_logs::{Decoded, Decoder, Mapping};
//!
//! let mut mapping = Mapping::default();
//! mapping.insert("epoch", "lock.token")?;
//! let mut decoder = Decoder::new(mapping);
//!
//! let mut seen = Vec::new();
//! for line in [
//!     r#"worker-1 | {"event":"charged","orderId":7,"lock":{"token":41}}"#,
//!     r#"{"log":"event=charged order_id=8 epoch=42\n","stream":"stdout"}"#,
//! ] {
//!     decoder.push_line(line.as_bytes(), |decoded| {
//!         if let Decoded::Record(record) = decoded
//!             && record.event() == Some("charged")
//!         {
//!             seen.push(["order_id", "epoch"].map(|name| record.get(name)?.number()));
//!         }
//!     });
//! }
//! assert_eq!(seen, [[Some(7), Some(41)], [Some(8), Some(42)]]);
//! # Ok::<(), holdover_logs::MappingError>(())
//! ```
//!
//! This crate has no stable API apart from what holdover's manual names.

mod decoder;
mod document;
mod envelope;
mod fragments;
#[doc(hidden)]
pub mod lenient;
mod literal;
#[doc(hidden)]
pub mod logged;
mod mapping;
mod names;
mod node;
mod problem;
#[doc(hidden)]
pub mod prose;
mod record;
#[doc(hidden)]
pub mod remnant;
mod resemblance;
mod survey;
mod table;
mod text;
mod time;

pub use decoder::Decoder;
pub use envelope::Decoded;
pub use lenient::read_event;
pub use mapping::{Mapping, MappingError};
pub use names::same as same_name;
pub use problem::{LINE_BYTES_MAX, Problem};
pub use record::Record;
pub use survey::Survey;
