//! Files written by earlier releases still open.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use holdover::model::design::Design;
use holdover::sweep::{Corpus, Standing, Sweep, replay};
use holdover::trace::Trace;
use holdover_engine::fault::{Fault, PlannedFault, ProxyFaultKind, Trigger, words};
use holdover_harness::plan::{Plan, PlanError, SavedPlan, as_data};
use holdover_reference::{Reference, Work};
use serde_json::{Value, json};

use super::{ONE_TAKEOVER, assert_exits, folder, holdover, json as json_of, text};

/// A plan that misses its race on the current TCP model in the saved run, but not in one near it.
const NARROW_RACE: &str = "seeds/caller-dated-lease-no-stale-effect-11.toml";

pub(super) fn sample(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released").join(name)
}

pub(super) fn read(path: impl AsRef<Path>) -> String {
    fs::read_to_string(path).unwrap()
}

/// Unpacks `seeds/` and `model/designs/` of release 1198186.
fn first_release() -> tempfile::TempDir {
    let folder = folder();
    let tar =
        Command::new("tar").arg("-xzf").arg(sample("1198186.tar.gz")).current_dir(&folder).status();
    assert!(tar.unwrap().success());
    folder
}

/// Asserts that `new` has every value of `old`. It may have additional keys.
pub(super) fn assert_keeps(new: &Value, old: &Value, path: &str) {
    match (new, old) {
        (_, Value::Object(old)) => {
            for (key, old) in old {
                assert_keeps(&new[key], old, &format!("{path}.{key}"));
            }
        }
        (Value::Array(new), Value::Array(old)) if new.len() == old.len() => {
            new.iter().zip(old).for_each(|(new, old)| assert_keeps(new, old, path));
        }
        _ => assert_eq!(new, old, "{path}"),
    }
}

fn assert_survives_rewriting(saved: &SavedPlan) {
    let mut rewritten = SavedPlan::from_toml("", &saved.to_toml()).unwrap();
    assert_eq!(rewritten.format, 3);
    rewritten.format = saved.format;
    assert_eq!(rewritten, *saved);
}

/// Asserts that a plan has every value of its `old` form in format 2, apart from the switches.
fn assert_keeps_plan(plan: &Plan, mut old: Value, name: &str) {
    if let Some(work) = old["work"].as_object_mut().filter(|work| !work.contains_key("design")) {
        let start_ups = json!(plan.start_ups);
        for key in ["boot_seed", "client_seed"] {
            assert_eq!(
                start_ups["shared"][key],
                work.remove(key).unwrap_or_default(),
                "{name}: {key}"
            );
        }
        assert_eq!(json!(plan.quiet_us), work.remove("quiet_us").unwrap_or_default(), "{name}");
        work.retain(|key, value| *value != true || key == "second_agent");
        if work.contains_key("calls") {
            work.entry("on_timeout").or_insert(json!("disconnect"));
        }
        assert!(plan.work.as_object().unwrap().keys().all(|key| work.contains_key(key)), "{name}");
    }
    if let Some(json) = old["work"].as_str().and_then(|text| text.strip_prefix("json:")) {
        old["work"] = json.parse().unwrap();
    }
    for (old, new) in old["faults"].as_array_mut().unwrap().iter_mut().zip(&plan.faults) {
        if let Trigger::Site { from, to, request, shape, is_response, is_continuation, nth } =
            &new.trigger
        {
            let rest = if *is_continuation { "rest of " } else { "" };
            let part = if *is_response { "response" } else { "request" };
            let shape = shape.iter().fold(String::new(), |_, hash| format!(" #{hash}"));
            let site = format!("site: {rest}{part} to {to}: {request}{shape}");
            assert_eq!(
                old["trigger"].take(),
                json!({ "point": { "host": from, "name": site, "nth": nth } })
            );
            old["trigger"] = json!({});
        }
        if let Trigger::BlockingEvent { kind, .. } = &new.trigger {
            let mut event = old["trigger"]["event"].take();
            assert_eq!(event["kind"], format!("blocking: {kind}"));
            event["kind"] = json!(kind);
            old["trigger"] = json!({ "blocking-event": event });
        }
        // `faults_and_triggers_in_words_keep_their_meaning` checks the numbers of each kind.
        if let Fault::Proxy(proxy) = &new.fault {
            let stored = std::mem::replace(&mut old["fault"], json!({}));
            assert_keeps(
                &stored["lose-message"],
                &json!({ "from": proxy.from, "to": proxy.to }),
                name,
            );
            let kind = stored["lose-message"]["kind"].as_str().unwrap();
            assert_eq!(kind.split(' ').nth(1), Some(new.fault.name()), "{name}");
        }
    }
    assert_keeps(&json!(plan), &old, name);
}

