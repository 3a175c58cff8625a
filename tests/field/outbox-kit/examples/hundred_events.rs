//! Appends a hundred events to an outbox, so that `strace` can count the syncs.

use outbox_kit::{OutboxEvent, OutboxStore, SqliteStore};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let file = std::env::temp_dir().join(format!("field-outbox-kit-{}.db", std::process::id()));
    let store = SqliteStore::open(&file)?;
    if std::env::args().any(|argument| argument == "full") {
        store.raw_connection().pragma_update(None, "synchronous", "FULL")?;
    }
    for _ in 0..100 {
        store.append(&OutboxEvent::new("orders", b"an order")?).await?;
    }
    // Skip the syncs at shutdown, which come too late to protect an event.
    std::process::exit(0);
}
