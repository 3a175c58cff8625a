//! Credentials and bidirectional controls in every output.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::path::Path;
use std::process::Command;

use holdover::random::Seed;
use holdover::world::Sight;
use holdover_process::{MySql, OutputLine, Postgres, Redis};

use super::host_keys::{assert_has, project};
use super::system_files::output;
use super::tools::is_installed;
use super::{assert_exits, folder, holdover, text};

const SYSTEM: &str =
    "hosts.api = { service = 'http', routes = [{ request = 'POST /users', event = 'joined' }] }
clients.app = { command = ['bash', 'app.sh'], after = 'api' }
rules = [{ name = 'once', unique = { event = 'joined', by = 'pin' } }]";

/// Creates a user for each PIN.
fn shop(pins: &str) -> tempfile::TempDir {
    let script = format!(
        r#"for pin in {pins}; do
            body="pin=$pin&pwd=dummy-a&passphrase=dummy-b&note=%E2%80%AEx"
            printf 'event=sent password=dummy-c note=\342\200\256x\nSaid \342\200\256 {{"cvc": "dummy-d"}}\n'
            exec 3<>/dev/tcp/api/80
            printf 'POST /users?access_token=dummy-token HTTP/1.1\r\nContent-Type: application/x-www-form-urlencoded\r\nContent-Length: %s\r\n\r\n%s' ${{#body}} "$body" >&3
            read -r <&3
        done"#
    );
    project(SYSTEM, &[("app.sh", &script)])
}

fn files_in(path: &Path) -> Vec<(String, String)> {
    if path.is_file() {
        return vec![(path.display().to_string(), fs::read_to_string(path).unwrap())];
    }
    fs::read_dir(path).unwrap().flat_map(|entry| files_in(&entry.unwrap().path())).collect()
}

#[test]
fn no_output_has_a_credential_or_a_bidirectional_control() {
    let folder = shop("dummy-1 dummy-2 dummy-1");
    fs::create_dir(folder.path().join("out")).unwrap();
    let report = output(folder.path(), "run --save plans", 1);
    assert_has(&report, "`joined` for pin=<credential> occurred");
    let mut outputs = files_in(&folder.path().join("plans"));
    outputs.retain(|(name, _)| Path::new(name).extension().is_some_and(|end| end == "toml"));
    let plan = outputs[0].0.clone();
    for command in [
        format!(
            "replay {plan} --html out/run.html --trace out/trace.json --perfetto out/perfetto.json"
        ),
        format!("replay {plan} --json"),
        "sweep --seeds 1 -j1 --save plans --json --html out/sweep.html --junit out/junit.xml"
            .into(),
    ] {
        outputs.push((command.clone(), output(folder.path(), &command, 1)));
    }
    outputs.extend(files_in(&folder.path().join("out")));
    outputs.push(("run".into(), report));
    for (name, text) in outputs {
        let leak = text.lines().find(|line| line.contains("dummy-") || line.contains('\u{202e}'));
        assert_eq!(leak, None, "{name}");
    }
}

/// The start of each planted credential, also in Base64.
const PLANTED: [&str; 2] = ["dummy", "ZHVtbX"];

#[track_caller]
fn assert_nothing_planted(name: &str, output: &str) {
    let starts = PLANTED.iter().flat_map(|start| output.match_indices(start));
    let leaks: Vec<_> = starts.map(|(index, _)| format!("{:.40}", &output[index..])).collect();
    assert!(leaks.is_empty(), "{name} shows {leaks:?}");
}

/// Fails the system in `credentials/`, and searches all that each command prints and writes. `service` is its
/// store. With Redis, the rows are in SQLite.
fn assert_no_output_leaks(service: &str) {
    let mut system = include_str!("credentials/holdover.toml").to_owned();
    let init = if service == "redis" { "" } else { "init = 'schema.sql'" };
    system
        .extend([format!("after = '{service}'\n[hosts.{service}]\nservice = '{service}'\n{init}")]);
    let project = project(
        "",
        &[
            ("holdover.toml", &system),
            ("store", service),
            ("schema.sql", include_str!("credentials/schema.sql")),
            ("shop.py", include_str!("credentials/shop.py")),
        ],
    );
    let out = folder();
    let run = |command: &str, rest: &[&str]| {
        let output = Command::new(env!("CARGO_BIN_EXE_holdover"))
            .args(command.split(' ').map(|word| word.replace("OUT", out.path().to_str().unwrap())))
            .args(rest)
            .env("PATH", format!("/usr/bin:{}", std::env::var("PATH").unwrap_or_default()))
            .envs([("LICENCE", "dummySecret"), ("GITHUB_ACTIONS", "true")])
            .env("GITHUB_STEP_SUMMARY", out.path().join("summary.md"))
            .current_dir(&project)
            .output()
            .unwrap();
        assert_exits(&output, 1, command);
        assert_nothing_planted(command, &(text(&output.stdout) + &text(&output.stderr)));
    };
    run("run --save OUT/plan.toml --fault", &["lose a response shop -> user at POST /orders"]);
    run(
        "replay OUT/plan.toml --json --html OUT/run.html --trace OUT/trace.json --perfetto OUT/perfetto.json",
        &[],
    );
    let mut names = vec!["plan.toml", "run.html", "trace.json", "perfetto.json"];
    // A sweep reports a run in the same way for every store, so the slow test covers that for SQL.
    if service != "postgres" {
        run(
            "sweep --focus /orders --seeds 3 -j1 --fail-fast --no-shrink --save OUT/seeds --store OUT --json --html OUT/sweep.html \
             --junit OUT/junit.xml --jsonl OUT/results.jsonl",
            &[],
        );
        names.extend(["sweep.html", "junit.xml", "summary.md", "shard-1-of-1.json"]);
    }
    for (name, content) in files_in(out.path()) {
        assert_nothing_planted(&name, &content);
    }
    // The search proves something only if the outputs have the row.
    for name in names {
        let content = fs::read_to_string(out.path().join(name)).unwrap();
        assert!(content.contains("smtp_password"), "{name}: {content:.2000}");
    }
}

#[test]
fn no_output_has_a_credential_from_any_source() {
    require_python!();
    if is_installed(Redis::new().locate()) {
        assert_no_output_leaks("redis");
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn no_output_has_a_credential_from_mysql() {
    require_python!();
    if is_installed(MySql::new().locate()) {
        assert_no_output_leaks("mysql");
    }
}

#[test]
fn no_output_has_a_credential_from_postgres() {
    require_python!();
    if is_installed(Postgres::new().locate()) {
        assert_no_output_leaks("postgres");
    }
}

#[test]
fn no_error_quotes_the_credentials_of_a_url() {
    let web = "hosts.web.command = ['true']\nclients.app.command = ['true']";
    for url in ["https://ann:dummy@web/?code=dummy", "x://ann:a/dummy@web/dummyABC12345"] {
        for line in [
            "hosts.api = { service = 'http', webhooks.url = 'URL' }",
            "hosts.api = { service = 'http', webhooks = 'URL' }",
            "hosts.api = { service = 'http', openapi = 'URL' }",
            "hosts.api = { service = 'http', aliases = ['URL'] }",
            "hosts.api = { service = 'http', routes = [{ request = 'POST URL' }] }",
            "hosts.db.service = 'URL'",
            "hosts.web.ready.http = 'URL'",
            "hosts.web.after = 'URL'",
            "clients.app.webhooks = ['URL']",
            "clients.agent.mcp.url = 'URL'",
        ] {
            let folder = project(&format!("{web}\n{}", line.replace("URL", url)), &[]);
            assert_nothing_planted(line, &output(folder.path(), "run", 2));
        }
        let folder = project(web, &[]);
        for command in
            ["run", "run --seed", "run --fault", "replay", "merge", "audit", "init --from"]
        {
            assert_nothing_planted(command, &output(folder.path(), &format!("{command} {url}"), 2));
        }
    }
}

#[test]
fn rules_compare_the_real_credentials() {
    output(shop("dummy-1 dummy-2").path(), "run", 0);
}

#[test]
fn an_open_goal_is_found_by_its_real_credential_and_shows_no_part_of_it() {
    let system = "settle-timeout = '1s'\nclients.app.command = ['bash', 'app.sh']\nrules = [\n\
        { name = 'mails', eventually = { event = 'asked', then = 'mailed', by = 'passphrase' } },\n\
        { name = 'uses', eventually = { event = 'asked', then = 'used', by = 'passphrase' } }]";
    let script = r#"emit() { echo "{\"event\": \"$1\", \"passphrase\": \"dummy-a dummy-$2\"}"; }
        emit asked 1; emit asked 2; emit mailed 2; emit used 2"#;
    let report = output(project(system, &[("app.sh", script)]).path(), "run", 1);
    assert_has(&report, "The rule `uses` is open");
    assert!(!report.contains("dummy-"), "{report}");
}

#[test]
fn a_fault_reads_an_escaped_name_and_its_plan_keeps_the_escape() {
    let system = "clients.app.command = ['bash', 'app.sh']\n\
                  rules = [{ name = 'once', unique = { event = 'left' } }]";
    let script = "echo '{\"event\": \"a\u{202e}b\"}'; sleep 1; echo event=left";
    let folder = project(system, &[("app.sh", script)]);
    for moment in [r"event a\u{202e}b (app)", r"event a\u{202e}b"] {
        let fault = format!("freeze app for 1s at {moment}");
        let run = holdover(folder.path(), &["run", "--fault", &fault, "--save", "plan.toml"]);
        assert!(run.status.success(), "{}{}", text(&run.stdout), text(&run.stderr));
        let file = folder.path().join("plan.toml");
        let plan = fs::read_to_string(&file).unwrap();
        assert!(plan.contains(r"a\u202eb") && !plan.contains('\u{202e}'), "{plan}");
        assert_has(&output(folder.path(), "replay plan.toml --json", 0), "\"same_digest\": true");
        fs::remove_file(file).unwrap();
    }
}

#[test]
fn a_line_keeps_its_exact_form_for_comparisons() {
    let (sender, lines) = std::sync::mpsc::channel();
    let shop = holdover::system("shop", move |world| {
        let sender = sender.clone();
        world.program_client("app", ["printf", r"pin=\033[1m4711\033[0m\n"]);
        world.watch(move |sight| {
            if let Sight::Shown { what, .. } = sight
                && let Some(OutputLine { text, exact, .. }) = what.downcast_ref()
            {
                sender.send([text.clone(), exact.clone()]).unwrap();
            }
        });
    });
    shop.sweep().run_seed(Seed(0));
    assert_eq!(lines.try_recv().unwrap(), ["pin=<credential>", "pin=\x1b[1m4711\x1b[0m"]);
}
