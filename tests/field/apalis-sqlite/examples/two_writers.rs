//! Shows, without the simulator, that a second worker starts a job that blocks the first's thread.

use std::thread;
use std::time::{Duration, Instant};

use apalis::prelude::*;
use apalis_sqlite::{Config, SqlitePool, SqlitePoolOptions, SqliteStorage};
use tokio::runtime::Builder;
use tokio::time::sleep;

fn queue(pool: &SqlitePool) -> SqliteStorage<u8> {
    let config = Config::default().batch_size(1).heartbeat_interval(Duration::from_secs(1));
    SqliteStorage::new(pool).with_config(config)
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let file = std::env::temp_dir().join(format!("field-apalis-sqlite-{}.db", std::process::id()));
    let url = format!("sqlite://{}?mode=rwc", file.display());
    let options = SqlitePoolOptions::new().max_connections(1);
    let pool = options.clone().connect(&url).await?;
    SqliteStorage::setup(&pool).await?;
    queue(&pool).push(7).await?;
    let begin = Instant::now();
    for by in ["ines", "jan"] {
        let (options, url) = (options.clone(), url.clone());
        let write = move |letter: u8| async move {
            println!("after {:.0?}: {by} begins with letter {letter}", begin.elapsed());
            thread::sleep(Duration::from_secs(4));
            println!("after {:.0?}: {by} has written letter {letter}", begin.elapsed());
        };
        thread::spawn(move || {
            let runtime =
                Builder::new_current_thread().enable_all().build().expect("the runtime starts");
            runtime.block_on(async {
                let pool = options.connect(&url).await.expect("the database exists");
                WorkerBuilder::new(by).backend(queue(&pool)).build(write).run().await
            })
        });
    }
    sleep(Duration::from_secs(12)).await;
    let _ = std::fs::remove_file(file);
    // The workers never exit.
    std::process::exit(0);
}
