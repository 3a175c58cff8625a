//! tonic: a client watches a status through the streaming health service.

use std::time::Duration;

use holdover::fault::Fault;
use holdover::prelude::*;
use holdover::system::Closure;
use serde::Serialize;
use tokio::time::{Instant, sleep};
use tonic::transport::{Channel, Endpoint, Server};
use tonic_health::ServingStatus;
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_client::HealthClient;
use tonic_health::server::health_reporter;

use super::{events_with_fault_at, runs};

const PING_EVERY: Duration = Duration::from_secs(2);
const PING_TIMEOUT: Duration = Duration::from_secs(1);
/// The number of status updates before the final one.
const CHANGES: u32 = 10;

async fn bakery() {
    let (reporter, service) = health_reporter();
    reporter.set_service_status("bread", ServingStatus::Serving).await;
    tokio::spawn(async move {
        for change in 0..CHANGES {
            sleep(Duration::from_millis(700)).await;
            let is_there = change % 2 == 1 && change + 1 < CHANGES;
            let status = if is_there { ServingStatus::Serving } else { ServingStatus::NotServing };
            reporter.set_service_status("bread", status).await;
        }
        reporter.set_service_status("bread", ServingStatus::Unknown).await;
    });
    let address = "0.0.0.0:50051".parse().unwrap();
    Server::builder().add_service(service).serve(address).await.unwrap();
}

#[derive(Clone, Debug, Serialize)]
enum Seen {
    Status(i32),
    Gone { after: Duration },
}

/// Watches, reconnecting after errors, until the status is `Unknown`.
async fn watch(mut bakery: HealthClient<Channel>) {
    loop {
        let request = HealthCheckRequest { service: "bread".into() };
        let mut last = Instant::now();
        if let Ok(response) = bakery.watch(request).await {
            let mut response = response.into_inner();
            while let Ok(Some(status)) = response.message().await {
                emit(Seen::Status(status.status));
                if status.status == ServingStatus::Unknown as i32 {
                    return;
                }
                last = Instant::now();
            }
            emit(Seen::Gone { after: last.elapsed() });
        }
        sleep(Duration::from_millis(100)).await;
    }
}

fn street() -> Closure {
    holdover::system("tonic", |world| {
        world.host("bakery", bakery);
        world.client("neighbour", || async {
            let bakery = Endpoint::from_static("http://bakery:50051")
                .connect_timeout(Duration::from_secs(1))
                .http2_keep_alive_interval(PING_EVERY)
                .keep_alive_timeout(PING_TIMEOUT);
            watch(HealthClient::new(bakery.connect_lazy())).await;
        });
    })
}

/// A client that only receives depends on keepalive pings to detect an unreachable server.
#[test]
fn keepalive_ends_a_stream_during_a_partition() {
    street().sweep().runs(runs(40)).assert_holds();
    let (a, b) = (vec!["bakery".into()], vec!["neighbour".into()]);
    let apart = Fault::Partition { a, b, for_us: 6_000_000 };
    let seen: Vec<Seen> = events_with_fault_at(street(), Duration::from_secs(1), apart);
    let gone = seen.iter().find_map(|seen| match seen {
        Seen::Gone { after } => Some(*after),
        Seen::Status(_) => None,
    });
    let longest = PING_EVERY + PING_TIMEOUT + Duration::from_millis(50);
    assert!(gone.expect("the stream ends") <= longest, "{gone:?}");
}
