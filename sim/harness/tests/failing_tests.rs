//! The output and the files of a failing test. Each test here runs a fixture in a child process.

#![cfg(unix)]

use std::path::Path;
use std::process::Command;
use std::{env, fs};

use holdover_harness::plan::SavedPlan;

mod fixture {
    use holdover_harness::rule::Rule;
    use holdover_harness::situation::Situation;
    use holdover_harness::sweep::Sweep;
    use holdover_harness::system;

    fn closed() -> Sweep {
        let shop = system("shop", |world| world.client("buyer", || async { Err("sold out") }));
        shop.sweep().runs(3).jobs(1)
    }

    fn awkward_name() -> String {
        let wraps = "::warning::forged ".repeat(20);
        format!("../x\u{1b}[2J\n::warning::forged\r##[warning]forged {wraps}")
    }

    #[test]
    #[ignore = "fixture"]
    fn fails() {
        closed().assert_holds();
    }

    #[test]
    #[ignore = "fixture"]
    fn fails_in_its_second_sweep() {
        let bank = system("bank", |world| {
            world.client("teller", || async {
                holdover::emit("open");
                holdover::ensure!("simulated", holdover::world::since_start().is_some(), "no host");
                holdover::time::sleep(std::time::Duration::from_secs(1)).await;
            });
        });
        bank.sweep().runs(3).assert_holds();
        closed().corpus("anna's $plans").assert_holds();
    }

    #[test]
    #[ignore = "fixture"]
    fn fails_under_any_name() {
        let name = std::env::var("NAME").unwrap();
        let shop = system(&name, |world| {
            world.client("buyer", || async {
                holdover::emit("order");
                holdover::time::sleep(std::time::Duration::from_secs(1)).await;
                holdover::ensure!("in-stock", std::env::var_os("FIXED").is_some(), "sold out");
            });
        });
        shop.sweep().runs(3).corpus("plans").assert_holds();
        panic!("the sweep has passed");
    }

    #[test]
    #[ignore = "fixture"]
    fn fails_slowly() {
        let wait = |_: &mut _, _: &_| std::thread::sleep(std::time::Duration::from_secs(1));
        let shop = system("shop", |world| world.client("buyer", || async {}));
        shop.sweep().seeds(0..12).jobs(1).hosts(wait).assert_holds();
    }

    #[test]
    #[ignore = "fixture"]
    fn awkward_names() {
        let name = awkward_name();
        let shop = system(&name, |world| {
            world.client(&awkward_name(), || async { holdover_engine::emit(awkward_name()) });
        });
        let rule = || {
            Rule::new(&awkward_name(), &awkward_name(), ())
                .on(|(), text: &String| Err(text.clone()))
        };
        let shop = shop.rule(rule).situation(Situation::on::<u8>(&name, &name));
        shop.sweep().runs(3).corpus("plans").assert_holds();
    }

    #[test]
    #[ignore = "fixture"]
    fn awkward_panic() {
        let shop = system("shop", |world| {
            world.client("buyer", || async {
                assert!(awkward_name().is_empty(), "{}", awkward_name());
            });
        });
        shop.sweep().runs(3).corpus("plans").assert_holds();
    }
}

/// Runs a failing shell command in which `cargo` stands for this executable. Returns its output.
fn shell(directory: &Path, command: &str) -> String {
    let cargo = r#"cargo() { while [ "$1" != -- ]; do shift; done; shift; "$0" "$@"; }"#;
    let output = Command::new("bash")
        .args(["-c", &format!("{cargo}; {command} 2>&1")])
        .arg(env::current_exe().unwrap())
        .current_dir(directory)
        .env_clear()
        .env("CARGO_PKG_NAME", env!("CARGO_PKG_NAME"))
        .output()
        .unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    assert!(text.contains("0 passed; 1 failed"), "{command}: {text}");
    text
}

fn run(directory: &Path, variables: &str, fixture: &str) -> String {
    shell(directory, &format!("{variables} cargo test -- --ignored --exact fixture::{fixture}"))
}

fn after<'a>(output: &'a str, prefix: &str) -> &'a str {
    let rest = output.lines().find_map(|line| line.strip_prefix(prefix));
    rest.unwrap_or_else(|| panic!("no {prefix:?} in {output}"))
}

#[test]
fn a_sweep_that_passes_shows_its_last_line_once() {
    let directory = tempfile::tempdir().unwrap();
    let line = "[fixture::fails_in_its_second_sweep] HOLDS bank: no failure in 3 runs. Next: ";
    for (flag, count) in [("", 1), ("--nocapture", 0), ("--quiet", 0)] {
        let output = run(directory.path(), "", &format!("fails_in_its_second_sweep {flag}"));
        assert_eq!(output.matches(line).count(), count, "{output}");
    }
}

#[test]
fn a_long_sweep_shows_its_progress() {
    let output = run(tempfile::tempdir().unwrap().path(), "", "fails_slowly");
    let (uncaptured, _) = output.split_once("failures:").unwrap();
    for part in ["[fixture::fails_slowly] shop, ", " of 12 runs, 0 failed, about "] {
        assert!(uncaptured.contains(part), "{output}");
    }
}

#[test]
fn a_plan_is_saved_under_the_target_directory() {
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("holdover"), "").unwrap();
    let output = run(directory.path(), "TMPDIR=.", "fails");
    let plan = Path::new(after(&output, "saved as "));
    assert!(plan.is_file() && plan.parent().unwrap().ends_with("holdover"), "{output}");
    assert!(env::current_exe().unwrap().starts_with(plan.ancestors().nth(2).unwrap()));
}

