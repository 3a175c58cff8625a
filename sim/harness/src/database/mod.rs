//! The databases of a system, whose rows must end as they do without faults.
//!
//! A [`Database`] names a host that has rows. It brings the rules `same-data`, `effect-recorded` and
//! `work-finishes`, which need no change to the application. The presets `Postgres`, `MySql` and `Redis` are compared
//! without one, which then only changes their settings.
//!
//! ```
//! use holdover::database::Database;
//!
//! let shop = holdover::system("shop", |world| {
//!     // The hosts `db` and `web`, and a client.
//! #   world.client("buyer", || async {});
//! });
//! let orders = Database::postgres("db").ignore("audit_log").needs_operator("orders.status", ["review"]);
//! let shop = shop.database(orders);
//! ```

mod definition;
mod login;
mod records;

pub use definition::Database;
pub(crate) use definition::Engine;
