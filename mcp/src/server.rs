//! Serving a `ServerHandler` on a stream, or on a port of a simulated host.
//!
//! Closing a stream cancels its pending requests. rmcp does this for streamable HTTP, but on a
//! plain stream it would let the handlers run to completion.

use std::io;

use rmcp::service::{
    RunningService, RxJsonRpcMessage, ServerInitializeError, ServiceExt as _, TxJsonRpcMessage,
};
use rmcp::transport::{IntoTransport, Transport};
use rmcp::{RoleServer, ServerHandler};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_util::sync::CancellationToken;

/// Serves one client over a stream of newline-delimited messages, as in the stdio transport.
///
/// # Errors
///
/// Returns an error if the stream ends early or its first message cannot start an MCP session.
#[expect(clippy::result_large_err, reason = "the error is rmcp's, and ends the session")]
pub async fn serve<H: ServerHandler>(
    handler: H,
    stream: impl AsyncRead + AsyncWrite + Send + 'static,
) -> Result<RunningService<RoleServer, H>, ServerInitializeError> {
    let closed = CancellationToken::new();
    let transport = CancelOnClose { transport: stream.into_transport(), closed: closed.clone() };
    handler.serve_with_ct(transport, closed).await
}

/// A transport that cancels its pending requests when it closes.
struct CancelOnClose<T> {
    transport: T,
    closed: CancellationToken,
}

impl<T: Transport<RoleServer, Error = io::Error>> Transport<RoleServer> for CancelOnClose<T> {
    type Error = io::Error;

    fn send(
        &mut self,
        message: TxJsonRpcMessage<RoleServer>,
    ) -> impl Future<Output = io::Result<()>> + Send + 'static {
        self.transport.send(message)
    }

    async fn receive(&mut self) -> Option<RxJsonRpcMessage<RoleServer>> {
        let received = self.transport.receive().await;
        if received.is_none() {
            self.closed.cancel();
        }
        received
    }

    async fn close(&mut self) -> io::Result<()> {
        self.transport.close().await
    }
}

#[cfg(feature = "trial")]
mod host {
    use std::sync::Arc;

    use holdover::net::TcpListener;
    use hyper::server::conn::http1;
    use hyper_util::rt::TokioIo;
    use hyper_util::service::TowerToHyperService;
    use rmcp::ServerHandler;
    use rmcp::transport::streamable_http_server::session::SessionManager;
    use rmcp::transport::streamable_http_server::session::local::LocalSessionManager;
    use rmcp::transport::streamable_http_server::{
        StreamableHttpServerConfig, StreamableHttpService,
    };

    /// Serves stream connections on a port of this simulated host, with one handler per client.
    pub async fn on_streams<H: ServerHandler>(port: u16, handler: impl Fn() -> H) {
        let listener = listen(port).await;
        while let Ok((stream, _)) = listener.accept().await {
            let handler = handler();
            tokio::spawn(async move {
                if let Ok(service) = super::serve(handler, stream).await {
                    // A client may end its session in any way.
                    let _ = service.waiting().await;
                }
            });
        }
    }

    /// Serves streamable HTTP on a port of this simulated host, at any path. Sessions are in memory: a crash ends them.
    pub async fn on_http<H: ServerHandler>(
        port: u16,
        handler: impl Fn() -> H + Send + Sync + 'static,
    ) {
        // Clients use simulated host names, and there is no browser to protect.
        let config = StreamableHttpServerConfig::default().disable_allowed_hosts();
        let sessions = Arc::new(LocalSessionManager::default());
        on_http_as(port, StreamableHttpService::new(move || Ok(handler()), sessions, config)).await;
    }

    /// Like [`on_http`], with a custom session manager and configuration.
    pub async fn on_http_as<H: ServerHandler, M: SessionManager>(
        port: u16,
        service: StreamableHttpService<H, M>,
    ) {
        let listener = listen(port).await;
        while let Ok((stream, _)) = listener.accept().await {
            let service = TowerToHyperService::new(service.clone());
            // Broken connections are expected under injected faults.
            tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), service));
        }
    }

    async fn listen(port: u16) -> TcpListener {
        TcpListener::bind(("0.0.0.0", port)).await.expect("nothing else listens on this port")
    }
}
#[cfg(feature = "trial")]
pub use host::{on_http, on_http_as, on_streams};
