//! The stdio transport: one message per line.

use holdover::net::TcpStream;
use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};

use super::message::{self, MESSAGE_BYTES_MAX, PROTOCOL_OUTPUT};
use crate::session::RequestError;

pub(super) struct Channel {
    host: String,
    stream: BufReader<TcpStream>,
    /// The start of a line, which outlives a `receive` that timed out.
    line: Vec<u8>,
    allows_stray_output: bool,
}

impl Channel {
    pub(super) async fn connect(
        host: &str,
        port: u16,
        allows_stray_output: bool,
    ) -> Result<Self, RequestError> {
        let stream = TcpStream::connect((host, port)).await.map_err(RequestError::unanswered)?;
        Ok(Self {
            host: host.into(),
            stream: BufReader::new(stream),
            line: Vec::new(),
            allows_stray_output,
        })
    }

    pub(super) async fn send(&mut self, message: &Value) -> Result<(), RequestError> {
        self.stream
            .write_all(format!("{message}\n").as_bytes())
            .await
            .map_err(RequestError::unanswered)
    }

    pub(super) async fn receive(&mut self) -> Result<Value, RequestError> {
        loop {
            let mut limited = (&mut self.stream).take(MESSAGE_BYTES_MAX as u64);
            limited.read_until(b'\n', &mut self.line).await.map_err(RequestError::unanswered)?;
            let mut line = std::mem::take(&mut self.line);
            // A crash can cut a valid message short.
            if line.pop() != Some(b'\n') {
                return Err(RequestError::unanswered("the server's output ended"));
            }
            if let Some(message) = message::parse(&line) {
                return Ok(message);
            }
            if !self.allows_stray_output && !line.trim_ascii().is_empty() {
                let line = holdover_engine::world::masked(&String::from_utf8_lossy(&line));
                let (host, line) = (&self.host, format!("{line:.200}"));
                holdover::world::broken(
                    PROTOCOL_OUTPUT,
                    format!(
                        "{host} wrote {line:?} to standard output, which is reserved for MCP messages; log to standard error, or use `allow-stray-output`"
                    ),
                );
            }
        }
    }
}
