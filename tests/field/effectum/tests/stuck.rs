//! Tests effectum's automatic heartbeats with a job that hangs. See `../README.md`.

use std::path::Path;
use std::time::Duration;

use effectum::{Job, JobRunner, Queue, RunningJob, Worker};
use holdover::prelude::*;
use holdover::system::Closure;
use holdover_unchanged as _;
use serde::Serialize;

#[derive(Debug, Serialize)]
struct Written;

/// Runs one job with a two-second timeout.
async fn office(autoheartbeat: bool) {
    let queue = Queue::new(Path::new("/letters.db")).await.expect("disk faults are disabled");
    let runner = JobRunner::builder("letter", write).autoheartbeat(autoheartbeat).build();
    let worker = Worker::builder(&queue, ()).max_concurrency(8).jobs([runner]);
    let _worker = worker.build().await.expect("disk faults are disabled");
    let time = Duration::from_secs(2);
    let letter = Job::builder("letter").timeout(time).heartbeat_increment(time);
    let letter = letter.backoff_initial_interval(Duration::from_secs(1)).build();
    queue.add_job(letter).await.expect("disk faults are disabled");
    std::future::pending().await
}

/// The first attempt hangs.
async fn write(job: RunningJob, (): ()) -> std::io::Result<()> {
    if job.current_try == 0 {
        std::future::pending().await
    }
    emit(Written);
    Ok(())
}

/// Sweep with `jobs(1)`: concurrent runs would share the global table of tokio's `parking_lot`.
fn letters(autoheartbeat: bool) -> Closure {
    holdover::system("effectum-stuck", move |world| {
        world.host("office", move || office(autoheartbeat))
    })
    .rule(|| {
        Rule::new("written", "A letter is written, sooner or later.", false)
            .on(|is_written, _: &Written| {
                *is_written = true;
                Ok(())
            })
            .eventually(|is_written| holds(*is_written, || "the letter was never written".into()))
    })
    .environment(Environment::default().only([FaultKind::Freeze, FaultKind::ClockStep]))
}

#[test]
fn a_hung_job_is_never_retried_with_autoheartbeat() {
    letters(true).sweep().jobs(1).corpus("seeds/stuck").runs(300).assert_finds("written");
}

#[test]
fn a_hung_job_is_retried_without_autoheartbeat() {
    letters(false).sweep().jobs(1).runs(300).assert_holds();
}
