//! Every codec, on conversations between real drivers and real servers.

mod cells;
mod chunks;
mod edge_cases;
mod messages;
mod properties;
mod recordings;
mod splitting;
mod stores;
mod transcripts;
