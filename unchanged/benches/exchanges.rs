//! Runs per second of unmodified code. `cargo bench -p holdover-unchanged --bench exchanges`.
//!
//! * *tokio*: the workload of `sim/benches/engine.rs` on tokio's sockets and timers. A client sends one request per
//!   second to one of five servers, over a new connection, for 30 simulated seconds.
//! * *axum and reqwest*: 30 HTTP requests over one connection, 100 ms apart, each handled in 3 ms.

use std::cell::Cell;
use std::net::Ipv4Addr;
use std::rc::Rc;
use std::time::{Duration, Instant};

use axum::Router;
use axum::routing::get;
use holdover::random::Seed;
use holdover::world::{LinkProfile, RunEnd, World, WorldConfig};
use holdover_unchanged as _;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

const EXCHANGES: u32 = 30;
const SERVERS: u8 = 5;
/// The two workloads alternate in slices of this length.
const SLICE: Duration = Duration::from_millis(900);
const ROUNDS: usize = 5;

async fn echo() -> std::io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:80").await?;
    loop {
        let (mut stream, _) = listener.accept().await?;
        let mut request = [0; 4];
        stream.read_exact(&mut request).await?;
        stream.write_all(&request).await?;
    }
}

async fn tcp_client(done: Rc<Cell<u32>>) -> std::io::Result<()> {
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

async fn serve() {
    let greet = || async {
        tokio::time::sleep(Duration::from_millis(3)).await;
        format!("hello {}", uuid::Uuid::new_v4())
    };
    let listener = TcpListener::bind("0.0.0.0:80").await.expect("the port is free");
    axum::serve(listener, Router::new().route("/", get(greet))).await.expect("the server runs");
}

async fn http_client(done: Rc<Cell<u32>>) -> Result<(), reqwest::Error> {
    let client = reqwest::Client::builder().timeout(Duration::from_secs(2)).build()?;
    for _ in 0..EXCHANGES {
        let greeting = client.get("http://192.168.0.1/").send().await?.text().await?;
        assert!(greeting.starts_with("hello "));
        done.set(done.get() + 1);
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    Ok(())
}

fn run(seed: u64, is_http: bool) {
    let done = Rc::new(Cell::new(0));
    let link = LinkProfile { latency_us_min: 1_000, latency_us_max: 20_000 };
    let mut world = World::new(Seed(seed), WorldConfig { link, ..WorldConfig::default() });
    if is_http {
        world.host("service", serve);
    } else {
        for server in 0..SERVERS {
            world.host(&format!("server-{server}"), || async {
                echo().await.expect("the server runs");
            });
        }
    }
    let counter = Rc::clone(&done);
    world.client("client", move || {
        let done = Rc::clone(&counter);
        async move {
            if is_http {
                http_client(done).await.map_err(|error| error.to_string())
            } else {
                tcp_client(done).await.map_err(|error| error.to_string())
            }
        }
    });
    assert_eq!(world.run_until_clients_end(Duration::from_secs(60)), RunEnd::Stopped);
    assert_eq!(done.get(), EXCHANGES);
}

fn main() {
    let (mut runs, mut spent, mut seed) = ([0_u32; 2], [Duration::ZERO; 2], 0);
    // `-- http` or `-- tokio` selects one workload, for profiling.
    let only = std::env::args().skip(1).find(|argument| !argument.starts_with('-'));
    let is_wanted = |is_http: bool| {
        only.as_deref().is_none_or(|only| only == if is_http { "http" } else { "tokio" })
    };
    for _ in 0..ROUNDS {
        for is_http in [false, true].into_iter().filter(|is_http| is_wanted(*is_http)) {
            let (began, index) = (Instant::now(), usize::from(is_http));
            while began.elapsed() < SLICE {
                // A fresh thread, as in a sweep, because hash order depends on the thread.
                std::thread::scope(|scope| scope.spawn(|| run(seed, is_http)).join())
                    .expect("every exchange succeeds");
                seed += 1;
                runs[index] += 1;
            }
            spent[index] += began.elapsed();
        }
    }
    for (index, name) in ["tokio", "axum and reqwest"].iter().enumerate() {
        let rate = f64::from(runs[index]) / spent[index].as_secs_f64();
        println!("{name:<18} {rate:>8.0} runs/s on one core");
    }
}
