//! A value from an env-file, a file that Git ignores or the shell is in no output, whatever its name and shape.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fmt::Write as _;
use std::path::Path;
use std::process::Command;
use std::time::Duration;
use std::{env, fs};

use holdover::net::TcpStream;
use holdover::stand_in::StandIn;
use holdover::time::{sleep, timeout};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::dummy_secrets::{Dummy, assert_no_leak, assert_no_leak_under};
use super::host_keys::{assert_has, project};
use super::system_files::output;
use super::{assert_exits, compose, holdover, text};

/// Its retry has no idempotency key, so a lost response repeats the request.
const POST: &str = r#"post() {
    until exec 3<>/dev/tcp/chat.example/80 &&
        printf 'POST %s HTTP/1.1\r\nContent-Length: %s\r\n\r\n%s' "$1" ${#2} "$2" >&3 && read -r -t 5 <&3
    do echo "could not post to $1"; sleep 1; done
}
"#;

const CHAT: &str = "hosts.chat = { service = 'http', aliases = ['chat.example'] }
[clients.app]
command = ['bash', 'app.sh']
after = 'chat'";

fn seeds() -> std::ops::Range<u64> {
    0..if env::var_os("HOLDOVER_LONG").is_some() { 12 } else { 1 }
}

/// Runs a command with the dummies in its environment, and searches what it prints.
#[track_caller]
fn run(command: &mut Command, folder: &Path, [shell, all]: [&[Dummy]; 2], code: i32) -> String {
    command.current_dir(folder).envs(shell.iter().map(|dummy| (&dummy.name, &dummy.value)));
    let (output, place) = (command.output().unwrap(), format!("{:?}", command.get_args()));
    assert_exits(&output, code, &place);
    let printed = text(&output.stdout) + &text(&output.stderr);
    assert_no_leak(all, &place, &printed);
    printed
}

fn command(words: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_holdover"));
    command.args(words.split(' '));
    command
}

/// A client that prints, logs and sends each dummy. They take turns among the private sources.
fn chatty_project(dummies: &[Dummy], seed: u64) -> TempDir {
    let (mut script, mut references) = (format!("{POST}. ./.env\n"), String::new());
    let (mut listed, mut referred, mut own) = (String::new(), String::new(), String::new());
    let mut declared = Vec::new();
    for (dummy, turn) in dummies.iter().zip(seed..) {
        let Dummy { name, token, .. } = dummy;
        match turn % 6 {
            0 => listed += &dummy.assignment(),
            1 => writeln!(listed, "{name}").unwrap(),
            2 => {
                referred += &dummy.assignment();
                writeln!(references, "env-from.{name} = {{ file = 'other', name = '{name}' }}")
                    .unwrap();
            }
            3 => writeln!(references, "env-from.{name} = {{ name = '{name}' }}").unwrap(),
            4 => declared.push(name),
            _ => own += &dummy.assignment(),
        }
        writeln!(
            script,
            r#"token=${{{name}:{}:{}}}; part=${{token// /%20}}; part=${{part//\//%2F}}
            echo "using ${name}"; echo "{{\"event\": \"used\", \"what\": \"$token\"}}"
            post "/hooks/$part" "{{\"what\": \"$token\"}}""#,
            token.start,
            token.len()
        )
        .unwrap();
    }
    let system = format!("{CHAT}\nenv-file = 'listed'\nsecrets = {declared:?}\n{references}");
    project(
        &system,
        &[("app.sh", &script), ("listed", &listed), ("other", &referred), (".env", &own)],
    )
}

