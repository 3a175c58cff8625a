//! The workload. It retries after errors, and asserts nothing.

use std::time::Duration;

use serde_json::json;
use tokio::time::sleep;

/// Raises a limit, and then lowers it.
pub(crate) async fn change_limit_twice() {
    let http = reqwest::Client::builder().no_proxy().build().unwrap();
    for (key, cents) in [("raise", 900), ("lower", 200)] {
        for host in ["app-1", "app-2"].iter().cycle() {
            let request = http
                .post(format!("http://{host}:8000/changes"))
                .timeout(Duration::from_secs(10))
                .header("idempotency-key", key)
                .json(&json!({ "account": "acme", "cents": cents }));
            if request.send().await.is_ok_and(|response| response.status().is_success()) {
                break;
            }
            sleep(Duration::from_secs(1)).await;
        }
    }
}
