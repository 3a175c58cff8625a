//! Presets for installed database servers.

mod error;
mod host;
mod mysql;
mod options;
mod postgres;
mod recipe;
mod redis;

pub use error::ServiceError;
pub use mysql::MySql;
pub use postgres::Postgres;
pub use redis::Redis;
