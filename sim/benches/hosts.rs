//! The cost per host. Run time should grow with activity, not with hosts times simulated time.
//!
//! Simulates 30 seconds with 5 to 200 hosts, of which either all or five exchange a message with a
//! neighbour each second. Boot time is measured separately, because it does not depend on the
//! length of the run. `cargo bench -p holdover --bench hosts`.

mod common;

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use common::Stopwatch;
use holdover::net::{TcpListener, TcpStream};
use holdover::random::Seed;
use holdover::time::sleep;
use holdover::world::{HostOptions, World, WorldConfig};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// The hosts use only timers from `holdover::time`.
const OPTIONS: HostOptions = HostOptions { plain_timers: false };

const SECONDS: u64 = 30;
const HOSTS: [u64; 4] = [5, 20, 50, 200];
/// The length of one measurement. The configurations alternate in each round.
const MEASURED: Duration = Duration::from_millis(400);
const ROUNDS: u32 = 5;
/// Every host is listening by this time.
const BOOTED: Duration = Duration::from_millis(50);

async fn echo() {
    let listener = TcpListener::bind("0.0.0.0:80").await.expect("the port is free");
    loop {
        let (mut stream, _) = listener.accept().await.expect("accept succeeds");
        tokio::task::spawn_local(async move {
            let mut request = [0; 4];
            while stream.read_exact(&mut request).await.is_ok() {
                if stream.write_all(&request).await.is_err() {
                    break;
                }
            }
        });
    }
}

async fn ask(neighbour: String, done: Rc<Cell<u64>>) -> std::io::Result<()> {
    // Wait for the neighbour to listen.
    sleep(Duration::from_millis(100)).await;
    let mut stream = TcpStream::connect(neighbour).await?;
    loop {
        stream.write_all(b"ping").await?;
        stream.read_exact(&mut [0; 4]).await?;
        done.set(done.get() + 1);
        sleep(Duration::from_secs(1)).await;
    }
}

/// Totals over the measured runs.
#[derive(Clone, Copy, Default)]
struct Taken {
    runs: u32,
    exchanges: u64,
    booting: Duration,
    exchanging: Duration,
}

fn run(seed: u64, hosts: u64, busy: u64, taken: &mut Taken) {
    let done = Rc::new(Cell::new(0));
    let watch = Stopwatch::start();
    let mut world = World::new(Seed(seed), WorldConfig::default());
    for host in 0..hosts {
        let (neighbour, done) = (format!("host-{}:80", (host + 1) % busy), Rc::clone(&done));
        world.host_with(&format!("host-{host}"), OPTIONS, move || {
            let (neighbour, done) = (neighbour.clone(), Rc::clone(&done));
            async move {
                if host < busy {
                    tokio::task::spawn_local(ask(neighbour, done));
                }
                echo().await;
            }
        });
    }
    let _ = world.run_for(BOOTED);
    taken.booting += watch.elapsed();
    let watch = Stopwatch::start();
    let _ = world.run_for(Duration::from_secs(SECONDS));
    taken.exchanging += watch.elapsed();
    assert_eq!(done.get(), busy * SECONDS);
    taken.exchanges += done.get();
    taken.runs += 1;
}

#[expect(clippy::cast_precision_loss, reason = "these are shown to people")]
fn main() {
    let mut taken = [[Taken::default(); 2]; HOSTS.len()];
    for round in 0..ROUNDS {
        for (hosts, taken) in HOSTS.into_iter().zip(&mut taken) {
            for (busy, taken) in [hosts, 5].into_iter().zip(taken) {
                let watch = Stopwatch::start();
                while watch.elapsed() < MEASURED {
                    run(round.into(), hosts, busy, taken);
                }
            }
        }
    }
    println!("{}", common::machine());
    println!(
        "{:>6} {:>22} {:>32} {:>10}",
        "hosts", "us to boot one of them", "us per exchange, if all are busy", "if 5 are"
    );
    for (hosts, [all, five]) in HOSTS.into_iter().zip(taken) {
        let boot_us = five.booting.as_secs_f64() * 1e6 / f64::from(five.runs) / hosts as f64;
        let [all_us, five_us] =
            [all, five].map(|taken| taken.exchanging.as_secs_f64() * 1e6 / taken.exchanges as f64);
        println!("{hosts:>6} {boot_us:>22.1} {all_us:>32.1} {five_us:>10.1}");
    }
}
