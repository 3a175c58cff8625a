//! The supervisor's heartbeat failure detector.
//!
//! Paused, partitioned and crashed workers look the same, and a worker that responds may still be
//! stuck.

use std::time::Duration;

use holdover_model::identity::WorkerId;
use holdover_model::role::Signal;
use tokio::sync::mpsc::UnboundedSender;

use crate::work::Timing;
use holdover_engine::net::UdpSocket;
use holdover_engine::point;
use holdover_engine::time::{Instant, sleep_until};

const PORT: u16 = 7001;

/// Echoes heartbeats. Runs on each worker.
pub(super) async fn respond() {
    let socket = UdpSocket::bind(("0.0.0.0", PORT)).await.expect("a fresh host has the port free");
    let mut buffer = [0; 8];
    while let Ok((length, from)) = socket.recv_from(&mut buffer).await {
        point("heartbeat").await;
        // A failed send is just a missed heartbeat.
        let _ = socket.send_to(&buffer[..length], from).await;
    }
}

/// Pings one worker, and reports a suspicion whenever it has been silent for too long.
pub(super) async fn watch(worker: WorkerId, timing: Timing, suspicions: UnboundedSender<Signal>) {
    let heartbeat = Duration::from_micros(timing.heartbeat_us);
    let suspicion = Duration::from_micros(timing.suspicion_us);
    let socket = UdpSocket::bind(("0.0.0.0", 0)).await.expect("a fresh host has ports free");
    let mut buffer = [0; 8];
    let mut last_response = Instant::now();
    loop {
        let _ = socket.send_to(b"there?", (worker.as_str(), PORT)).await;
        let next = Instant::now() + heartbeat;
        loop {
            tokio::select! {
                biased;
                received = socket.recv_from(&mut buffer) => {
                    if received.is_ok() {
                        last_response = Instant::now();
                    }
                }
                () = sleep_until(next) => break,
            }
        }
        if last_response.elapsed() > suspicion
            && suspicions.send(Signal::Suspect(worker.clone())).is_err()
        {
            return;
        }
    }
}
