//! GitHub Actions: annotations, the job summary, programs' text, and the shell steps of `action.yml`.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use serde_json::Value;
use tempfile::TempDir;

use super::{assert_exits, folder, json, text};

const SYSTEM: &str = "name = 'shop'
faults.only = ['lose-response']
hosts.pay = { service = 'http', idempotency = { header = 'Key' } }
clients.app.command = ['python3', '-S', 'app.py']";

/// It charges twice, unless `{}` is replaced with a key.
const APP: &str = r#"import http.client, sys
for stream in sys.stdout, sys.stderr:
    print("::warning::a\n \u00a0::warning::b\r::warning::c ##[warning]d\n:\x1b[0m:warning::e #\x1b[0m#[warning]f", file=stream)
while True:
    try:
        api = http.client.HTTPConnection("pay", timeout=2)
        api.request("POST", "/charges", b'{"order": "\\n::warning::g ##[warning]h"}', {})
        api.getresponse()
        break
    except OSError:
        pass
"#;

const LOST: &str = "lose a response pay -> app after POST /charges";
const AT_THE_CHARGE: &str = "file=services/shop/app.py,line=7::";

/// A runner whose workspace has a project in a subdirectory.
struct Runner {
    root: TempDir,
}

impl Runner {
    fn new(app: &str) -> Self {
        let runner = Self { root: folder() };
        for directory in ["workspace/services/shop", "temp", "tools"] {
            fs::create_dir_all(runner.path(directory)).unwrap();
        }
        fs::write(runner.path("workspace/services/shop/holdover.toml"), SYSTEM).unwrap();
        fs::write(runner.path("workspace/services/shop/app.py"), app).unwrap();
        runner
    }

