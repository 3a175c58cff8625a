//! Black-box trials of MCP servers.

use std::sync::Arc;

use holdover::emit;
use holdover::rule::Invariants;
use holdover_mcp::server;
use holdover_mcp::trial::Trial;
use holdover_model::design::guarantee::Guarantee;
use holdover_model::event::Event;
use holdover_model::identity::{AttemptId, WorkerId};
use holdover_model::intent::{IntentHash, PayloadHash};
use holdover_model::invariant::InvariantId;
use holdover_model::lease::{Epoch, Holder};
use holdover_model::receipt::Receipt;
use holdover_model::resource::ResourceVersion;
use rmcp::model::{
    CallToolRequestParams, CallToolResponse, CallToolResult, ListToolsResult,
    PaginatedRequestParams, ServerCapabilities, ServerConfig, Tool,
};
use rmcp::service::RequestContext;
use rmcp::transport::streamable_http_server::session::local::LocalSessionManager;
use rmcp::transport::streamable_http_server::{StreamableHttpServerConfig, StreamableHttpService};
use rmcp::{ErrorData, RoleServer, ServerHandler};
use serde_json::json;

/// Pays and emits a receipt for every call, without deduplication.
#[derive(Clone)]
struct PaymentServer;

impl ServerHandler for PaymentServer {
    fn get_info(&self) -> ServerConfig {
        ServerConfig::new(ServerCapabilities::builder().enable_tools().build())
    }

    async fn list_tools(
        &self,
        _: Option<PaginatedRequestParams>,
        _: RequestContext<RoleServer>,
    ) -> Result<ListToolsResult, ErrorData> {
        let schema = json!({
            "type": "object",
            "properties": { "order": { "type": "string" } },
            "required": ["order"],
        });
        let schema = schema.as_object().cloned().unwrap_or_default();
        Ok(ListToolsResult::with_all_items(vec![Tool::new("pay", "Pays an order", schema)]))
    }

    async fn call_tool(
        &self,
        request: CallToolRequestParams,
        _: RequestContext<RoleServer>,
    ) -> Result<CallToolResponse, ErrorData> {
        let order = request.arguments.unwrap()["order"].as_str().unwrap().to_owned();
        let receipt = Receipt {
            operation_id: order.as_str().into(),
            intent_hash: IntentHash::from_text(&format!("sha256:{}", "0".repeat(64))).unwrap(),
            attempt_id: AttemptId(1),
            resource: "account".into(),
            holder: Holder { worker: WorkerId::new("till"), epoch: Epoch(1) },
            version_before: ResourceVersion::default(),
            version_after: ResourceVersion::default(),
            payload_hash: PayloadHash::of(order.as_bytes()),
        };
        emit(Event::EffectCommitted { receipt, expected: None });
        Ok(CallToolResult::structured(json!({ "order": order })).into())
    }
}

/// Runs the server with its own transport, as in production.
async fn process(config: StreamableHttpServerConfig) {
    let sessions = Arc::new(LocalSessionManager::default());
    server::on_http_as(80, StreamableHttpService::new(|| Ok(PaymentServer), sessions, config))
        .await;
}

#[test]
fn built_in_invariants_check_a_servers_receipts() {
    let all_hosts = || StreamableHttpServerConfig::default().disable_allowed_hosts();
    let trial = Trial::served("till", "/mcp", move |_| process(all_hosts()));
    assert!(trial.clone().sweep().runs(20).run().holds(), "each call gets its own response");
    let once = || Invariants::claiming(Guarantee::default()).only(&[InvariantId::AtMostOneEffect]);
    let failure = trial.rule(once).sweep().runs(50).first_failure().unwrap();
    assert_eq!(failure.finding.class(), "at-most-one-effect");
}

#[test]
#[should_panic(expected = "cannot list the tools of till: http://server-1/mcp")]
fn an_unreachable_server_is_reported() {
    // The default configuration accepts only loopback host names.
    let trial = Trial::served("till", "/mcp", |_| process(StreamableHttpServerConfig::default()));
    let _ = trial.tools();
}
