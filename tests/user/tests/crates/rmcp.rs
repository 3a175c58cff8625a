//! rmcp: tool calls over streamable HTTP succeed even after the server loses the session.

use std::time::Duration;

use axum::Router;
use holdover::fault::Fault;
use holdover::prelude::*;
use holdover::system::Closure;
use rmcp::model::{
    CallToolRequestParams, CallToolResponse, CallToolResult, ClientConfig, ContentBlock,
    ServerCapabilities, ServerConfig,
};
use rmcp::service::{RequestContext, RunningService};
use rmcp::transport::StreamableHttpClientTransport;
use rmcp::transport::streamable_http_server::session::local::LocalSessionManager;
use rmcp::transport::streamable_http_server::{StreamableHttpServerConfig, StreamableHttpService};
use rmcp::{ErrorData, RoleClient, RoleServer, ServerHandler, ServiceExt};
use serde::Serialize;
use serde_json::json;
use tokio::net::TcpListener;
use tokio::time::{sleep, timeout};

use super::{events_with_fault_at, runs};

/// A server with one tool, which doubles a number.
struct Calculator;

impl ServerHandler for Calculator {
    fn get_info(&self) -> ServerConfig {
        ServerConfig::new(ServerCapabilities::builder().enable_tools().build())
    }

    async fn call_tool(
        &self,
        request: CallToolRequestParams,
        _: RequestContext<RoleServer>,
    ) -> Result<CallToolResponse, ErrorData> {
        let number = request.arguments.and_then(|given| given.get("number")?.as_i64());
        let number = number.ok_or_else(|| ErrorData::invalid_params("no number", None))?;
        sleep(Duration::from_millis(5)).await;
        Ok(CallToolResult::success(vec![ContentBlock::text((2 * number).to_string())]).into())
    }
}

async fn server() {
    let config = StreamableHttpServerConfig::default().with_allowed_hosts(["server"]);
    let sessions = LocalSessionManager::default();
    let service = StreamableHttpService::new(|| Ok(Calculator), sessions.into(), config);
    let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
    axum::serve(listener, Router::new().route_service("/mcp", service)).await.unwrap();
}

type Client = RunningService<RoleClient, ClientConfig>;

async fn connect() -> Option<Client> {
    let transport = StreamableHttpClientTransport::from_uri("http://server/mcp");
    timeout(Duration::from_secs(2), ClientConfig::default().serve(transport)).await.ok()?.ok()
}

async fn double(client: &Client, number: i64) -> Option<String> {
    let arguments = json!({ "number": number }).as_object().cloned().unwrap_or_default();
    let request = CallToolRequestParams::new("double").with_arguments(arguments);
    let answer = timeout(Duration::from_secs(2), client.call_tool(request)).await.ok()?.ok()?;
    Some(answer.content.first()?.as_text()?.text.clone())
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
enum Observed {
    Connected,
    Doubled,
    Nothing,
}

fn office() -> Closure {
    holdover::system("rmcp", |world| {
        world.host("server", server);
        world.client("assistant", || async {
            let mut client = None;
            for number in 0..5 {
                loop {
                    let Some(open) = &client else {
                        client = connect().await;
                        if client.is_some() {
                            emit(Observed::Connected);
                        } else {
                            emit(Observed::Nothing);
                            // Without a pause, a long outage takes thousands of attempts.
                            sleep(Duration::from_millis(500)).await;
                        }
                        continue;
                    };
                    if let Some(answer) = double(open, number).await {
                        ensure!("doubled", answer == (2 * number).to_string(), "{answer}");
                        emit(Observed::Doubled);
                        break;
                    }
                    emit(Observed::Nothing);
                    client = None;
                }
                sleep(Duration::from_millis(300)).await;
            }
        });
    })
}

#[test]
fn every_call_gets_its_own_response() {
    office().sweep().runs(runs(40)).assert_holds();
}

/// The server rejects the unknown session, and rmcp opens a new one automatically.
#[test]
fn a_lost_session_is_replaced() {
    let crash = Fault::Crash { host: "server".into(), restart_after_us: 50_000 };
    let observed: Vec<Observed> = events_with_fault_at(office(), Duration::from_millis(450), crash);
    assert_eq!(
        observed.iter().filter(|observed| **observed == Observed::Connected).count(),
        1,
        "{observed:?}"
    );
}
