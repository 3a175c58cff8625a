//! Runs per CPU second of unmodified code. `cargo bench -p holdover-unchanged --bench exchanges`.
//!
//! * *tokio*: the workload of `sim/benches/engine.rs` on tokio's sockets and timers. A client sends one request per
//!   second to one of five servers, over a new connection, for 30 simulated seconds.
//! * *axum and reqwest*: 30 HTTP requests over one connection, 100 ms apart, each handled in 3 ms.
//! * *axum*: the same requests from hyper's client, which unlike reqwest also runs on turmoil's sockets.
//! * *busy axum*: ten such connections, without pauses between requests.
//!
//! Latencies are 1 to 20 ms, and turmoil has its default tick of 1 ms. It runs outside any host, so its libc calls are
//! forwarded. Every run checks that all responses arrived.

use std::cell::Cell;
use std::error::Error;
use std::net::{Ipv4Addr, SocketAddr};
use std::rc::Rc;
use std::time::Duration;

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::routing::get;
use axum::serve::Listener;
use holdover::random::Seed;
use holdover::world::{LinkProfile, RunEnd, World, WorldConfig};
use holdover_unchanged as _;
use hyper_util::rt::TokioIo;
use rustix::time::{ClockId, clock_gettime};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

const EXCHANGES: u32 = 30;
const SERVERS: u8 = 5;
const LATENCY: LinkProfile = LinkProfile { latency_us_min: 1_000, latency_us_max: 20_000 };
/// The address of the first host, in both simulators.
const SERVICE: (Ipv4Addr, u16) = (Ipv4Addr::new(192, 168, 0, 1), 80);
const RUN_MAX: Duration = Duration::from_secs(60);
/// The workloads alternate in slices of this length.
const SLICE: Duration = Duration::from_millis(450);
const ROUNDS: usize = 5;

type Outcome = Result<(), Box<dyn Error>>;

/// Concurrent connections that each carry [`EXCHANGES`] requests, with a pause after each.
#[derive(Clone, Copy)]
struct Load {
    connections: u32,
    pause: Duration,
}

const PACED: Load = Load { connections: 1, pause: Duration::from_millis(100) };
const BUSY: Load = Load { connections: 10, pause: Duration::ZERO };

async fn echo() -> std::io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:80").await?;
    loop {
        let (mut stream, _) = listener.accept().await?;
        let mut request = [0; 4];
        stream.read_exact(&mut request).await?;
        stream.write_all(&request).await?;
    }
}

async fn tcp_client(done: Rc<Cell<u32>>) -> Outcome {
    let started = tokio::time::Instant::now();
    for (exchange, server) in (1..=EXCHANGES).zip((1..=SERVERS).cycle()) {
        let mut stream = TcpStream::connect((Ipv4Addr::new(192, 168, 0, server), 80)).await?;
        stream.write_all(b"ping").await?;
        let mut reply = [0; 4];
        stream.read_exact(&mut reply).await?;
        assert_eq!(&reply, b"ping");
        done.set(done.get() + 1);
        drop(stream);
        tokio::time::sleep_until(started + Duration::from_secs(1) * exchange).await;
    }
    Ok(())
}

async fn serve(listener: impl Listener<Addr = SocketAddr>) {
    let greet = || async {
        tokio::time::sleep(Duration::from_millis(3)).await;
        format!("hello {}", uuid::Uuid::new_v4())
    };
    axum::serve(listener, Router::new().route("/", get(greet))).await.expect("the server runs");
}

async fn reqwest_client(done: Rc<Cell<u32>>) -> Outcome {
    let client = reqwest::Client::builder().timeout(Duration::from_secs(2)).build()?;
    for _ in 0..EXCHANGES {
        let greeting = client.get("http://192.168.0.1/").send().await?.text().await?;
        assert!(greeting.starts_with("hello "));
        done.set(done.get() + 1);
        tokio::time::sleep(PACED.pause).await;
    }
    Ok(())
}

async fn hyper_client<S: AsyncRead + AsyncWrite + Unpin + 'static>(
    done: Rc<Cell<u32>>,
    load: Load,
    connect: impl AsyncFn((Ipv4Addr, u16)) -> std::io::Result<S>,
) -> Outcome {
    let mut tasks = Vec::new();
    for _ in 0..load.connections {
        let stream = TokioIo::new(connect(SERVICE).await?);
        let (mut sender, connection) = hyper::client::conn::http1::handshake(stream).await?;
        tokio::task::spawn_local(connection);
        let done = Rc::clone(&done);
        tasks.push(tokio::task::spawn_local(async move {
            for _ in 0..EXCHANGES {
                sender.ready().await?;
                let response = sender.send_request(hyper::Request::new(Body::empty())).await?;
                let greeting = to_bytes(Body::new(response.into_body()), usize::MAX).await?;
                assert!(greeting.starts_with(b"hello "));
                done.set(done.get() + 1);
                if !load.pause.is_zero() {
                    tokio::time::sleep(load.pause).await;
                }
            }
            Outcome::Ok(())
        }));
    }
    for task in tasks {
        task.await??;
    }
    Ok(())
}

