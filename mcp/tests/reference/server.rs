//! The server side of a host: passes requests to its role and routes the responses back.

use std::sync::{Arc, Mutex, PoisonError};

use holdover::emit;
use holdover_mcp::envelope::Envelope;
use holdover_mcp::server;
use holdover_model::role::{Actor, Message};
use holdover_reference::stack::Letter;
use rmcp::model::{
    CallToolRequestParams, CallToolResponse, CallToolResult, ErrorData, ServerCapabilities,
    ServerConfig,
};
use rmcp::service::RequestContext;
use rmcp::{RoleServer, ServerHandler};
use serde::Serialize;
use tokio::sync::mpsc::UnboundedSender;
use tokio::sync::oneshot;

use super::address::PORT;
use super::codec::{self, DecodedCall};

/// A mutation has arrived at the destination.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub(super) struct EnvelopeArrived {
    /// The envelope, or `None` if a hop dropped it.
    pub(super) envelope: Option<Envelope>,
}

/// A request that awaits its response.
struct PendingRequest {
    from: Actor,
    request: Message,
    responder: oneshot::Sender<CallToolResult>,
}

/// State shared by all connections of a server.
#[derive(Clone)]
pub(super) struct RoleHandler {
    pending: Arc<Mutex<Vec<PendingRequest>>>,
    requests: UnboundedSender<Letter>,
}

impl RoleHandler {
    pub(super) fn new(requests: UnboundedSender<Letter>) -> Self {
        Self { pending: Arc::default(), requests }
    }

    /// Starts accepting clients.
    pub(super) fn listen(&self) {
        let handler = self.clone();
        tokio::spawn(async move { server::on_streams(PORT, || handler.clone()).await });
    }

    /// Completes each of the client's pending requests that `message` answers. If there is none,
    /// the stream has closed and the client will retry.
    pub(super) fn respond(&self, to: &Actor, message: &Message) {
        let mut pending = self.pending.lock().unwrap_or_else(PoisonError::into_inner);
        let is_for = |entry: &mut PendingRequest| {
            entry.from == *to && codec::is_response_to(&entry.request, message)
        };
        for entry in pending.extract_if(.., is_for) {
            // The receiver is gone if the client cancelled.
            let _ = entry.responder.send(codec::encode_result(message));
        }
    }
}

impl ServerHandler for RoleHandler {
    fn get_info(&self) -> ServerConfig {
        ServerConfig::new(ServerCapabilities::builder().enable_tools().build())
    }

    async fn call_tool(
        &self,
        call: CallToolRequestParams,
        context: RequestContext<RoleServer>,
    ) -> Result<CallToolResponse, ErrorData> {
        let DecodedCall { from, request, has_envelope } = codec::decode_call(call, &context.meta)?;
        if let Message::Apply { envelope, .. } = &request {
            emit(EnvelopeArrived { envelope: has_envelope.then(|| envelope.clone()) });
        }
        let (responder, response) = oneshot::channel();
        let pending = PendingRequest { from: from.clone(), request: request.clone(), responder };
        self.pending.lock().unwrap_or_else(PoisonError::into_inner).push(pending);
        let _ = self.requests.send((from, request));
        // Cancellation does not stop the operation, which may already have committed.
        tokio::select! {
            biased;
            result = response => result.map(Into::into).map_err(|_| stopped_error()),
            () = context.ct.cancelled() => Err(stopped_error()),
        }
    }
}

fn stopped_error() -> ErrorData {
    ErrorData::internal_error("the worker has stopped", None)
}