    fn path(&self, name: &str) -> PathBuf {
        self.root.path().join(name)
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    fn command(&self, program: &str) -> Command {
        let mut command = Command::new(program);
        let path = std::env::var("PATH").unwrap_or_default();
        command.env("PATH", format!("{}:/usr/bin:{path}", self.path("tools").display()));
        command.env("GITHUB_ACTIONS", "true").current_dir(self.path("workspace"));
        for (variable, name) in [
            ("GITHUB_WORKSPACE", "workspace"),
            ("GITHUB_STEP_SUMMARY", "summary"),
            ("GITHUB_OUTPUT", "output"),
            ("GITHUB_PATH", "path"),
            ("RUNNER_TEMP", "temp"),
        ] {
            command.env(variable, self.path(name));
        }
        command
    }

    /// Runs holdover above the project's directory.
    #[track_caller]
    fn holdover(&self, arguments: &[&str], code: i32) -> Output {
        let mut command = self.command(env!("CARGO_BIN_EXE_holdover"));
        let output =
            command.current_dir(self.path("workspace/services")).args(arguments).output().unwrap();
        assert_exits(&output, code, &arguments.join(" "));
        output
    }

    /// Replaces a tool with a script.
    fn mock(&self, tool: &str, script: &str) {
        let file = self.path("tools").join(tool);
        fs::write(&file, format!("#!/bin/sh\n{script}\n")).unwrap();
        fs::set_permissions(file, fs::Permissions::from_mode(0o755)).unwrap();
    }

    /// Runs the shell steps of `action.yml` until one fails. Returns the last one's output, and the values of
    /// the expressions.
    fn run_action(&self, inputs: &[(&str, &str)]) -> (Output, BTreeMap<String, String>) {
        // Neither the machine's settings nor its compiler are touched.
        self.mock("sysctl", r#"[ "$1" = --values ] && echo 1 || echo "$@" >"$RUNNER_TEMP/sysctl""#);
        self.mock("sudo", r#"shift; exec "$@""#);
        let binary = env!("CARGO_BIN_EXE_holdover");
        let install = r#"for root; do :; done; mkdir -p "$root/bin"; ln -sf"#;
        self.mock(
            "cargo",
            &format!(r#"test -f cli/Cargo.toml || exit; {install} '{binary}' "$root/bin""#),
        );

        let repository = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
        let action: Value =
            serde_saphyr::from_str(&fs::read_to_string(repository.join("action.yml")).unwrap())
                .unwrap();
        let defaults = action["inputs"].as_object().unwrap().iter();
        let defaults = defaults.map(|(name, input)| (&**name, input["default"].as_str().unwrap()));
        let inputs = defaults.chain(inputs.iter().copied());
        let mut values: BTreeMap<_, _> = inputs
            .map(|(name, value)| (format!("${{{{ inputs.{name} }}}}"), value.to_owned()))
            .collect();
        let mut last = None;
        for step in action["runs"]["steps"].as_array().unwrap() {
            let Some(script) = step["run"].as_str() else { continue };
            assert!(
                !script.contains("${{"),
                "a script must get its inputs from the environment: {script}"
            );
            let mut command = self.command("bash");
            command.args(["-eo", "pipefail", "-c", script]).env("GITHUB_ACTION_PATH", repository);
            for (name, expression) in step["env"].as_object().into_iter().flatten() {
                command.env(name, &values[expression.as_str().unwrap()]);
            }
            let output = last.insert(command.output().unwrap());
            if !output.status.success() {
                break;
            }
            for (name, value) in self.read("output").lines().filter_map(|line| line.split_once('='))
            {
                values.insert(format!("${{{{ steps.prepare.outputs.{name} }}}}"), value.into());
            }
        }
        (last.unwrap(), values)
    }
}

/// The lines that a runner would take for commands.
fn commands(output: &Output) -> Vec<String> {
    let all = [text(&output.stdout), text(&output.stderr)].join("\n");
    let lines = all.split(['\n', '\r']);
    lines
        .filter(|line| line.trim_start().starts_with("::") || line.contains("##["))
        .map(Into::into)
        .collect()
}

#[track_caller]
fn assert_annotates_the_charge(output: &Output) {
    let commands = commands(output);
    let [annotation] = &commands[..] else { panic!("{commands:#?}\n{}", text(&output.stderr)) };
    assert!(
        annotation.starts_with("::error title=shop.") && !annotation.contains("##["),
        "{annotation}"
    );
    assert!(annotation.contains(&format!("{AT_THE_CHARGE}FAILED effect-once: ")), "{annotation}");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_failure_is_the_only_command_and_points_at_its_line() {
    require_python!();
    let runner = Runner::new(APP);
    let run =
        runner.holdover(&["run", "shop/holdover.toml", "--fault", LOST, "--save", "lost.toml"], 1);
    assert_annotates_the_charge(&run);
    assert!(text(&run.stdout).contains("warning::a"), "the program's text is still shown");
    assert_annotates_the_charge(&runner.holdover(&["replay", "lost.toml"], 1));
    let replay = runner.holdover(&["replay", "lost.toml", "--json"], 1);
    assert_annotates_the_charge(&replay);
    assert!(json(&replay)["explanation"].as_str().unwrap().contains("##[warning]h"));
    assert_eq!(runner.read("summary").matches("<pre>FAILED effect-once: ").count(), 3);

    let script = r"printf ':'; sleep 1; printf ':warning::a\n'; printf 'b\r ::warning::c ##[warning]d\n' >&2";
    let visit = runner.holdover(
        &["replay", "lost.toml", "--at", "fault", "--exec", "app", "--", "sh", "-c", script],
        0,
    );
    assert_eq!(text(&visit.stdout), ":\\:warning::a\n");
    assert_eq!(commands(&visit), [""; 0]);
    assert_eq!(commands(&runner.holdover(&["sites", "shop/holdover.toml"], 0)), [""; 0]);
}

#[test]
fn a_saved_plan_that_still_fails_is_one_annotation_at_its_line() {
    require_python!();
    let runner = Runner::new(APP);
    let sweep = ["sweep", "shop/holdover.toml", "--depth", "effects", "--fail-fast", "-j1"];
    assert_annotates_the_charge(&runner.holdover(&sweep, 1));
    let again = runner.holdover(&[&sweep[..], &["--junit", "../junit.xml"]].concat(), 1);
    let junit = runner.read("workspace/junit.xml");
    assert!(junit.contains("a saved plan failed before the first run"), "{junit}");
    assert_annotates_the_charge(&again);
    for part in ["a saved plan still fails", "what happened", "app.py:7"] {
        assert!(text(&again.stdout).contains(part), "{part}: {}", text(&again.stdout));
    }
}

#[test]
fn unchecked_work_is_a_warning_once_it_is_accepted() {
    require_python!();
    let runner = Runner::new(&APP.replace("{})", "{'Key': '7'})"));
    let arguments = ["sweep", "shop/holdover.toml", "--seeds", "2", "--json"];
    assert_eq!(json(&runner.holdover(&arguments, 1))["verdict"], "undecided");
    runner.holdover(&["review", "--accept", "all"], 0);
    let sweep = runner.holdover(&arguments, 0);
    assert_eq!(json(&sweep)["verdict"], "partial");
    let warning = "::warning title=holdover::NOT CHECKED: a crash or a retry of the work that app does in its own process";
    assert_eq!(commands(&sweep), [warning]);
    assert!(runner.read("summary").contains("no failure in a partial search"));
}

#[test]
fn a_merge_annotates_the_line_that_a_shard_has_found() {
    require_python!();
    let runner = Runner::new(APP);
    let sweep =
        ["sweep", "shop/holdover.toml", "--seeds", "2", "--no-shrink", "--shard", "1/1", "--json"];
    fs::write(runner.path("workspace/services/1.json"), runner.holdover(&sweep, 1).stdout).unwrap();
    assert_annotates_the_charge(&runner.holdover(&["merge", "1.json"], 1));
}

#[test]
fn the_action_fails_with_a_report_and_a_plan() {
    require_python!();
    let runner = Runner::new(APP);
    let arguments = "--seeds 2 --no-shrink -j 1\n--jsonl 'a b;$(touch injected).jsonl'";
    let (output, values) =
        runner.run_action(&[("working-directory", "services/shop"), ("args", arguments)]);
    assert_eq!(output.status.code(), Some(1), "{}", text(&output.stderr));
    assert_annotates_the_charge(&output);
    assert!(runner.path("workspace/services/shop/a b;$(touch injected).jsonl").exists());
    assert_eq!(runner.read("temp/sysctl"), "kernel.apparmor_restrict_unprivileged_userns=0\n");

    let output_of = |name: &str| &values[&format!("${{{{ steps.prepare.outputs.{name} }}}}")];
    let report = Path::new(output_of("report-directory"));
    assert!(
        fs::read_to_string(report.join("report.html")).unwrap().contains("effect-once is broken")
    );
    assert!(fs::read_to_string(report.join("junit.xml")).unwrap().contains("<failure"));
    assert_eq!(fs::read_dir(report.join("seeds")).unwrap().count(), 1);
    assert_eq!(runner.read("path"), format!("{}/bin\n", output_of("install-directory")));
    assert!(runner.read("summary").contains("FAILS shop: effect-once"));
}

#[test]
fn the_action_passes_with_its_defaults() {
    require_python!();
    let runner = Runner::new(&APP.replace("{})", "{'Key': 'order-7'})"));
    let system = format!("{SYSTEM}\nclients.app.in-process = false");
    fs::write(runner.path("workspace/services/shop/holdover.toml"), system).unwrap();
    let (output, _) = runner.run_action(&[("system-file", "services/shop/holdover.toml")]);
    assert!(output.status.success(), "{}{}", text(&output.stdout), text(&output.stderr));
    assert_eq!(commands(&output), [""; 0]);
    let summary = runner.read("summary");
    assert!(
        summary.contains("<h3>holdover: no failure</h3>") && summary.contains("effect-once"),
        "{summary}"
    );
}
