//! An ending that differs from fault-free runs needs a review, in every command and in a Rust test.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::panic::catch_unwind;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use holdover::net::TcpStream;
use holdover::prelude::{Environment, FaultKind};
use holdover::stand_in::StandIn;
use holdover::time::timeout;
use tempfile::TempDir;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::host_keys::assert_has;
use super::light_http::write_script;
use super::{assert_exits, folder, holdover_with, text};

const REJECTION: &str = "reject a request web -> ship with HTTP 503 at POST /shipments";
const ANSWERS: &str = "seeds/outcomes/shop.toml";
const PENDING: &str = "seeds/outcomes/shop.new.toml";
const SWEEP: &str = "sweep|--depth|quick|--focus|POST /shipments";

fn shop() -> TempDir {
    let folder = folder();
    write_shop(folder.path(), "records");
    folder
}

fn write_shop(folder: &Path, mode: &str) {
    let file = format!(
        "name = 'shop'
         [faults]
         only = ['http-error-before']
         [hosts.ship]
         service = 'http'
         [hosts.web]
         command = ['python3', '-S', 'shop.py', 'serve']
         env.MODE = '{mode}'
         ready = {{ port = 80 }}
         [clients.tests]
         command = ['python3', '-S', 'shop.py', 'order']
         after = 'web'
         may-fail = true"
    );
    fs::write(folder.join("holdover.toml"), file).unwrap();
    write_script(folder, "shop.py", include_str!("outcomes/shop.py"));
}

/// `|` separates the arguments.
#[track_caller]
fn report(folder: &Path, arguments: &str, code: i32) -> String {
    let output = holdover_with(folder, &arguments.split('|').collect::<Vec<_>>(), &[]);
    assert_exits(&output, code, arguments);
    text(&output.stdout) + &text(&output.stderr)
}

/// The rest of the first line that starts with a label.
#[track_caller]
fn after<'a>(report: &'a str, label: &str) -> &'a str {
    let rest = report.lines().find_map(|line| line.trim_start().strip_prefix(label));
    rest.unwrap_or_else(|| panic!("no {label:?} in {report}"))
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_run_is_undecided_until_its_outcome_is_accepted() {
    require_python!();
    let folder = shop();
    let run = format!("run|--fault|{REJECTION}");
    let undecided = report(folder.path(), &run, 1);
    for part in [
        "ship  POST /shipments      request missing",
        "web   orders.access_token  set, not empty",
        "web   orders.state         `failed`, not `shipped`",
        "UNDECIDED shop: 1 outcome needs review",
    ] {
        assert!(undecided.contains(part), "{undecided}");
    }
    let arguments: Vec<_> = run.split('|').collect();
    assert_exits(
        &holdover_with(folder.path(), &arguments, &[("HOLDOVER_ACCEPT", "false")]),
        1,
        &run,
    );
    assert!(!folder.path().join("seeds").exists());

    assert_exits(&holdover_with(folder.path(), &arguments, &[("HOLDOVER_ACCEPT", "1")]), 0, &run);
    let answers = fs::read_to_string(folder.path().join(ANSWERS)).unwrap();
    assert!(answers.contains("value = \"failed\"") && !answers.contains("opensesame"), "{answers}");
    report(folder.path(), &format!("{run}|--seed|7"), 0);

    // The answer does not cover a part of its outcome.
    write_shop(folder.path(), "silent");
    assert!(!report(folder.path(), &run, 1).contains("\nHOLDS"));
}

