//! A small MCP client on simulated sockets, for servers that run as programs.

mod http;
mod message;
mod stdio;

use std::time::Duration;

use holdover::time;
use serde_json::{Value, json};

use crate::input;
use crate::lifecycle::{Lifecycle, OnTimeout};
use crate::session::{Connector, Handshake, LocalFuture, RequestError, STATELESS_VERSION, Session};
use message::METHOD_NOT_FOUND;

/// After its first progress notification, a request may last this many timeouts.
const PROGRESS_TIMEOUTS_MAX: u32 = 10;

/// The time for which an agent tries to deliver a cancellation, or the end of its session.
const NOTICE_TIMEOUT: Duration = Duration::from_millis(500);

const RELATED_TASK: &str = "io.modelcontextprotocol/related-task";

/// The way to reach a server on its host.
#[derive(Clone, Debug)]
pub enum Transport {
    /// Newline-delimited messages, as `Program::serve_stdio` relays them.
    Stdio {
        /// The relay's port.
        port: u16,
        /// Whether other lines are skipped instead of breaking `PROTOCOL_OUTPUT`.
        allows_stray_output: bool,
    },
    /// Streamable HTTP.
    Http {
        /// The server's port.
        port: u16,
        /// The path of the MCP endpoint.
        path: String,
    },
}

impl Transport {
    /// Splits a URL into its host and the transport, unless it is not a valid `http` URL.
    pub fn from_url(url: &str) -> Option<(String, Self)> {
        let url = url.parse::<hyper::Uri>().ok().filter(|url| url.scheme_str() == Some("http"))?;
        let host = url.host()?;
        let port =
            if url.authority()? == host { 80 } else { url.port_u16().filter(|port| *port != 0)? };
        Some((host.into(), Self::Http { port, path: url.path_and_query()?.to_string() }))
    }
}

impl Connector for Transport {
    fn connect<'a>(
        &'a self,
        host: &'a str,
        handshake: Handshake,
    ) -> LocalFuture<'a, Result<Box<dyn Session>, RequestError>> {
        Box::pin(async move {
            let channel = match self {
                Self::Stdio { port, allows_stray_output } => Channel::Stdio(
                    stdio::Channel::connect(host, *port, *allows_stray_output).await?,
                ),
                Self::Http { port, path } => Channel::Http(http::Channel::new(host, *port, path)),
            };
            let mut client = Client {
                channel,
                handshake,
                next_id: 0,
                lifecycle: Lifecycle::default(),
                progress_token: None,
                unanswered: None,
            };
            match handshake {
                Handshake::Initialize => client.initialize().await?,
                Handshake::Discover => client.discover().await?,
            }
            Ok(Box::new(client) as Box<dyn Session>)
        })
    }

    fn handshakes(&self) -> [Handshake; 2] {
        [Handshake::Discover, Handshake::Initialize]
    }

    fn endpoint(&self, host: &str) -> String {
        match self {
            Self::Stdio { .. } => format!("stdio of {host}"),
            Self::Http { port, path } => format!("http://{host}:{port}{path}"),
        }
    }

    fn advice(&self) -> &'static str {
        match self {
            Self::Stdio { .. } => {
                "the command must speak MCP on its standard streams; for an HTTP server, give its port"
            }
            Self::Http { .. } => {
                "check the path, and that the server listens on 0.0.0.0 rather than localhost"
            }
        }
    }
}

enum Channel {
    Stdio(stdio::Channel),
    Http(http::Channel),
}

struct Client {
    channel: Channel,
    handshake: Handshake,
    /// Restarts in each session, as in the SDKs.
    next_id: u64,
    lifecycle: Lifecycle,
    /// The token of the last tool call, which also applies to its task.
    progress_token: Option<u64>,
    /// The id of the request that has been sent completely and has no response yet.
    unanswered: Option<u64>,
}

fn client_info() -> Value {
    // The crate's version would change every saved digest with each release.
    json!({ "name": "holdover", "version": "1" })
}