#[test]
fn no_output_of_the_command_has_a_secret() {
    for seed in seeds() {
        let dummies = Dummy::all(seed);
        let folder = chatty_project(&dummies, seed);
        let out = folder.path().join("out");
        fs::create_dir(&out).unwrap();
        let run = |command: &mut Command, code| {
            command
                .env("GITHUB_ACTIONS", "true")
                .env("GITHUB_STEP_SUMMARY", out.join("summary.md"));
            run(command, folder.path(), [&dummies, &dummies], code)
        };
        let site = format!("POST /hooks/<env:{}>", dummies[0].name);
        assert_has(&run(&mut command("sites"), 0), &site);
        let fault = format!("lose a response chat -> app at {site}");
        assert_has(&run(command("run --save out/plan.toml --fault").arg(fault), 1), "effect-once");
        for words in [
            "replay out/plan.toml --json --html out/run.html --trace out/trace.json --perfetto out/perfetto.json",
            "sweep --depth quick -j1 --fail-fast --no-shrink --save out/seeds --store out --json \
             --html out/sweep.html --junit out/junit.xml --jsonl out/results.jsonl",
            "merge out/shard-1-of-1.json",
        ] {
            run(&mut command(words), 1);
        }
        assert_no_leak_under(&dummies, &out);
        assert_has(&fs::read_to_string(out.join("plan.toml")).unwrap(), &site);
        // The search proves something only if the outputs quote the dummies.
        let trace = fs::read_to_string(out.join("trace.json")).unwrap();
        for Dummy { name, .. } in &dummies {
            assert_has(&trace, &format!("using <env:{name}>"));
        }
    }
}

/// Each line has the name of a variable, and the start and end of its token.
const READS: &str = "reads.txt";

async fn post(token: &str) -> std::io::Result<u8> {
    let mut stream = TcpStream::connect("chat.example:80").await?;
    let part = token.replace(' ', "%20").replace('/', "%2F");
    stream.write_all(format!("POST /hooks/{part} HTTP/1.1\r\n\r\n").as_bytes()).await?;
    stream.read_u8().await
}

#[test]
#[ignore = "a fixture of `no_output_of_a_rust_test_has_a_secret`"]
fn rust_fixture() {
    let Ok(reads) = fs::read_to_string(READS) else { return };
    let dotenv = fs::read_to_string(".env").unwrap();
    let shop = holdover::system("shop", move |world| {
        let (reads, dotenv) = (reads.clone(), dotenv.clone());
        world.client("app", move || {
            let (reads, dotenv) = (reads.clone(), dotenv.clone());
            async move {
                holdover::emit(format!("in {}", env::current_dir().unwrap().display()));
                for line in reads.lines() {
                    let [name, start, end] = line.split(' ').collect::<Vec<_>>()[..] else {
                        panic!("{line}")
                    };
                    let value = env::var(name).unwrap_or_else(|_| {
                        let (_, rest) = dotenv.split_once(&format!("{name}=")).unwrap();
                        rest.split('\'').nth(1).unwrap().into()
                    });
                    let token = &value[start.parse().unwrap()..end.parse().unwrap()];
                    holdover::emit(format!("using {value}"));
                    while !matches!(timeout(Duration::from_secs(1), post(token)).await, Ok(Ok(_))) {
                        sleep(Duration::from_secs(1)).await;
                    }
                }
            }
        });
    });
    shop.stand_in(StandIn::new("chat").alias("chat.example")).sweep().runs(20).assert_holds();
}

#[test]
fn no_output_of_a_rust_test_has_a_secret() {
    for seed in seeds() {
        let dummies = Dummy::all(seed);
        let (mut shell, mut dotenv, mut reads) = (Vec::new(), String::new(), String::new());
        for (dummy, turn) in Dummy::all(seed).into_iter().zip(seed..) {
            writeln!(reads, "{} {} {}", dummy.name, dummy.token.start, dummy.token.end).unwrap();
            if turn % 2 == 0 {
                shell.push(dummy);
            } else {
                dotenv += &dummy.assignment();
            }
        }
        let folder = compose::project(&[("Cargo.toml", ""), (".env", &dotenv), (READS, &reads)]);
        let (root, out) = (folder.path().canonicalize().unwrap(), folder.path().join("out"));
        let mut test = Command::new(env::current_exe().unwrap());
        test.args(["--ignored", "secret_origins::rust_fixture"]);
        for name in
            ["CARGO_TARGET_DIR", "HOLDOVER_HTML", "HOLDOVER_JUNIT", "HOLDOVER_SHARD_RESULTS"]
        {
            test.env(name, &out);
        }
        test.env("HOLDOVER_SHARD", "1/1").env("WORKSPACE", &root);
        assert_has(&run(&mut test, &root, [&shell, &dummies], 101), "effect-once");
        let written = assert_no_leak_under(&dummies, &out);
        for expected in [".toml", ".html", ".xml", ".json", &format!("in {}", root.display())] {
            assert_has(&written, expected);
        }
        assert_has(&written, &format!("env:{}", dummies[0].name));
    }
}

