//! Operations that share a route, on hosts that share most of a name, are different sites.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use serde_json::Value;
use tempfile::TempDir;

use super::folder;
use super::system_files::output;

/// Two APIs, of which the second repeats the operation `forgetful`.
fn system(forgetful: &str) -> TempDir {
    let text = format!(
        "name = 'shop'
        hosts.api-a = {{ command = [SHOP, 'api'], ready.port = 80 }}
        hosts.api-b = {{ command = [SHOP, 'api'], ready.port = 80, env.FORGETS = '{forgetful}' }}
        clients.app = {{ command = [SHOP, 'client', 'api-a', 'api-b'], after = ['api-a', 'api-b'] }}
        rules = [{{ name = 'once', unique = {{ event = 'applied', by = 'key' }} }}]
        faults = {{ only = ['duplicate-request'], longest = '2s' }}"
    );
    let (folder, text) = (folder(), text.replace("SHOP", "'/usr/bin/python3', '-S', 'shop.py'"));
    fs::write(folder.path().join("holdover.toml"), text).unwrap();
    fs::write(folder.path().join("shop.py"), include_str!("operations/shop.py")).unwrap();
    folder
}

/// Replays a duplicate of the request that these words name.
fn duplicate(folder: &TempDir, request: &str, code: i32) -> String {
    let plan =
        format!("system = 'shop'\nplan.faults = ['duplicate a request app -> api-b at {request}']");
    fs::write(folder.path().join("plan.toml"), plan).unwrap();
    let report = output(folder.path(), "replay plan.toml --trace trace.json", code);
    report.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn each_operation_of_each_host_gets_its_faults() {
    let failure = output(system("refund").path(), "sweep --seeds 4 --no-shrink", 1);
    assert!(failure.contains("`POST /graphql refund` to api-b"), "{failure}");
    let pass = output(system("").path(), "sweep --seeds 4", 0);
    assert!(pass.contains("all 4 core faults"), "{pass}");
}

#[test]
fn words_find_an_operation_whose_duplicate_is_attributed_to_the_proxy() {
    require_python!();
    let folder = system("pay");
    let report = duplicate(&folder, "POST /graphql pay (occurrence 3)", 1);
    for part in [
        "key=api-b-3",
        "204, which a proxy discarded",
        "a proxy repeated app's `POST /graphql pay`",
    ] {
        assert!(report.contains(part), "{report}");
    }
    let error = duplicate(&folder, "POST /graphql pay (occurrence 4)", 2);
    assert!(error.contains("has no occurrence 4; expected 1 to 3"), "{error}");
}

#[test]
fn the_exit_of_a_client_is_not_a_fault() {
    require_python!();
    let folder = system("");
    duplicate(&folder, "POST /graphql refund", 0);
    let trace: Value =
        serde_json::from_slice(&fs::read(folder.path().join("trace.json")).unwrap()).unwrap();
    let faults: Vec<_> =
        trace["faults"].as_array().unwrap().iter().map(|span| &span["text"]).collect();
    assert!(
        matches!(faults[..], [only] if only.as_str().unwrap().starts_with("duplicate")),
        "{faults:?}"
    );
}
