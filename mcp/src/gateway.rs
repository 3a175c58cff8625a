//! A configurable gateway that forwards tool calls as new requests.
//!
//! Forwarded requests get new ids, so only the envelope identifies the operation. Some real
//! gateways drop it, and some silently resend unanswered calls. [`Habits`] lets a test reproduce
//! both.

use std::io;

use rmcp::model::{
    CallToolRequestParams, CallToolResponse, ErrorData, ListToolsResult, PaginatedRequestParams,
    RequestParamsMeta as _, ServerCapabilities, ServerConfig,
};
use rmcp::service::{Peer, RequestContext, ServiceError};
use rmcp::{RoleClient, RoleServer, ServerHandler};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::Mutex;

use crate::client::{self, Client};
use crate::envelope;

/// The forwarding behaviour of a [`Gateway`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Habits {
    /// Whether envelope keys in `_meta` are forwarded. Other keys always are.
    pub carries_envelope: bool,
    /// The maximum number of resends of a call whose connection broke.
    pub resends_max: u32,
}

impl Default for Habits {
    /// Forwards the envelope and never resends.
    fn default() -> Self {
        Self { carries_envelope: true, resends_max: 0 }
    }
}

/// A gateway between one client and a server. It supports only tools.
pub struct Gateway<D> {
    habits: Habits,
    /// Opens a stream to the server.
    dial: D,
    server: Mutex<Option<Client>>,
}

impl<D, S, F> Gateway<D>
where
    D: Fn() -> F + Send + Sync + 'static,
    F: Future<Output = io::Result<S>> + Send + 'static,
    S: AsyncRead + AsyncWrite + Send + 'static,
{
    /// Creates a gateway that calls `dial` to connect on the first call and after each disconnect.
    pub fn new(habits: Habits, dial: D) -> Self {
        Self { habits, dial, server: Mutex::new(None) }
    }

    async fn server(&self) -> Result<Peer<RoleClient>, ServiceError> {
        let mut server = self.server.lock().await;
        if let Some(server) = server.as_ref().filter(|server| !server.is_transport_closed()) {
            return Ok(server.peer().clone());
        }
        let stream = (self.dial)().await.map_err(|_| ServiceError::TransportClosed)?;
        Ok(server.insert(client::connect(stream)).peer().clone())
    }

    async fn pass_on(&self, request: CallToolRequestParams) -> Result<CallToolResponse, ErrorData> {
        let mut resends = 0;
        loop {
            let answer = match self.server().await {
                Ok(server) => server.call_tool_once(request.clone()).await,
                Err(error) => Err(error),
            };
            match answer {
                Ok(answer) => return Ok(answer),
                Err(ServiceError::McpError(error)) => return Err(error),
                Err(_) if resends < self.habits.resends_max => resends += 1,
                // Only this kind of error signals an unknown outcome.
                Err(error) => return Err(ErrorData::internal_error(error.to_string(), None)),
            }
        }
    }
}

impl<D, S, F> ServerHandler for Gateway<D>
where
    D: Fn() -> F + Send + Sync + 'static,
    F: Future<Output = io::Result<S>> + Send + 'static,
    S: AsyncRead + AsyncWrite + Send + 'static,
{
    fn get_info(&self) -> ServerConfig {
        ServerConfig::new(ServerCapabilities::builder().enable_tools().build())
    }

    async fn list_tools(
        &self,
        request: Option<PaginatedRequestParams>,
        _: RequestContext<RoleServer>,
    ) -> Result<ListToolsResult, ErrorData> {
        let answer = match self.server().await {
            Ok(server) => server.list_tools(request).await,
            Err(error) => Err(error),
        };
        answer.map_err(|error| ErrorData::internal_error(error.to_string(), None))
    }

    async fn call_tool(
        &self,
        mut request: CallToolRequestParams,
        context: RequestContext<RoleServer>,
    ) -> Result<CallToolResponse, ErrorData> {
        let mut meta = context.meta;
        if !self.habits.carries_envelope {
            envelope::drop_from(&mut meta);
        }
        request.set_meta(meta);
        // Propagate cancellation: dropping the call cancels it.
        tokio::select! {
            biased;
            answer = self.pass_on(request) => answer,
            () = context.ct.cancelled() => Err(ErrorData::internal_error("cancelled", None)),
        }
    }
}
