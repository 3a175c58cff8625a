//! JSON requests and responses over HTTP.

use std::convert::Infallible;
use std::error::Error;
use std::io;
use std::time::Duration;

use axum::Router;
use holdover::net::{TcpListener, TcpStream};
use holdover::time::timeout;
use http_body_util::{BodyExt as _, Full};
use hyper::body::Bytes;
use hyper::header::{CONTENT_TYPE, HOST};
use hyper::{Request, StatusCode, client, server};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The request timeout.
const ANSWER_WITHIN: Duration = Duration::from_millis(300);

/// The reason why a request failed.
#[derive(Debug)]
pub enum Problem {
    /// The server refused it.
    Refused,
    /// The outcome is unknown.
    Silence,
}

/// Serves requests indefinitely.
///
/// # Errors
///
/// Fails if the port is in use.
pub async fn serve(router: Router) -> io::Result<Infallible> {
    let service = TowerToHyperService::new(router);
    let listener = TcpListener::bind("0.0.0.0:80").await?;
    loop {
        let (stream, _) = listener.accept().await?;
        let connection = server::conn::http1::Builder::new()
            // The `Date` header reads the real clock, which would make runs nondeterministic.
            .auto_date_header(false)
            .timer(TokioTimer::new())
            .serve_connection(TokioIo::new(stream), service.clone());
        tokio::spawn(connection);
    }
}

/// Sends one request to a host.
///
/// # Errors
///
/// Fails on a refusal or a timeout.
pub async fn ask<A: DeserializeOwned>(
    host: &str,
    path: &str,
    question: &impl Serialize,
) -> Result<A, Problem> {
    let answer = timeout(ANSWER_WITHIN, exchange(host, path, question)).await;
    match answer {
        Ok(Ok((StatusCode::OK, body))) => {
            serde_json::from_slice(&body).map_err(|_| Problem::Refused)
        }
        Ok(Ok((StatusCode::CONFLICT, _))) => Err(Problem::Refused),
        _ => Err(Problem::Silence),
    }
}

async fn exchange(
    host: &str,
    path: &str,
    question: &impl Serialize,
) -> Result<(StatusCode, Bytes), Box<dyn Error>> {
    let request = Request::post(path)
        .header(HOST, host)
        .header(CONTENT_TYPE, "application/json")
        .body(Full::new(Bytes::from(serde_json::to_vec(question)?)))?;
    let stream = TcpStream::connect((host, 80)).await?;
    let (mut sender, connection) = client::conn::http1::handshake(TokioIo::new(stream)).await?;
    tokio::spawn(connection);
    let (head, body) = sender.send_request(request).await?.into_parts();
    Ok((head.status, body.collect().await?.to_bytes()))
}