#[test]
fn the_printed_command_replays_exactly_the_failing_test() {
    for fixture in ["fails", "fails_in_its_second_sweep"] {
        let directory = tempfile::tempdir().unwrap();
        let output = run(directory.path(), "RUST_TEST_THREADS=1", fixture);
        let command = after(&output, "replay with: ");
        assert!(
            command.contains(" cargo test -p holdover-harness --test failing_tests "),
            "{command}"
        );
        let plan = SavedPlan::load(&directory.path().join(after(&output, "saved as "))).unwrap();
        assert!(command.ends_with(plan.test_command().unwrap()), "{}", plan.told);
        let replayed = shell(directory.path(), command);
        assert!(replayed.contains("same digest, same verdict"), "{replayed}");
        assert_eq!(replayed.matches("sold out").count(), 1, "{replayed}");
    }
}

#[test]
fn the_plan_of_a_renamed_system_fails_its_test_until_the_printed_command_has_run() {
    let directory = tempfile::tempdir().unwrap();
    let run = |variables| run(directory.path(), variables, "fails_under_any_name");
    assert!(run("NAME=shop").contains("FAILS shop: in-stock"));
    let output = run("NAME=store FIXED=1");
    assert!(output.contains("FAILS store: a saved plan no longer applies"), "{output}");
    let mend = format!("NAME=store FIXED=1 {}", after(&output, "  mend with: "));
    assert!(shell(directory.path(), &mend).contains("the sweep has passed"));
    assert!(run("NAME=store").contains("FAILED on a saved plan"));
}

#[test]
fn a_report_states_its_finding_once_and_parameters_on_request() {
    let directory = tempfile::tempdir().unwrap();
    let output = run(directory.path(), "", "fails");
    assert!(after(&output, "holdover ").ends_with("sweeping shop, 3 runs from seed 0, 1 job"));
    assert_eq!(output.matches("sold out").count(), 1, "{output}");
    assert!(!output.contains("faults_max"), "{output}");
    assert!(run(directory.path(), "HOLDOVER_VERBOSE=1", "fails").contains("faults_max"));
}

#[test]
fn user_text_stays_text_in_output_and_file_names() {
    let variables =
        "GITHUB_ACTIONS=true GITHUB_STEP_SUMMARY= HOLDOVER_HTML=html HOLDOVER_JUNIT=junit";
    for fixture in ["awkward_names", "awkward_panic"] {
        let directory = tempfile::tempdir().unwrap();
        // The second run fails on the plan that the first saved.
        for heading in ["FAILED ", "FAILED on a saved plan"] {
            let output = run(directory.path(), variables, fixture);
            assert!(output.contains(heading) && output.contains(r"\u{1b}[2J"), "{output}");
            for line in output.split('\n') {
                assert!(!line.contains(char::is_control), "{line:?}");
                assert!(!line.trim_start().starts_with("::warning"), "{line:?}");
                assert!(line.starts_with("::error title=") || !line.contains("##["), "{line:?}");
            }
        }
        for kind in ["plans", "html", "junit"] {
            assert_eq!(fs::read_dir(directory.path().join(kind)).unwrap().count(), 1, "{kind}");
        }
    }
}

#[test]
fn each_sweep_writes_junit_and_only_a_failure_is_annotated() {
    let directory = tempfile::tempdir().unwrap();
    let fixture = "fails_in_its_second_sweep";
    let variables =
        "GITHUB_ACTIONS=true GITHUB_WORKSPACE=. GITHUB_STEP_SUMMARY=summary HOLDOVER_JUNIT=.";
    let output = run(directory.path(), variables, fixture);
    let summary = fs::read_to_string(directory.path().join("summary")).unwrap();
    assert!(summary.contains("FAILS shop") && !summary.contains("bank"), "{summary}");
    assert_eq!(output.matches("::error ").count(), 1, "{output}");
    assert!(output.contains("::error title=shop.rules client-succeeds,file="), "{output}");

    let [passed, failed] = ["bank", "shop"].map(|system| {
        fs::read_to_string(directory.path().join(format!("fixture.{fixture}-{system}.xml")))
            .unwrap()
    });
    assert!(passed.contains(r#"<testcase classname="bank.rules" name="client-succeeds"/>"#));
    for part in [
        r#"<failure type="client-succeeds" message="on buyer: "#,
        r#"sold out">No client returns an error."#,
        "what happened\n",
        "saved as ",
    ] {
        assert!(failed.contains(part), "{failed}");
    }
}

#[test]
fn each_sweep_of_a_sharded_test_writes_results_that_merge() {
    use holdover_harness::sweep::shard::{ShardFile, merge};

    let directory = tempfile::tempdir().unwrap();
    for index in [1, 2] {
        let variables =
            format!("HOLDOVER_SHARD={index}/2 HOLDOVER_SEEDS=0..5 HOLDOVER_SHARD_RESULTS=out");
        let command =
            format!("{variables} cargo -- --ignored --exact fixture::fails_in_its_second_sweep");
        assert!(shell(directory.path(), &command).contains("PARTIAL bank"));
    }
    let entries = |parent: &Path| fs::read_dir(parent).unwrap().map(|entry| entry.unwrap().path());
    let summaries: String = entries(&directory.path().join("out"))
        .map(|sweep| {
            entries(&sweep).map(|file| (String::new(), ShardFile::parse(&fs::read(file).unwrap())))
        })
        .map(|shards| merge(shards.collect()).unwrap().summary())
        .collect();
    assert!(summaries.contains("HOLDS bank"), "{summaries}");
    assert!(summaries.contains("FAILS shop: client-succeeds in 5 of 5 runs"), "{summaries}");
}
