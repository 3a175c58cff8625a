//! The webhooks of stand-ins and of tests. Each mistake of one handler has a fault that finds it.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use tempfile::TempDir;

use super::folder;
use super::light_http::write_script;
use super::lost_work::assert_output;

const ROUTES: &str = "
    [[hosts.api.routes]]
    request = 'POST /v1/plans'
    webhook = { type = 'started', step = 1, name = '${body.name}', plan = '${id}' }
    [[hosts.api.routes]]
    request = 'DELETE /v1/plans/{plan}'
    webhook = { type = 'ended', step = 2, name = '${object.name}', plan = '${id}' }";

const MAILED: &str = "
    [[events]]
    name = 'subscribed'
    pattern = 'subscribed (?<name>.+)'
    [[hosts.mail.routes]]
    request = 'POST /v1/mails'
    event = 'mailed'
    [[rules]]
    name = 'welcome'
    eventually = { event = 'subscribed', then = 'mailed', by = ['name'] }";

/// `test` has the test's further arguments, and `rest` continues the file's top level.
fn billing(bug: &str, test: &str, rest: &str) -> TempDir {
    let file = format!(
        "name = 'billing'
        [hosts.web]
        command = [PYTHON, 'serve']
        env.BUG = '{bug}'
        ready.port = 80
        [hosts.mail]
        service = 'http'
        idempotency.header = 'Key'
        [clients.test]
        command = [PYTHON, 'test', {test}]
        after = 'web'
        may-fail = true
        {rest}"
    );
    let folder = folder();
    let file = file.replace("PYTHON", "'/usr/bin/python3', '-S', 'billing.py'");
    let file = file.replace("API", "[hosts.api]\nservice = 'http'\nidempotency.header = 'Key'\n");
    fs::write(folder.path().join("holdover.toml"), file).unwrap();
    write_script(folder.path(), "billing.py", include_str!("webhooks/billing.py"));
    folder
}

/// The stand-in sends the webhooks. `endpoint` has further keys of its table.
fn provided(bug: &str, endpoint: &str) -> TempDir {
    billing(bug, "", &format!("API webhooks = {{ url = 'http://web/billing'{endpoint} }}{ROUTES}"))
}

/// The test sends the webhooks, with this header.
fn played(bug: &str, header: &str, rest: &str) -> TempDir {
    billing(bug, &format!("'{header}'"), rest)
}

#[track_caller]
fn assert_found(system: &TempDir, parts: &[&str]) {
    assert_output(
        system.path(),
        &["sweep", "--seeds", "20", "-j1", "--no-shrink", "--fail-fast"],
        1,
        parts,
    );
}

