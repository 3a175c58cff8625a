//! The agents' client in a trial: rmcp over streamable HTTP.

use holdover_mcp_agents::input;
use holdover_mcp_agents::session::{Connector, Handshake, LocalFuture, RequestError, Session};
use rmcp::model::{
    ClientConfig, ClientRequest, ClientResult, CustomResult, ErrorCode, ProtocolVersion,
    ServerNotification, ServerRequest,
};
use rmcp::service::{
    ClientLifecycleMode, NotificationContext, RequestContext, RunningService, ServiceError,
    serve_client_with_lifecycle,
};
use rmcp::transport::StreamableHttpClientTransport;
use rmcp::{ErrorData, RoleClient, Service};
use serde_json::{Value, json};

pub(super) struct RmcpConnector {
    /// The path of the MCP endpoint on port 80.
    pub(super) path: String,
}

impl Connector for RmcpConnector {
    fn connect<'a>(
        &'a self,
        host: &'a str,
        handshake: Handshake,
    ) -> LocalFuture<'a, Result<Box<dyn Session>, RequestError>> {
        Box::pin(async move {
            let lifecycle = match handshake {
                Handshake::Initialize => ClientLifecycleMode::Initialize,
                Handshake::Discover => ClientLifecycleMode::Discover {
                    preferred_versions: vec![ProtocolVersion::V_2026_07_28],
                },
            };
            let transport = StreamableHttpClientTransport::from_uri(self.endpoint(host));
            let client = serve_client_with_lifecycle(Handler, transport, lifecycle).await;
            Ok(Box::new(RmcpSession(client.map_err(RequestError::unanswered)?)) as Box<dyn Session>)
        })
    }

    /// An rmcp server offers both, but a tool can send its peer a request only after `initialize`. Saved plans also count
    /// its packets.
    fn handshakes(&self) -> [Handshake; 2] {
        [Handshake::Initialize, Handshake::Discover]
    }

    fn endpoint(&self, host: &str) -> String {
        format!("http://{host}{}", self.path)
    }

    fn advice(&self) -> &'static str {
        "a test needs `use holdover_unchanged as _;` for code that uses tokio's sockets"
    }
}

struct RmcpSession(RunningService<RoleClient, Handler>);

impl Session for RmcpSession {
    fn request(
        &mut self,
        method: &'static str,
        params: Value,
    ) -> LocalFuture<'_, Result<Value, RequestError>> {
        Box::pin(async move {
            let request: ClientRequest =
                serde_json::from_value(json!({ "method": method, "params": params }))
                    .map_err(RequestError::unanswered)?;
            match self.0.send_request(request).await {
                Ok(result) => Ok(json!(result)),
                Err(ServiceError::McpError(error)) => {
                    Err(RequestError::Refused(error.code.0.into(), error.message.into_owned()))
                }
                Err(error) => Err(RequestError::unanswered(error)),
            }
        })
    }
}

struct Handler;

impl Service<RoleClient> for Handler {
    async fn handle_request(
        &self,
        request: ServerRequest,
        _: RequestContext<RoleClient>,
    ) -> Result<ClientResult, ErrorData> {
        let result =
            input::respond(&json!(request)).map(CustomResult).map(ClientResult::CustomResult);
        result.ok_or_else(|| ErrorData::new(ErrorCode::METHOD_NOT_FOUND, "Method not found", None))
    }

    async fn handle_notification(
        &self,
        _: ServerNotification,
        _: NotificationContext<RoleClient>,
    ) -> Result<(), ErrorData> {
        Ok(())
    }

    fn get_info(&self) -> ClientConfig {
        let mut config = ClientConfig::default();
        config.capabilities =
            serde_json::from_value(input::capabilities()).expect("the capabilities are valid");
        config
    }
}
