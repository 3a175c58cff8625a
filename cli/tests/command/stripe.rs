//! `service = "stripe"` in system files. Each bug has a correct twin.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use super::light_http::write_script;
use super::{folder, holdover, text};

const FILE: &str = "name = 'shop'\n[hosts.stripe]\nservice = 'stripe'\n\
    [clients.app]\ncommand = ['python3', '-S', 'app.py']\nafter = 'stripe'\n";

const PRELUDE: &str = r#"import json, light_http
def post(path, form, key=None):
    headers = {"Content-Type": "application/x-www-form-urlencoded"} | ({"Idempotency-Key": key} if key else {})
    return json.loads(light_http.request("api.stripe.com", "POST", "/v1/" + path, form, headers, timeout=2).body)
def retry(attempt):
    while True:
        try:
            return attempt()
        except OSError:
            pass
def prepare():
    return post("payment_intents", "amount=500&currency=usd")["id"]
def confirm(intent):
    return post(f"payment_intents/{intent}/confirm", "payment_method=pm_card_visa")
"#;

/// Runs a script, and loses the response to its first such request.
fn report(script: &str, request: &str) -> String {
    let folder = folder();
    fs::write(folder.path().join("holdover.toml"), FILE).unwrap();
    write_script(folder.path(), "app.py", &[PRELUDE, script].concat());
    let fault = format!("lose a response stripe -> app before the response to {request}");
    let output = holdover(folder.path(), &["run", "--fault", &fault]);
    text(&output.stderr) + &text(&output.stdout)
}

#[track_caller]
fn assert_holds(report: &str) {
    assert!(
        report.contains("rule effect-once: holds") && !report.contains("right only if"),
        "{report}"
    );
}

#[test]
fn a_second_intent_is_a_duplicate_only_if_it_is_paid() {
    const CONFIRM: &str = "POST /v1/payment_intents/{id}/confirm";
    require_python!();
    let buggy = "retry(lambda: confirm(prepare()))";
    let failure = report(buggy, CONFIRM);
    assert!(failure.contains("FAILS shop: effect-once"), "{failure}");
    assert_holds(&report(buggy, "POST /v1/payment_intents"));
    assert_holds(&report("intent = retry(prepare)\nretry(lambda: confirm(intent))", CONFIRM));
}

#[test]
fn a_whole_refund_makes_up_for_a_duplicate() {
    require_python!();
    let script = |refund: &str| {
        format!(
            "intents = []\nretry(lambda: intents.append(prepare()) or confirm(intents[-1]))\n\
             for intent in intents[:-1]: post('refunds', f'payment_intent={{intent}}{refund}')"
        )
    };
    let request = "POST /v1/payment_intents/{id}/confirm";
    assert_holds(&report(&script(""), request));
    let failure = report(&script("&amount=100"), request);
    assert!(failure.contains("FAILS shop: effect-once"), "{failure}");
}

#[test]
fn a_saved_error_makes_an_endless_retry_charge_again() {
    require_python!();
    let run = |attempts: u32| {
        let script = format!(
            "import time\nfor _ in range({attempts}):\n  \
             if 'id' in post('charges', 'amount=500&currency=usd&source=tok_visa', 'order-7'): break\n  \
             time.sleep(4 * 3600)"
        );
        let folder = folder();
        fs::write(folder.path().join("holdover.toml"), format!("settle-timeout = '24h'\n{FILE}"))
            .unwrap();
        write_script(folder.path(), "app.py", &[PRELUDE, &script].concat());
        let fault = "save an error for a request app -> stripe at POST /v1/charges";
        text(&holdover(folder.path(), &["run", "--fault", fault]).stdout)
    };
    let failure = run(9);
    assert!(failure.contains("FAILS shop: effect-once"), "{failure}");
    assert_holds(&run(2));
}

#[test]
fn the_buyer_pays_only_a_session_whose_url_has_arrived() {
    const SHOP: &str = r#"
import sys
def handle(request):
    form = "mode=payment&success_url=http://web/&line_items[0][price]=price_a&line_items[0][quantity]=1"
    print("handled", request.path, flush=True)
    request.respond(200, b"" if json.loads(request.body) else post("checkout/sessions", form)[sys.argv[1]].encode())
if sys.argv[1:]:
    light_http.Server(handle).serve_forever()
retry(lambda: light_http.request("web", "POST", "/checkout", "{}"))
"#;
    require_python!();
    let run = |field: &str, arguments: &[&str]| {
        let file = format!(
            "name = 'shop'
            hosts.stripe = {{ service = 'stripe', webhooks = {{ url = 'http://web/paid', events = ['checkout.session.completed'] }} }}
            hosts.web = {{ command = ['python3', '-S', 'app.py', '{field}'], ready.port = 80 }}
            clients.user = {{ command = ['python3', '-S', 'app.py'], after = 'web' }}"
        );
        let folder = folder();
        fs::write(folder.path().join("holdover.toml"), file).unwrap();
        write_script(folder.path(), "app.py", &[PRELUDE, SHOP].concat());
        text(&holdover(folder.path(), arguments).stdout)
    };
    let retried = run("url", &["run", "--fault", "lose a response web -> user at POST /checkout"]);
    let counts = ["handled /checkout", "handled /paid"].map(|line| retried.matches(line).count());
    assert_eq!(counts, [2, 1], "{retried}");
    let hidden = run("mode", &["run"]);
    assert!(hidden.contains("was never paid") && !hidden.contains("handled /paid"), "{hidden}");
}

