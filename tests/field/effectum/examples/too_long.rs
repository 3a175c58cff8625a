//! Shows, without the simulator, that a job that times out is retried while it is still running.

use std::io::Result;
use std::time::Duration;

use effectum::{Job, JobRunner, Queue, RunningJob, Worker};
use tokio::time::{Instant, sleep};

async fn write(job: RunningJob, begin: Instant) -> Result<()> {
    let run = job.current_try + 1;
    println!("after {:.0?}: run {run} begins", begin.elapsed());
    sleep(Duration::from_secs(3)).await;
    println!("after {:.0?}: run {run} has written the letter", begin.elapsed());
    Ok(())
}

#[tokio::main]
async fn main() {
    let file = std::env::temp_dir().join(format!("field-effectum-{}.db", std::process::id()));
    let queue = Queue::new(&file).await.unwrap();
    let runner = JobRunner::builder("letter", write).build();
    let worker = Worker::builder(&queue, Instant::now()).max_concurrency(4).jobs([runner]);
    let worker = worker.build().await.unwrap();
    let letter = Job::builder("letter").timeout(Duration::from_secs(1)).max_retries(1);
    let letter = letter.backoff_initial_interval(Duration::from_secs(1)).build();
    let id = queue.add_job(letter).await.unwrap();
    sleep(Duration::from_secs(8)).await;
    println!("the queue says: {:?}", queue.get_job_status(id).await.unwrap().state);
    drop(worker);
    let _ = std::fs::remove_file(file);
}
