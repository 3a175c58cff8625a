//! Simulated MCP clients, their workloads and the rules that check a server against them.
//!
//! This crate is shared by `holdover-mcp` and the `holdover` command, and has no stable API. It
//! works on JSON values, so that the command does not have to compile an MCP SDK.

mod advice;
mod agent;
mod answers;
mod call;
mod client;
mod discovery;
mod effects;
mod equality;
pub mod input;
mod lessons;
mod lifecycle;
mod link;
mod options;
mod placeholder;
mod response;
mod schema;
pub mod session;
mod snapshot;
mod state;
mod survey;
mod tool;
mod words;
mod workload;

pub use answers::OWN_ANSWER;
pub use call::{Attempt, Call, Fields, ResponseText};
pub use client::Transport;
pub use discovery::Listing;
pub use effects::DONE_ONCE;
#[doc(hidden)]
pub use lessons::Lessons;
pub use lifecycle::{Lifecycle, OnTimeout};
pub use options::{EffectSource, Options, Script, SurveyOptions};
pub use state::SAFE_TO_RETRY;
#[doc(hidden)]
pub use survey::traffic::is_api;
pub use workload::{Judging, Workload};
