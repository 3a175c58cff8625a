//! Tests effectum with jobs that call an unreliable service. See `../README.md`.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use effectum::{Job, JobRunner, Queue, RunningJob, Worker};
use holdover::prelude::*;
use holdover::system::Closure;
use holdover::world::fail_stop;
use holdover_unchanged as _;
use serde::Serialize;
use uuid::Uuid;

const RETRIES: u32 = 3;
const AUTHORS: [&str; 3] = ["anna", "ben", "carla"];

#[derive(Debug, Serialize)]
enum Letter {
    /// The queue accepted the job.
    Queued { of: &'static str },
    /// A worker started the job. `before` is effectum's count of earlier attempts.
    Tried { of: &'static str, before: i32 },
    /// The post service acknowledged the letter.
    Posted { of: &'static str },
}

/// Whether the jobs share a queue.
#[derive(Clone, Copy)]
enum Queues {
    OneForAll,
    OneForEach,
}

/// Enqueues a job for each request. The worker sends the job's letter to the post service.
async fn office(queues: Queues) {
    let mut open = Vec::new();
    let queues = if let Queues::OneForAll = queues { 1 } else { AUTHORS.len() };
    for number in 0..queues {
        let Ok(queue) = Queue::new(Path::new(&format!("/letters-{number}.db"))).await else {
            // Exit on a disk error. A supervisor restarts the process.
            match fail_stop(Duration::from_millis(500)).await {}
        };
        let letter = JobRunner::builder("letter", post_letter).build();
        let worker = Worker::builder(&queue, ()).max_concurrency(4).jobs([letter]);
        open.push((worker.build().await.unwrap(), queue));
    }
    field_door::open(async |number| {
        let (_, queue) = &open[usize::from(number) % open.len()];
        let letter = Job::builder("letter").max_retries(RETRIES);
        let mut letter = letter.backoff_initial_interval(Duration::from_secs(1)).build();
        let id = Uuid::from_u128(number.into());
        letter.id = id;
        // The queue rejects a duplicate id.
        let _ = queue.add_job(letter).await;
        let is_there = queue.get_job_status(id).await.is_ok();
        if is_there {
            emit(Letter::Queued { of: AUTHORS[usize::from(number)] });
        }
        is_there
    })
    .await;
}

async fn post_letter(letter: RunningJob, (): ()) -> std::io::Result<()> {
    let of = AUTHORS[letter.id.as_u128() as usize];
    emit(Letter::Tried { of, before: letter.current_try });
    field_door::ask("post", 0).await?;
    emit(Letter::Posted { of });
    Ok(())
}

/// Sweep with `jobs(1)`: concurrent runs would share the global table of tokio's `parking_lot`.
fn letters(queues: Queues) -> Closure {
    holdover::system("effectum", move |world| {
        world.host("office", move || office(queues));
        world.host("post", || field_door::open(async |_| true));
        for (number, name) in (0..).zip(AUTHORS) {
            world.client(name, move || field_door::insist("office", number));
        }
    })
}

fn own_tries() -> Rule<BTreeMap<&'static str, i32>> {
    let meaning = "A job is told how often it was tried before, and not how often others were.";
    Rule::new("own-tries", meaning, BTreeMap::new()).on(|tries, event: &Letter| {
        let Letter::Tried { of, before } = event else { return Ok(()) };
        let known = tries.entry(*of).or_insert(0);
        *known += 1;
        holds(*before < *known, || {
            format!("{of}'s letter was told {before} tries at its try {known}")
        })
    })
}

fn not_lost() -> Rule<BTreeMap<&'static str, u32>> {
    let meaning = "What is in the queue is done, or tried as often as was asked for.";
    Rule::new("not-lost", meaning, BTreeMap::new())
        .on(|tries, event: &Letter| {
            match event {
                Letter::Queued { of } => _ = tries.entry(*of).or_insert(0),
                Letter::Tried { of, .. } => *tries.entry(*of).or_insert(0) += 1,
                Letter::Posted { of } => _ = tries.insert(*of, RETRIES + 1),
            }
            Ok(())
        })
        .eventually(|tries| {
            let is_done = tries.values().all(|tries| *tries > RETRIES);
            holds(is_done, || format!("tried only so often: {tries:?}"))
        })
}

#[test]
fn a_failure_uses_up_the_attempts_of_other_jobs() {
    letters(Queues::OneForAll)
        .rule(own_tries)
        .sweep()
        .jobs(1)
        .corpus("seeds")
        .runs(2_000)
        .assert_finds("own-tries");
}

#[test]
fn a_briefly_full_disk_loses_a_job() {
    let letters = letters(Queues::OneForEach).rule(not_lost);
    let letters = letters.environment(Environment::default().never_crashes("office"));
    letters.sweep().jobs(1).corpus("seeds/disk").runs(2_000).assert_finds("not-lost");
}

#[test]
fn separate_queues_hold_without_disk_errors() {
    let letters = letters(Queues::OneForEach).rule(own_tries).rule(not_lost);
    let letters = letters.environment(Environment::default().disk_never_fails("office"));
    letters.sweep().jobs(1).runs(2_000).assert_holds();
}
