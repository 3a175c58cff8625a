//! A run that only a guess makes right has an outcome, with its evidence and a plan that replays it.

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
fn the_doubt_of_a_merge_replays_and_stays_out_of_the_corpus() {
    use std::fs;

    use super::{holdover_with, json};

    require_python!();
    let folder = folder();
    let write = |name: &str, text: &str| fs::write(folder.path().join(name), text).unwrap();
    let run = |command: &str, code: i32| {
        let output = holdover_with(folder.path(), &command.split(' ').collect::<Vec<_>>(), &[]);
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
    let shard = run("sweep --seeds 4 --shard 1/1 --json", 1);
    write("shard.json", &text(&shard.stdout));
    let open = &json(&shard)["outcomes"]["open"][0];
    assert!(open["faults"][0].as_str().unwrap().contains("`POST /search`"), "{open}");
    assert!(open["evidence"][0].as_str().unwrap().contains("times on api, but once"), "{open}");

    let seeds = folder.path().join("seeds");
    fs::remove_dir_all(&seeds).unwrap();
    assert_eq!(json(&run("merge shard.json --json", 1))["outcomes"]["open"][0], *open);
    let report = text(&run("merge shard.json", 1).stdout);
    assert!(report.contains("repeated, which is right only if it changes nothing"), "{report}");
    assert_eq!(fs::read_dir(seeds.join("outcome-plans")).unwrap().count(), 1);
    assert!(holdover::sweep::Corpus::load(&seeds).unwrap().plans().is_empty());

    let replay = format!("{} --json", after(&report, "replay with: holdover "));
    let replayed = json(&run(&replay, 1));
    assert_eq!(replayed["same_digest"], true);
    for key in ["differences", "evidence"] {
        assert_eq!(replayed["outcomes"][0][key], open[key], "{key}");
    }
    let route = "[[hosts.api.routes]]\nrequest = 'POST /search'\neffect = ";
    write("holdover.toml", &[system, route, "false"].concat());
    assert!(json(&run(&replay, 0))["outcomes"].is_null());
    write("holdover.toml", &[system, route, "true"].concat());
    assert_eq!(json(&run(&replay, 1))["finding"], "effect-once");
}

async fn search() -> std::io::Result<u8> {
    let mut stream = TcpStream::connect(("api", 80)).await?;
    stream.write_all(SEARCH.as_bytes()).await?;
    stream.read_u8().await
}

#[test]
fn the_doubt_of_a_rust_test_replays_with_its_printed_command() {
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
    let command = after(&report, "replay with: HOLDOVER_REPLAY=");
    let output = Command::new(std::env::current_exe().unwrap())
        .env("HOLDOVER_REPLAY", command.split(' ').next().unwrap())
        .args(command.split_once(" -- ").unwrap().1.split(' '))
        .output()
        .unwrap();
    assert_exits(&output, 101, command);
    let replayed = text(&output.stdout) + &text(&output.stderr);
    assert_eq!(after(&replayed, "REVIEW ")[..6], after(&report, "REVIEW ")[..6]);
    assert_eq!(after(&replayed, "verdict "), "an outcome that needs review");
    assert!(replayed.contains("same digest, same verdict"), "{replayed}");
}