/// A shop whose buyer returns to an order until its webhook has marked it paid. The server's argument is the
/// idempotency key of its session, and the client's is what it does.
const CHECKOUT: &str = r#"
import sys, time
paid = []
def answer(request):
    if request.method == "GET":
        return f"thanks for {len(paid)} payments"
    if json.loads(request.body):
        paid.append(1)
    form = "mode=payment&success_url=http://web/&line_items[0][price]=price_a&line_items[0][quantity]=1"
    return "" if paid else post("checkout/sessions", form, sys.argv[2])["url"] + " " * 200
def fetch(url, body=""):
    _, _, host, path = url.strip().split('#')[0].split("/", 3)
    response = retry(lambda: light_http.request(host, "POST" if body else "GET", "/" + path, body, timeout=15))
    assert response.status < 400
    return fetch(response.headers["Location"]) if response.status >= 300 else response.body.decode()
if sys.argv[1] == "serve":
    light_http.Server(lambda request: request.respond(200, answer(request).encode()), is_threaded=True).serve_forever()
url = fetch("http://web/checkout", "{}")
if sys.argv[1] == "visit":
    sys.exit(fetch(url) != "thanks for 1 payments")
time.sleep(5)
fetch("http://web/checkout", "{}")
print(fetch("http://web/"))
"#;

fn checkout(key: &str, conduct: &str, arguments: &[&str]) -> String {
    let file = format!(
        "name = 'shop'
        hosts.stripe = {{ service = 'stripe', webhooks = {{ url = 'http://web/paid', events = ['checkout.session.completed'] }} }}
        hosts.web = {{ command = ['python3', '-S', 'app.py', 'serve', '{key}'], ready.port = 80 }}
        clients.user = {{ command = ['python3', '-S', 'app.py', '{conduct}'], after = 'web' }}"
    );
    output_of(&file, CHECKOUT, arguments)
}

fn output_of(file: &str, script: &str, arguments: &[&str]) -> String {
    let folder = folder();
    fs::write(folder.path().join("holdover.toml"), file).unwrap();
    write_script(folder.path(), "app.py", &[PRELUDE, script].concat());
    let output = super::holdover_with(folder.path(), arguments, &[]);
    text(&output.stderr) + &text(&output.stdout)
}

const LATE_WEBHOOK: [&str; 3] =
    ["run", "--fault", "delay the next data stripe -> web by 12s at POST /paid"];

#[test]
fn a_second_payment_through_checkout_is_a_duplicate() {
    require_python!();
    let failure = checkout("", "return", &LATE_WEBHOOK);
    assert!(failure.contains("FAILS shop: effect-once"), "{failure}");
    assert!(failure.contains("Send a stable key"), "{failure}");
    assert_holds(&checkout("order-7", "return", &LATE_WEBHOOK));
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_buyer_pays_once_if_only_one_of_two_sessions_arrives() {
    require_python!();
    for fault in ["duplicate a request user -> web", "truncate a response web -> user"] {
        let report =
            checkout("", "return", &["run", "--fault", &format!("{fault} at POST /checkout")]);
        assert!(report.contains("thanks for 1 payments"), "{report}");
        assert_holds(&report);
    }
}

#[test]
fn a_paid_session_that_should_have_expired_is_an_outcome() {
    require_python!();
    let file = "name = 'shop'
        hosts.stripe.service = 'stripe'
        clients.app = { command = ['python3', '-S', 'app.py'], in-process = false }";
    let script = r#"
import time
form = "mode=payment&line_items[0][price]=price_a&line_items[0][quantity]=1"
first = post("checkout/sessions", form, "a")
try:
    post(f"checkout/sessions/{first['id']}/expire", "", "b")
except OSError:
    pass
post("checkout/sessions", form, "c")
time.sleep(20)
"#;
    for (delay, has_outcome) in [("15s", true), ("1ms", false)] {
        let fault = format!(
            "delay the next data app -> stripe by {delay} at POST /v1/checkout/sessions/{{id}}/expire"
        );
        let report = output_of(file, script, &["run", "--fault", &fault]);
        assert_eq!(report.contains("REVIEW"), has_outcome, "{report}");
    }
}

#[test]
fn the_success_page_precedes_only_a_late_webhook() {
    require_python!();
    assert_holds(&checkout("", "visit", &["run"]));
    let failure = checkout("", "visit", &LATE_WEBHOOK);
    assert!(failure.contains("FAILS shop"), "{failure}");
}

#[test]
fn what_is_ignored_or_matches_nothing_is_named() {
    require_python!();
    let file = "name = 'shop'
        hosts.stripe = { service = 'stripe', webhooks = { url = 'http://app/', events = ['invoice.piad', 'invoice.voided'] } }
        hosts.model = { service = 'model', replies = [{ call = [{ tool = 'refnud' }] }] }
        clients.app = { command = ['python3', '-S', 'app.py'], may-fail = true, webhooks = ['POST /v1/charegs'] }";
    let script = r#"
light_http.request("model", "POST", "/v1/responses", json.dumps({"tools": [{"type": "function", "name": "refund"}, {"type": "shell"}]}))
post("charges", "amount=500&currency=usd&source=tok_visa&tip=5")"#;
    for arguments in [&["run"][..], &["sweep", "--seeds", "1", "-j1"]] {
        let report =
            output_of(file, script, arguments).split_whitespace().collect::<Vec<_>>().join(" ");
        for part in [
            "stripe does not emulate `tip` of `POST /v1/charges`",
            "never sends the event `invoice.piad` (the nearest is `invoice.paid`)",
            "matched the subscription to `invoice.voided`",
            "matched its reply 1",
            "`refnud` (the nearest is `refund`)",
            "`POST /v1/charegs` (the nearest is `POST /v1/charges`)",
            "model cannot call the tool `shell`",
        ] {
            assert_eq!(report.matches(part).count(), 1, "{part}: {report}");
        }
    }
}
