//! Sweeps with one test in each run.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use serde_json::{Value, json};
use tempfile::TempDir;

use super::host_keys::{assert_has, project};
use super::{holdover, light_http, text};

fn shop(fault: &str, variables: &str, each: &str) -> TempDir {
    let system = format!(
        "faults.only = ['{fault}']
        [hosts.api]
        service = 'http'
        idempotency = {{ header = 'Idempotency-Key' }}
        [hosts.web]
        command = ['python3', '-S', 'shop.py', 'serve']
        env = {{ {variables} }}
        ready = {{ port = 80 }}
        [clients.tests]
        command = ['python3', '-S', 'shop.py', '${{test}}']
        after = 'web'
        may-fail = true
        retry-failed = false
        each = {each}"
    );
    project(&system, &[("shop.py", include_str!("each/shop.py")), light_http::FILE])
}

#[track_caller]
fn output(project: &TempDir, command: &str, code: i32) -> [String; 2] {
    let output = holdover(project.path(), &command.split(' ').collect::<Vec<_>>());
    let streams = [text(&output.stdout), text(&output.stderr)];
    assert_eq!(output.status.code(), Some(code), "{}", streams.concat());
    streams
}

#[track_caller]
fn report(project: &TempDir, command: &str, code: i32) -> Value {
    serde_json::from_str(&output(project, &format!("{command} --json"), code)[0]).unwrap()
}

#[test]
fn a_shared_site_is_tried_for_each_request_in_its_cheapest_test() {
    require_python!();
    let each = "['test::buy gift renew', 'test::buy', 'test::renew']";
    let project = shop("lose-response", "KEYLESS = 'renew'", each);
    let found = report(&project, "sweep --depth effects --fail-fast --no-shrink", 1);
    let failure = &found["failures"][0];
    assert_eq!([&failure["finding"], &failure["test"]], ["effect-once", "test::renew"]);
    let [replay, _] =
        output(&project, &format!("replay {}", failure["saved"].as_str().unwrap()), 1);
    assert_has(&replay, "test: test::renew");

    let file = project.path().join("holdover.toml");
    let renamed = std::fs::read_to_string(&file).unwrap().replace("test::renew", "test::extend");
    std::fs::write(file, renamed).unwrap();
    assert_has(&output(&project, "replay --all", 2)[1], "After renaming a test");
}

#[test]
fn each_path_of_a_route_gets_its_own_faults() {
    require_python!();
    let project = shop("lose-response", "KEYLESS = '8'", "['pay?as=7', 'pay?as=8']");
    let found = report(&project, "sweep --depth effects --fail-fast --no-shrink", 1);
    assert_eq!(found["failures"][0]["test"], "pay?as=8");
}

#[test]
fn the_tests_that_are_left_out_are_named_and_a_failing_one_is_a_gap() {
    require_python!();
    let listing =
        "printf 'test::dependent\\\\n test::buy\\\\ntest::unit\\\\ntest::renew\\\\n4 tests\\\\n'";
    let each = format!("{{ command = ['sh', '-c', \"{listing}\"], matching = '::' }}");
    let project = shop("lose-response", "", &each);
    let [summary, _] = output(&project, "sweep --depth effects --strict", 0);
    let summary = summary.split_whitespace().collect::<Vec<_>>().join(" ");
    for part in [
        "fail alone, and were left out: test::dependent.",
        "reach no server, and were left out: test::unit.",
        "one of 2 tests, so races between different tests were not tried",
        "PARTIAL shop: no failure",
        "the failing test test::dependent",
    ] {
        assert_has(&summary, part);
    }
    assert_has(&output(&project, "run --test test::buy", 0).concat(), "POST /charges for=buy");
    assert_has(&output(&project, "run --test test::by", 2)[1], "no such test");
}

#[test]
fn a_suite_without_a_usable_test_does_not_pass() {
    require_python!();
    for each in ["['test::unit']", "['test::unit', 'test::dependent']"] {
        assert_eq!(report(&shop("kill", "", each), "sweep --seeds 2", 1)["holds"], false);
    }
}

#[test]
fn mistakes_in_each_are_named() {
    let client = "clients.tests = { command = ['echo', '${test}'], each = ";
    for (system, problem) in [
        (format!("{client}[] }}"), "at least one test"),
        (format!("{client}[' '] }}"), "must not be empty"),
        (format!("{client}'a' }}"), "expected a list of tests"),
        (format!("{client}{{ command = ['false'] }} }}"), "without the other hosts, failed"),
        (format!("{client}{{ command = ['echo', 'a'], matching = '::' }} }}"), "The first was: a"),
        ("clients.tests = { command = ['true'], each = ['a'] }".into(), "put `${test}` in"),
        (
            format!("{client}['a'] }}\nhosts.web = {{ command = ['true'], each = ['a'] }}"),
            "applies to clients",
        ),
        (
            format!("{client}['a'] }}\n{}['a'] }}", client.replace("tests", "more")),
            "only one client",
        ),
    ] {
        assert_has(&output(&project(&system, &[]), "run", 2)[1], problem);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn shards_find_the_pause_that_matters() {
    require_python!();
    let project = shop("freeze", "IF_SLOW = 'charge', KEYLESS = 'order'", "['order']");
    for shard in ["1/2", "2/2"] {
        holdover(
            project.path(),
            &[
                "sweep",
                "--focus=GET",
                "--no-shrink",
                "--store=parts",
                "--save=plans",
                "--shard",
                shard,
            ],
        );
    }
    let merged = report(&project, "merge parts", 1);
    assert_eq!(merged["failures"][0]["test"], json!("order"));
    assert_eq!(merged["failures"][0]["finding"], "effect-once");
    let sites = report(&project, "sites --focus GET", 0);
    let counts =
        sites["sites"].as_array().unwrap().iter().map(|site| site["core_faults"].as_u64().unwrap());
    assert_eq!(merged["core_faults"]["tried"], counts.sum::<u64>());
    assert_eq!(merged["core_faults"]["packed"], 0);
}

#[test]
fn a_name_that_a_script_reads_as_code_gets_a_warning() {
    for (script, name, warns) in [
        ("echo ${test}", "a; true", true),
        ("echo '${test}'", "O'Neil's", true),
        ("echo \"a ${test}\"", "pay[$5]", true),
        ("echo '${test}'", "pay[two mugs, $5]", false),
        ("echo ${test}", "tests/a.py::pay", false),
        ("echo \"$TEST\"", "O'Neil; $5", false),
    ] {
        let command = json!(["sh", "-ec", format!("{script}; echo event=done")]);
        let system = format!(
            "[clients.tests]\ncommand = {command}\nenv.TEST = '${{test}}'\neach = [{name:?}]"
        );
        let [out, error] = output(&project(&system, &[]), "run", 0);
        assert_eq!(error.contains("add env = { TEST"), warns, "{script}: {error}");
        assert_eq!(out.lines().any(|line| line.ends_with(&format!("| {name}"))), !warns, "{out}");
    }
}
