//! A sweep's question has a plan, whose replay asks it again.

use std::panic::catch_unwind;
use std::process::Command;
use std::time::Duration;

use holdover::net::TcpStream;
use holdover::stand_in::StandIn;
use holdover::time::{sleep, timeout};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::{assert_exits, folder, text};

/// Only its name suggests that it may be repeated.
const SEARCH: &str = "POST /search HTTP/1.0\r\nContent-Length: 5\r\n\r\nq=mug";

/// The rest of the first line that has this label.
#[track_caller]
fn after<'a>(report: &'a str, label: &str) -> &'a str {
    let rest = report.lines().find_map(|line| line.trim_start().strip_prefix(label));
    rest.unwrap_or_else(|| panic!("no {label:?} in {report}"))
}

#[test]
#[cfg(all(target_os = "linux", target_env = "gnu"))]
fn the_question_of_a_shard_or_a_merge_replays_and_stays_out_of_the_corpus() {
    use std::fs;

    use super::{holdover, holdover_with, json};

    require_python!();
    let folder = folder();
    let write = |name: &str, text: &str| fs::write(folder.path().join(name), text).unwrap();
    let run = |command: &str, code: i32| {
        let output = holdover(folder.path(), &command.split(' ').collect::<Vec<_>>());
        assert_exits(&output, code, command);
        output
    };
    let system = "name = 'shop'
        [hosts.api]
        service = 'http'
        [clients.job]
        command = ['python3', '-S', 'job.py']\n";
    let job = format!(
        "import socket, time
while True:
    try:
        peer = socket.create_connection((b'api', 80), 3)
        peer.sendall(b{SEARCH:?})
        if b' 20' in peer.recv(12):
            break
    except OSError:
        time.sleep(1)"
    );
    write("holdover.toml", system);
    write("job.py", &job);
    let shard = run("sweep --seeds 4 --shard 1/1 --json", 0);
    write("shard.json", &text(&shard.stdout));
    let asked = &json(&shard)["questions"][0];
    assert!(asked["plan_faults"][0].as_str().unwrap().contains("`POST /search`"), "{asked}");

    let seeds = folder.path().join("seeds");
    fs::remove_dir_all(&seeds).unwrap();
    assert_eq!(json(&run("merge shard.json --json", 0))["questions"][0], *asked);
    let report = text(&run("merge shard.json", 0).stdout);
    assert_eq!(after(&report, "saved as "), asked["saved"]);
    assert_eq!(fs::read_dir(seeds.join("questions")).unwrap().count(), 1);
    assert!(holdover::sweep::Corpus::load(&seeds).unwrap().plans().is_empty());
    let unsaved = holdover_with(folder.path(), &["merge", "shard.json", "--save", "job.py"], &[]);
    assert_exits(&unsaved, 1, "a merge whose question is not accepted");
    assert!(after(&text(&unsaved.stdout), "not saved: ").contains("job.py"));

    let replay = format!("{} --json", after(&report, "replay with: holdover "));
    let replayed = json(&run(&replay, 0));
    assert_eq!(replayed["same_digest"], true);
    for key in ["question", "site", "faults", "evidence", "if_yes", "if_no"] {
        assert_eq!(replayed["questions"][0][key], asked[key], "{key}");
    }
    write("holdover.toml", &[system, asked["if_yes"].as_str().unwrap()].concat());
    assert!(json(&run(&replay, 0))["questions"].is_null());
    write("holdover.toml", &[system, asked["if_no"].as_str().unwrap()].concat());
    assert_eq!(json(&run(&replay, 1))["finding"], "effect-once");
}

async fn search() -> std::io::Result<u8> {
    let mut stream = TcpStream::connect(("api", 80)).await?;
    stream.write_all(SEARCH.as_bytes()).await?;
    stream.read_u8().await
}

#[test]
fn the_question_of_a_rust_test_replays_with_its_printed_command() {
    let sweep = || {
        let shop = holdover::system("shop", |world| {
            world.client("job", || async {
                while !matches!(timeout(Duration::from_secs(1), search()).await, Ok(Ok(_))) {
                    sleep(Duration::from_secs(1)).await;
                }
            });
        });
        let corpus = folder();
        shop.stand_in(StandIn::new("api")).sweep().runs(30).corpus(corpus.path()).assert_holds();
    };
    if std::env::var_os("HOLDOVER_REPLAY").is_some() {
        return sweep();
    }
    let report = *catch_unwind(sweep).unwrap_err().downcast::<String>().unwrap();
    assert!(after(&report, "fault: ").contains("`POST /search`"), "{report}");
    assert!(after(&report, "site: ").contains("POST /search"), "{report}");
    let command = after(&report, "replay with: HOLDOVER_REPLAY=");
    let output = Command::new(std::env::current_exe().unwrap())
        .env("HOLDOVER_REPLAY", after(&report, "saved as "))
        .env("HOLDOVER_ACCEPT", "1")
        .args(command.split_once(" -- ").unwrap().1.split(' '))
        .output()
        .unwrap();
    assert_exits(&output, 0, command);
    let replayed = text(&output.stdout);
    assert_eq!(after(&replayed, "QUESTION "), after(&report, "QUESTION "));
    assert_eq!(after(&replayed, "verdict "), "an open question");
    assert!(replayed.contains("same digest, same verdict"), "{replayed}");
}
