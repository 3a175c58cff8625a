//! A typical MCP client, which has no notion of operation identity.
//!
//! After a timeout, it repeats the same call on a new connection to another server.

use std::time::Duration;

use holdover::emit;
use holdover::time::{sleep, timeout};
use rmcp::model::{
    CallToolRequestParams, CallToolResponse, CallToolResult, ClientConfig, ContentBlock, ErrorCode,
    Tool,
};
use rmcp::service::{RunningService, ServiceError};
use rmcp::transport::StreamableHttpClientTransport;
use rmcp::{RoleClient, ServiceExt as _};
use serde_json::Value;

use super::call::{Attempt, Call, Fields};

/// The delay before a retry.
const PAUSE: Duration = Duration::from_millis(100);

/// The number of refusals after which a call is abandoned.
const REFUSALS_MAX: usize = 10;

type Client = RunningService<RoleClient, ClientConfig>;

/// A client that fails over between servers.
pub(super) struct Agent {
    /// The URLs of the servers, by their names.
    pub(super) servers: Vec<(String, String)>,
    /// The index of the current server.
    pub(super) uses: usize,
    /// The response timeout.
    pub(super) patience: Duration,
    /// Its connection, if it has one.
    pub(super) client: Option<Client>,
}

/// The result of an attempt.
enum Outcome {
    Done(CallToolResult),
    Refused { why: String, for_good: bool },
    Unknown,
}

impl Agent {
    /// Retries a call until it succeeds or has been refused too often.
    pub(super) async fn insist(&mut self, name: String, call: &Call) {
        let mut refusals = 0;
        loop {
            match self.attempt(&name, call).await {
                Outcome::Done(result) => {
                    let answer = match result.structured_content {
                        Some(Value::Object(answer)) => Fields(answer),
                        _ => Fields::default(),
                    };
                    return emit(Attempt::Done { call: name, answer });
                }
                Outcome::Refused { why, for_good } => {
                    emit(Attempt::Refused { call: name.clone(), why });
                    refusals += 1;
                    if for_good || refusals == REFUSALS_MAX {
                        return;
                    }
                }
                Outcome::Unknown => {
                    emit(Attempt::Unanswered { call: name.clone() });
                    self.turn_to_another();
                }
            }
            sleep(PAUSE).await;
        }
    }

    async fn attempt(&mut self, name: &str, call: &Call) -> Outcome {
        let client = self.connected().await;
        emit(Attempt::Sent {
            call: name.to_owned(),
            tool: call.tool.clone(),
            arguments: call.arguments.clone(),
            to: self.servers[self.uses].0.clone(),
        });
        let client = self.client.insert(client);
        let request = CallToolRequestParams::new(call.tool.clone());
        let request = request.with_arguments(call.arguments.0.clone());
        match timeout(self.patience, client.call_tool_once(request)).await {
            Ok(Ok(CallToolResponse::Complete(result))) if result.is_error == Some(true) => {
                let texts = result.content.iter().filter_map(ContentBlock::as_text);
                let why = texts.map(|text| text.text.as_str()).collect::<Vec<_>>().join(" ");
                Outcome::Refused { why, for_good: false }
            }
            Ok(Ok(CallToolResponse::Complete(result))) => Outcome::Done(result),
            Ok(Ok(_)) => Outcome::Refused { why: "it is no answer yet".into(), for_good: true },
            Ok(Err(ServiceError::McpError(error))) => {
                let for_good = [ErrorCode::INVALID_PARAMS, ErrorCode::METHOD_NOT_FOUND];
                Outcome::Refused {
                    for_good: for_good.contains(&error.code),
                    why: error.message.into_owned(),
                }
            }
            Ok(Err(_)) | Err(_) => Outcome::Unknown,
        }
    }

    /// Its client, or a new one for the first server that answers.
    async fn connected(&mut self) -> Client {
        loop {
            if let Some(client) = self.client.take() {
                return client;
            }
            if let Ok(client) = self.connect().await {
                return client;
            }
            self.turn_to_another();
            sleep(PAUSE).await;
        }
    }

    async fn connect(&self) -> Result<Client, String> {
        let (_, url) = &self.servers[self.uses];
        let transport = StreamableHttpClientTransport::from_uri(url.clone());
        match timeout(self.patience, ClientConfig::default().serve(transport)).await {
            Ok(Ok(client)) => Ok(client),
            Ok(Err(problem)) => Err(format!("{url}: {problem}")),
            Err(_) => Err(format!("{url}: connection timed out")),
        }
    }

    /// Lists the server's tools, making up to `tries` connection attempts.
    pub(super) async fn read_tools(&self, tries: usize) -> Result<Vec<Tool>, String> {
        let mut last = String::new();
        for _ in 0..tries {
            match self.connect().await {
                Ok(client) => {
                    return client.list_all_tools().await.map_err(|problem| problem.to_string());
                }
                Err(problem) => last = problem,
            }
            sleep(PAUSE).await;
        }
        Err(format!(
            "{last} (a test needs `use holdover_unchanged as _;` for code that uses tokio's sockets)"
        ))
    }

    fn turn_to_another(&mut self) {
        self.client = None;
        self.uses = (self.uses + 1) % self.servers.len();
    }
}
