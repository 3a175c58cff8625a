//! A sync is an injection site, even in code without failpoints.

use std::io::{Read, Write};
use std::time::Duration;

use holdover::ensure;
use holdover::fs::OpenOptions;
use holdover::net::{TcpListener, TcpStream};
use holdover::system::{Closure, system};
use holdover::time::timeout;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// Appends a byte to a file durably.
fn append(file: &str) -> std::io::Result<()> {
    let mut file = OpenOptions::new().append(true).create(true).open(file)?;
    file.write_all(b"x")?;
    file.sync_all()?;
    holdover::fs::sync_dir("/")
}

fn length(file: &str) -> usize {
    let mut text = String::new();
    if let Ok(mut file) = OpenOptions::new().read(true).open(file) {
        file.read_to_string(&mut text).unwrap();
    }
    text.len()
}

/// A bank that records a withdrawal and its payout in two separate writes.
fn bank() -> Closure {
    async fn withdraw() -> std::io::Result<u8> {
        let mut stream = TcpStream::connect("bank:80").await?;
        stream.write_u8(1).await?;
        stream.read_u8().await
    }
    system("bank", |world| {
        world.host("bank", || async {
            let [withdrawn, paid] = ["/withdrawn", "/paid"].map(length);
            ensure!("balanced", withdrawn == paid, "{withdrawn} withdrawn and {paid} paid");
            let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
            while let Ok((mut stream, _)) = listener.accept().await {
                if stream.read_u8().await.is_ok()
                    && append("/withdrawn").and_then(|()| append("/paid")).is_ok()
                {
                    let _ = stream.write_u8(1).await;
                }
            }
        });
        world.client("customer", || async {
            while !matches!(timeout(Duration::from_secs(1), withdraw()).await, Ok(Ok(_))) {}
        });
    })
}

#[test]
fn a_crash_between_two_writes_is_found_without_failpoints() {
    let failure = bank().sweep().runs(200).first_failure().expect("the bug is found");
    assert_eq!(failure.finding.class(), "balanced");
    assert!(failure.run < 100, "it took {} runs", failure.run);
}
