//! Enqueues a hundred jobs, so that `strace` can count the syncs.

use apalis::prelude::TaskSink;
use apalis_sqlite::{SqlitePoolOptions, SqliteStorage};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let file = std::env::temp_dir().join(format!("field-apalis-sqlite-{}.db", std::process::id()));
    let url = format!("sqlite://{}?mode=rwc", file.display());
    let pool = SqlitePoolOptions::new().max_connections(1).connect(&url).await?;
    SqliteStorage::setup(&pool).await?;
    if std::env::args().any(|argument| argument == "full") {
        sqlx::query("PRAGMA synchronous = FULL").execute(&pool).await?;
    }
    let mut queue = SqliteStorage::<u8>::new(&pool);
    for job in 0..100 {
        queue.push(job).await?;
    }
    // Skip the syncs at shutdown, which come too late to protect a job.
    std::process::exit(0);
}