#[test]
fn a_sweep_leaves_its_outcomes_for_review_and_passes_after_it() {
    require_python!();
    let folder = shop();
    let path = folder.path();
    let swept = report(path, &format!("{SWEEP}|--junit|junit.xml|--html|report.html"), 1);
    assert_has(&swept, " review. Next: `holdover review`");
    assert_has(&swept, "\nUNDECIDED shop: no failure in ");
    let id = &after(&swept, "REVIEW ")[..6];
    for file in ["junit.xml", "report.html"] {
        assert_has(&fs::read_to_string(path.join(file)).unwrap(), &format!("REVIEW {id}"));
    }
    let replay = after(&swept, "replay with: holdover ").replace(' ', "|");
    let replayed = report(path, &replay, 1);
    assert_has(&replayed, &format!("REVIEW {id}"));
    assert_has(&replayed, "same digest");

    assert_has(&report(path, "review", 1), &format!("REVIEW {id}"));
    assert_has(&report(path, "review|--accept|ffffff", 2), "no open outcome has the id `ffffff`");
    assert_has(&report(path, "review|--bookkeeping|ship POST*", 2), "never bookkeeping");
    assert_has(&report(path, "review|seeds/outcomes", 2), "has no `outcomes`");
    assert!(!path.join(ANSWERS).exists());

    let rest = report(path, "review|--bookkeeping|web orders.access_token", 1);
    assert!(!rest.contains("access_token"), "{rest}");
    assert_has(&report(path, "review|--accept|all", 0), "No outcome is open in seeds.");
    assert!(!path.join(PENDING).exists());
    assert_has(&report(path, &replay, 0), "same digest");
    report(path, SWEEP, 0);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_saved_plan_that_no_longer_fails_still_has_its_outcome() {
    require_python!();
    let folder = folder();
    let path = folder.path();
    write_shop(path, "silent");
    assert_has(&report(path, &format!("run|--fault|{REJECTION}|--save|seeds"), 1), "\nFAILS shop");
    write_shop(path, "records");
    // Its one run has no fault, so only the saved plan can have the outcome.
    for command in ["sweep|--seeds|1", "replay|--all|seeds"] {
        assert_has(&report(path, command, 1), "`failed`, not `shipped`");
        assert_has(&report(path, "review", 1), "`failed`, not `shipped`");
        std::fs::remove_dir_all(path.join("seeds/outcomes")).unwrap();
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_merge_reviews_the_outcomes_of_its_shards_and_a_bug_fails() {
    require_python!();
    let folder = shop();
    let path = folder.path();
    for shard in ["1", "2"] {
        let arguments = format!("{SWEEP}|--json|--shard|{shard}/2");
        let output = holdover_with(path, &arguments.split('|').collect::<Vec<_>>(), &[]);
        assert_exits(&output, 0, &arguments);
        fs::write(path.join(format!("{shard}.json")), output.stdout).unwrap();
    }
    assert!(!path.join(PENDING).exists());
    let merged: serde_json::Value =
        serde_json::from_str(&report(path, "merge|1.json|2.json|--json", 1)).unwrap();
    assert_eq!(merged["verdict"], "undecided");
    let id = merged["outcomes"]["open"][0]["id"].as_str().unwrap();
    report(path, &format!("review|--bug|{id}|--accept|all"), 0);
    let failed = report(path, "merge|1.json|2.json", 1);
    assert_has(&failed, &format!("BUG {id}"));
    assert_has(&failed, "FAILS shop: 1 outcome is marked as a bug");

    fs::write(path.join(ANSWERS), "outcomes-format = 1\naccept = 1").unwrap();
    assert_has(&report(path, SWEEP, 2), "shop.toml: line 2: unknown field `accept`");
}

async fn post(path: &str) -> bool {
    let send = async {
        let mut stream = TcpStream::connect(("api", 80)).await?;
        let request = format!("POST {path} HTTP/1.0\r\nContent-Length: 8\r\n\r\nitem=mug");
        stream.write_all(request.as_bytes()).await?;
        let mut status = [0; 10];
        stream.read_exact(&mut status).await.map(|_| status.ends_with(b"2"))
    };
    matches!(timeout(Duration::from_secs(5), send).await, Ok(Ok(true)))
}

#[test]
fn a_rust_test_writes_its_open_outcomes_and_one_variable_accepts_them() {
    const CORPUS: &str = "OUTCOMES_TEST_CORPUS";
    let sweep = |corpus: &Path| {
        let shop = holdover::system("shop", |world| {
            world.client("job", || async {
                if !post("/shipments").await {
                    post("/apologies").await;
                }
            });
        });
        let faults = Environment::default().only([FaultKind::HttpErrorBefore]);
        let shop = shop.stand_in(StandIn::new("api")).environment(faults);
        shop.sweep().runs(12).corpus(corpus).assert_holds();
    };
    if let Some(corpus) = std::env::var_os(CORPUS) {
        return sweep(corpus.as_ref());
    }
    let corpus = folder();
    let report = catch_unwind(|| sweep(corpus.path())).unwrap_err().downcast::<String>().unwrap();
    for part in ["POST /apologies", "\nUNDECIDED shop: ", "run this test with HOLDOVER_ACCEPT=1"] {
        assert_has(&report, part);
    }
    let names = || {
        let files = fs::read_dir(corpus.path().join("outcomes")).unwrap();
        files.map(|file| file.unwrap().file_name().into_string().unwrap()).collect::<Vec<_>>()
    };
    assert!(matches!(&names()[..], [name] if name.ends_with(".new.toml")), "{:?}", names());

    let output = Command::new(std::env::current_exe().unwrap())
        .args(["--exact", std::thread::current().name().unwrap()])
        // It is part of the command that names the test's file.
        .args(std::env::args().filter(|flag| flag == "--include-ignored"))
        .envs([(CORPUS, corpus.path()), ("HOLDOVER_ACCEPT", "1".as_ref())])
        .output()
        .unwrap();
    assert_exits(&output, 0, "the same test");
    sweep(corpus.path());
    assert_eq!(names(), ["shop.toml"]);
}
