//! Shows, without the simulator, that one job's failure increments another job's attempt count.

use std::time::Duration;

use effectum::{Job, JobRunner, Queue, RunningJob, Worker};
use tokio::time::sleep;

#[tokio::main]
async fn main() -> Result<(), effectum::Error> {
    let file = std::env::temp_dir().join(format!("field-effectum-{}.db", std::process::id()));
    let queue = Queue::new(&file).await?;
    Job::builder("fails").backoff_initial_interval(Duration::from_secs(1)).add_to(&queue).await?;
    Job::builder("waits").add_to(&queue).await?;

    let fails = JobRunner::builder("fails", async |_: RunningJob, (): ()| {
        Err::<(), _>("as it always does")
    });
    let first = Worker::builder(&queue, ()).jobs([fails.build()]).build().await?;
    sleep(Duration::from_secs(5)).await;

    let waits = JobRunner::builder("waits", async |job: RunningJob, (): ()| {
        println!("this job begins for the first time, and was tried {} times", job.current_try);
        Ok::<_, String>(())
    });
    let second = Worker::builder(&queue, ()).jobs([waits.build()]).build().await?;
    sleep(Duration::from_secs(1)).await;
    drop((first, second));
    let _ = std::fs::remove_file(file);
    Ok(())
}