impl Client {
    async fn initialize(&mut self) -> Result<(), RequestError> {
        let params = json!({ "protocolVersion": "2025-11-25", "capabilities": input::capabilities(), "clientInfo": client_info() });
        let result = self.request("initialize", params).await?;
        if let Channel::Http(http) = &mut self.channel {
            http.version = result["protocolVersion"].as_str().map(str::to_owned);
        }
        self.send(json!({ "method": "notifications/initialized" })).await?;
        if let Channel::Http(http) = &mut self.channel {
            http.listen().await;
        }
        Ok(())
    }

    async fn discover(&mut self) -> Result<(), RequestError> {
        if let Channel::Http(http) = &mut self.channel {
            http.version = Some(STATELESS_VERSION.into());
        }
        let result = self.request("server/discover", json!({})).await?;
        if !result["supportedVersions"]
            .as_array()
            .is_some_and(|all| all.contains(&STATELESS_VERSION.into()))
        {
            return Err(RequestError::unanswered("no common protocol version"));
        }
        Ok(())
    }

    async fn send(&mut self, mut message: Value) -> Result<(), RequestError> {
        message["jsonrpc"] = "2.0".into();
        match &mut self.channel {
            Channel::Stdio(stdio) => stdio.send(&message).await,
            Channel::Http(http) => http.send(&message).await,
        }
    }

    fn take_id(&mut self) -> u64 {
        let mut id = self.next_id;
        if self.handshake == Handshake::Discover {
            id = id.max(self.lifecycle.next_stateless_id.get());
            self.lifecycle.next_stateless_id.set(id + 1);
        }
        self.next_id = id + 1;
        id
    }

    /// Sends a request, and returns its id.
    async fn start(&mut self, method: &str, mut params: Value) -> Result<u64, RequestError> {
        if self.handshake == Handshake::Discover {
            params["_meta"] = json!({
                "io.modelcontextprotocol/protocolVersion": STATELESS_VERSION,
                "io.modelcontextprotocol/clientInfo": client_info(),
                "io.modelcontextprotocol/clientCapabilities": input::capabilities(),
            });
        }
        let id = self.take_id();
        if method == "tools/call" {
            params["_meta"]["progressToken"] = id.into();
            self.progress_token = Some(id);
        }
        self.unanswered = None;
        self.send(json!({ "id": id, "method": method, "params": params })).await?;
        self.unanswered = Some(id);
        Ok(id)
    }

    /// Waits for the result of a request, or returns `None` if the server reports progress first.
    /// Answers the server's requests meanwhile.
    async fn next_update(&mut self, id: u64) -> Result<Option<Value>, RequestError> {
        loop {
            let message = match &mut self.channel {
                Channel::Stdio(stdio) => stdio.receive().await?,
                Channel::Http(http) => http.receive().await?,
            };
            match (message.get("method"), message.get("id")) {
                (Some(_), Some(_)) => self.answer(&message).await?,
                (Some(method), None)
                    if method == "notifications/progress"
                        && self
                            .progress_token
                            .is_some_and(|token| message["params"]["progressToken"] == token) =>
                {
                    return Ok(None);
                }
                (None, Some(answered)) if *answered == id => {
                    self.unanswered = None;
                    return match &message["error"] {
                        Value::Null => Ok(Some(message["result"].clone())),
                        error => Err(RequestError::refused(error)),
                    };
                }
                _ => {}
            }
        }
    }

    async fn answer(&mut self, request: &Value) -> Result<(), RequestError> {
        let id = &request["id"];
        let Some(mut result) = input::respond(request) else {
            let error = json!({ "code": METHOD_NOT_FOUND, "message": "Method not found" });
            return self.send(json!({ "id": id, "error": error })).await;
        };
        if let Some(task) = request["params"]["_meta"].get(RELATED_TASK) {
            result["_meta"][RELATED_TASK] = task.clone();
        }
        self.send(json!({ "id": id, "result": result })).await
    }

