//! Serving and calling JSON over HTTP.

use std::time::Duration;

use axum::extract::Request;
use axum::http::StatusCode;
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use axum::{Json, Router};
use reqwest::{Client, RequestBuilder};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::net::TcpListener;

const TIMEOUT: Duration = Duration::from_secs(2);

/// The result of a handler.
pub(crate) type Reply = Result<(StatusCode, Json<Value>), Failure>;

/// Any error of a handler, which its caller sees as a 503.
pub(crate) struct Failure(anyhow::Error);

impl<E: Into<anyhow::Error>> From<E> for Failure {
    fn from(error: E) -> Self {
        Self(error.into())
    }
}

impl IntoResponse for Failure {
    fn into_response(self) -> Response {
        (StatusCode::SERVICE_UNAVAILABLE, format!("{:#}", self.0)).into_response()
    }
}

pub(crate) fn reply(status: StatusCode, body: impl Serialize) -> Reply {
    Ok((status, Json(serde_json::to_value(body)?)))
}

pub(crate) fn ok(body: impl Serialize) -> Reply {
    reply(StatusCode::OK, body)
}

pub(crate) fn ok_if_found(body: Option<impl Serialize>) -> Reply {
    reply(if body.is_some() { StatusCode::OK } else { StatusCode::NOT_FOUND }, body)
}

pub(crate) fn conflict(error: &str) -> Reply {
    reply(StatusCode::CONFLICT, json!({ "error": error }))
}

/// Serves on port 8000. A handler runs to its end even if its caller hangs up, so that every
/// commit is followed by its receipt.
pub(crate) async fn serve(routes: Router) -> anyhow::Result<()> {
    let detach = |request: Request, next: Next| async {
        tokio::spawn(next.run(request)).await.expect("the handler does not panic")
    };
    let listener = TcpListener::bind("0.0.0.0:8000").await?;
    Ok(axum::serve(listener, routes.layer(middleware::from_fn(detach))).await?)
}

pub(crate) fn client() -> Client {
    Client::builder().no_proxy().timeout(TIMEOUT).build().expect("the settings are valid")
}

/// Sends a request, and decodes a successful response.
pub(crate) async fn call<T: DeserializeOwned>(request: RequestBuilder) -> reqwest::Result<T> {
    request.send().await?.error_for_status()?.json().await
}
