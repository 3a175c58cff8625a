//! The client that shops use to add orders to the bill. It retries on timeout.

use std::error::Error;
use std::time::Duration;

use holdover::net::TcpStream;
use holdover::time::{sleep, timeout};
use http_body_util::{BodyExt as _, Full};
use hyper::body::Bytes;
use hyper::client::conn::http1;
use hyper::header::{ETAG, HOST, IF_MATCH};
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;

use crate::service::IDEMPOTENCY_KEY;

/// The request timeout.
const ANSWER_WITHIN: Duration = Duration::from_millis(300);

/// The delay before a retry.
const PAUSE: Duration = Duration::from_millis(50);

/// An error that a retry cannot fix.
pub type Problem = Box<dyn Error + Send + Sync>;

/// A client of the service at this address, such as `bills:80`.
#[derive(Clone, Debug)]
pub struct Client {
    /// The address of the service.
    pub server: String,
}

impl Client {
    /// Adds an order to the bill exactly once. `key` identifies the order.
    ///
    /// # Errors
    ///
    /// Fails on an unexpected response.
    pub async fn charge(&self, key: &str, cents: u64) -> Result<(), Problem> {
        loop {
            let (version, owed) = self.bill().await?;
            let update = Request::put("/bill")
                .header(IF_MATCH, version)
                .header(IDEMPOTENCY_KEY, key)
                .body((owed + cents).to_string())?;
            match self.ask(update).await?.status() {
                StatusCode::NO_CONTENT => return Ok(()),
                // Another shop updated the bill first, so the version we read is stale.
                StatusCode::PRECONDITION_FAILED => {}
                status => return Err(format!("the bill cannot be updated: {status}").into()),
            }
        }
    }

    /// Returns the version of the bill and its total in cents.
    ///
    /// # Errors
    ///
    /// Fails on an unexpected response.
    pub async fn bill(&self) -> Result<(String, u64), Problem> {
        let answer = self.ask(Request::get("/bill").body(String::new())?).await?;
        let version = answer.headers().get(ETAG).ok_or("the bill has no version")?;
        Ok((version.to_str()?.to_owned(), str::from_utf8(answer.body())?.parse()?))
    }

    /// Retries a request until it gets a response.
    async fn ask(&self, request: Request<String>) -> Result<Response<Bytes>, Problem> {
        loop {
            match timeout(ANSWER_WITHIN, self.ask_once(request.clone())).await {
                Ok(Ok(answer)) if !is_temporary(answer.status()) => return Ok(answer),
                _ => sleep(PAUSE).await,
            }
        }
    }

    async fn ask_once(&self, request: Request<String>) -> Result<Response<Bytes>, Problem> {
        let stream = TcpStream::connect(&self.server).await?;
        let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
        tokio::spawn(connection);
        let mut request = request.map(|body| Full::new(Bytes::from(body)));
        request.headers_mut().insert(HOST, self.server.parse()?);
        let (head, body) = sender.send_request(request).await?.into_parts();
        Ok(Response::from_parts(head, body.collect().await?.to_bytes()))
    }
}

/// Whether the same request may succeed later.
fn is_temporary(status: StatusCode) -> bool {
    status.is_server_error() || status == StatusCode::TOO_MANY_REQUESTS
}