fn toml_files(directory: &Path) -> Vec<PathBuf> {
    let paths = directory.read_dir().unwrap().map(|entry| entry.unwrap().path());
    let all = paths.flat_map(|path| if path.is_dir() { toml_files(&path) } else { vec![path] });
    all.filter(|path| path.extension().is_some_and(|extension| extension == "toml")).collect()
}

#[test]
fn format_2_plans_lose_nothing() {
    let mut files = toml_files(&sample(""));
    files.retain(|file| read(file).contains("\nformat = 2\n") && read(file).contains("[expected]"));
    assert!(files.len() > 70, "{files:?}");
    for file in files {
        let (saved, text, name) =
            (SavedPlan::load(&file).unwrap(), read(&file), file.display().to_string());
        let mut old: Value = toml::from_str(&text).unwrap();
        assert_eq!(old["system"], saved.system);
        assert_keeps_plan(&saved.plan, old["plan"].take(), &name);

        let expected = old["expected"].as_object_mut().unwrap();
        assert_eq!(expected.remove("plan_sha256").is_some(), saved.expected.plan_sha256.is_some());
        let names = |list: &Value| -> Vec<String> { serde_json::from_value(list.clone()).unwrap() };
        let mut kinds = names(&expected.remove("fault_kinds").unwrap());
        let (of_proxies, roles): (Vec<_>, Vec<_>) =
            names(&expected["roles"]).into_iter().partition(|role| role.starts_with("proxy: "));
        kinds.extend(of_proxies.iter().map(|role| role.replace("proxy: ", "")));
        let mut new_kinds = saved.expected.class().fault_names();
        kinds.sort_unstable();
        new_kinds.sort_unstable();
        assert_eq!(new_kinds, kinds, "{name}");
        expected["roles"] = roles.into();
        assert_eq!(expected.remove("explanation").unwrap(), saved.expected.explanation.to_string());
        assert_keeps(&json!(saved.expected), &old["expected"], &name);

        let new = json!(saved);
        let entries = new["provenance"]["programs"].as_array().into_iter().flatten();
        let line = |entry: &Value| {
            format!("program: {} on {} sha256:{}", entry["file"], entry["host"], entry["sha256"])
                .replace('"', "")
        };
        let mut lines: Vec<_> =
            entries.map(line).chain(saved.told.lines().map(Into::into)).collect();
        lines.extend(saved.test_command().map(|command| format!("saved by: {command}")));
        lines.extend(
            new["provenance"]["architecture"].as_str().map(|name| format!("architecture: {name}")),
        );
        lines.extend(
            saved
                .expected
                .not_injected
                .iter()
                .map(|number| format!("not injected: fault {number}")),
        );
        for comment in text.lines().map_while(|line| line.strip_prefix('#')).map(str::trim_start) {
            assert!(
                comment.starts_with("compares: ") || lines.iter().any(|line| line == comment),
                "{name}: {comment}"
            );
        }
        assert!(!saved.told.contains(" sha256:"), "{name}");
        assert_survives_rewriting(&saved);
    }
}

#[test]
fn damage_to_a_format_2_plan_is_detected() {
    let plan = read(sample("46d47f6c/jobs/seeds/checklist-with-crash.toml"));
    for (from, to) in [
        ("nth = 1", "nth = 2"),
        ("takeover finished", "takeover working"),
        ("boot_seed = 0", "boot_seed = 1"),
        ("reads_state = true\n", ""),
        ("fault.crash]", "fault.kill]"),
    ] {
        let result = SavedPlan::from_toml("", &plan.replacen(from, to, 1));
        assert!(matches!(result, Err(PlanError::Altered { .. })), "{to}");
    }
}

#[test]
fn a_rust_workload_keeps_keys_that_a_system_file_would_lose() {
    let text = "system = 'shop'\nplan.work = { buyers = 2, boot_seed = 7, reads_rows = true }";
    let work = SavedPlan::from_toml("", text).unwrap().plan.work;
    assert_eq!(work, json!({ "buyers": 2, "boot_seed": 7, "reads_rows": true }));
}

