//! The server side of a host: passes requests to its role and routes the responses back.

use std::sync::{Arc, Mutex, PoisonError};

use holdover::emit;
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
use super::words::{self, Asked};
use crate::envelope::Envelope;
use crate::server;

/// A mutation has arrived at the destination.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct EnvelopeArrived {
    /// The envelope, or `None` if a hop dropped it.
    pub envelope: Option<Envelope>,
}

/// A request that awaits its response.
struct Waiting {
    from: Actor,
    question: Message,
    answer: oneshot::Sender<CallToolResult>,
}

/// State shared by all connections of a server.
#[derive(Clone)]
pub(super) struct Desk {
    waiting: Arc<Mutex<Vec<Waiting>>>,
    questions: UnboundedSender<Letter>,
}

impl Desk {
    pub(super) fn new(questions: UnboundedSender<Letter>) -> Self {
        Self { waiting: Arc::default(), questions }
    }

    /// Starts accepting clients.
    pub(super) fn open(&self) {
        let desk = self.clone();
        tokio::spawn(async move { server::on_streams(PORT, || desk.clone()).await });
    }

    /// Completes each of the client's pending requests that `message` answers. If there is none,
    /// the stream has closed and the client will retry.
    pub(super) fn answer(&self, to: &Actor, message: &Message) {
        let mut waiting = self.waiting.lock().unwrap_or_else(PoisonError::into_inner);
        let is_for = |one: &mut Waiting| one.from == *to && words::answers(&one.question, message);
        for one in waiting.extract_if(.., is_for) {
            // The receiver is gone if the client cancelled.
            let _ = one.answer.send(words::encode_result(message));
        }
    }
}

impl ServerHandler for Desk {
    fn get_info(&self) -> ServerConfig {
        ServerConfig::new(ServerCapabilities::builder().enable_tools().build())
    }

    async fn call_tool(
        &self,
        request: CallToolRequestParams,
        context: RequestContext<RoleServer>,
    ) -> Result<CallToolResponse, ErrorData> {
        let Asked { from, question, has_envelope } = words::asked(request, &context.meta)?;
        if let Message::Apply { envelope, .. } = &question {
            emit(EnvelopeArrived { envelope: has_envelope.then(|| envelope.clone()) });
        }
        let (answer, answered) = oneshot::channel();
        let waiting = Waiting { from: from.clone(), question: question.clone(), answer };
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner).push(waiting);
        let _ = self.questions.send((from, question));
        // Cancellation does not stop the operation, which may already have committed.
        tokio::select! {
            biased;
            answer = answered => answer.map(Into::into).map_err(|_| gone()),
            () = context.ct.cancelled() => Err(gone()),
        }
    }
}

fn gone() -> ErrorData {
    ErrorData::internal_error("the worker has stopped", None)
}
