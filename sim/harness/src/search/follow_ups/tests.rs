//! Core faults and follow-ups for generated traffic, which includes requests that are still open when a
//! run starts to skip time.

use std::io;
use std::time::Duration;

use holdover_engine::net::{TcpListener, TcpStream};
use rand_chacha::ChaCha8Rng;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::*;
use crate::random::{Seed, between, choose};
use crate::run::{Run, run_with_epilogue};
use crate::search::census::{Moment, Recorder};
use crate::search::core_faults::pauses::Pauses;
use crate::search::core_faults::rehearsal::Rehearser;
use crate::search::{Observed, quiet};
use crate::system::AnySystem;
use crate::time::{sleep, timeout};
use crate::world::{HostOptions, World};

const SYSTEMS: u64 = 40;
const PARENTS_PER_SYSTEM: usize = 5;

const WORKLOAD: Duration = Duration::from_secs(20);
const TIMEOUT: Duration = Duration::from_secs(30);

const CALLERS: [&str; 3] = ["worker-1", "worker-2", "web"];
const STORES: [&str; 2] = ["cache", "db"];

/// A request and its response. Either may be empty, or consist of several.
#[derive(Clone)]
struct Turn {
    request: Vec<u8>,
    response: Vec<u8>,
    /// The time for which the server keeps the request waiting.
    wait: Duration,
    is_split: bool,
    is_reported: bool,
}

/// The turns of one connection, which the caller repeats for ever.
#[derive(Clone)]
struct Script {
    caller: &'static str,
    server: &'static str,
    port: u16,
    turns: Vec<Turn>,
}

fn postgres(tag: u8, body: &str) -> Vec<u8> {
    let length = u32::try_from(body.len() + 4).unwrap().to_be_bytes();
    [&[tag][..], &length, body.as_bytes()].concat()
}

fn statement(sql: &str, result: &str, status: &str) -> [Vec<u8>; 2] {
    let response = [postgres(b'C', &format!("{result}\0")), postgres(b'Z', status)];
    [postgres(b'Q', &format!("{sql}\0")), response.concat()]
}

fn text(request: &str, response: &str) -> [Vec<u8>; 2] {
    [request.into(), response.into()]
}

/// The turns that a server's protocol offers. The first opens each connection.
fn repertoire(server: &str) -> Vec<[Vec<u8>; 2]> {
    let post = |path: &str| format!("POST {path} HTTP/1.1\r\nContent-Length: 8\r\n\r\njob-1234");
    let job = "HTTP/1.1 200 OK\r\nContent-Length: 8\r\n\r\njob-1234";
    match server {
        "db" => vec![
            [
                b"\0\0\0\x09\0\x03\0\0\0".to_vec(),
                [postgres(b'R', "\0\0\0\0"), postgres(b'Z', "I")].concat(),
            ],
            statement("BEGIN", "BEGIN", "T"),
            statement("UPDATE jobs SET owner = 'job-1234'", "UPDATE 1", "T"),
            statement("DELETE FROM jobs", "DELETE 0", "I"),
            statement("COMMIT", "COMMIT", "I"),
        ],
        "cache" => vec![
            text("*1\r\n$4\r\nPING\r\n", "+PONG\r\n"),
            text("*3\r\n$5\r\nBLPOP\r\n$4\r\njobs\r\n$1\r\n0\r\n", "*-1\r\n"),
            text("*2\r\n$4\r\nLPOP\r\n$4\r\njobs\r\n", "$8\r\njob-1234\r\n"),
            text("*2\r\n$4\r\nINCR\r\n$4\r\ndone\r\n", ":1\r\n"),
        ],
        "undecoded" => {
            vec![text("", "\x01hello"), text("\x02ask", "\x03reply"), text("\x04tell", "")]
        }
        _ => vec![
            text(&post("/"), job),
            text(&post("/charges"), "HTTP/1.1 503 Unavailable\r\nContent-Length: 0\r\n\r\n"),
            text("GET /jobs HTTP/1.1\r\n\r\n", "HTTP/1.1 204 No Content\r\n\r\n"),
            text(&post("/acks").repeat(2), &job.repeat(2)),
        ],
    }
}

fn script(random: &mut ChaCha8Rng, port: u16) -> Script {
    let server = *choose(random, &["queue", "queue", "api", "cache", "db", "undecoded"]);
    let repertoire = repertoire(server);
    let turn = |place| {
        let [request, response] = if place == 0 {
            repertoire[0].clone()
        } else {
            choose(random, &repertoire[1..]).clone()
        };
        Turn {
            request,
            response,
            wait: Duration::from_millis(*choose(random, &[0, 0, 3, 700, 9_000, 25_000])),
            is_split: between(random, 0, 3) == 0,
            is_reported: between(random, 0, 3) == 0,
        }
    };
    let turns = (0..=port % 4).map(turn).collect();
    Script { caller: choose::<&str>(random, &CALLERS), server, port, turns }
}

async fn send(stream: &mut TcpStream, data: &[u8], is_split: bool) -> io::Result<()> {
    let (first, rest) = data.split_at(if is_split { data.len() / 2 } else { 0 });
    stream.write_all(first).await?;
    sleep(Duration::from_millis(1)).await;
    stream.write_all(rest).await
}

async fn answer(mut stream: TcpStream, turns: Vec<Turn>) -> io::Result<()> {
    for turn in turns {
        stream.read_exact(&mut vec![0; turn.request.len()]).await?;
        sleep(turn.wait).await;
        send(&mut stream, &turn.response, turn.is_split).await?;
    }
    Ok(())
}

