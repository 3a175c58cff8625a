//! The listing of the guide to MCP servers.

use example_spending_limits::adapter::{self, Form};
use example_spending_limits::billing::{self, Change};
use holdover_unchanged as _; // Simulates sockets, files, clocks and threads.

pub fn tools_take_effect_once() {
    holdover_mcp::trial("limits", |worker| adapter(worker, "http://billing"))
        .host("billing", || billing::serve("0.0.0.0:80"))
        .effects(changes)
        .sweep()
        .assert_holds();
}

pub fn adapter(worker: &str, billing: &str) -> adapter::Adapter {
    adapter::Adapter::new(worker, billing, Form::Fenced)
}

pub async fn changes() -> Vec<Change> {
    reqwest::get("http://billing/changes").await.unwrap().json().await.unwrap()
}
