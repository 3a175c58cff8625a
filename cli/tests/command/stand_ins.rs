//! `service = "http"` in system files.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::path::Path;

use super::system_files::{output, system};
use super::{folder, holdover, is_refused, text};

const STAND_IN: &str = "[hosts.pay]\nservice = 'http'\naliases = 'api.pay.example'\n";

const PRELUDE: &str = r#"import http.client, json, time
def call(method, path):
    while True:
        connection = http.client.HTTPSConnection("api.pay.example", timeout=2)
        try:
            connection.request(method, path, iter([b'{"order"', b': 7}']), {"Key": "order-7"})
            response = connection.getresponse()
            if response.status < 300:
                return response.read()
        except OSError:
            time.sleep(1)
"#;

const CHARGE: &str = "call('POST', '/charges')";

fn shop(script: &str, keys: &str) -> tempfile::TempDir {
    let (folder, client) =
        (folder(), "[clients.app]\ncommand = ['python3', 'app.py']\nafter = 'pay'");
    fs::write(
        folder.path().join("holdover.toml"),
        format!("name = 'shop'\n{client}\n{STAND_IN}{keys}"),
    )
    .unwrap();
    fs::write(folder.path().join("app.py"), [PRELUDE, script].concat()).unwrap();
    folder
}

#[track_caller]
fn assert_has(report: &str, parts: &[&str]) {
    for part in parts {
        assert!(report.contains(part), "no {part:?} in {report}");
    }
}