async fn ask(script: &Script) -> io::Result<()> {
    let mut stream = TcpStream::connect(format!("{}:{}", script.server, script.port)).await?;
    for turn in &script.turns {
        send(&mut stream, &turn.request, turn.is_split).await?;
        stream.read_exact(&mut vec![0; turn.response.len()]).await?;
        if turn.is_reported {
            holdover_engine::emit("done");
        }
    }
    Ok(())
}

/// Plays the part that `host` has in a script, if any.
async fn play(host: &str, script: Script) {
    if host == script.server {
        let listener = TcpListener::bind(format!("0.0.0.0:{}", script.port)).await.unwrap();
        while let Ok((stream, _)) = listener.accept().await {
            drop(tokio::task::spawn_local(answer(stream, script.turns.clone())));
        }
    } else if host == script.caller {
        loop {
            sleep(Duration::from_secs(3)).await;
            let _ = timeout(TIMEOUT, ask(&script)).await;
        }
    }
}

fn system(random: &mut ChaCha8Rng) -> AnySystem {
    let first_port = *choose(random, &[80, 81, 82, 83]);
    let scripts: Vec<_> = (first_port..first_port + 3).map(|port| script(random, port)).collect();
    let system = crate::system("generated", move |world| {
        for host in CALLERS.into_iter().chain(STORES).chain(["queue", "api", "undecoded"]) {
            let scripts = scripts.clone();
            world.built_in_host(host, move || {
                let scripts = scripts.clone();
                async move {
                    for script in scripts {
                        drop(tokio::task::spawn_local(play(host, script)));
                    }
                    std::future::pending::<()>().await;
                }
            });
        }
        world.client_with("user", HostOptions { plain_timers: false }, || sleep(WORKLOAD));
    });
    system.into()
}

/// Records a run as if its callers were programs. One with a fault then looks ahead, as theirs does.
fn record(system: &AnySystem, plan: &Plan) -> (Run, Census) {
    let prepare = |world: &mut World| {
        let recorder = Recorder::attach(world);
        recorder.assume_programs(CALLERS.map(String::from).into());
        move |world: &mut World, run: &Run| {
            if !run.faults_fired.is_empty() {
                let _ = world.skip_to(world.now() + Duration::from_secs(1), |_| Duration::ZERO);
                let _ = world.run_for(TIMEOUT);
            }
            recorder.finish().after(run)
        }
    };
    let (run, _, census) = run_with_epilogue(system, plan, prepare).unwrap();
    (run, census)
}

/// Returns the number of requests that have no response.
fn check_exchanges(census: &Census) -> usize {
    let mut open_count = 0;
    for moment in &census.moments {
        let (Moment::Packet { from, to, .. }, Some(exchange)) = (moment, census.exchange(moment))
        else {
            continue;
        };
        for &nth in &exchange.response_nths {
            let response =
                Moment::Packet { from: to.clone(), to: from.clone(), is_datagram: false, nth };
            assert!(census.time_us(&response).is_some(), "{response:?} is not of this run");
        }
        // Requests to stores have faults too, but a transaction can undo them.
        assert!(!(exchange.is_service_call && STORES.contains(&to.as_str())), "{moment:?}");
        open_count += usize::from(exchange.is_service_call && exchange.response_nths.is_empty());
    }
    open_count
}

#[test]
fn a_follow_up_of_any_traffic_injects_its_faults_at_moments_of_its_parent() {
    let mut open_count = 0;
    let mut tried_count = 0;
    for seed in (0..SYSTEMS).map(Seed) {
        let random = &mut seed.stream("traffic");
        let system = system(random);
        let observed = Observed::new(&system).unwrap();
        let catalogue = Catalogue {
            environment: observed.environment(),
            targets: observed.targets,
            pauses: Pauses::new([2_000_000].into_iter(), &[], 1_000_000, 5_000_000),
            grace_us: 10_000_000,
        };
        let fault_free = Plan { seed, heal_at_us: 30_000_000, ..quiet(system.simplest()) };
        let (_, baseline) = record(&system, &fault_free);
        let rehearser = Rehearser::new(&system, crate::run::watchdog::HANG_AFTER);
        let core = CoreFaults::new(&system, &catalogue, &[(fault_free, &baseline)], &rehearser);
        for _ in 0..PARENTS_PER_SYSTEM {
            let plan = &core.plan(between(random, 0, core.len() - 1), 0);
            let (_, census) = &record(&system, plan);
            open_count += check_exchanges(census);
            let parent =
                Parent { run: 0, plan, census, baseline: &baseline, catalogue: &catalogue };
            for (_, release) in parent.of_hold() {
                assert!(system.admits(&release).is_ok(), "seed {seed}: {release:?}");
            }
            // Without the fault-free sites, every request after the fault is new.
            let sites = [&core, &CoreFaults::default()]
                .map(|core| parent.new_sites(core, &Queue::default()));
            let follow_ups: Vec<_> = sites.into_iter().flatten().flat_map(|(_, all)| all).collect();
            let triggers: Vec<_> = census.moments.iter().map(Moment::trigger).collect();
            for (_, follow_up) in &follow_ups {
                let [first, added @ ..] = &follow_up.faults[..] else { panic!("it has no fault") };
                assert_eq!(*first, plan.faults[0], "seed {seed}");
                assert!(!added.is_empty(), "seed {seed}");
                assert!(added.iter().all(|one| triggers.contains(&one.trigger)), "seed {seed}");
            }
            if !follow_ups.is_empty() {
                let (_, follow_up) = choose(random, &follow_ups);
                let (run, _) = record(&system, follow_up);
                let is_injected = run.faults_fired.iter().any(|fired| fired.plan_index == Some(1));
                assert!(is_injected, "seed {seed}: {follow_up:?}");
                tried_count += 1;
            }
        }
    }
    assert!(open_count >= 50 && tried_count >= 50, "{open_count} open, {tried_count} tried");
}
