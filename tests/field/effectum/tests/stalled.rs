//! Tests effectum with jobs that exceed their timeout. See `../README.md`.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use effectum::{Job, JobRunner, Queue, RunningJob, Worker};
use holdover::prelude::*;
use holdover::system::Closure;
use holdover::world::fail_stop;
use holdover_unchanged as _;
use serde::Serialize;
use uuid::Uuid;

#[derive(Debug, Serialize)]
enum Letter {
    Begun { letter: u8 },
    Posted { letter: u8 },
}

/// Enqueues a job with this timeout for each request.
async fn office(timeout: Duration) {
    let Ok(queue) = Queue::new(Path::new("/letters.db")).await else {
        // Exit on a disk error. A supervisor restarts the process.
        match fail_stop(Duration::from_millis(500)).await {}
    };
    let runner = JobRunner::builder("letter", post_letter).build();
    let worker = Worker::builder(&queue, ()).max_concurrency(8).jobs([runner]);
    let _worker = worker.build().await.unwrap();
    field_door::open(async |number| {
        let letter = Job::builder("letter").timeout(timeout);
        let mut letter = letter.backoff_initial_interval(Duration::ZERO).build();
        letter.id = Uuid::from_u128(number.into());
        // The queue rejects a duplicate id.
        let _ = queue.add_job(letter).await;
        queue.get_job_status(Uuid::from_u128(number.into())).await.is_ok()
    })
    .await;
}

/// Retries until the post service responds, regardless of the job's timeout.
async fn post_letter(job: RunningJob, (): ()) -> std::io::Result<()> {
    let letter = job.id.as_u128().try_into().unwrap();
    emit(Letter::Begun { letter });
    field_door::insist("post", letter).await;
    emit(Letter::Posted { letter });
    Ok(())
}

/// Sweep with `jobs(1)`: concurrent runs would share the global table of tokio's `parking_lot`.
fn letters(timeout: Duration) -> Closure {
    holdover::system("effectum-stalled", move |world| {
        world.host("office", move || office(timeout));
        world.host("post", || field_door::open(async |_| true));
        for (number, name) in (0..).zip(["anna", "ben"]) {
            world.client(name, move || field_door::insist("office", number));
        }
    })
    .rule(|| {
        let meaning = "No two workers process the same letter at once.";
        Rule::new("one-at-a-time", meaning, BTreeSet::new()).on(
            |busy, event: &Letter| match event {
                Letter::Begun { letter } => holds(busy.insert(*letter), || {
                    format!("letter {letter} is started again while the first worker is still processing it")
                }),
                Letter::Posted { letter } => {
                    busy.remove(letter);
                    Ok(())
                }
            },
        )
    })
    .environment(Environment::default().never_crashes("office"))
}

#[test]
fn a_timed_out_job_runs_twice_concurrently() {
    let letters = letters(Duration::from_secs(1));
    letters.sweep().jobs(1).corpus("seeds/stalled").runs(2_000).assert_finds("one-at-a-time");
}

#[test]
fn a_long_timeout_prevents_concurrent_attempts() {
    letters(Duration::from_secs(300)).sweep().jobs(1).runs(2_000).assert_holds();
}