#[test]
fn init_copies_no_secret() {
    for seed in seeds() {
        let dummies = Dummy::all(seed);
        let each = |form: &dyn Fn(&Dummy) -> String| dummies.iter().map(form).collect::<String>();
        let quoted = |dummy: &Dummy| format!("'{}'", dummy.value.replace('\n', " "));
        let line = "node app.js".to_owned() + &each(&|dummy| format!(" --x {}", quoted(dummy)));
        let with_variables = each(&|dummy| format!("{}={} ", dummy.name, quoted(dummy)));
        let compose = |variables: String| {
            format!(
                "services: {{web: {{build: ., command: node app.js, environment: {{{variables}}}}}}}"
            )
        };
        let of_shell = compose(each(&|Dummy { name, .. }| {
            format!("{name}: 'a${{{name}}}', B{name}: ${name}, ")
        }));
        let literal = compose(each(&|dummy| format!("{}: {}, ", dummy.name, quoted(dummy))));
        let scripts = serde_json::json!({ "scripts": { "start": line } }).to_string();
        let built = ("compose.yaml", "services: {web: {build: ., ports: ['80:80']}}");
        let dockerfile = format!("FROM node\nENV {with_variables}\nCMD {line}");
        let cases: [(&str, &[(&str, &str)]); 7] = [
            ("", &[(".env", &each(&Dummy::assignment))]),
            ("", &[("compose.yaml", &of_shell)]),
            ("compose.yaml", &[("compose.yaml", &literal)]),
            (
                "Procfile",
                &[("Procfile", &format!("web: {line}\nworker: {with_variables}node w.js"))],
            ),
            ("Procfile", &[("Procfile", &format!("web: node app.js {}", quoted(&dummies[0])))]),
            ("Dockerfile", &[built, ("Dockerfile", &dockerfile)]),
            ("package.json", &[("Procfile", "web: npm start"), ("package.json", &scripts)]),
        ];
        let code = each(&|dummy| format!("process.env.{};\n", dummy.name));
        let manifest = r#"{"scripts": {"start": "node app.js"}, "dependencies": {"express": "4"}}"#;
        for (ignored, files) in cases {
            let usual = [("package.json", manifest), ("app.js", &code), (".gitignore", ignored)];
            let folder = compose::project(&[&usual, files].concat());
            run(&mut command("init --from ."), folder.path(), [&dummies, &dummies], 0);
            assert_has(
                &assert_no_leak_under(&dummies, &folder.path().join("holdover.toml")),
                "[hosts.web]",
            );
        }
    }
}

const LOST: &str = "lose a response chat -> app at POST /hooks/";

fn with_variables(script: &str, variables: &str) -> TempDir {
    let files = [("app.sh", &*format!("{POST}{script}")), ("private.env", variables)];
    project(&format!("{CHAT}\nenv-file = 'private.env'"), &files)
}

