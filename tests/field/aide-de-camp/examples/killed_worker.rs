//! Shows, without the simulator, that a job is never retried after its worker is killed.

use std::convert::Infallible;
use std::time::Duration;

use aide_de_camp::prelude::{
    CancellationToken, JobProcessor, JobRunner, Queue, RunnerOptions, RunnerRouter, Xid,
};
use aide_de_camp_sqlite::{MIGRATOR, SqliteQueue};
use sqlx::SqlitePool;
use tokio::runtime::Runtime;
use tokio::time::timeout;

struct Letter;

#[async_trait::async_trait]
impl JobProcessor for Letter {
    type Payload = u8;
    type Error = Infallible;

    async fn handle(&self, _: Xid, letter: u8, _: CancellationToken) -> Result<(), Infallible> {
        println!("letter {letter} is begun");
        tokio::time::sleep(Duration::from_secs(3)).await;
        println!("letter {letter} is written");
        Ok(())
    }

    fn name() -> &'static str {
        "letter"
    }
}

/// Schedules a job and runs a worker for `seconds`, then stops it abruptly.
fn process(file: &str, letter: u8, seconds: u64) {
    let runtime = Runtime::new().unwrap();
    runtime.block_on(async {
        let store = SqlitePool::connect(file).await.unwrap();
        MIGRATOR.run(&store).await.unwrap();
        let queue = SqliteQueue::with_pool(store);
        queue.schedule::<Letter>(letter, 0).await.unwrap();
        let mut router = RunnerRouter::default();
        router.add_job_handler(Letter);
        let mut runner = JobRunner::new(queue, router, 4, RunnerOptions::default());
        let run = runner.run(aide_de_camp::prelude::Duration::seconds(1));
        let _ = timeout(Duration::from_secs(seconds), run).await;
    });
    runtime.shutdown_background();
}

fn main() {
    let file = std::env::temp_dir().join(format!("field-aide-de-camp-{}.db", std::process::id()));
    let url = format!("sqlite://{}?mode=rwc", file.display());
    process(&url, 1, 2);
    println!("the worker is killed, and there is a new one for ten seconds");
    process(&url, 2, 10);
    let _ = std::fs::remove_file(file);
}
