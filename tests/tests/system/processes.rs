//! Runs are deterministic across processes.

use std::process::{Command, Stdio};
use std::time::Duration;

use holdover::emit;
use holdover::net::{TcpListener, TcpStream};
use holdover::system::system;
use holdover::time::timeout;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// Each process has its own address space, hash keys and environment.
#[test]
fn two_processes_agree_about_every_run_of_a_closure() {
    let digest = |value: &str| {
        let output = Command::new(std::env::current_exe().unwrap())
            .args([
                "--exact",
                "system::processes::fixture_that_prints_a_digest",
                "--ignored",
                "--nocapture",
            ])
            .envs([("TZ", value), ("HOLDOVER_TEST", value)])
            .stdin(Stdio::null())
            .output()
            .unwrap();
        let out = String::from_utf8(output.stdout).unwrap();
        let line = out
            .lines()
            .find_map(|line| line.rsplit_once("digest "))
            .expect("the child prints a digest");
        line.1.to_owned()
    };
    let first = digest("C");
    assert_eq!(first.len(), 64);
    assert_eq!(digest(&"x".repeat(10_000)), first);
}

#[test]
#[ignore = "another test runs it in processes of their own"]
fn fixture_that_prints_a_digest() {
    async fn request() -> std::io::Result<u8> {
        let mut stream = TcpStream::connect("server:80").await?;
        stream.write_u8(7).await?;
        stream.read_u8().await
    }
    let echo = system("echo", |world| {
        world.host("server", || async {
            let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
            while let Ok((mut stream, _)) = listener.accept().await {
                while let Ok(byte) = stream.read_u8().await {
                    let _ = stream.write_u8(byte).await;
                }
            }
        });
        for client in ["client-1", "client-2"] {
            world.client(client, || async {
                for turn in 0..5_u32 {
                    let answer = timeout(Duration::from_millis(500), request()).await;
                    emit(format!("{turn}: {answer:?}"));
                }
            });
        }
    });
    let outcome = echo.sweep().runs(200).run();
    println!("digest {}", hex::encode(outcome.digest));
}