#[test]
fn format_1_plans_lose_nothing() {
    let release = first_release();
    let seeds = release.path().join("seeds");
    fs::copy(sample("plan-1.toml"), seeds.join("PLAN-1.TOML")).unwrap();
    fs::write(seeds.join("._PLAN-1.TOML"), "macOS metadata").unwrap();
    let corpus = Corpus::load(&seeds).unwrap();
    assert_eq!(corpus.plans().len(), 79);
    for (file, saved) in corpus.plans() {
        assert_survives_rewriting(saved);

        let mut old: Value = toml::from_str(&read(file)).unwrap();
        let plan = old["plan"].as_object_mut().unwrap();
        let mut work: Value =
            ["timing", "design", "tasks"].into_iter().map(|key| (key, plan.remove(key))).collect();
        if plan.remove("revocations").is_some() {
            work["interventions"] =
                json!([{ "at_us": 90_000, "intervention": { "revoke": "invoice" } }]);
        }
        assert_eq!(work["design"]["name"], saved.system);
        plan.insert("work".into(), work);
        let expected = old["expected"].as_object_mut().unwrap();
        expected.remove("plan_sha256");
        assert_eq!(expected.remove("explanation").unwrap(), saved.expected.explanation.to_string());
        assert_keeps(&json!(saved.plan.of::<Work>().unwrap()), &old["plan"], &saved.system);
        assert_keeps(&json!(saved.expected), &old["expected"], &saved.system);
    }
}

#[test]
fn format_1_plans_keep_their_verdicts_and_are_rewritten() {
    let release = first_release();
    let replay_all = |flags: &[&str], key| {
        let output = holdover(release.path(), &[&["replay", "--all", "--json"], flags].concat());
        assert_eq!(output.status.code(), Some(0), "{}", text(&output.stdout));
        json_of(&output).as_array().unwrap().iter().filter(|plan| plan[key] == true).count()
    };
    assert_eq!(replay_all(&["--update"], "same_verdict"), 78);
    assert_eq!(replay_all(&[], "same_digest"), 78);

    let corpus = Corpus::load(&release.path().join("seeds")).unwrap();
    assert!(corpus.plans().iter().all(|(_, saved)| saved.format == 3));
}

#[test]
fn format_1_plans_do_not_block_a_sweep() {
    let release = first_release();
    let sweep = |design| {
        holdover(
            release.path(),
            &["sweep", "--seeds", "1", "--no-shrink", "--json", "--design", design],
        )
    };
    assert_eq!(sweep("push-before-ready").status.code(), Some(0));
    let broken = sweep("caller-dated-lease");
    assert_eq!(broken.status.code(), Some(1));
    assert_eq!(json_of(&broken)["corpus"][0]["found"], "no-stale-effect");
    assert!(json_of(&broken)["caveats"].is_array());
}

#[test]
fn a_race_is_found_near_its_plan_unless_that_is_edited_or_the_design_is_fixed() {
    let release = first_release();
    let report = json_of(&holdover(release.path(), &["replay", NARROW_RACE, "--json"]));
    assert!(report["finding"] == "no-stale-effect" && report["nearby_runs"] != 0, "{report}");

    let edited = read(release.path().join(NARROW_RACE)).replace("plan_sha256", "#");
    let edited = SavedPlan::from_toml("", &edited).unwrap();
    assert_eq!(replay(&Reference::of(&edited).unwrap(), edited.clone()).unwrap().saved, edited);

    let fixed = Design { name: "caller-dated-lease".into(), ..Design::default() };
    let corpus = Corpus::load(&release.path().join("seeds")).unwrap().under(&fixed);
    let system = Sweep::new(fixed).system;
    assert_eq!(corpus.replay(&|_| Ok(system.clone())).unwrap()[0].standing(), Standing::HoldsNow);
}

