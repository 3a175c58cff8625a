//! The streamable HTTP transport, with one connection per request.

use std::time::Duration;

use holdover::net::TcpStream;
use http_body_util::{BodyExt as _, Limited};
use hyper::body::Incoming;
use hyper::client::conn::http1;
use hyper::http::request::Builder;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use serde_json::Value;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::task::JoinSet;

use super::message::{self, MESSAGE_BYTES_MAX, METHOD_NOT_FOUND};
use crate::session::{RequestError, STATELESS_VERSION};

const SESSION_ID: &str = "mcp-session-id";

/// A server need not send the head of its event stream before the first event.
const LISTEN_TIMEOUT: Duration = Duration::from_millis(200);

/// A message with the session id of its HTTP response, or the failure of a request.
type Received = Result<(Value, Option<String>), RequestError>;

pub(super) struct Channel {
    pub(super) version: Option<String>,
    pub(super) input_schema: Value,
    address: (String, u16),
    path: String,
    session: Option<String>,
    inbox: (UnboundedSender<Received>, UnboundedReceiver<Received>),
    /// Dropping these closes their connections.
    exchanges: JoinSet<()>,
}

impl Channel {
    pub(super) fn new(host: &str, port: u16, path: &str) -> Self {
        Self {
            version: None,
            input_schema: Value::Null,
            address: (host.into(), port),
            path: path.into(),
            session: None,
            inbox: unbounded_channel(),
            exchanges: JoinSet::new(),
        }
    }

    fn head(&self, method: &str) -> Builder {
        let head = Request::builder()
            .method(method)
            .uri(&self.path)
            // The SDKs' protection against DNS rebinding rejects other names by default.
            .header("host", format!("localhost:{}", self.address.1))
            .header("accept", "application/json, text/event-stream");
        let optional = [("mcp-protocol-version", &self.version), (SESSION_ID, &self.session)];
        optional.into_iter().fold(head, |head, (name, value)| {
            value.iter().fold(head, |head, value| head.header(name, value))
        })
    }

    pub(super) async fn send(&mut self, message: &Value) -> Result<(), RequestError> {
        let mut head = self.head("POST").header("content-type", "application/json");
        if self.version.as_deref() == Some(STATELESS_VERSION) {
            let params = &message["params"];
            head = with_header(head, "mcp-method", &message["method"]);
            let name = ["taskId", "name", "uri"].iter().find_map(|key| params.get(key));
            head = with_header(head, "mcp-name", name.unwrap_or(&Value::Null));
            head = with_argument_headers(head, &self.input_schema, &params["arguments"]);
        }
        let exchange = exchange(self.address.clone(), head, message.to_string());
        let Some(id) = message.get("method").and(message.get("id")).cloned() else {
            // After a proxy's error, the server may not have seen the message.
            return match exchange.await?.status().as_u16() {
                status @ (429 | 500..) => Err(RequestError::Unanswered(format!("HTTP {status}"))),
                _ => Ok(()),
            };
        };
        let (inbox, has_session) = (self.inbox.0.clone(), self.session.is_some());
        self.exchanges.spawn(async move {
            if let Err(error) =
                async { forward(exchange.await?, Some(&id), has_session, &inbox).await }.await
            {
                let _ = inbox.send(Err(error));
            }
        });
        Ok(())
    }

    /// Opens the session's optional stream for requests from the server.
    pub(super) async fn listen(&mut self) {
        if self.session.is_none() {
            return;
        }
        let (exchange, inbox) =
            (exchange(self.address.clone(), self.head("GET"), String::new()), self.inbox.0.clone());
        let (opening, opened) = tokio::sync::oneshot::channel::<()>();
        self.exchanges.spawn(async move {
            if let Ok(response) = exchange.await {
                drop(opening);
                let _ = forward(response, None, true, &inbox).await;
            }
        });
        let _ = holdover::time::timeout(LISTEN_TIMEOUT, opened).await;
    }

    /// Ends the session, if there is one. A server may refuse that.
    pub(super) async fn end_session(&mut self) {
        if self.session.is_some() {
            let _ = exchange(self.address.clone(), self.head("DELETE"), String::new()).await;
        }
    }

