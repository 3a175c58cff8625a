//! Credentials and bidirectional controls in every output.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::path::Path;

use holdover::process::OutputLine;
use holdover::random::Seed;
use holdover::world::Sight;

use super::host_keys::{assert_has, project};
use super::system_files::output;
use super::{holdover, text};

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

fn files_in(directory: &Path) -> Vec<(String, String)> {
    let paths = fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
    paths.map(|path| (path.display().to_string(), fs::read_to_string(path).unwrap())).collect()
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