#[test]
fn damage_to_a_format_1_plan_is_detected_and_located() {
    let plan = read(sample("plan-1.toml"));
    for (from, to) in [
        ("nth = ", "nth = 1"),
        ("for_us = ", "for_us = 1"),
        ("at_us = 90000", "at_us = 90001"),
        ("current-epoch", "any-higher"),
        ("lease = 9", "lease = 8"),
        ("[plan.timing]", "[plan.timing]\nretention_us = 1"),
    ] {
        let result = SavedPlan::from_toml("", &plan.replacen(from, to, 1));
        assert!(matches!(result, Err(PlanError::Altered { .. })), "{to}");
    }

    let folder = folder();
    let misspelt = plan.replace("plan_sha256", "#").replace("current-epoch", "curent-epoch");
    let line = 1 + misspelt.lines().position(|line| line.contains("curent")).unwrap();
    fs::write(folder.path().join("plan.toml"), misspelt).unwrap();
    let error = text(&holdover(folder.path(), &["replay", "plan.toml"]).stderr);
    assert!(error.contains(&format!("plan.toml:{line}: ")), "{error}");
}

#[test]
fn a_format_2_plan_keeps_its_verdict() {
    let saved = SavedPlan::load(&sample("plan-2.toml")).unwrap();
    assert_eq!(replay(&Reference::of(&saved).unwrap(), saved).unwrap().found(), "no-stale-effect");
}

#[test]
fn a_plan_of_a_rust_test_keeps_its_command_and_its_blocking_trigger() {
    let saved = SavedPlan::load(&sample("99666de3/rust-test.toml")).unwrap();
    let command = "cargo test -p example-relay --test search -- --exact stale_write";
    assert_eq!(saved.test_command(), Some(command));
    let event = Trigger::Event { kind: "dispatched".into(), nth: 1, host: Some("worker-1".into()) };
    assert_eq!(saved.plan.faults[0].trigger, event.blocking());
}

#[test]
fn design_files_keep_their_settings() {
    let release = first_release();
    let files: Vec<_> = release.path().join("model/designs").read_dir().unwrap().collect();
    assert_eq!(files.len(), 74);
    for file in files {
        let text = read(file.unwrap().path());
        let design = Design::from_toml("", &text).unwrap();
        let mut old: Value = toml::from_str(&text).unwrap();
        // `fixed` may name a whole section, which is read as its settings.
        let fixed = old.as_object_mut().unwrap().remove("fixed");
        assert_eq!(design.fixed.is_empty(), fixed.is_none());
        assert_keeps(&as_data(&design).unwrap(), &old, &design.name);
    }
}

#[test]
fn a_design_that_omits_safeguards_still_assumes_them() {
    let arguments = [&["check", "design.toml", "--json"][..], &ONE_TAKEOVER].concat();
    let report = json_of(&holdover(&sample("99666de3"), &arguments));
    assert!(report["assumed_safeguards"][0]["setting"].is_string(), "{report}");
}

#[test]
fn observed_designs_keep_their_settings_failures_and_open_points() {
    for (name, code) in [("failed", 1), ("open", 0), ("job-table-http", 0)] {
        let (folder, file) = (sample("46d47f6c/designs"), format!("{name}.toml"));
        let text = read(folder.join(&file));
        let mut old: Value = toml::from_str(&text).unwrap();
        let output = holdover(&folder, &[&["check", &file, "--json"][..], &ONE_TAKEOVER].concat());
        assert_exits(&output, code, &file);
        for (key, json_key) in [("failures", "code_failures"), ("open-points", "open_points")] {
            let sentences = old.as_object_mut().unwrap().remove(key).unwrap_or(json!([]));
            assert_eq!(json_of(&output)[json_key], sentences, "{file}");
        }
        assert_keeps(&as_data(&Design::from_toml("", &text).unwrap()).unwrap(), &old, &file);
    }
}

#[test]
fn format_1_receipts_show_their_stale_write() {
    let output = holdover(&sample(""), &["audit", "receipts-1", "--json"]);
    assert_eq!(output.status.code(), Some(1));
    let report = json_of(&output);
    let files = sample("receipts-1").read_dir().unwrap();
    let lines: usize = files.map(|file| read(file.unwrap().path()).lines().count()).sum();
    let counts = report["events"].as_object().unwrap().values();
    assert_eq!(counts.filter_map(Value::as_u64).sum::<u64>(), lines as u64);
    assert_eq!(report["findings"][0]["invariant"], "no-stale-effect");
}

