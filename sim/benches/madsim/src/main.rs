//! Benchmarks the engine against madsim on the same workload, in one run, interleaved.
//!
//! `cd sim/benches/madsim && cargo run --release`. This directory's `.cargo/config.toml` sets the
//! cfg that enables madsim's simulator, so the benchmark is a separate workspace.
//!
//! The workload is `idle` from `sim/benches/engine.rs`: a client sends 30 requests, one per
//! simulated second, to five servers in turn, each on a new TCP connection, with latencies of 1 to
//! 20 ms. Every run checks that all responses arrived.
//!
//! The engines do different work: madsim has no handshake or acknowledgements, delivers a flushed
//! write whole, and leaks some of a run's memory. Its overrides of libc's clock and randomness are
//! linked in for both engines, and call the originals outside its runtime.

#[cfg(not(madsim))]
compile_error!("start cargo in sim/benches/madsim: its .cargo/config.toml sets the cfg `madsim`");

#[path = "../../common/mod.rs"]
mod common;

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use common::Stopwatch;
use holdover::random::Seed;
use holdover::world::{HostOptions, LinkProfile, RunEnd, World, WorldConfig};
use madsim::net::NetSim;
use madsim::runtime::Runtime;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

const SERVERS: u8 = 5;
const EXCHANGES: u32 = 30;
const RUN: Duration = Duration::from_secs(30);
const LATENCY: LinkProfile = LinkProfile { latency_us_min: 1_000, latency_us_max: 20_000 };

/// The length of one measurement. The engines alternate between slices.
const SLICE: Duration = Duration::from_millis(900);
const ROUNDS: usize = 10;

/// The same code for both engines; only the names of the sockets and timers differ.
macro_rules! serve {
    ($name:ident, $net:path) => {
        async fn $name() -> std::io::Result<()> {
            use $net as net;
            let listener = net::TcpListener::bind("0.0.0.0:80").await?;
            loop {
                let (mut stream, _) = listener.accept().await?;
                let mut request = [0; 4];
                stream.read_exact(&mut request).await?;
                stream.write_all(&request).await?;
                // madsim buffers writes until a flush.
                stream.flush().await?;
            }
        }
    };
}

macro_rules! ask {
    ($name:ident, $net:path, $now:path, $sleep_until:path) => {
        async fn $name(done: Arc<AtomicU32>) -> std::io::Result<()> {
            use $net as net;
            let started = $now();
            for (exchange, server) in (1..=EXCHANGES).zip((0..SERVERS).cycle()) {
                let server = format!("server-{server}:80");
                let mut stream = net::TcpStream::connect(server).await?;
                stream.write_all(b"ping").await?;
                stream.flush().await?;
                let mut reply = [0; 4];
                stream.read_exact(&mut reply).await?;
                assert_eq!(&reply, b"ping");
                done.fetch_add(1, Ordering::Relaxed);
                drop(stream);
                // Pace the requests so that both engines simulate the same duration.
                $sleep_until(started + RUN * exchange / EXCHANGES).await;
            }
            Ok(())
        }
    };
}

serve!(serve, holdover::net);
serve!(serve_madsim, madsim::net);
ask!(ask, holdover::net, tokio::time::Instant::now, holdover::time::sleep_until);
ask!(ask_plain, holdover::net, tokio::time::Instant::now, tokio::time::sleep_until);
ask!(ask_madsim, madsim::net, madsim::time::Instant::now, madsim::time::sleep_until);

fn holdover(seed: u64, plain_timers: bool) {
    let done = Arc::new(AtomicU32::new(0));
    let config = WorldConfig { link: LATENCY, ..WorldConfig::default() };
    let mut world = World::new(Seed(seed), config);
    let options = HostOptions { plain_timers };
    for server in 0..SERVERS {
        world.host_with(&format!("server-{server}"), options, || async {
            serve().await.expect("the server runs");
        });
    }
    let counter = Arc::clone(&done);
    world.host_with("client", options, move || {
        let counter = Arc::clone(&counter);
        async move {
            let asked = if plain_timers { ask_plain(counter).await } else { ask(counter).await };
            asked.expect("every exchange succeeds");
        }
    });
    let end = world.run_for(RUN);
    assert!(matches!(end, RunEnd::Deadline | RunEnd::Idle), "{end:?}");
    assert_eq!(done.load(Ordering::Relaxed), EXCHANGES);
}

fn madsim(seed: u64) {
    let done = Arc::new(AtomicU32::new(0));
    let mut config = madsim::Config::default();
    config.net.packet_loss_rate = 0.0;
    config.net.send_latency = Duration::from_micros(LATENCY.latency_us_min)
        ..Duration::from_micros(LATENCY.latency_us_max);
    let runtime = Runtime::with_seed_and_config(seed, config);
    let address = |host: u8| IpAddr::V4(Ipv4Addr::new(10, 0, 0, host + 1));
    for server in 0..SERVERS {
        runtime.create_node().ip(address(server)).build().spawn(async {
            serve_madsim().await.expect("the server runs");
        });
    }
    let client = runtime.create_node().ip(address(SERVERS)).build();
    let counter = Arc::clone(&done);
    runtime.block_on(async move {
        let net = NetSim::current();
        for server in 0..SERVERS {
            net.add_dns_record(&format!("server-{server}"), address(server));
        }
        let started = madsim::time::Instant::now();
        let asked = client.spawn(ask_madsim(counter)).await.expect("the client ends");
        asked.expect("every exchange succeeds");
        assert!(started.elapsed() >= RUN, "only {:?} were simulated", started.elapsed());
    });
    assert_eq!(done.load(Ordering::Relaxed), EXCHANGES);
}

fn main() {
    type Contestant = (&'static str, fn(u64));
    let contestants: [Contestant; 3] = [
        ("holdover, registered timers", |seed| holdover(seed, false)),
        ("holdover, plain tokio timers", |seed| holdover(seed, true)),
        ("madsim", madsim),
    ];
    let mut runs = [0_u32; 3];
    let mut spent = [Duration::ZERO; 3];
    let mut seed = 0;
    for _ in 0..ROUNDS {
        for (index, (_, run)) in contestants.iter().enumerate() {
            let started = Stopwatch::start();
            loop {
                run(seed);
                seed += 1;
                runs[index] += 1;
                if started.elapsed() >= SLICE {
                    break;
                }
            }
            spent[index] += started.elapsed();
        }
    }
    let rate: Vec<f64> = runs
        .iter()
        .zip(spent)
        .map(|(runs, spent)| f64::from(*runs) / spent.as_secs_f64())
        .collect();
    println!("{}", common::machine());
    println!("{:<30} {:>10} {:>16}", "", "runs/s", "x madsim");
    for (index, (name, _)) in contestants.iter().enumerate() {
        println!("{name:<30} {:>10.1} {:>16.3}", rate[index], rate[index] / rate[2]);
    }
}
