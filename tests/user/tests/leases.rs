//! Two workers hold consecutive leases, and write to a store that does not check their epochs.

use std::sync::atomic::{AtomicU8, Ordering};
use std::{io, sync::Arc, time::Duration};

use holdover::prelude::*;
use holdover_unchanged as _; // Sockets, files, clocks and threads are now simulated.
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};

const FENCED: bool = false; // The bug. Set this to `true` to fix it.

#[derive(Debug, serde::Serialize)]
struct Written {
    epoch: u8,
}

async fn store() -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:7000").await?;
    let fence = Arc::new(AtomicU8::new(0));
    loop {
        let (mut stream, _) = listener.accept().await?;
        let fence = Arc::clone(&fence);
        tokio::spawn(async move {
            let Ok(epoch) = stream.read_u8().await else { return };
            if !FENCED || epoch >= fence.fetch_max(epoch, Ordering::SeqCst) {
                emit(Written { epoch });
            }
        });
    }
}

/// Waits for its one-second lease, then writes with a timeout well within it.
async fn worker(epoch: u8) {
    sleep(Duration::from_secs(epoch.into())).await;
    let write = async {
        let mut stream = TcpStream::connect("store:7000").await?;
        stream.write_u8(epoch).await?;
        stream.read_to_end(&mut Vec::new()).await
    };
    let _ = timeout(Duration::from_millis(500), write).await;
}

#[test]
fn no_stale_write() {
    holdover::system("leases", |world| {
        world.try_host("store", store);
        world.client("worker-1", || worker(1));
        world.client("worker-2", || worker(2));
    })
    .environment(Environment::default().never_crashes("store"))
    .rule(|| {
        Rule::new("no-stale-write", "Epochs never decrease.", 0).on(|last, write: &Written| {
            let before = std::mem::replace(last, write.epoch);
            holds(write.epoch >= before, || format!("epoch {} wrote after {before}", write.epoch))
        })
    })
    .sweep()
    .assert_holds();
}
