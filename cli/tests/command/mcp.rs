//! `holdover mcp` and `mcp` clients, with a shell script as the server.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::{folder, holdover, is_refused, json, text};

/// Appends each payment to a file. The argument selects a flaw.
const SERVER: &str = r#"
[ -p /dev/stdin ] && [ -p /dev/stdout ] || exit
[ "$1" = banner ] && echo 'Listening on stdio'
[ "$1" = dies ] && echo 'API_KEY is not set' >&2 && exit 1
if [ "$1" = leaks ]; then
  printf 'using %s' "${API_KEY%-*}" >&2 && printf '%s\n' "-${API_KEY##*-}" >&2
  echo '{"event":"using '"$API_KEY"'","key":"'"$API_KEY"'","debug":'"$DEBUG"'}' >&2
fi
while read -r line; do
  id=${line#*\"id\":} order=${line#*\"order\":} paid=
  order=${order%%\}*}
  [ -f paid ] && read -r paid <paid
  case $1$line in
    *notifications/*) continue ;;
    *tools/list*) result='{"tools":[{"name":"pay","inputSchema":{"properties":{"order":{"type":"string"}},"required":["order"]}},{"name":"list","inputSchema":{}}]}' ;;
    *'"list"'*) result='{"structuredContent":{"orders":['${paid#,}']}}' ;;
    refuses*'"pay"'*) result='{"isError":true,"content":[{"type":"text","text":"no such order"}]}' ;;
    # The survey's calls are not the first request of their connection, so it sees no wrong response.
    leaks*'"pay"'*)
      [ "${id%%,*}" = 1 ] && order='"agent-9-9/'$API_KEY'"'
      result='{"structuredContent":{"order":'$order'}}' ;;
    tells*'"pay"'*) result='{"isError":true,"content":[{"type":"text","text":"'$API_KEY'"}]}' ;;
    rejects*'"pay"'*) result='{"structuredContent":{"order":'$order',"消息":"参数格式错误"}}' ;;
    mute*'"pay"'*) result='{"content":[]}' ;;
    *'"pay"'*)
      if [ "$2" = asks ]; then
        echo '{"jsonrpc":"2.0","id":"a","method":"roots/list"}' && read -r line || exit
      fi
      case $1$paid in once*"$order"*) ;; *) printf ',%s' "$order" >>paid ;; esac
      [ "$2" = synced ] && sync paid .
      result='{"structuredContent":{"order":'$order'}}' ;;
    *) result='{}' ;;
  esac
  echo '{"jsonrpc":"2.0","id":'"${id%%,*}"',"result":'"$result}"
done
"#;

fn with_server() -> tempfile::TempDir {
    let folder = folder();
    fs::write(folder.path().join("shop.sh"), SERVER).unwrap();
    folder
}

fn words(command: &str) -> Vec<&str> {
    command.split(' ').collect()
}

#[track_caller]
fn expect(folder: &Path, command: &str, code: i32, parts: &[&str]) {
    let output = holdover(folder, &words(command));
    let all = text(&output.stderr) + &text(&output.stdout);
    assert_eq!(output.status.code(), Some(code), "{command}: {all}");
    let unwrapped = all.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(parts.iter().all(|part| unwrapped.contains(part)), "{command}: {parts:?} in {all}");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_failure_replays_without_a_system_file() {
    let folder = with_server();
    expect(
        folder.path(),
        "mcp --effects list --seeds 12 --no-shrink -- sh shop.sh",
        1,
        &["FAILS mcp-shop: done-once"],
    );
    let plan =
        fs::read_dir(folder.path().join("seeds")).unwrap().next().unwrap().unwrap().file_name();
    expect(
        folder.path(),
        &format!("replay seeds/{}", plan.display()),
        1,
        &["same digest, same verdict"],
    );
    assert!(!folder.path().join("paid").exists());
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_lost_response_needs_deduplication() {
    let folder = with_server();
    for (flaw, code, verdict) in [("twice", 1, "took effect more than once"), ("once", 0, "HOLDS")]
    {
        let printed = holdover(
            folder.path(),
            &words(&format!("mcp --effects list --print-system -- sh shop.sh {flaw}")),
        );
        let file = text(&printed.stdout) + "[faults]\nonly = ['lose-response']\n";
        fs::write(folder.path().join("holdover.toml"), file).unwrap();
        expect(folder.path(), "sweep --seeds 6 --no-shrink --check-determinism", code, &[verdict]);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_pass_needs_a_successful_call_and_a_comparison() {
    let folder = with_server();
    let command = |flaw| format!("mcp --tool pay --seeds 1 -- sh shop.sh {flaw}");
    expect(
        folder.path(),
        &command("refuses"),
        1,
        &["no such order", "succeeded:pay", "REQUIRED and never reached"],
    );
    expect(folder.path(), &command("mute"), 1, &["the rule done-once was not checked"]);
    let output = holdover(
        folder.path(),
        &words("mcp --tool pay --no-state-check --seeds 1 --json -- sh shop.sh"),
    );
    assert!(output.status.success() && text(&output.stderr).contains("done-once is not checked"));
    assert_eq!(json(&output)["occurrences"]["succeeded:pay"], 1);
    assert!(
        json(&output)["unheard"].as_array().unwrap().contains(&"done-once: effect of pay".into())
    );
}

#[test]
fn a_refusal_in_any_language_is_no_pass() {
    let parts =
        ["the rule done-once was not checked", "参数格式错误", "--argument pay.order=VALUE"];
    expect(with_server().path(), "mcp -- sh shop.sh rejects", 1, &parts);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_result_is_lost_rather_than_a_message_before_the_effect() {
    for (flaw, code, part) in
        [("twice", 1, "pay is unsafe to retry"), ("once", 0, "lose-response 1")]
    {
        let command = format!("mcp --agents 1 --seeds 1 --no-shrink -v -- sh shop.sh {flaw} asks");
        expect(with_server().path(), &command, code, &[part]);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_first_runs_kill_the_server_and_cut_its_power_at_a_write() {
    for (storage, code, part) in [("cached", 1, "the write was lost"), ("synced", 0, "kill 1")] {
        let command =
            format!("mcp --agents 1 --seeds 2 --no-shrink -v -- sh shop.sh once {storage}");
        expect(with_server().path(), &command, code, &[part]);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_default_sweep_has_a_fixed_number_of_runs() {
    let folder = with_server();
    let output = holdover(folder.path(), &words("mcp --no-state-check --json -- sh shop.sh"));
    assert_eq!(json(&output)["runs"], 40, "{}", text(&output.stderr));
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn stray_output_is_reported_unless_it_is_allowed() {
    let folder = with_server();
    expect(
        folder.path(),
        "mcp -- sh shop.sh banner",
        1,
        &["FAILED protocol-output", "\"Listening on stdio\""],
    );
    expect(
        folder.path(),
        "mcp --allow-stray-output --no-state-check --seeds 1 -- sh shop.sh banner",
        0,
        &["PARTIAL"],
    );
}

#[test]
fn mistakes_are_explained() {
    let folder = with_server();
    for (command, error) in [
        ("mcp -- no-such-server", "not found in PATH"),
        ("mcp -- ./no-such-server", "cannot start"),
        ("mcp -- sh shop.sh dies", "API_KEY is not set"),
        ("mcp --port 8000 -- sh shop.sh", "listen on port 8000"),
        ("mcp --effects lst -- sh shop.sh", "unknown tool `lst`; the server has pay, list"),
        ("mcp --argument pay.ordr=1 -- sh shop.sh", "no tool has the argument `pay.ordr`"),
        ("mcp --argument order=null -- sh shop.sh", "--argument"),
    ] {
        is_refused(folder.path(), &words(command), &[error]);
    }
    for (client, error) in [
        ("mcp = {}", "either `stdio` or `url`"),
        ("mcp = { stdio = 'shp' }", "unknown host `shp`"),
        ("mcp = { stdio = 'agent' }", "must be a [hosts] table"),
        ("mcp = { url = 'shop:80' }", "expected http://HOST:PORT/PATH"),
        ("mcp = { stdio = 'shop', timeout = '0s' }", "at least 100ms"),
        ("command = ['true']\nmcp = { stdio = 'shop' }", "applies to programs"),
    ] {
        let file =
            format!("name = 'a'\n[hosts.shop]\ncommand = ['true']\n[clients.agent]\n{client}\n");
        fs::write(folder.path().join("holdover.toml"), file).unwrap();
        is_refused(folder.path(), &["sweep"], &["holdover.toml:5", error]);
    }
}

const SECRET: &str = "not-a-REAL-key";

fn only_plan(folder: &Path) -> PathBuf {
    fs::read_dir(folder.join("seeds")).unwrap().next().unwrap().unwrap().path()
}

/// Runs a command with `API_KEY` in its environment, and returns its output, which has no secret.
#[track_caller]
fn run_with_key(folder: &Path, command: &str, code: i32) -> String {
    let mut holdover = Command::new(env!("CARGO_BIN_EXE_holdover"));
    let output =
        holdover.args(words(command)).current_dir(folder).env("API_KEY", SECRET).output().unwrap();
    let all = text(&output.stderr) + &text(&output.stdout);
    assert_eq!(output.status.code(), Some(code), "{command}: {all}");
    assert!(!all.contains("REAL"), "{command}: {all}");
    all
}

#[track_caller]
fn assert_no_secret_in(directory: &Path) {
    for path in fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() {
            assert_no_secret_in(&path);
        } else {
            assert!(!fs::read_to_string(&path).unwrap().contains("a-REAL"), "{}", path.display());
        }
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_secret_is_in_no_output_and_replay_takes_it_again() {
    let folder = with_server();
    let folder = folder.path();
    let sweep = |flags: &str| {
        let server = format!("--env DEBUG=1 --tool pay --seeds 1 -- sh shop.sh leaks {SECRET}");
        run_with_key(folder, &format!("mcp {flags} {server}"), 1)
    };
    let report = sweep(&format!("--env API_KEY={SECRET} --html a.html --junit a.xml"));
    let report = report.replace('\n', " ");
    assert!(
        report.contains("has order \"agent-9-9/<env:API_KEY>\"") && report.contains("debug=1"),
        "{report}"
    );
    sweep("--env API_KEY --json --shard 1/1 --store store");

    let replay = format!("replay {} --env DEBUG=1", only_plan(folder).display());
    expect(folder, &replay, 2, &["API_KEY is not set"]);
    expect(folder, &format!("{replay} --env API_KEY={SECRET}"), 1, &["same digest, same verdict"]);
    run_with_key(folder, &format!("{replay} --html b.html --trace b.json --perfetto c.json"), 1);
    assert!(fs::read_to_string(folder.join("b.json")).unwrap().contains("using <env:API_KEY>"));
    assert_no_secret_in(folder);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn errors_and_printed_systems_have_no_secret() {
    let folder = with_server();
    for (flags, code, expected) in [
        ("--tool pay --seeds 1", 1, "without faults: <env:API_KEY>"),
        ("--effects pay", 2, "`pay`: <env:API_KEY>"),
        ("--env UNSET_VARIABLE", 2, "UNSET_VARIABLE is not set"),
        ("--env DEBUG=1 --print-system", 0, "DEBUG = \"1\""),
    ] {
        let command = format!("mcp --env API_KEY {flags} -- sh shop.sh tells");
        let output = run_with_key(folder.path(), &command, code);
        assert!(output.contains(expected), "{command}: {output}");
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn masking_changes_no_verdict() {
    let folder = with_server();
    // These values are part of the protocol, of a call's unique string and of a fixed argument.
    let flags = "--env A=jsonrpc --env B=agent-1 --env C=agent-2 --env API_KEY --effects list";
    let command =
        format!("mcp {flags} --argument order={SECRET}-{{call}} --seeds 1 -v -- sh shop.sh once");
    assert!(run_with_key(folder.path(), &command, 0).contains("own-answer 1, done-once 1"));
}

#[test]
fn rules_compare_the_values_of_a_system_file_and_reports_mask_them() {
    for (second, code) in [("$API_KEY", 0), ("$DB_PASSWORD", 1)] {
        let folder = folder();
        let file = format!(
            "name = 'a'
             [clients.till]
             command = ['sh', '-c', 'echo event=used key=$DB_PASSWORD; echo event=used key={second}']
             env = {{ DB_PASSWORD = 'another-REAL-key' }}
             secrets = ['API_KEY']
             [[rules]]
             name = 'once'
             unique = {{ event = 'used', by = 'key' }}
             [faults]
             only = ['freeze']"
        );
        fs::write(folder.path().join("holdover.toml"), file).unwrap();
        let report = run_with_key(folder.path(), "sweep --seeds 1", code);
        assert_eq!(report.contains("key=<env:DB_PASSWORD>"), code == 1, "{report}");
    }
}
