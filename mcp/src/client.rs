//! An MCP client that sends exactly one request per attempt.
//!
//! rmcp's `call_tool` can send several requests, and its HTTP transport resends a request when the
//! session has expired, even if the tool has side effects. These functions never resend. To retry,
//! get a new attempt from the ledger.

use rmcp::RoleClient;
use rmcp::model::{
    CallToolRequestParams, CallToolResponse, ErrorCode, ErrorData, ProtocolVersion,
    ServerCapabilities, ServerPeerInfo,
};
use rmcp::service::{Peer, RunningService, ServiceError, serve_directly};
use thiserror::Error;
use tokio::io::{AsyncRead, AsyncWrite};

/// A connection to a server.
pub type Client = RunningService<RoleClient, ()>;

/// Connects over a stream of newline-delimited messages, as in the stdio transport.
///
/// There is no handshake, because requests are self-contained since MCP 2026-07-28. For older
/// servers, use rmcp's `serve`.
pub fn connect(stream: impl AsyncRead + AsyncWrite + Send + 'static) -> Client {
    let tools = ServerCapabilities::builder().enable_tools().build();
    serve_directly((), stream, Some(ServerPeerInfo::new(ProtocolVersion::V_2026_07_28, tools)))
}

/// An attempt that produced no tool result.
#[derive(Debug, Error)]
pub enum AttemptError {
    /// The server rejected the request without executing it.
    #[error("the request was refused: {0}")]
    Refused(ErrorData),
    /// The effect may have happened: the stream closed, the request was cancelled, or the server
    /// failed while handling it. Reconcile before retrying.
    #[error("the outcome is unknown: {0}")]
    Unknown(ServiceError),
}

/// Sends one attempt as exactly one request. [Write](crate::envelope::Carried::write) its envelope
/// into the request first.
///
/// Dropping the future sends a cancellation. That does not undo an effect, so the outcome is then
/// unknown.
///
/// The response can also be a request for input, or a task. The next round is a new attempt of the
/// same operation.
///
/// # Errors
///
/// Returns an error if the tool produced no response. A failure reported by the tool is an `Ok`
/// response with `is_error` set.
pub async fn attempt(
    server: &Peer<RoleClient>,
    request: CallToolRequestParams,
) -> Result<CallToolResponse, AttemptError> {
    server.call_tool_once(request).await.map_err(|error| match error {
        ServiceError::McpError(error) if is_refusal(error.code) => AttemptError::Refused(error),
        error => AttemptError::Unknown(error),
    })
}

/// Whether this code proves that the request was not executed. An internal error can follow the
/// effect.
fn is_refusal(code: ErrorCode) -> bool {
    [
        ErrorCode::PARSE_ERROR,
        ErrorCode::INVALID_REQUEST,
        ErrorCode::METHOD_NOT_FOUND,
        ErrorCode::INVALID_PARAMS,
        ErrorCode::HEADER_MISMATCH,
        ErrorCode::UNSUPPORTED_PROTOCOL_VERSION,
        ErrorCode::MISSING_REQUIRED_CLIENT_CAPABILITY,
    ]
    .contains(&code)
}

/// Configures streamable HTTP so that a request is not resent when its session has expired. Such an
/// attempt fails with [`AttemptError::Unknown`].
#[cfg(feature = "http")]
pub fn http(
    uri: impl Into<std::sync::Arc<str>>,
) -> rmcp::transport::streamable_http_client::StreamableHttpClientTransportConfig {
    rmcp::transport::streamable_http_client::StreamableHttpClientTransportConfig::with_uri(uri)
        .reinit_on_expired_session(false)
}
