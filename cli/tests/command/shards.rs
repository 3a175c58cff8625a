//! `sweep --shard`, `--store` and `merge`.

use std::fs;
use std::path::Path;
use std::process::{Command, Output};

use holdover_harness::report::count::counted;
use holdover_harness::sweep::shard::{ShardFile, ShardState};
use serde_json::Value;

use super::{assert_exits, folder, holdover, is_refused, json, text};

#[track_caller]
fn run(folder: &Path, command: &str, code: i32) -> Output {
    let output = holdover(folder, &command.split(' ').collect::<Vec<_>>());
    assert_exits(&output, code, command);
    output
}

/// Writes the results of three shards to `1.json`, `2.json` and `3.json`.
fn three_shards(folder: &Path, sweep: &str) -> [Value; 3] {
    [1, 2, 3].map(|index| {
        let command = format!("{sweep} --json --shard {index}/3 --save {index}");
        let output = holdover(folder, &command.split(' ').collect::<Vec<_>>());
        fs::write(folder.join(format!("{index}.json")), &output.stdout).unwrap();
        json(&output)
    })
}

/// Removes timings and the choice of examples.
fn comparable(output: &Output) -> Value {
    let mut report = json(output);
    report["runs_per_second"].take();
    for failure in report["failures"].as_array_mut().unwrap() {
        failure["class"].take();
        failure["saved"].take();
    }
    report
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn merged_shards_equal_the_unsharded_sweep() {
    for (flags, code) in [
        ("--seeds 7..47", 0),
        ("--seeds 5..7", 0),
        ("--seeds 61 --mix matrix=2,swarm=1 --design highest-seen", 1),
    ] {
        let folder = folder();
        let (path, sweep) = (folder.path(), format!("sweep --no-shrink {flags}"));
        three_shards(path, &sweep);
        let whole = run(path, &format!("{sweep} --json --html whole.html --junit whole.xml"), code);
        let merged = run(
            path,
            "merge 1.json 2.json 3.json --json --html merged.html --junit merged.xml",
            code,
        );
        assert_eq!(comparable(&merged), comparable(&whole), "{flags}");
        assert_eq!(run(path, "merge 3.json 1.json 2.json --json", code).stdout, merged.stdout);

        let read = |name| fs::read_to_string(path.join(name)).unwrap();
        let coverage = |name| read(name).split_once("<h2>Fault coverage").unwrap().1.to_owned();
        assert_eq!(coverage("merged.html"), coverage("whole.html"));
        assert_eq!(read("merged.html").contains("<iframe"), code == 1);
        assert!(code == 1 || read("merged.xml") == read("whole.xml"));
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_merge_keeps_the_smallest_plan_of_a_class() {
    let folder = folder();
    let classes = |report: &Value| {
        let failures = report["failures"].as_array().unwrap().iter();
        failures
            .filter(|one| one["finding"] == "no-stale-effect" && one["class"].is_object())
            .cloned()
            .collect::<Vec<_>>()
    };
    let shards = three_shards(folder.path(), "sweep --design highest-seen --seeds 200 --no-shrink");
    let candidates: Vec<_> = shards.iter().flat_map(classes).collect();
    let numbers =
        |key: &'static str| candidates.iter().map(move |one| one["class"][key].as_u64().unwrap());
    let [kept] = &classes(&json(&run(folder.path(), "merge . --json", 1)))[..] else {
        panic!("expected one class")
    };
    assert!(candidates.len() > 1);
    assert_eq!(kept["class"]["faults"].as_u64(), numbers("faults").min());
    assert_eq!(kept["class"]["count"], numbers("count").sum::<u64>());
    let replay = run(folder.path(), &format!("replay {}", kept["saved"].as_str().unwrap()), 1);
    assert!(text(&replay.stdout).contains("same digest, same verdict"));
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn required_situations_are_judged_over_the_whole() {
    let folder = folder();
    let shards = three_shards(folder.path(), "sweep --seeds 0..6 --require all");
    assert!(shards.iter().all(|shard| shard["holds"].is_null()));
    assert!(
        text(&run(folder.path(), "merge .", 1).stdout)
            .contains("a required situation was never reached")
    );

    let mut unreached = shards[1]["unreached"].as_array().unwrap().iter().filter_map(Value::as_str);
    let elsewhere = unreached.find(|name| shards[0]["situations"][name] != 0).unwrap();
    three_shards(folder.path(), &format!("sweep --seeds 0..6 --require {elsewhere}"));
    run(folder.path(), "merge .", 0);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn an_unusable_shard_is_named_and_never_passes() {
    let folder = folder();
    let path = folder.path();
    three_shards(path, "sweep --seeds 0..6");
    let second = fs::read_to_string(path.join("2.json")).unwrap();
    let sweep = |flags| text(&run(path, &format!("sweep --json {flags}"), 0).stdout);
    for (contents, problem) in [
        (second.clone(), "shard 2/3 is duplicated: 2.json, extra"),
        (second[..second.len() - 9].into(), "extra: truncated"),
        (String::new(), "extra: truncated after 0 bytes"),
        (second.replace(r#"\"runs\":2"#, r#"\"runs\":9"#), "extra: damaged"),
        (second.replace(r#""shard_format": 1"#, r#""shard_format": 2"#), "extra: it has format 2"),
        (sweep("--seeds 0..6"), "extra: not a shard result"),
        (
            sweep("--seeds 1..7 --shard 2/3"),
            "extra: shard 2/3 is from another sweep, with seeds 1..7 instead of 0..6",
        ),
        (sweep("--seeds 0..6 --shard 2/4"), "shard count 4 instead of 3"),
        (
            sweep("--seeds 0..6 --shard 2/3 --design co-located-gate"),
            "system co-located-gate instead of",
        ),
    ] {
        fs::write(path.join("extra"), contents).unwrap();
        let report = text(
            &run(path, "merge extra 1.json 2.json 3.json --junit out.xml --html out.html", 1)
                .stdout,
        );
        let [junit, html] =
            ["out.xml", "out.html"].map(|name| fs::read_to_string(path.join(name)).unwrap());
        assert!(
            [&report, &junit, &html].iter().all(|output| output.contains(problem)),
            "{problem}: {report}"
        );
        assert!(!report.contains("HOLDS"));
    }
    let partial = json(&run(path, "merge 1.json 3.json --json", 1));
    assert_eq!(partial["shard_problems"][0], "shard 2/3 is missing");
    assert!(partial["failure_rate_below"].is_null() && partial["holds"] == false);
    is_refused(path, &["merge", "absent.json"], &["no finished shard", "absent.json"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_failing_regression_plan_fails_the_merge() {
    let folder = folder();
    run(folder.path(), "sweep --design highest-seen --seeds 60 --no-shrink --save 1", 1);
    three_shards(folder.path(), "sweep --design highest-seen --seeds 1");
    assert!(text(&run(folder.path(), "merge .", 1).stdout).contains("a saved plan still fails"));
}

#[test]
fn a_killed_shard_leaves_a_checkpoint_and_its_failing_plans() {
    let folder = folder();
    let path = folder.path();
    let sweep = "sweep --design highest-seen --no-shrink -j1 --store store --json --duration";
    let mut command = Command::new(env!("CARGO_BIN_EXE_holdover"));
    let mut child =
        command.args(sweep.split(' ')).args(["2m", "--quiet"]).current_dir(path).spawn().unwrap();
    let progress = || match ShardFile::parse(&fs::read(path.join("store/shard-1-of-1.json")).ok()?)
        .unwrap()
        .state
    {
        ShardState::Unfinished(checkpoint) => Some(checkpoint.progress()),
        _ => None,
    };
    while progress().is_none_or(|progress| progress.failures == 0)
        && child.try_wait().unwrap().is_none()
    {
        std::thread::sleep(std::time::Duration::from_millis(50));
    }
    child.kill().unwrap();
    child.wait().unwrap();
    let runs = progress().unwrap().runs;
    let problem = format!("unfinished after {},", counted(runs, "run"));
    is_refused(path, &["merge", "store"], &[&problem]);
    assert!(!holdover::sweep::Corpus::load(&path.join("store/plans")).unwrap().plans().is_empty());

    let resumed = run(path, &format!("{sweep} 1ms"), 1);
    assert!(text(&resumed.stderr).contains(&format!("resuming shard 1/1 after {runs} run")));
    assert!(json(&run(path, "merge --store store --json", 1))["runs"].as_u64().unwrap() >= runs);
}

#[test]
fn a_store_holds_one_sweep() {
    let folder = folder();
    run(folder.path(), "sweep --seeds 0..2 --store store", 0);
    assert!(
        !text(&run(folder.path(), "sweep --seeds 0..2 --store store", 0).stderr)
            .contains("resuming")
    );
    assert!(
        text(&run(folder.path(), "sweep --seeds 0..3 --store store", 2).stderr)
            .contains("another sweep")
    );
    assert_eq!(json(&run(folder.path(), "merge store/../store --json", 0))["runs"], 2);
}

/// Asserts that a sweep is refused before its first run, and returns the error.
#[track_caller]
fn refusal(folder: &Path, flags: &str) -> String {
    let output = run(folder, &format!("sweep --seeds 0..4 --json {flags}"), 2);
    assert!(output.stdout.is_empty() && !folder.join("holdover-results").exists());
    text(&output.stderr)
}

#[test]
fn a_shard_does_not_start_if_its_store_cannot_be_written() {
    let folder = folder();
    fs::write(folder.path().join("file"), "").unwrap();
    let error = refusal(folder.path(), "--quiet --store file/store");
    assert!(error.contains("cannot write to file/store (not a directory)"), "{error}");
    // This directory is readable, but not even root can write to it.
    if cfg!(target_os = "linux") {
        assert!(refusal(folder.path(), "--store /proc/store").contains("write to /proc/store ("));
    }
}

#[test]
fn a_result_that_misses_the_store_is_an_error_and_stays_local() {
    let folder = folder();
    // The store accepts the first checkpoint, and nothing once a plan is waiting.
    fs::create_dir(folder.path().join("store")).unwrap();
    fs::write(folder.path().join("store/plans"), "").unwrap();
    let sweep = "sweep --design key-after-effect --seeds 2 --no-shrink --quiet --store store";
    let error = text(&run(folder.path(), sweep, 2).stderr);
    assert!(error.contains("the result did not reach store ("), "{error}");
    is_refused(folder.path(), &["merge", "store"], &["unfinished"]);
    let local = error.split_once("on the local disk in ").unwrap().1.split(',').next().unwrap();
    assert_eq!(json(&run(folder.path(), &format!("merge store {local} --json"), 1))["runs"], 2);
}

#[test]
#[cfg(unix)]
fn a_file_that_cannot_be_read_is_not_replaced() {
    let folder = folder();
    let file = folder.path().join("shard-1-of-1.json");
    fs::write(&file, r#"{"shard_format": 99}"#).unwrap();
    assert!(refusal(folder.path(), "--store .").contains("it has format 99"));
    assert!(fs::read_to_string(&file).unwrap().contains("99}"));

    fs::remove_file(&file).unwrap();
    std::os::unix::fs::symlink(&file, &file).unwrap();
    assert!(refusal(folder.path(), "--store .").contains("not started"));
    assert!(file.is_symlink());
}

#[test]
#[cfg(unix)]
fn the_slurm_recipe_repeats_single_shards() {
    let folder = folder();
    let directory = Path::new(env!("CARGO_BIN_EXE_holdover")).parent().unwrap();
    let submit = |[id, first, last]: [u32; 3], count: &str, flags: &str, code| {
        let array = [("ID", id), ("MIN", first), ("MAX", last), ("COUNT", last - first + 1)];
        let output = Command::new("/bin/bash")
            .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/deploy/slurm/sweep.sbatch"))
            .args(format!("--seeds 0..4 --store store {flags}").split_whitespace())
            .env_clear()
            .env("PATH", directory)
            .envs([("SLURM_CPUS_PER_TASK", "1"), ("HOLDOVER_SHARD_COUNT", count)])
            .envs(array.map(|(name, id)| (format!("SLURM_ARRAY_TASK_{name}"), id.to_string())))
            .current_dir(&folder)
            .output()
            .unwrap();
        assert_eq!(output.status.code(), Some(code), "{}", text(&output.stderr));
        text(&output.stderr)
    };
    submit([2, 1, 3], "", "", 0);
    assert!(submit([3, 3, 3], "", "", 2).contains("set HOLDOVER_SHARD_COUNT"));
    assert!(submit([1, 1, 1], "", "", 2).contains("--shard I/3"));
    assert!(submit([1, 1, 16], "", "--shard 1/3", 2).contains("--array=1"));
    submit([3, 3, 3], "3", "", 0);
    submit([1, 1, 1], "", "--shard=1/3", 0);
    assert_eq!(json(&run(folder.path(), "merge store --json", 0))["runs"], 4);
}

#[test]
fn credentials_in_a_url_are_refused_without_being_printed() {
    let folder = folder();
    for url in ["x://key:hunter2@bucket", "x://key:12/hunter2@bucket", "x://bucket?sig=hunter2"] {
        for command in ["sweep --store", "merge --store", "merge"] {
            let error = text(&run(folder.path(), &format!("{command} {url}"), 2).stderr);
            assert!(
                error.contains("must not contain credentials") && !error.contains("hunter2"),
                "{error}"
            );
        }
    }
}

/// The samples are frozen: a change of the format needs a migration.
#[test]
fn results_of_format_1_still_merge() {
    let (folder, samples) =
        (folder(), concat!(env!("CARGO_MANIFEST_DIR"), "/tests/shard-format-1"));
    let report =
        json(&holdover(folder.path(), &["merge", samples, "--json", "--html", "out.html"]));
    assert_eq!(report["failures"][0]["finding"], "one-intent-per-operation");
    assert!(report["shard_problems"].is_null());
    assert!(fs::read_to_string(folder.path().join("out.html")).unwrap().contains("<iframe"));
}
