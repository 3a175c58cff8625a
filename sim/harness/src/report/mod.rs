//! What people and programs are told: on a terminal, as JSON, as a timeline, as a page.
//!
//! ```
//! use holdover::report::{json, terminal};
//!
//! # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
//! let outcome = shop.sweep().runs(5).run();
//! assert!(terminal::summary(&outcome).starts_with("HOLDS shop"));
//! assert!(json::sweep(&outcome, &[], &[]).failures.is_empty());
//! ```

pub mod accept;
pub mod annotation;
pub mod case;
pub mod explanation;
pub mod html;
pub mod json;
pub mod junit;
pub mod markup;
mod page;
mod past;
pub mod perfetto;
pub mod receipts;
pub mod table;
pub mod terminal;
pub mod timeline;

pub use page::Page;
