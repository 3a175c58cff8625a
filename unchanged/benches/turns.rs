//! The cost of switching to a simulated thread and back, and of spawning and joining one.
//! `cargo bench -p holdover-unchanged --bench turns`.

use std::thread;
use std::time::{Duration, Instant};

use holdover::random::Seed;
use holdover::world::{RunEnd, World, WorldConfig};
use holdover_unchanged as _;
use tokio::task::spawn_blocking;

const TIMES: u32 = 100_000;
const THREADS: u32 = 5_000;

/// Microseconds of real time per repetition.
fn cost(times: u32, code: fn()) -> f64 {
    let mut world = World::new(Seed(1), WorldConfig::default());
    world.client("host", move || async move { spawn_blocking(code).await });
    let began = Instant::now();
    assert_eq!(world.run_until_clients_end(Duration::MAX), RunEnd::Stopped);
    began.elapsed().as_secs_f64() * 1e6 / f64::from(times)
}

fn main() {
    for _ in 0..3 {
        let turn = cost(TIMES, || (0..TIMES).for_each(|_| thread::yield_now()));
        let sleep =
            cost(TIMES, || (0..TIMES).for_each(|_| thread::sleep(Duration::from_millis(1))));
        let start = cost(THREADS, || {
            (0..THREADS).for_each(|_| thread::spawn(|| ()).join().unwrap());
        });
        println!("a turn: {turn:.1} us, a sleep: {sleep:.1} us, a thread: {start:.1} us");
    }
}
