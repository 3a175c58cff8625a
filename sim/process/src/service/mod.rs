//! Presets for installed database servers.

mod error;
mod host;
mod image;
mod options;
mod postgres;
mod redis;

pub use error::ServiceError;
pub(crate) use image::cache_directory;
pub use postgres::Postgres;
pub use redis::Redis;
