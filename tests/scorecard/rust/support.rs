//! The HTTP and SQLite code that services share, and the proof of a bug under one fault.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use anyhow::Result;
use axum::{Json, Router, http::StatusCode};
use holdover::prelude::Closure;
use holdover::sweep::Shown;
use holdover_harness::run::is_staging;
use rusqlite::Connection;
use serde_json::Value;
use tokio::net::TcpListener;

/// Has the form that receipts require, without a dependency on SHA-256.
pub(crate) fn hash(intent: &Value) -> String {
    let mut hasher = DefaultHasher::new();
    intent.to_string().hash(&mut hasher);
    format!("sha256:{:064x}", hasher.finish())
}

pub(crate) fn open(schema: &str) -> Result<Connection> {
    let db = Connection::open("/state.db")?;
    db.execute_batch(&format!("PRAGMA synchronous = EXTRA; BEGIN; {schema}; COMMIT"))?;
    Ok(db)
}

pub(crate) fn reply(result: Result<Value>) -> Result<Json<Value>, StatusCode> {
    result.map(Json).map_err(|_| StatusCode::SERVICE_UNAVAILABLE)
}

pub(crate) async fn serve(routes: Router) -> Result<()> {
    Ok(axum::serve(TcpListener::bind("0.0.0.0:80").await?, routes).await?)
}

pub(crate) async fn call(url: &str, body: Option<&Value>, seconds: u64) -> Result<Value> {
    let http = reqwest::Client::builder().timeout(Duration::from_secs(seconds)).build()?;
    let request = body.map_or_else(|| http.get(url), |body| http.post(url).json(body));
    Ok(request.send().await?.error_for_status()?.json().await?)
}

/// Repeats a request until it succeeds.
pub(crate) async fn insist(url: &str, body: Option<&Value>) -> Value {
    loop {
        if let Ok(answer) = call(url, body, 10).await {
            return answer;
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}

/// The rule that these faults break in the system called `name`. Each of them must be injected.
pub(crate) fn broken_rule(system: Closure, name: &str, faults: &[&str]) -> Option<String> {
    let text = format!("system = '{name}'\nplan.faults = {faults:?}");
    let plan = holdover::plan::SavedPlan::from_toml("proof", &text).unwrap();
    let Shown { saved, run, .. } = holdover::sweep::replay(&system.into(), plan).unwrap();
    let injected = run.faults_fired.iter().filter(|fired| !is_staging(&saved.plan, fired)).count();
    assert_eq!(injected, faults.len(), "{:?}", run.faults_fired);
    run.finding.map(|finding| finding.class().to_owned())
}

/// Asserts that these faults break the rule `proof` of the bug, and no rule of the fix.
pub(crate) fn prove_in_words(system: fn(bool, bool) -> Closure, name: &str, faults: &[&str]) {
    assert_eq!(broken_rule(system(false, true), name, &[]), None);
    assert_eq!(broken_rule(system(false, true), name, faults).as_deref(), Some("proof"));
    assert_eq!(broken_rule(system(true, true), name, faults), None);
}

/// Sweeps the fix. With `BUG` set, it sweeps the bug instead, to show its report.
pub(crate) fn sweep(system: fn(bool, bool) -> Closure) {
    system(std::env::var_os("BUG").is_none(), false).sweep().runs(40).jobs(1).assert_holds();
}

/// `system` takes whether it is fixed, and whether it has the rule `proof`. `fault` is a table of a plan file.
pub(crate) fn prove(system: fn(bool, bool) -> Closure, fault: &str) {
    let broken_rule = |system: Closure, fault: &str| {
        let text = format!("system = 'case'\n[plan]\nheal_at_us = 30000000\nfaults = [{fault}]");
        let plan = holdover::plan::SavedPlan::from_toml("proof", &text).unwrap().plan;
        let run = holdover::run::run(&system.into(), &plan).unwrap();
        run.finding.map(|finding| finding.class().to_owned())
    };
    for (fixed, with_proof) in [(false, false), (false, true), (true, false), (true, true)] {
        assert_eq!(broken_rule(system(fixed, with_proof), ""), None);
    }
    assert_eq!(broken_rule(system(false, true), fault).as_deref(), Some("proof"));
    assert_eq!(broken_rule(system(true, true), fault), None);
}
