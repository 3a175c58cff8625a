//! The wire protocol: one line of JSON per request or response, over TCP.

use std::io::{self, ErrorKind};
use std::time::Duration;

use futures_util::{SinkExt as _, StreamExt as _};
use holdover::net::{TcpListener, TcpStream};
use holdover::time::{sleep, timeout};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio_util::codec::{Framed, LinesCodec};

/// The request timeout.
const ANSWERS_WITHIN: Duration = Duration::from_secs(2);

/// The delay before a retry.
const ASKS_AGAIN_AFTER: Duration = Duration::from_secs(1);

/// Sends one request.
///
/// # Errors
///
/// Fails if no response arrives. The server may still have executed the request.
pub async fn ask<A: DeserializeOwned>(server: &str, request: &impl Serialize) -> io::Result<A> {
    let exchange = async {
        let mut lines = Framed::new(TcpStream::connect(server).await?, LinesCodec::new());
        lines.send(serde_json::to_string(request)?).await.map_err(io::Error::other)?;
        let answer = lines.next().await.ok_or(ErrorKind::UnexpectedEof)?;
        Ok(serde_json::from_str(&answer.map_err(io::Error::other)?)?)
    };
    timeout(ANSWERS_WITHIN, exchange).await?
}

/// Retries until the server responds. The server may receive the request more than once.
pub async fn ask_until_answered<A: DeserializeOwned>(server: &str, request: &impl Serialize) -> A {
    loop {
        match ask(server, request).await {
            Ok(answer) => return answer,
            Err(_) => sleep(ASKS_AGAIN_AFTER).await,
        }
    }
}

/// Serves requests, in order within each connection.
///
/// # Errors
///
/// Fails if the port is in use or accepting a connection fails.
pub async fn serve<Q, A, F>(
    port: u16,
    answer: impl Fn(Q) -> F + Clone + Send + Sync + 'static,
) -> io::Result<()>
where
    Q: DeserializeOwned + Send,
    A: Serialize,
    F: Future<Output = A> + Send,
{
    let listener = TcpListener::bind(("0.0.0.0", port)).await?;
    loop {
        let (stream, _) = listener.accept().await?;
        let answer = answer.clone();
        tokio::spawn(async move {
            let mut lines = Framed::new(stream, LinesCodec::new());
            while let Some(Ok(line)) = lines.next().await {
                let Ok(request) = serde_json::from_str(&line) else { return };
                let answer = serde_json::to_string(&answer(request).await);
                if lines.send(answer.expect("responses are plain data")).await.is_err() {
                    return;
                }
            }
        });
    }
}
