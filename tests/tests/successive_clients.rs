//! `no-stale-overwrite` applies to the writes of two clients that start one after another.

use std::time::Duration;

use holdover::net::{TcpListener, TcpStream};
use holdover::prelude::*;
use holdover::stand_in::{Fence, Route};
use holdover::time::{sleep, timeout};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

const SECOND: Duration = Duration::from_secs(1);
const OPTIONS: HostOptions = HostOptions { plain_timers: false };

/// Retries until the price is stored, or is refused because a newer one is.
async fn put_price(host: &str, body: &str, patience: Duration) {
    let length = body.len();
    let request = format!("PUT /prices/tea HTTP/1.0\r\nContent-Length: {length}\r\n\r\n{body}");
    let attempt = || async {
        let mut stream = TcpStream::connect(format!("{host}:80")).await.ok()?;
        stream.write_all(request.as_bytes()).await.ok()?;
        let mut response = String::new();
        stream.read_to_string(&mut response).await.ok()?;
        let status = response.split(' ').nth(1)?;
        Some(status.starts_with('2') || status == "409")
    };
    while timeout(patience, attempt()).await != Ok(Some(true)) {
        sleep(SECOND).await;
    }
}

/// Forwards one request at a time, and responds when the API has.
async fn service() {
    let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
    while let Ok((mut stream, _)) = listener.accept().await {
        let read_body = async {
            let mut request = String::new();
            while !request.ends_with('}') {
                request.push(stream.read_u8().await.ok()?.into());
            }
            Some(request.split_once("\r\n\r\n")?.1.to_owned())
        };
        let Ok(Some(body)) = timeout(SECOND, read_body).await else { continue };
        put_price("api", &body, SECOND).await;
        _ = stream.write_all(b"HTTP/1.0 200 OK\r\nContent-Length: 2\r\n\r\n{}").await;
    }
}

fn shop(is_fenced: bool) -> SystemBuilder {
    let mut route = Route::new("PUT /prices/{id}").unwrap();
    if is_fenced {
        route = route.fence(Fence::new("epoch")).unwrap();
    }
    let shop = system("shop", move |world| {
        world.host_with("service", OPTIONS, service);
        for (name, cents, epoch) in [("ann", 10, 1), ("bob", 12, 2)] {
            world.client_with(name, OPTIONS, move || async move {
                let fence = if is_fenced { format!(r#","epoch":{epoch}"#) } else { String::new() };
                put_price("service", &format!(r#"{{"cents":{cents}{fence}}}"#), 5 * SECOND).await;
            });
        }
        world.start_after("bob", "ann");
    });
    shop.stand_in(StandIn::new("api").route(route))
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_late_write_of_the_first_client_fails_unless_a_fence_refuses_it() {
    let failure = shop(false).sweep().first_failure().expect("a late write lands last");
    assert_eq!(failure.finding.class(), "no-stale-overwrite", "{}", failure.finding.explanation());
    assert!(shop(true).sweep().run().holds());
}
