//! effectum on trial: what becomes of a job whose work takes longer than it may.
//!
//! The page about it is `docs/field/effectum.md`.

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

/// What becomes of a letter, by its number.
#[derive(Debug, Serialize)]
enum Letter {
    Begun { letter: u8 },
    Posted { letter: u8 },
}

/// Takes letters into a queue, each of which may take so long.
async fn office(timeout: Duration) {
    let Ok(queue) = Queue::new(Path::new("/letters.db")).await else {
        // The disk has failed; somebody starts it again.
        match fail_stop(Duration::from_millis(500)).await {}
    };
    let runner = JobRunner::builder("letter", post_letter).build();
    let worker = Worker::builder(&queue, ()).max_concurrency(8).jobs([runner]);
    let _worker = worker.build().await.unwrap();
    field_door::open(async |number| {
        let letter = Job::builder("letter").timeout(timeout);
        let mut letter = letter.backoff_initial_interval(Duration::ZERO).build();
        letter.id = Uuid::from_u128(number.into());
        // One that is there already is refused.
        let _ = queue.add_job(letter).await;
        queue.get_job_status(Uuid::from_u128(number.into())).await.is_ok()
    })
    .await;
}

/// Asks the post until that answers, however long it takes.
async fn post_letter(job: RunningJob, (): ()) -> std::io::Result<()> {
    let letter = job.id.as_u128().try_into().unwrap();
    emit(Letter::Begun { letter });
    field_door::insist("post", letter).await;
    emit(Letter::Posted { letter });
    Ok(())
}

/// Sweeps of it have one run at a time: tokio's `parking_lot` has a table that all runs of a process would share.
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
fn a_job_that_takes_too_long_is_done_by_two() {
    let letters = letters(Duration::from_secs(1));
    letters.sweep().jobs(1).corpus("seeds/stalled").runs(2_000).assert_finds("one-at-a-time");
}

#[test]
fn a_job_that_has_time_is_done_by_one() {
    letters(Duration::from_secs(300)).sweep().jobs(1).runs(2_000).assert_holds();
}
