//! Tests aide-de-camp with jobs that call an unreliable service. See `../README.md`.

use std::collections::BTreeMap;
use std::str::FromStr;

use aide_de_camp::prelude::{
    CancellationToken, JobProcessor, JobRunner, Queue, RunnerOptions, RunnerRouter, Xid,
};
use aide_de_camp_sqlite::{MIGRATOR, SqliteQueue};
use holdover::prelude::*;
use holdover::system::Closure;
use holdover::world::fail_stop;
use holdover_unchanged as _;
use serde::Serialize;
use sqlx::SqlitePool;
use sqlx::sqlite::{SqliteConnectOptions, SqliteSynchronous};
use tokio::time::{Duration, sleep};

#[derive(Debug, Serialize)]
enum Event {
    /// The queue accepted the job.
    Queued { letter: u8 },
    /// The post service acknowledged the letter.
    Posted { letter: u8 },
    /// The job is in the dead-letter queue.
    GivenUp { letter: u8 },
}

/// Workarounds beyond the crate's documented usage. Each includes the previous ones.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Office {
    AsDocumented,
    /// A job retries internally, so it never fails.
    Insists,
    /// Startup releases the jobs that an earlier process claimed.
    Frees,
}

struct Letter(Office);

#[async_trait::async_trait]
impl JobProcessor for Letter {
    type Payload = u8;
    type Error = anyhow::Error;

    async fn handle(&self, _: Xid, letter: u8, _: CancellationToken) -> anyhow::Result<()> {
        if self.0 >= Office::Insists {
            field_door::insist("post", letter).await;
        } else {
            field_door::ask("post", letter).await?;
        }
        emit(Event::Posted { letter });
        Ok(())
    }

    fn name() -> &'static str {
        "letter"
    }
}

async fn store(office: Office) -> anyhow::Result<SqlitePool> {
    // With `FULL`, a power loss can roll back the last commit, as SQLite documents.
    let options = SqliteConnectOptions::from_str("sqlite:///jobs.db?mode=rwc")?;
    let store = SqlitePool::connect_with(options.synchronous(SqliteSynchronous::Extra)).await?;
    MIGRATOR.run(&store).await?;
    if office >= Office::Frees {
        sqlx::query("UPDATE adc_queue SET started_at = NULL").execute(&store).await?;
    }
    Ok(store)
}

async fn work(office: Office) {
    let Ok(store) = store(office).await else {
        // Exit on a disk error. A supervisor restarts the process.
        match fail_stop(Duration::from_millis(500)).await {}
    };
    let queue = SqliteQueue::with_pool(store.clone());
    let mut router = RunnerRouter::default();
    router.add_job_handler(Letter(office));
    let mut runner = JobRunner::new(queue.clone(), router, 4, RunnerOptions::default());
    tokio::spawn(async move { runner.run(aide_de_camp::prelude::Duration::seconds(1)).await });
    tokio::spawn(async move {
        loop {
            sleep(Duration::from_secs(1)).await;
            let dead = sqlx::query_as("SELECT payload FROM adc_dead_queue").fetch_all(&store);
            let dead: Vec<(Vec<u8>,)> = dead.await.unwrap_or_default();
            dead.iter().for_each(|(letter,)| emit(Event::GivenUp { letter: letter[0] }));
        }
    });
    field_door::open(async |letter| {
        let is_there = queue.schedule::<Letter>(letter, 0).await.is_ok();
        if is_there {
            emit(Event::Queued { letter });
        }
        is_there
    })
    .await;
}

fn letters(office: Office) -> Closure {
    holdover::system("aide-de-camp", move |world| {
        world.host("office", move || work(office));
        world.host("post", || field_door::open(async |_| true));
        for (letter, name) in (0..).zip(["anna", "ben", "carla"]) {
            world.client(name, move || field_door::insist("office", letter));
        }
    })
    .rule(|| {
        let meaning = "What is in the queue is done or given up, sooner or later.";
        Rule::new("not-lost", meaning, BTreeMap::new())
            .on(|letters, event: &Event| {
                match event {
                    Event::Queued { letter } => _ = letters.entry(*letter).or_insert(false),
                    Event::Posted { letter } | Event::GivenUp { letter } => {
                        letters.insert(*letter, true);
                    }
                }
                Ok(())
            })
            .eventually(|letters| {
                let mut open = letters.clone();
                open.retain(|_, is_over| !*is_over);
                holds(open.is_empty(), || format!("these are nowhere: {:?}", open.keys()))
            })
    })
}

#[test]
fn a_permanently_failed_job_is_lost() {
    let letters = letters(Office::AsDocumented);
    let letters = letters.environment(Environment::default().never_crashes("office"));
    letters.sweep().corpus("seeds").runs(2_000).assert_finds("not-lost");
}

#[test]
fn a_started_job_is_lost_with_its_worker() {
    letters(Office::Insists).sweep().corpus("seeds/worker").runs(2_000).assert_finds("not-lost");
}

#[test]
fn no_job_is_lost_with_both_workarounds() {
    letters(Office::Frees).sweep().runs(2_000).assert_holds();
}
