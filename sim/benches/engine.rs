//! The engine and turmoil on the same workloads, interleaved: `cargo bench -p holdover --bench engine`.
//!
//! One client host sends requests to five servers in turn, each on a new TCP connection, with latencies of 1 to 20 ms.
//! Every run checks that all responses arrived. `sim/benches/madsim` compares with madsim.

mod common;

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use common::Stopwatch;
use holdover::random::Seed;
use holdover::world::{HostOptions, LinkProfile, RunEnd, World, WorldConfig};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

const SERVERS: usize = 5;
const EXCHANGES: u32 = 30;
const LATENCY: LinkProfile = LinkProfile { latency_us_min: 1_000, latency_us_max: 20_000 };

/// Concurrent tasks that each send [`EXCHANGES`] requests, no more than one per `interval`.
#[derive(Clone, Copy)]
struct Workload {
    name: &'static str,
    tasks: u32,
    interval: Duration,
}

const WORKLOADS: [Workload; 2] = [
    Workload { name: "idle", tasks: 1, interval: Duration::from_secs(1) },
    Workload { name: "busy", tasks: 50, interval: Duration::ZERO },
];
const RUN_MAX: Duration = Duration::from_secs(60);

/// The length of one measurement. The engines alternate between slices.
const SLICE: Duration = Duration::from_millis(450);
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
            }
        }
    };
}

macro_rules! ask {
    ($name:ident, $net:path, $sleep_until:path) => {
        async fn $name(done: Rc<Cell<u32>>, interval: Duration) -> std::io::Result<()> {
            use $net as net;
            let started = tokio::time::Instant::now();
            for (exchange, server) in (1..=EXCHANGES).zip((0..SERVERS).cycle()) {
                let server = format!("server-{server}:80");
                let mut stream = net::TcpStream::connect(server).await?;
                stream.write_all(b"ping").await?;
                let mut reply = [0; 4];
                stream.read_exact(&mut reply).await?;
                assert_eq!(&reply, b"ping");
                done.set(done.get() + 1);
                drop(stream);
                // Pace the requests so that both engines simulate the same duration.
                $sleep_until(started + interval * exchange).await;
            }
            Ok(())
        }
    };
}

serve!(serve, holdover::net);
serve!(serve_turmoil, turmoil::net);
ask!(ask, holdover::net, holdover::time::sleep_until);
ask!(ask_plain, holdover::net, tokio::time::sleep_until);
ask!(ask_turmoil, turmoil::net, tokio::time::sleep_until);

async fn concurrently<F: Future<Output = std::io::Result<()>> + 'static>(
    tasks: u32,
    task: impl Fn() -> F,
) -> std::io::Result<()> {
    let tasks: Vec<_> = (0..tasks).map(|_| tokio::task::spawn_local(task())).collect();
    for task in tasks {
        task.await??;
    }
    Ok(())
}

fn holdover(seed: u64, Workload { tasks, interval, .. }: Workload, plain_timers: bool) {
    let done = Rc::new(Cell::new(0));
    let config = WorldConfig { link: LATENCY, ..WorldConfig::default() };
    let mut world = World::new(Seed(seed), config);
    let options = HostOptions { plain_timers };
    for server in 0..SERVERS {
        world.host_with(&format!("server-{server}"), options, || async {
            serve().await.expect("the server runs");
        });
    }
    let counter = Rc::clone(&done);
    world.client_with("client", options, move || {
        let counter = Rc::clone(&counter);
        async move {
            if plain_timers {
                concurrently(tasks, || ask_plain(Rc::clone(&counter), interval)).await
            } else {
                concurrently(tasks, || ask(Rc::clone(&counter), interval)).await
            }
        }
    });
    assert_eq!(world.run_until_clients_end(RUN_MAX), RunEnd::Stopped);
    assert_eq!(done.get(), tasks * EXCHANGES);
}

fn turmoil(seed: u64, Workload { tasks, interval, .. }: Workload, tick: Duration) {
    let done = Rc::new(Cell::new(0));
    let mut sim = turmoil::Builder::new()
        .rng_seed(seed)
        .tick_duration(tick)
        .simulation_duration(RUN_MAX)
        .min_message_latency(Duration::from_micros(LATENCY.latency_us_min))
        .max_message_latency(Duration::from_micros(LATENCY.latency_us_max))
        .build();
    for server in 0..SERVERS {
        sim.host(format!("server-{server}"), || async { Ok(serve_turmoil().await?) });
    }
    let counter = Rc::clone(&done);
    sim.client("client", async move {
        Ok(concurrently(tasks, || ask_turmoil(Rc::clone(&counter), interval)).await?)
    });
    sim.run().expect("the simulation runs");
    assert_eq!(done.get(), tasks * EXCHANGES);
}

fn main() {
    println!("{}", common::machine());
    WORKLOADS.into_iter().for_each(compare);
}

fn compare(workload: Workload) {
    type Contestant = (&'static str, fn(u64, Workload));
    let contestants: [Contestant; 4] = [
        ("holdover, registered timers", |seed, workload| holdover(seed, workload, false)),
        ("holdover, plain tokio timers", |seed, workload| holdover(seed, workload, true)),
        ("turmoil, 1 ms tick", |seed, workload| turmoil(seed, workload, Duration::from_millis(1))),
        ("turmoil, 10 ms tick", |seed, workload| {
            turmoil(seed, workload, Duration::from_millis(10));
        }),
    ];
    let mut runs = [0_u32; 4];
    let mut spent = [Duration::ZERO; 4];
    let mut seed = 0;
    for _ in 0..ROUNDS {
        for (index, (_, run)) in contestants.iter().enumerate() {
            let started = Stopwatch::start();
            loop {
                run(seed, workload);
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
    println!(
        "{:<30} {:>10} {:>16} {:>16}",
        workload.name, "runs/s", "x turmoil 1 ms", "x turmoil 10 ms"
    );
    for (index, (name, _)) in contestants.iter().enumerate() {
        let [slow, fast] = [rate[index] / rate[2], rate[index] / rate[3]];
        println!("{name:<30} {:>10.1} {slow:>16.1} {fast:>16.1}", rate[index]);
    }
}