#[test]
fn format_1_traces_lose_nothing() {
    for name in ["trace-1.json", "84503030/trace.json", "46d47f6c/trace.json"] {
        let text = read(sample(name));
        let (trace, mut old) =
            (Trace::from_json("", &text).unwrap(), text.parse::<Value>().unwrap());
        assert_keeps_plan(trace.plan.as_ref().unwrap(), old["plan"].take(), name);
        old["plan"] = json!({});
        if let Some(logs) = old["logs"].as_array_mut() {
            let marks = logs.extract_if(.., |log| log["level"] == "RELEVANT");
            let marks = marks.map(|log| json!([log["place"], log["host"], log["text"]]));
            let kept = trace.marks.iter().map(|mark| json!([mark.place, mark.host, mark.remark]));
            assert_eq!(kept.collect::<Vec<_>>(), marks.collect::<Vec<_>>(), "{name}");
            if logs.is_empty() {
                old.as_object_mut().unwrap().remove("logs");
            }
        }
        assert_keeps(&trace.to_json().parse().unwrap(), &old, name);
        assert_eq!(Trace::from_json("", &trace.to_json()).unwrap(), trace);
    }
}

#[test]
fn the_marks_of_a_trace_leave_its_logs() {
    let text = read(sample("46d47f6c/trace.json"));
    let trace = Trace::from_json("", &text).unwrap();
    assert_eq!(trace.marks.len(), text.matches("RELEVANT").count());
    assert_eq!((trace.marks[0].place.order, &*trace.marks[0].host), (2, "user"));
    assert!(trace.logs.iter().all(|log| log.level != "RELEVANT"));
}

#[test]
fn the_explanations_of_plans_and_traces_get_their_parts() {
    let trace = Trace::from_json("", &read(sample("46d47f6c/trace.json"))).unwrap();
    assert_eq!((trace.steps.len(), trace.notes.len()), (4, 1));
    assert!(trace.steps[1].starts_with("worker-1 stalled"), "{:?}", trace.steps);

    let parts = trace.found.unwrap().parts;
    assert!(parts.consequence.ends_with("after it had been replaced:"), "{parts:?}");
    assert_eq!(parts.steps[0], "worker-1 claimed a job with `POST /claim` to web");
    let lists = [&parts.evidence, &parts.steps, &parts.further_evidence, &parts.remedies];
    assert_eq!(lists.map(Vec::len), [0, 3, 2, 2]);
    let saved = SavedPlan::load(&sample("46d47f6c/jobs/seeds/claimed.toml")).unwrap();
    assert_eq!(saved.expected.explanation, parts);
}

#[test]
fn faults_and_triggers_in_words_keep_their_meaning() {
    let lines = ["84503030", "4821824c", "25949c7b", "99666de3", "46d47f6c"]
        .map(|name| read(sample(name).join("words.jsonl")))
        .concat();
    assert_eq!(lines.lines().count(), 87 + 15 + 5 + 4 + 2);
    for line in lines.lines() {
        let old: Value = line.parse().unwrap();
        let text = old["words"].as_str().unwrap();
        let fault = old.get("fault").map(|fault| {
            let planned = json!({ "trigger": { "at": { "at_us": 0 } }, "fault": fault });
            let file = json!({ "format": 2, "system": "shop", "plan": { "faults": [planned] } });
            let saved = SavedPlan::from_toml("", &toml::to_string(&file).unwrap()).unwrap();
            let [PlannedFault { fault, .. }] = &saved.plan.faults[..] else { panic!("{text}") };
            fault.clone()
        });
        assert_eq!(words::fault(text), fault, "{text}");
        assert_eq!(json!(words::trigger(text)), old["trigger"], "{text}");
    }
    for (rival, kind) in
        [(10_002, ProxyFaultKind::RaceWithRead(2)), (20_003, ProxyFaultKind::RaceWithJob(3))]
    {
        let fault = words::fault(&format!("race web -> db with rival {rival}")).unwrap();
        assert_eq!(fault.as_proxy().unwrap().kind, kind);
    }
}

fn merge(folder: &Path, shards: &str) -> Output {
    holdover(folder, &["merge", "--json", sample(shards).to_str().unwrap()])
}

