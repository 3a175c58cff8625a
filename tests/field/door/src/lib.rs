//! A request protocol between test clients and the crate under test. The server echoes each number that it accepts.

use std::io::{Error, Result};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};

/// The timeout for a request.
const HASTE: Duration = Duration::from_millis(300);

/// Serves forever: passes each received number to `take`, and echoes it if `take` returns true.
pub async fn open(take: impl AsyncFn(u8) -> bool) {
    let door = TcpListener::bind("0.0.0.0:80").await.expect("the port is free");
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
/// Fails if the connection fails or the response times out.
pub async fn ask(host: &str, number: u8) -> Result<()> {
    let answer = async {
        let mut host = TcpStream::connect((host, 80)).await?;
        host.write_u8(number).await?;
        host.read_u8().await
    };
    timeout(HASTE, answer).await.map_err(Error::other)?.map(|_| ())
}

/// Sends a number to a host, retrying until it responds.
pub async fn insist(host: &str, number: u8) {
    while ask(host, number).await.is_err() {
        sleep(Duration::from_millis(50)).await;
    }
}
