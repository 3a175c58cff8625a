//! The independent workloads of a Rust system.

use std::time::Duration;

use holdover::net::{TcpListener, TcpStream};
use holdover::report::terminal;
use holdover::sweep::Sweep;
use holdover::system::System;
use holdover::time::{sleep, timeout};
use holdover::world::World;
use proptest::strategy::{Just, Strategy};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// Has a workload for each name. `local` sends nothing, and `retries` sends its request again after an error.
struct Till(&'static [&'static str]);

async fn till() {
    let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
    let mut count = 0;
    while let Ok((mut stream, _)) = listener.accept().await {
        if stream.read_u8().await.is_ok() {
            count += 1;
            assert!(count == 1, "paid again");
            let _ = stream.write_u8(0).await;
        }
    }
}

async fn pay() -> std::io::Result<u8> {
    let mut stream = TcpStream::connect("till:80").await?;
    stream.write_u8(1).await?;
    stream.read_u8().await
}

impl System for Till {
    type Work = String;

    fn name(&self) -> String {
        "till".into()
    }

    fn work(&self) -> impl Strategy<Value = String> {
        Just("retries".to_owned())
    }

    fn independent_workloads(&self) -> Vec<String> {
        self.0.iter().map(|name| (*name).to_owned()).collect()
    }

    fn build(&self, world: &mut World, work: &String) {
        let attempts = usize::from(work != "local") + usize::from(work == "retries");
        world.host("till", till);
        world.client("buyer", move || async move {
            sleep(Duration::from_millis(10)).await;
            for _ in 0..attempts {
                if let Ok(Ok(_)) = timeout(Duration::from_secs(1), pay()).await {
                    break;
                }
            }
        });
    }
}

#[test]
fn the_bug_of_a_later_workload_is_found() {
    let sweep = Sweep::new(Till(&["once", "local", "retries"])).runs(300);
    let failure = sweep.first_failure().unwrap();
    assert!(failure.finding.explanation().contains("paid again"));
}

#[test]
fn only_the_listed_workloads_run_and_one_without_a_server_is_named() {
    let sweep = Sweep::new(Till(&["local", "once"])).runs(100);
    assert!(sweep.clone().first_failure().is_none());
    let summary = terminal::summary(&sweep.run());
    assert!(summary.contains("local"), "{summary}");
}
