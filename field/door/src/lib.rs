//! A request protocol between test clients and the crate under test. The server echoes each number that it accepts.

use std::io::{Error, Result};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};

/// How long anybody waits for a word of somebody who may be gone.
const HASTE: Duration = Duration::from_millis(300);

/// Hands each number that comes to this host to `take`, and answers it if that says so. Never ends.
pub async fn open(take: impl AsyncFn(u8) -> bool) {
    let door = TcpListener::bind("0.0.0.0:80").await.expect("nobody else has the port");
    loop {
        let Ok((mut client, _)) = door.accept().await else { continue };
        if let Ok(Ok(number)) = timeout(HASTE, client.read_u8()).await
            && take(number).await
        {
            let _ = client.write_u8(number).await;
        }
    }
}

/// Sends a number to a host, once.
///
/// # Errors
///
/// When there is no answer in time.
pub async fn ask(host: &str, number: u8) -> Result<()> {
    let answer = async {
        let mut host = TcpStream::connect((host, 80)).await?;
        host.write_u8(number).await?;
        host.read_u8().await
    };
    timeout(HASTE, answer).await.map_err(Error::other)?.map(|_| ())
}

/// Sends a number to a host again and again, until there is an answer.
pub async fn insist(host: &str, number: u8) {
    while ask(host, number).await.is_err() {
        sleep(Duration::from_millis(50)).await;
    }
}