fn lose_response(folder: &Path) -> String {
    let fault = "lose a response pay -> app before the response to POST /charges";
    let result = holdover(folder, &["run", "--fault", fault, "--save", "seeds"]);
    (text(&result.stderr) + &text(&result.stdout)).split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_duplicate_is_reported_with_its_lines_and_replayed() {
    let folder = shop(CHARGE, "");
    let parts = [
        "FAILS shop: effect-once",
        "both: POST /charges order=7 (from app, no key)",
        "took effect on pay; the code is at app.py:6",
        "reconcile before retrying",
    ];
    assert_has(&lose_response(folder.path()), &parts);
    assert_has(&output(folder.path(), "replay --all", 0), &["effect-once"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_key_helps_until_it_expires() {
    for (keep, verdict) in [("168h", "rule effect-once: holds"), ("1s", "The key had expired")] {
        let folder = shop(CHARGE, &format!("idempotency = {{ header = 'Key', keep = '{keep}' }}"));
        assert_has(&lose_response(folder.path()), &[verdict]);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_known_site_hides_no_other_in_shards() {
    let known = "[[known]]\nrule = 'effect-once'\nsite = 'POST /mail'\nreason = 'It is harmless.'";
    let folder = shop(&format!("call('POST', '/mail'); call('POST', '/search'); {CHARGE}"), known);
    for shard in [1, 2] {
        let command = format!("sweep --seeds 10 --no-shrink --shard {shard}/2 --json");
        let result = holdover(folder.path(), &command.split(' ').collect::<Vec<_>>());
        fs::write(folder.path().join(format!("{shard}.json")), result.stdout).unwrap();
    }
    let report = output(folder.path(), "merge 1.json 2.json --verbose", 1);
    let counted = "as effects: `POST /charges`, `POST /mail`; as no effect: `POST /search`";
    assert_has(&report, &["site: `POST /charges`", "It is harmless", counted]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn without_an_effect_only_another_rule_or_a_declaration_can_pass() {
    let report = output(shop("call('GET', '/charges')", "").path(), "sweep --seeds 3", 1);
    assert_has(&report, &["not checked, because no stand-in received an effect"]);
    let route = "[[hosts.pay.routes]]\nrequest = 'POST /charges'\neffect = false\nevent = 'charged'\nstream = [{ data = '${body.order}' }]\n";
    let script = format!("assert {CHARGE} == b'data: 7\\n\\n'");
    let report = output(shop(&script, route).path(), "sweep --seeds 3", 0);
    assert_has(&report, &["anything to compare: effect-once"]);
    let rule = "[[rules]]\nname = 'mine'\nunique = { event = 'charged', by = 'order' }";
    let folder = shop(&script, &[route, rule].concat());
    assert_has(&output(folder.path(), "run", 0), &["rule mine: holds"]);
    assert_has(&lose_response(folder.path()), &["FAILS shop: mine"]);
}

#[test]
fn a_failure_after_a_guess_names_the_route_and_a_description_mends_it() {
    require_python!();
    let script = format!("json.loads({CHARGE})['status']");
    let parts = [
        "guessed response",
        r#""order":7}"#,
        r#"[[hosts.pay.routes]] with `request = "POST /charges"`"#,
    ];
    assert_has(&output(shop(&script, "").path(), "run", 1), &parts);
    let folder = shop(&script, "openapi = 'pay.yaml'");
    let description = "\u{feff}swagger: 2.0\r\npaths:\r\n  /charges:\r\n    post: {responses: {200: {schema: {properties: {status: {}}}}}}\r\n";
    fs::write(folder.path().join("pay.yaml"), description).unwrap();
    output(folder.path(), "run", 0);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn an_error_that_only_a_fault_causes_is_not_blamed_on_an_effect() {
    let script = format!("t = time.time()\n{CHARGE}\nif time.time() > t + 1: print('TypeError')");
    let report = lose_response(shop(&script, "idempotency = { header = 'Key' }").path());
    assert_has(&report, &["TypeError", "effect-once: holds"]);
    assert!(!report.contains("guessed response"), "{report}");
}

#[test]
fn mistakes_are_refused_at_their_line() {
    let route = |rest: &str| format!("[[hosts.pay.routes]]\nrequest = 'POST /a/{{b}}'\n{rest}");
    for (keys, problem) in [
        ("replicas = 2".into(), "`replicas` does not apply"),
        ("idempotency = {}".into(), "either `header` or `field`"),
        ("idempotency = { header = 'Key: a' }".into(), "the name of a header"),
        ("idempotency = { field = 'a', keep = 5 }".into(), "expected a duration"),
        ("openapi = 'https://api.pay.example/a.json'".into(), "fetches nothing"),
        ("openapi = 'events'".into(), "expected a version"),
        ("openapi = 'deep.yaml'".into(), "deep.yaml: "),
        ("routes = [{ request = '/a' }]".into(), "needs a method and a path"),
        ("routes = [{ request = 'PSOT /a' }]".into(), "unknown method"),
        ("routes = [{ request = 'GET /a/:id' }]".into(), "malformed parameter"),
        ("routes = [{ request = 'GET /a?b' }]".into(), "without a host or a query"),
        (route("status = 99"), "from 200 to 599"),
        (route("response = { a = ['${bdy.a}'] }"), "`response.a.0`: unknown placeholder"),
        (route("response = '${path.c}'"), "needs `{c}`"),
        (route("response = '${id'"), "has no `}`"),
        (route("headers = { Content-Length = 1 }"), "set by the stand-in"),
        (route("response = {}\nstream = [{ data = 1 }]"), "not both"),
        (route("[[hosts.pay.routes]]\nrequest = 'POST /a/c'"), "takes all requests"),
        ("[hosts.b]\ncommand = ['true']\nopenapi = 'a'".into(), "needs `service = \"http\"`"),
    ] {
        let folder = system(&format!("{STAND_IN}{keys}"), "paid");
        fs::write(folder.path().join("deep.yaml"), "- ".repeat(9_999)).unwrap();
        let place = format!("holdover.toml:{}: ", 6 + keys.lines().count());
        is_refused(folder.path(), &["run"], &[&place, problem]);
    }
}

#[test]
fn too_many_routes_or_values_are_refused_with_the_limit() {
    let routes: Vec<_> =
        (0..5_001).map(|index| format!("{{ request = 'GET /{index}' }}")).collect();
    let folder = system(&format!("{STAND_IN}routes = [{}]", routes.join(",")), "paid");
    is_refused(folder.path(), &["run"], &["at most 5000 routes"]);

    let folder = system(&format!("{STAND_IN}openapi = 'pay.json'"), "paid");
    let zeros = "0,".repeat(4_000_000);
    for (values, problem) in [
        (format!("[{zeros}0]"), "at most 4000000 keys and values"),
        (format!(r#""\"{zeros}""#), "expected a version"),
    ] {
        fs::write(folder.path().join("pay.json"), format!(r#"{{"x": {values}}}"#)).unwrap();
        is_refused(folder.path(), &["run"], &[problem]);
    }
}