fn add_echo_servers(world: &mut World) {
    for server in 0..SERVERS {
        world.host(&format!("server-{server}"), || async {
            echo().await.expect("the server runs");
        });
    }
}

fn add_service(world: &mut World) {
    world.host("service", || async {
        serve(TcpListener::bind("0.0.0.0:80").await.expect("the port is free")).await;
    });
}

fn run<F: Future<Output = Outcome> + 'static>(
    seed: u64,
    exchanges: u32,
    add_servers: fn(&mut World),
    client: impl Fn(Rc<Cell<u32>>) -> F + Send + 'static,
) {
    // A fresh thread, as in a sweep, because hash order depends on the thread.
    let thread = std::thread::spawn(move || {
        let done = Rc::new(Cell::new(0));
        let config = WorldConfig { link: LATENCY, ..WorldConfig::default() };
        let mut world = World::new(Seed(seed), config);
        add_servers(&mut world);
        let counter = Rc::clone(&done);
        world.client("client", move || client(Rc::clone(&counter)));
        assert_eq!(world.run_until_clients_end(RUN_MAX), RunEnd::Stopped);
        assert_eq!(done.get(), exchanges);
    });
    thread.join().expect("every exchange succeeds");
}

fn axum_on_holdover(seed: u64, load: Load) {
    let client = move |done| hyper_client(done, load, TcpStream::connect);
    run(seed, load.connections * EXCHANGES, add_service, client);
}

struct TurmoilListener(turmoil::net::TcpListener);

impl Listener for TurmoilListener {
    type Io = turmoil::net::TcpStream;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (Self::Io, SocketAddr) {
        self.0.accept().await.expect("the listener is open")
    }

    fn local_addr(&self) -> std::io::Result<SocketAddr> {
        self.0.local_addr()
    }
}

fn axum_on_turmoil(seed: u64, load: Load) {
    let done = Rc::new(Cell::new(0));
    let mut sim = turmoil::Builder::new()
        .rng_seed(seed)
        .simulation_duration(RUN_MAX)
        .min_message_latency(Duration::from_micros(LATENCY.latency_us_min))
        .max_message_latency(Duration::from_micros(LATENCY.latency_us_max))
        .build();
    sim.host("service", || async {
        serve(TurmoilListener(turmoil::net::TcpListener::bind("0.0.0.0:80").await?)).await;
        Ok(())
    });
    sim.client("client", hyper_client(Rc::clone(&done), load, turmoil::net::TcpStream::connect));
    sim.run().expect("every exchange succeeds");
    assert_eq!(done.get(), load.connections * EXCHANGES);
}

/// The CPU time of all threads.
fn cpu_time() -> Duration {
    clock_gettime(ClockId::ProcessCPUTime).try_into().expect("CPU time is not negative")
}

fn main() {
    type Workload = (&'static str, fn(u64));
    let mut workloads: Vec<Workload> = vec![
        ("tokio", |seed| run(seed, EXCHANGES, add_echo_servers, tcp_client)),
        ("axum and reqwest", |seed| run(seed, EXCHANGES, add_service, reqwest_client)),
        ("axum, holdover", |seed| axum_on_holdover(seed, PACED)),
        ("axum, turmoil", |seed| axum_on_turmoil(seed, PACED)),
        ("busy axum, holdover", |seed| axum_on_holdover(seed, BUSY)),
        ("busy axum, turmoil", |seed| axum_on_turmoil(seed, BUSY)),
    ];
    // `-- reqwest`, or any other part of a name, selects workloads for profiling.
    if let Some(part) = std::env::args().skip(1).find(|argument| !argument.starts_with('-')) {
        workloads.retain(|(name, _)| name.contains(&part));
    }
    let mut totals = vec![(0_u32, Duration::ZERO); workloads.len()];
    for _ in 0..ROUNDS {
        for ((_, run), (runs, spent)) in workloads.iter().zip(&mut totals) {
            let began = cpu_time();
            while cpu_time() < began + SLICE {
                run(u64::from(*runs));
                *runs += 1;
            }
            *spent += cpu_time().saturating_sub(began);
        }
    }
    for ((name, _), (runs, spent)) in workloads.iter().zip(totals) {
        println!("{name:<20} {:>8.1} runs per CPU second", f64::from(runs) / spent.as_secs_f64());
    }
}