    /// Closes the stream of each unanswered request.
    pub(super) fn close_streams(&mut self) {
        self.exchanges.abort_all();
    }

    pub(super) async fn receive(&mut self) -> Result<Value, RequestError> {
        let (message, session) = self.inbox.1.recv().await.expect("the channel holds a sender")?;
        self.session = self.session.take().or(session);
        Ok(message)
    }
}

fn with_header(head: Builder, name: &str, value: &Value) -> Builder {
    match value {
        Value::String(text)
            if text.bytes().all(|byte| byte.is_ascii_graphic()) && !text.starts_with("=?") =>
        {
            head.header(name, text)
        }
        Value::String(text) => head
            .header(name, format!("=?base64?{}?=", data_encoding::BASE64.encode(text.as_bytes()))),
        Value::Bool(_) | Value::Number(_) => head.header(name, value.to_string()),
        _ => head,
    }
}

fn with_argument_headers(mut head: Builder, schema: &Value, value: &Value) -> Builder {
    if let Some(name) = schema["x-mcp-header"].as_str() {
        head = with_header(head, &format!("mcp-param-{name}"), value);
    }
    let properties = schema["properties"].as_object().into_iter().flatten();
    properties
        .fold(head, |head, (name, property)| with_argument_headers(head, property, &value[name]))
}

async fn exchange(
    (host, port): (String, u16),
    head: Builder,
    body: String,
) -> Result<Response<Incoming>, RequestError> {
    let request = head.body(body).map_err(RequestError::unanswered)?;
    let stream =
        TcpStream::connect((host.as_str(), port)).await.map_err(RequestError::unanswered)?;
    let (mut sender, connection) =
        http1::handshake(TokioIo::new(stream)).await.map_err(RequestError::unanswered)?;
    // This task ends when the response is dropped.
    tokio::spawn(connection);
    sender.send_request(request).await.map_err(RequestError::unanswered)
}

/// Passes on the messages in an HTTP response, up to the JSON-RPC response with this id.
async fn forward(
    response: Response<Incoming>,
    id: Option<&Value>,
    has_session: bool,
    inbox: &UnboundedSender<Received>,
) -> Result<(), RequestError> {
    let header = |name: &str| Some(response.headers().get(name)?.to_str().ok()?.to_owned());
    let is_stream =
        header("content-type").is_some_and(|kind| kind.starts_with("text/event-stream"));
    let (status, session) = (response.status(), header(SESSION_ID));
    let deliver = |bytes: &[u8]| {
        let Some(message) = message::parse(bytes) else { return false };
        let is_last = message.get("method").is_none() && message.get("id") == id;
        let _ = inbox.send(Ok((message, session.clone())));
        is_last
    };
    let mut body = Limited::new(response.into_body(), MESSAGE_BYTES_MAX);
    // The `sse-stream` crate fails at an unknown or repeated field, which an event stream may have.
    let (mut unread, mut event) = (Vec::new(), Vec::new());
    while let Some(frame) = body.frame().await {
        unread.extend(frame.map_err(RequestError::unanswered)?.into_data().unwrap_or_default());
        while is_stream && let Some(end) = unread.iter().position(|byte| *byte == b'\n') {
            let line: Vec<_> = unread.drain(..=end).collect();
            event.extend_from_slice(line.strip_prefix(b"data:").unwrap_or_default());
            if line.trim_ascii().is_empty() && deliver(&std::mem::take(&mut event)) {
                return Ok(());
            }
        }
    }
    // In a session, 404 means that it has ended, whatever the body says. MCP 2026-07-28 has no
    // sessions, and uses this status for an unknown method.
    let is_unknown_method =
        || message::parse(&unread).is_some_and(|body| body["error"]["code"] == METHOD_NOT_FOUND);
    if (status != 404 || !has_session && is_unknown_method()) && deliver(&unread) {
        return Ok(());
    }
    Err(RequestError::Unanswered(format!(
        "HTTP {status} without a response: {:.200}",
        holdover_engine::world::masked(&String::from_utf8_lossy(&unread))
    )))
}