/// The fault breaks the first system, and not its twin.
#[track_caller]
fn assert_twins([bug, twin]: [TempDir; 2], fault: &str, parts: &[&str]) {
    assert_output(bug.path(), &["run", "--fault", fault], 1, parts);
    assert_output(twin.path(), &["run", "--fault", fault], 0, &["HOLDS"]);
    assert!(!twin.path().join("seeds/outcomes").exists(), "the twin has an outcome");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn an_early_webhook_is_among_the_first_faults() {
    require_python!();
    let parts =
        ["FAILED work-finishes", "as far as api's `POST /billing", "never repeats a webhook"];
    assert_found(&provided("early", ""), &parts);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn late_and_repeated_webhooks_and_killed_handlers_are_among_the_first_faults() {
    assert_found(&provided("late", ", style = 'github'"), &["FAILED same-data", "| started"]);
    assert_found(&provided("twice", ", style = 'slack'"), &["FAILED same-data", "credits"]);
    assert_found(&provided("killed", ", style = 'shopify'"), &["FAILED work-finishes"]);
    assert_found(&provided("hasty", ", style = 'github'"), &["FAILED work-finishes", "kill web"]);
    assert_found(&provided("fetch", ""), &["FAILED same-data", "| started"]);
    assert_found(&provided("split", ""), &["FAILED work-finishes", "kill web"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_correct_handler_passes_every_core_fault() {
    let systems = [provided("", ""), played("", "Stripe-Signature", "API")];
    for system in systems {
        assert_output(system.path(), &["sweep", "--depth", "effects"], 0, &["no failure"]);
    }
}

#[test]
fn a_lost_response_makes_the_provider_repeat_its_event() {
    require_python!();
    let fault = "lose a response web -> api at POST /billing";
    let parts = ["same-data", "api sent `POST /billing type=started` to web again"];
    assert_twins([provided("twice", ""), provided("", "")], fault, &parts);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_copy_of_a_tests_unsigned_webhook_is_the_same_event_or_gets_a_note() {
    require_python!();
    let fault = "duplicate a request test -> web at POST /billing type=started (occurrence 2)";
    let systems = ["twice", ""].map(|bug| played(bug, "Webhook-Id", "API"));
    assert_twins(systems, fault, &["FAILED same-data", "credits"]);

    let run = ["run", "--fault", fault];
    let note = "a copy of `POST /billing` to web changed rows again";
    assert_output(played("twice", "X-Trace", "API").path(), &run, 0, &[note, "`webhooks`"]);
    let report = assert_output(played("", "X-Trace", "API").path(), &run, 0, &[]);
    assert!(!report.contains("a copy of"), "{report}");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn events_that_differ_only_in_their_ids_are_told_apart() {
    require_python!();
    let systems = ["twice", ""].map(|bug| billing(bug, "'Webhook-Id', 'equal'", "API"));
    let fault = "lose a response web -> test at POST /billing";
    assert_twins(systems, fault, &["FAILED same-data", "credits"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn github_neither_repeats_nor_is_blamed_for_a_lost_delivery() {
    require_python!();
    let system = provided("twice", ", style = 'github', secret = 'dummy'");
    let repeated = ["run", "--fault", "duplicate a request api -> web at POST /billing"];
    assert_output(system.path(), &repeated, 2, &["api delivers each webhook once"]);
    let killed = ["run", "--fault", "kill web, restart after 1s before POST /v1/mails"];
    assert_output(
        system.path(),
        &killed,
        1,
        &["api gave up on the webhook `started`", "UNDECIDED"],
    );
    assert_output(provided("killed", ", style = 'stripe'").path(), &killed, 1, &["work-finishes"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_row_that_waits_for_a_person_excuses_its_missing_effect() {
    require_python!();
    let systems = [provided("once", ""), provided("once", "")];
    let path = systems[1].path().join("holdover.toml");
    let declared = "ready.port = 80\nneeds-operator = { 'mails.state' = ['unconfirmed'] }";
    fs::write(&path, fs::read_to_string(&path).unwrap().replace("ready.port = 80", declared))
        .unwrap();
    assert_twins(systems, "kill web, restart after 1s before POST /v1/mails", &["work-finishes"]);
}

#[test]
fn an_endpoint_that_accepts_nothing_is_reported() {
    require_python!();
    let system = billing("", "", &format!("API webhooks.url = 'http://web/hooks'{ROUTES}"));
    assert_output(system.path(), &["run"], 0, &["the webhook `started` of api got the status 404"]);
    let unsubscribed = provided("", ", events = ['begun']");
    assert_output(
        unsubscribed.path(),
        &["sweep", "--seeds", "2"],
        0,
        &["no webhook of api was accepted"],
    );
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_tests_failed_webhook_is_delivered_again_if_it_is_signed_or_listed() {
    require_python!();
    let fault = "lose a request web -> mail at POST /v1/mails";
    for (header, rest) in
        [("Svix-Signature", "API"), ("X-Trace", "webhooks = ['POST /billing']\nAPI")]
    {
        let systems = ["killed", ""].map(|bug| played(bug, header, rest));
        assert_twins(systems, fault, &["work-finishes"]);
    }
    assert_output(played("killed", "X-Trace", "API").path(), &["run", "--fault", fault], 0, &[]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_webhook_is_sent_for_a_test_that_has_given_up() {
    require_python!();
    let fault = ["run", "--fault", "lose a response web -> test at POST /subscribe"];
    assert_output(
        played("", "Stripe-Signature", &format!("API{MAILED}")).path(),
        &fault,
        1,
        &["rule welcome: holds", "UNDECIDED billing: the retry"],
    );
    assert_output(played("", "X-Trace", &format!("API{MAILED}")).path(), &fault, 1, &["welcome"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_tests_webhooks_change_places() {
    require_python!();
    let rest = "API [faults]\nonly = ['race']";
    let sweep = ["sweep", "--depth", "workload", "-j1", "--no-shrink", "--fail-fast"];
    let late = ["FAILED same-data", "arrived after the later `POST /billing"];
    assert_output(played("late", "Stripe-Signature", rest).path(), &sweep, 1, &late);
    let early = ["FAILED same-data", "arrived before `POST /subscribe` (A) had the response"];
    assert_output(played("early", "Stripe-Signature", rest).path(), &sweep, 1, &early);
    assert_output(played("", "Stripe-Signature", rest).path(), &sweep, 0, &["HOLDS"]);
}

#[test]
fn a_bad_setting_is_an_error_with_its_place() {
    let endpoint = |keys: &str| format!("API webhooks = {{ {keys} }}{ROUTES}");
    let template = |body: &str| {
        format!(
            "API webhooks.url = 'http://web/'\n[[hosts.api.routes]]\nrequest = 'POST /x'\nwebhook = {body}"
        )
    };
    for (rest, message) in [
        (endpoint("url = 'https://web/'"), "must start with `http://`"),
        (endpoint("url = 'http://localhost:8000/'"), "no program of this file; expected `web`"),
        (endpoint("url = 'http://web:99999/'"), "is malformed"),
        (endpoint("url = 'http://web/', style = 'paypal'"), "expected one of `stripe`"),
        (endpoint("url = 'http://web/', secret = 'x'"), "needs a `style`"),
        (endpoint("url = 'http://web/', style = 'standard', secret = 'whsec_!'"), "Base64"),
        (endpoint("uri = 'http://web/'"), "`url`"),
        (format!("API {ROUTES}"), "needs an endpoint"),
        ("API webhooks.url = 'http://web/'".into(), "needs a route that causes an event"),
        (template("{ type = '${kind}' }"), "`webhook.type`: unknown placeholder"),
        (template("'paid'"), "expected a table"),
        ("webhooks = ['GET /billing']".into(), "after POST, PUT or PATCH"),
        ("webhooks.url = 'http://web/'".into(), "a list on the client"),
    ] {
        assert_output(billing("", "", &rest).path(), &["run"], 2, &[message, "holdover.toml:"]);
    }
}
