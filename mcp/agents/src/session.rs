//! The interface between an agent and the MCP client that it uses.

use std::fmt;
use std::pin::Pin;
use std::time::Duration;

use serde_json::Value;

use crate::lifecycle::Lifecycle;

/// A future that stays on its host's thread.
pub type LocalFuture<'a, T> = Pin<Box<dyn Future<Output = T> + 'a>>;

/// The protocol version that replaced `initialize` with self-contained requests.
pub(crate) const STATELESS_VERSION: &str = "2026-07-28";

/// The way in which a session starts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Handshake {
    /// `initialize`, up to MCP 2025-11-25.
    Initialize,
    /// `server/discover`, since MCP 2026-07-28.
    Discover,
}

/// A request without a result.
#[derive(Debug)]
pub enum RequestError {
    /// The server sent a JSON-RPC error with this code and message.
    Refused(i64, String),
    /// No response arrived, for this reason.
    Unanswered(String),
}

impl RequestError {
    /// Wraps a transport error.
    pub fn unanswered(reason: impl fmt::Display) -> Self {
        Self::Unanswered(reason.to_string())
    }

    pub(crate) fn timed_out(timeout: Duration) -> Self {
        Self::Unanswered(format!("no response within the timeout of {} s", timeout.as_secs_f64()))
    }

    pub(crate) fn refused(error: &Value) -> Self {
        let message = error["message"].as_str().map_or_else(|| error.to_string(), str::to_owned);
        Self::Refused(error["code"].as_i64().unwrap_or(0), message)
    }
}

impl fmt::Display for RequestError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self::Refused(_, message) | Self::Unanswered(message)) = self;
        f.write_str(message)
    }
}

/// A connection to a server. It answers the server's own requests with [`crate::input`].
pub trait Session {
    /// Sends one request and returns its result.
    fn request(
        &mut self,
        method: &'static str,
        params: Value,
    ) -> LocalFuture<'_, Result<Value, RequestError>>;

    /// Sends one request, and gives up after `timeout` without a sign of life.
    fn request_within(
        &mut self,
        method: &'static str,
        params: Value,
        timeout: Duration,
    ) -> LocalFuture<'_, Result<Value, RequestError>> {
        let response = self.request(method, params);
        Box::pin(async move {
            let response = holdover::time::timeout(timeout, response).await;
            response.map_err(|_| RequestError::timed_out(timeout))?
        })
    }

    /// Provides the agent's request ids and its way of giving up, if the client supports them.
    fn set_lifecycle(&mut self, _lifecycle: Lifecycle) {}

    /// Tells the server that the session has ended, if the transport has a message for that.
    fn close(&mut self) -> LocalFuture<'_, ()> {
        Box::pin(async {})
    }

    /// Provides the schema of the next call, which may require arguments to be copied to headers.
    fn set_input_schema(&mut self, _schema: &Value) {}
}

/// Opens sessions.
pub trait Connector: Send + Sync {
    /// Connects to a host and completes the handshake.
    fn connect<'a>(
        &'a self,
        host: &'a str,
        handshake: Handshake,
    ) -> LocalFuture<'a, Result<Box<dyn Session>, RequestError>>;

    /// The handshakes to try, in order.
    fn handshakes(&self) -> [Handshake; 2];

    /// The endpoint on a host, for error messages.
    fn endpoint(&self, host: &str) -> String;

    /// The likely remedy if no connection succeeds.
    fn advice(&self) -> &'static str;
}