#[test]
fn shard_results_merge_to_the_same_report() {
    for (name, finding) in [
        ("84503030/shards/passing", None),
        ("84503030/shards/failing", Some("one-charge")),
        ("4821824c/shards/passing", None),
        ("4821824c/shards/failing", Some("no-stale-overwrite")),
        ("25949c7b/shards/question", None),
        ("25949c7b/shards/rows", Some("same-data")),
        ("99666de3/shards/each", Some("same-data")),
        ("99666de3/shards/packs", None),
        ("99666de3/shards/strict", None),
        ("46d47f6c/shards/failing", Some("no-stale-effect")),
        ("46d47f6c/shards/passing", None),
        ("46d47f6c/shards/question", None),
    ] {
        let folder = folder();
        let output = merge(folder.path(), name);
        let mut old: Value = read(sample(&format!("{name}.json"))).parse().unwrap();
        // Releases up to 0.1.6 repeated `system` under this key.
        for replay in old["corpus"].as_array_mut().unwrap() {
            assert_eq!(replay.as_object_mut().unwrap().remove("design").unwrap(), replay["system"]);
        }
        let code = (old["holds"] == false).into();
        assert_eq!(output.status.code(), Some(code), "{name}: {}", text(&output.stderr));
        let new = json_of(&output);
        // The other keys have wording or file names, which may change.
        for key in ["holds", "runs", "events", "core_faults", "corpus", "saved_plans"] {
            assert_keeps(&new[key], &old[key], key);
        }
        // A question is now an outcome, which this merge accepts.
        if name.ends_with("question") {
            old.as_object_mut().unwrap().retain(|key, _| key != "rules" && key != "verdict");
        }
        for key in ["rules", "known", "horizon", "tolerated_client_failures", "verdict"] {
            old.get(key).inspect(|old| assert_keeps(&new[key], old, key));
        }
        let failures = |report: &Value| -> Vec<Value> {
            let facts =
                |one: &Value| json!([one["finding"], one["run"], one["digest"], one["site"]]);
            report["failures"].as_array().unwrap().iter().map(facts).collect()
        };
        assert_eq!(failures(&new), failures(&old));
        for path in ["/failures/0/test", "/failures/0/harm", "/left_out/0/name"] {
            old.pointer(path).inspect(|old| assert_eq!(new.pointer(path), Some(*old), "{path}"));
        }
        if let Some(finding) = finding {
            let file = folder.path().join(new["failures"][0]["saved"].as_str().unwrap());
            assert_eq!(SavedPlan::load(&file).unwrap().expected.finding, finding);
        }
    }
}

#[test]
fn the_question_of_a_shard_becomes_an_outcome_with_its_evidence_and_plan() {
    for (release, has_plan) in [("25949c7b", false), ("46d47f6c", true)] {
        let (folder, name) = (folder(), format!("{release}/shards/question"));
        let shards = sample(&name);
        let arguments = ["merge", "--json", shards.to_str().unwrap()];
        let new = json_of(&super::holdover_with(folder.path(), &arguments, &[]));
        let old: Value = read(sample(&format!("{name}.json"))).parse().unwrap();
        let (outcome, question) = (&new["outcomes"]["open"][0], &old["questions"][0]);
        assert_eq!(new["verdict"], "undecided");
        assert_eq!(outcome["differences"][0]["data"], question["request"]);
        let evidence = question["evidence"].as_str().unwrap();
        assert_eq!(outcome["evidence"], json!(Vec::from_iter(evidence.lines())));
        assert_eq!(outcome["replay"].is_string(), has_plan);
    }
}

/// Only the executable that wrote a checkpoint resumes it, but any later one reads it.
#[test]
fn a_checkpoint_keeps_its_progress() {
    let error = text(&merge(folder().path(), "84503030/shards/unfinished").stderr);
    assert!(error.contains("1/2 is unfinished after 5 runs, of which 2 failed"), "{error}");
}

#[test]
fn a_mapping_file_keeps_its_meaning() {
    let arguments = ["audit", "--map-file", "mapping.toml", "app.jsonl", "--json"];
    let output = holdover(&sample("81bfbd7/mapping"), &arguments);
    assert_eq!(output.status.code(), Some(1), "{}", text(&output.stderr));
    let report = json_of(&output);
    assert_eq!(report["events"], json!({ "effect-committed": 3, "lease-granted": 2 }));
    assert_eq!(report["broken"], json!({ "no-stale-effect": 1 }));
    assert_eq!(report["findings"][0]["subject"]["operations"], json!(["j3"]));
    assert_eq!(report["unknown_count"], 0);
}
