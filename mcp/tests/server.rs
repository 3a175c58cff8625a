//! A server's handling of a client that disconnects from a plain stream.

use std::time::Duration;

use holdover::net::TcpStream;
use holdover::prelude::*;
use holdover::time::sleep;
use holdover_mcp::{client, server};
use rmcp::model::{
    CallToolRequestParams, CallToolResponse, ErrorData, ServerCapabilities, ServerConfig,
};
use rmcp::service::RequestContext;
use rmcp::{RoleServer, ServerHandler};
use serde::Serialize;

use crate::scenario::emitted;

#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
enum Observed {
    Asked,
    Left,
    Cancelled,
}

/// A server with one tool, which waits until the call is cancelled.
struct Patient;

impl ServerHandler for Patient {
    fn get_info(&self) -> ServerConfig {
        ServerConfig::new(ServerCapabilities::builder().enable_tools().build())
    }

    async fn call_tool(
        &self,
        _: CallToolRequestParams,
        context: RequestContext<RoleServer>,
    ) -> Result<CallToolResponse, ErrorData> {
        emit(Observed::Asked);
        context.ct.cancelled().await;
        emit(Observed::Cancelled);
        Err(ErrorData::internal_error("cancelled", None))
    }
}

/// A crashed client cannot send a cancellation, so the end of the stream must suffice.
#[test]
fn closing_a_stream_cancels_its_pending_calls() {
    let system = holdover::system("patient", |world| {
        world.host("server", || server::on_streams(80, || Patient));
        world.client("client", || async {
            let stream = TcpStream::connect("server:80").await.unwrap();
            let (mut from_server, to_server) = tokio::io::duplex(4096);
            tokio::spawn(async move {
                let mut stream = stream;
                // When this task ends, the connection closes without a cancellation.
                let copied = tokio::io::copy_bidirectional(&mut stream, &mut from_server);
                let _ = holdover::time::timeout(Duration::from_millis(20), copied).await;
                emit(Observed::Left);
            });
            let client = client::connect(to_server);
            let call = client::attempt(&client, CallToolRequestParams::new("wait")).await;
            assert!(matches!(call, Err(client::AttemptError::Unknown(_))), "{call:?}");
            sleep(Duration::from_millis(20)).await;
        });
    });
    let observed: Vec<Observed> = emitted(system, None);
    assert_eq!(observed, [Observed::Asked, Observed::Left, Observed::Cancelled]);
}
