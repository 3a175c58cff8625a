//! A failed extension releases a valid lock, on three real Redis servers without the simulator.

use std::error::Error;
use std::time::{Duration, Instant};

use field_local_redis::LocalRedis;
use rslock::LockManager;
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch::{Receiver, channel};

/// Forwards connections to a port, and closes them all at each signal.
async fn proxy(listener: TcpListener, port: u16, breaks: Receiver<()>) {
    while let Ok((mut client, _)) = listener.accept().await {
        let mut breaks = breaks.clone();
        breaks.mark_unchanged();
        tokio::spawn(async move {
            let mut store = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
            tokio::select! {
                _ = copy_bidirectional(&mut client, &mut store) => {}
                _ = breaks.changed() => {}
            }
        });
    }
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let (connections, breaks) = channel(());
    let stores = [LocalRedis::start()?, LocalRedis::start()?, LocalRedis::start()?];
    let (mut direct, mut proxied) = (Vec::new(), Vec::new());
    for store in &stores {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        direct.push(format!("redis://127.0.0.1:{}/", store.port));
        proxied.push(format!("redis://{}/", listener.local_addr()?));
        tokio::spawn(proxy(listener, store.port, breaks.clone()));
    }
    let mut anna = LockManager::new(proxied);
    anna.set_retry(1, Duration::from_millis(1));
    let ben = LockManager::new(direct);

    let began = Instant::now();
    let lock = anna.lock("seats", Duration::from_secs(10)).await?;
    println!("anna has the lock for {} ms", lock.validity_time);
    connections.send(())?;
    let extended = anna.extend(&lock, Duration::from_secs(10)).await;
    println!("she cannot extend it: {}", extended.is_err());
    ben.lock("seats", Duration::from_secs(10)).await?;
    println!("ben has the lock after {} ms", began.elapsed().as_millis());
    Ok(())
}
