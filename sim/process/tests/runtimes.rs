//! Each tested runtime repeats exactly under seeded faults: the same digest, output and times, whether
//! it boots or is restored from an image.
//!
//! `HOLDOVER_SEEDS=200` runs that many seeds instead of two.

use std::collections::BTreeSet;
use std::process::Command;
use std::time::{Duration, SystemTime};

use holdover_engine::random::{Seed, between};
use holdover_engine::world::{RestartPolicy, RunEnd};
use holdover_process::{BootCache, Postgres, Program};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use crate::support::{PYTHON, Scene, require, shell, this_test};

const FAULTS: [&str; 16] = [
    "crash = { host = ONE, restart_after_us = TIME }",
    "kill = { host = ONE, restart_after_us = TIME }",
    "terminate = { host = ONE, grace_us = TIME, restart_after_us = 1000 }",
    "disk.power-loss = { host = ONE, survivors = TIME, restart_after_us = TIME }",
    "disk.latency = { host = ONE, by_us = 50_000, for_us = TIME }",
    "disk.fail = { host = ONE, for_us = TIME }",
    "freeze = { host = ONE, for_us = TIME }",
    "freeze-one = { host = ONE, unit = 'thread', for_us = TIME }",
    "suspend = { host = ONE, for_us = TIME }",
    "clock-step = { host = ONE, by_us = -TIME }",
    "clock-drift = { host = ONE, ppm = 90_000, for_us = TIME }",
    "partition = { a = [ONE], b = [OTHER], for_us = TIME }",
    "lose-response = { from = 'client', to = 'server' }",
    "reset = { a = ONE, b = OTHER }",
    "short-reads = { from = ONE, to = OTHER, extra_us = 2000, for_us = TIME }",
    "short-writes = { host = ONE, for_us = TIME }",
];

const BOTH: [&str; 2] = ["client", "server"];

fn run(mut scene: Scene, seed: u64, server: &Program, client: &Program) -> Scene {
    scene.world.program("server", server.clone());
    scene.world.program_client("client", client.clone().after("server"));
    scene.world.restart_policy("client", RestartPolicy::on_failure().delay(Duration::from_secs(2)));
    let mut random = Seed(seed).stream("faults");
    for _ in 0..3 {
        let [one, other] = [["'client'", "'server'"], ["'server'", "'client'"]]
            [between(&mut random, 0, 1) as usize];
        let fault = FAULTS[between(&mut random, 0, FAULTS.len() as u64 - 1) as usize];
        let fault = fault
            .replace("ONE", one)
            .replace("OTHER", other)
            .replace("TIME", &between(&mut random, 1000, 2_000_000).to_string());
        let nth = between(&mut random, 1, 6);
        scene = scene.fault(
            &format!("before-packet = {{ from = {one}, to = {other}, nth = {nth} }}"),
            &fault,
        );
    }
    let end = scene.world.run_until_clients_end(Duration::from_secs(120));
    assert_eq!(
        end,
        RunEnd::Stopped,
        "seed {seed}: {:?} {:?}",
        scene.world.faults_fired(),
        scene.output.borrow()
    );
    assert!(!scene.world.faults_fired().is_empty(), "seed {seed}");
    scene
}

/// Returns the hosts that were restored from an image.
fn assert_repeats(server: &Program, client: &Program) -> Vec<String> {
    let (mut digests, cache) = (BTreeSet::new(), BootCache::default());
    for seed in
        0..std::env::var("HOLDOVER_SEEDS").ok().and_then(|count| count.parse().ok()).unwrap_or(2)
    {
        let boot_seed = (seed % 4 != 1).then_some(seed / 16);
        let run = |cache| {
            let scene = run(Scene::booting(seed, boot_seed, cache), seed, server, client);
            (scene.world.digest(), scene.output.take())
        };
        let booted = run(None);
        // Without a boot seed, only the second start-up is recorded.
        for _ in 0..if boot_seed.is_some() { 2 } else { 3 } {
            let again = run(Some(&cache));
            let difference = booted.1.iter().zip(&again.1).find(|(one, other)| one != other);
            assert_eq!(difference, None, "seed {seed}");
            assert!(booted == again, "seed {seed}");
        }
        assert!(digests.insert(booted.0), "seed {seed} repeats another seed");
    }
    println!("{} bytes of images: {:#?}", cache.image_bytes(), cache.starts());
    cache
        .starts()
        .into_iter()
        .filter(|starts| starts.restored > 0)
        .map(|starts| starts.host)
        .collect()
}