    /// Returns the outcome, or else the error that describes the timeout.
    async fn outcome_within(
        &mut self,
        method: &str,
        params: Value,
        timeout: Duration,
    ) -> Result<Result<Value, RequestError>, RequestError> {
        let first = time::timeout(timeout, async {
            let id = self.start(method, params).await?;
            Ok((id, self.next_update(id).await?))
        });
        let id = match first.await.map_err(|_| RequestError::timed_out(timeout))? {
            Ok((id, None)) => id,
            Ok((_, Some(result))) => return Ok(Ok(result)),
            Err(error) => return Ok(Err(error)),
        };
        // A sweep fits its faults to the timers that it sees, so this one starts only when needed.
        let limit = timeout.saturating_mul(PROGRESS_TIMEOUTS_MAX);
        let rest = time::timeout(limit, async {
            loop {
                let update = time::timeout(timeout, self.next_update(id)).await;
                let update = update.map_err(|_| RequestError::timed_out(timeout))?;
                if let Some(outcome) = update.transpose() {
                    return Ok(outcome);
                }
            }
        });
        rest.await.map_err(|_| {
            RequestError::Unanswered(format!(
                "progress but no response for {PROGRESS_TIMEOUTS_MAX} times the timeout of {} s",
                timeout.as_secs_f64()
            ))
        })?
    }

    /// Cancels the unanswered request. `task` is the task that the request asks about, and
    /// `creates_task` says whether it asks for a new one.
    async fn cancel(&mut self, task: Option<Value>, creates_task: bool) {
        let Some(id) = self.unanswered else { return };
        match (task, &mut self.channel) {
            (Some(task), _) => drop(self.request("tasks/cancel", json!({ "taskId": task })).await),
            // Only `tasks/cancel` may cancel a task, and its id has not arrived.
            (None, _) if creates_task => {}
            (None, Channel::Http(http)) if self.handshake == Handshake::Discover => {
                http.close_streams();
            }
            (None, _) => {
                let params = json!({ "requestId": id, "reason": "The request timed out." });
                drop(
                    self.send(json!({ "method": "notifications/cancelled", "params": params }))
                        .await,
                );
            }
        }
    }
}

impl Session for Client {
    fn request(
        &mut self,
        method: &'static str,
        params: Value,
    ) -> LocalFuture<'_, Result<Value, RequestError>> {
        Box::pin(async move {
            let id = self.start(method, params).await?;
            loop {
                if let Some(result) = self.next_update(id).await? {
                    return Ok(result);
                }
            }
        })
    }

    fn request_within(
        &mut self,
        method: &'static str,
        params: Value,
        timeout: Duration,
    ) -> LocalFuture<'_, Result<Value, RequestError>> {
        Box::pin(async move {
            let (task, creates_task) =
                (params.get("taskId").cloned(), params.get("task").is_some());
            let outcome = self.outcome_within(method, params, timeout).await;
            if outcome.is_err() && self.lifecycle.on_timeout == OnTimeout::Cancel {
                let _ = time::timeout(NOTICE_TIMEOUT, self.cancel(task, creates_task)).await;
            }
            outcome?
        })
    }

    fn set_lifecycle(&mut self, lifecycle: Lifecycle) {
        self.lifecycle = lifecycle;
    }

    fn close(&mut self) -> LocalFuture<'_, ()> {
        Box::pin(async move {
            let ends_session =
                self.lifecycle.on_timeout == OnTimeout::Cancel || self.unanswered.is_none();
            if let (true, Channel::Http(http)) = (ends_session, &mut self.channel) {
                let _ = time::timeout(NOTICE_TIMEOUT, http.end_session()).await;
            }
        })
    }

    fn set_input_schema(&mut self, schema: &Value) {
        if let Channel::Http(http) = &mut self.channel {
            http.input_schema.clone_from(schema);
        }
    }
}
