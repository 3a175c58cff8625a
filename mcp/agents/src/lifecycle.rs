//! The behavior of an agent's connections beyond single requests: ids, timeouts and cancellation.

use std::cell::Cell;
use std::rc::Rc;

use serde::{Deserialize, Serialize};

/// The way in which an agent gives up on a request. Real clients do both, and either can hide a
/// bug that the other exposes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum OnTimeout {
    /// It cancels the request and ends its session. The effect may still happen.
    #[default]
    Cancel,
    /// It only closes its connections.
    Disconnect,
}

/// The state that an agent's connections share.
#[derive(Clone, Debug, Default)]
pub struct Lifecycle {
    pub(crate) on_timeout: OnTimeout,
    /// MCP 2026-07-28 requires a new id for a request that is sent again.
    pub(crate) next_stateless_id: Rc<Cell<u64>>,
}

impl Lifecycle {
    pub(crate) fn new(on_timeout: OnTimeout) -> Self {
        Self { on_timeout, ..Self::default() }
    }
}
