//! The client. It retries the same order when a response is slow.

use std::time::Duration;

use reqwest::{Client, Response};
use tokio::time::sleep;
use uuid::Uuid;

/// The request timeout.
const ANSWER_WITHIN: Duration = Duration::from_millis(300);

/// The delay before a retry.
const PAUSE: Duration = Duration::from_millis(50);

/// Buys a seat at an office, such as `http://office`.
///
/// # Errors
///
/// Fails if the HTTP client cannot be built.
pub async fn buy(office: &str) -> reqwest::Result<u32> {
    let client = Client::builder().timeout(ANSWER_WITHIN).build()?;
    let order = Uuid::new_v4().to_string();
    loop {
        let answer = client.post(format!("{office}/seats")).body(order.clone()).send().await;
        match seat(answer).await {
            Ok(seat) => return Ok(seat),
            Err(_) => sleep(PAUSE).await,
        }
    }
}

async fn seat(answer: reqwest::Result<Response>) -> reqwest::Result<u32> {
    answer?.error_for_status()?.json().await
}