#[test]
fn a_plan_replays_after_its_secret_is_rotated() {
    let url = |token: &str| format!("URL=http://chat.example/hooks/{token}");
    let token = "DUMMYhookPathAbCdEf";
    let folder = with_variables("post /hooks/first a; post /${URL#*//*/} b", &url(token));
    // A command that spells out the value still finds its request.
    let saved = holdover(
        folder.path(),
        &["run", "--save", "plan.toml", "--fault", &format!("{LOST}{token}")],
    );
    assert_exits(&saved, 1, "run");
    let plan = fs::read_to_string(folder.path().join("plan.toml")).unwrap();
    assert!(plan.contains(r#"request = "POST /hooks/<env:URL>""#), "{plan}");
    assert!(!plan.contains("DUMMY"), "{plan}");
    let repeats = |file: &str| {
        let report = output(folder.path(), &format!("replay {file}"), 1);
        assert_has(&report, "took effect 2 times");
        assert_has(&report, "POST /hooks/<env:URL> ");
    };
    // Earlier releases saved the value itself.
    let lines = plan.lines().filter(|line| !line.starts_with("plan_sha256"));
    let released = lines.collect::<Vec<_>>().join("\n").replace("<env:URL>", token);
    fs::write(folder.path().join("released.toml"), released).unwrap();
    repeats("released.toml");
    // A label has `{id}` in place of a token with digits.
    for rotated in [token, "DUMMYotherPath", "DUMMY0123456789abcdef0123456789"] {
        fs::write(folder.path().join("private.env"), url(rotated)).unwrap();
        repeats("plan.toml");
    }
}

#[test]
fn a_route_and_a_known_failure_can_name_a_masked_site() {
    for entry in [
        "[[hosts.chat.routes]]\nrequest = 'POST /hooks/<env:HOOK>'\nrepeatable = true",
        "[[known]]\nrule = 'effect-once'\nsite = 'POST /hooks/<env:HOOK>'\nreason = 'ticket'",
        "[[known]]\nrule = 'effect-once'\nsite = 'POST /hooks/DUMMYhookPath'\nreason = 'ticket'",
    ] {
        let folder = with_variables("post /hooks/$HOOK a", "HOOK=DUMMYhookPath");
        let system = "name = 'shop'\n[hosts.chat]\nservice = 'http'\naliases = ['chat.example']
            [clients.app]\ncommand = ['bash', 'app.sh']\nafter = 'chat'\nenv-file = 'private.env'";
        for (entry, code) in [("", 1), (entry, 0)] {
            fs::write(folder.path().join("holdover.toml"), format!("{system}\n{entry}")).unwrap();
            let run = holdover(folder.path(), &["run", "--fault", &format!("{LOST}<env:HOOK>")]);
            assert_exits(&run, code, entry);
        }
    }
}

#[test]
fn a_comparison_of_outputs_tells_apart_the_parts_of_one_variable() {
    let system = r"[clients.app]
        command = ['bash', 'app.sh']
        env-file = 'private.env'
        after = 'chat'
        [hosts.chat]
        service = 'http'
        aliases = ['chat.example']
        [[known]]
        rule = 'effect-once'
        reason = 'only the output is compared'
        [[rules]]
        name = 'same-key'
        same-result = ['bash', 'show.sh']
        env-file = 'private.env'";
    // It prints the other part if the request was repeated.
    let show = r#"exec 3<>/dev/tcp/chat.example/80; printf 'GET /notes HTTP/1.0\r\n\r\n' >&3
        if [ $(timeout 1 cat <&3 | grep -o '"id":"[0-9]*' | sort -u | wc -l) = 1 ]; then echo ${BOTH%,*}; else echo ${BOTH#*,}; fi"#;
    let script = format!(r#"{POST}post /notes '{{"text": "hello"}}'"#);
    let variables = "BOTH=DUMMYfirstPathAbCd,DUMMYotherPathAbCd";
    let folder =
        project(system, &[("app.sh", &script), ("show.sh", show), ("private.env", variables)]);
    let run =
        holdover(folder.path(), &["run", "--fault", "lose a response chat -> app at POST /notes"]);
    assert_exits(&run, 1, "run");
    let report = text(&run.stdout) + &text(&run.stderr);
    assert!(report.contains("same-key") && report.contains("+ <env:BOTH>"), "{report}");
    assert!(!report.contains("DUMMY"), "{report}");
}

#[test]
fn rules_tell_apart_the_parts_of_one_variable() {
    let variables = "BOTH=DUMMYfirstPathAbCd,DUMMYotherPathAbCd";
    let script = r#"post /hooks/${BOTH%,*} a; post /hooks/${BOTH#*,} a
        echo "event=sent to=${BOTH%,*}"; echo "event=sent to=${BOTH#*,}""#;
    let folder = with_variables(script, variables);
    let file = folder.path().join("holdover.toml");
    let rule = "[[rules]]\nname = 'once'\nunique = { event = 'sent', by = 'to' }";
    fs::write(&file, fs::read_to_string(&file).unwrap() + rule).unwrap();
    assert_has(&output(folder.path(), "run", 0), "to=<env:BOTH>");
    let sites = output(folder.path(), "sites", 0);
    assert_eq!(sites.matches("POST /hooks/<env:BOTH> #").count(), 2, "{sites}");
}

#[test]
fn short_ordinary_values_and_host_names_stay_readable() {
    let variables =
        "QUEUE=email_queue\nPORT=8000\nHOST=notifications.chat.example\nMODE=production";
    let folder = with_variables("echo $QUEUE $PORT $HOST $MODE; post /$QUEUE a", variables);
    let file = folder.path().join("holdover.toml");
    let system = fs::read_to_string(&file).unwrap();
    fs::write(file, system.replace("aliases = [", "aliases = ['notifications.chat.example', "))
        .unwrap();
    let report = output(folder.path(), "run", 0);
    assert_has(&report, "email_queue 8000 notifications.chat.example production");
    assert_has(&report, "POST /email_queue");
}

#[test]
fn a_rust_test_masks_the_credentials_of_its_programs() {
    let shop = holdover::system("shop", |world| {
        let program =
            holdover::process::Program::new("sh").args(["-c", "echo got $API_KEY; exit 1"]);
        world.program_client("app", program.env("API_KEY", "dummy-value"));
    });
    let finding = shop.sweep().run_seed(holdover::random::Seed(0)).finding.unwrap();
    assert_has(&finding.explanation(), "got <env:API_KEY>");
}

#[test]
fn the_reason_why_outputs_are_not_compared_has_no_secret() {
    let system = "clients.app.command = ['echo', 'event=done']
        [[rules]]
        name = 'same'
        same-result = ['bash', 'show.sh']
        env-file = 'private.env'";
    // The rows vary in number, so no part of them can be ignored.
    let show = "for word in $(tr -dc a-z </dev/urandom | head -c $((RANDOM % 9 + 1)) | fold -w1); do echo row $HOOK $word; done";
    let folder = project(system, &[("show.sh", show), ("private.env", "HOOK=DUMMYhookPathAbCd")]);
    let run = holdover(folder.path(), &["run"]);
    let report = text(&run.stdout) + &text(&run.stderr);
    assert!(report.contains("print different rows") && !report.contains("DUMMY"), "{report}");
}

#[test]
fn the_name_of_a_collection_of_files_has_no_secret() {
    let system = "clients.app = { command = ['echo', 'event=done'], after = 'web' }
        [hosts.web]
        command = ['bash', '-c', 'echo 7 > /data/$TOPIC; echo ready; exec sleep infinity']
        volumes = '/data'
        ready.line = 'ready'
        env-file = 'private.env'";
    let folder = project(system, &[("private.env", "TOPIC=dummy-horse-battery-staple-42")]);
    let report = output(folder.path(), "run", 0);
    assert!(report.contains("/data/<env:TOPIC>") && !report.contains("horse"), "{report}");
}

#[test]
fn a_plan_replays_where_the_dotenv_file_that_masked_its_site_is_absent() {
    let folder = with_variables("post /v1/first a; post /v1/order_notifications b", "");
    let dotenv = folder.path().join(".env");
    fs::write(&dotenv, "QUEUE_NAME=order_notifications").unwrap();
    let fault = "lose a response chat -> app at POST /v1/order_notifications";
    assert_exits(
        &holdover(folder.path(), &["run", "--save", "plan.toml", "--fault", fault]),
        1,
        "run",
    );
    assert_has(
        &fs::read_to_string(folder.path().join("plan.toml")).unwrap(),
        "/v1/<env:QUEUE_NAME>",
    );
    fs::remove_file(dotenv).unwrap();
    assert_has(
        &output(folder.path(), "replay plan.toml", 1),
        "`POST /v1/order_notifications` took effect 2 times",
    );
}

#[test]
fn a_test_whose_name_has_a_private_value_runs_under_its_real_name() {
    let system = "[clients.app]
        command = ['sh', '${test}']
        each.command = ['sh', '-c', 'ls test_*']";
    let files = [
        ("test_payment_service_api.sh", "echo event=ran"),
        (".env", "SERVICE=payment_service_api"),
    ];
    let report = output(project(system, &files).path(), "run", 0);
    assert!(report.contains("| event=ran") && !report.contains("payment_service_api"), "{report}");
}