/// For a program that is a server on port 8000 or its client, depending on its argument.
fn assert_pair_repeats(program: Program) -> Vec<String> {
    assert_repeats(
        &program.clone().arg("server").ready_on_port(8000),
        &program.arg("client").env("SERVER", "server"),
    )
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn cpython() {
    require!(PYTHON);
    let program = Program::new(PYTHON).args(["-S", "tests/runtimes/pair.py"]);
    // The client forks before it connects, so its image holds a tree of processes.
    assert_eq!(assert_pair_repeats(program), BOTH);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn node() {
    require!("node");
    assert_eq!(assert_pair_repeats(Program::new("node").arg("tests/runtimes/pair.mjs")), BOTH);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn go() {
    // Compiling Go's standard library would take too long on an emulated machine.
    if let Some(built) = std::env::var_os("HOLDOVER_GO_PAIR") {
        return assert_eq!(assert_pair_repeats(Program::new(built)), BOTH);
    }
    require!("go");
    let program = concat!(env!("CARGO_TARGET_TMPDIR"), "/go-pair");
    let built = Command::new("go")
        .args(["build", "-o", program, "tests/runtimes/pair.go"])
        .env("CGO_ENABLED", "0")
        .status();
    assert!(built.unwrap().success());
    assert_eq!(assert_pair_repeats(Program::new(program)), BOTH);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn jvm() {
    require!("javac", "java");
    let classes = env!("CARGO_TARGET_TMPDIR");
    assert!(
        Command::new("javac")
            .args(["-d", classes, "tests/runtimes/Pair.java"])
            .status()
            .unwrap()
            .success()
    );
    assert_pair_repeats(Program::new("java").args(["-cp", classes, "Pair"]));
}

#[test]
fn multi_thread_tokio() {
    let Ok(role) = std::env::var("ROLE") else {
        require!();
        let restored = assert_repeats(
            &Program::from(&this_test("server")).ready_on_port(8000),
            &Program::from(&this_test("client")),
        );
        return assert_eq!(restored, BOTH);
    };
    let serve = async {
        let listener = TcpListener::bind("0.0.0.0:8000").await.unwrap();
        while let Ok((mut stream, _)) = listener.accept().await {
            tokio::spawn(async move {
                let response = format!(
                    "{} {:?} {:?}",
                    stream.read_u8().await?,
                    std::thread::current().id(),
                    SystemTime::now()
                );
                tokio::fs::write("/last", &response).await?;
                stream.write_all(response.as_bytes()).await
            });
        }
    };
    let request = |number| async move {
        let (mut stream, mut response) = (TcpStream::connect("server:8000").await?, String::new());
        stream.write_u8(number).await?;
        tokio::time::timeout(Duration::from_secs(3), stream.read_to_string(&mut response))
            .await??;
        std::io::Result::Ok(response)
    };
    tokio::runtime::Builder::new_multi_thread()
        .worker_threads(4)
        .enable_all()
        .build()
        .unwrap()
        .block_on(async {
            if role == "server" {
                serve.await;
            }
            println!(
                "{:?}",
                (0..12).map(request).collect::<tokio::task::JoinSet<_>>().join_all().await
            );
        });
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn redis() {
    require!("redis-server", "redis-cli");
    let server = Program::new("redis-server")
        .args(["--protected-mode", "no", "--appendonly", "yes"])
        .ready_on_port(6379);
    let commands = "incr n\nsadd s a b c\nspop s\nset k v px 50\nbgrewriteaof\ntime\nget k\ninfo";
    assert_repeats(&server, &shell(&format!("echo '{commands}' | timeout 9 redis-cli -h server")));
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn postgresql() {
    let server = Postgres::new()
        .init_sql("CREATE TABLE t (id uuid PRIMARY KEY, at timestamptz, backend int)");
    require!("psql", server.locate().unwrap_or("postgres".into()).to_str().unwrap());
    let insert =
        "-c 'INSERT INTO t VALUES (gen_random_uuid(), clock_timestamp(), pg_backend_pid())'";
    let psql = server.locate().unwrap().canonicalize().unwrap().with_file_name("psql");
    let session = format!(
        "timeout 9 {} -XAt -h server -U postgres {insert} -c CHECKPOINT {insert} -c 'TABLE t'",
        psql.display()
    );
    assert_repeats(&server.prepare().unwrap(), &shell(&format!("{session} & {session}")));
}
