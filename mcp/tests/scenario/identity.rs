//! A request id cannot identify an operation: it changes on retry and collides between clients.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use holdover::fault::{Fault, PlannedFault, Trigger};
use holdover::net::{TcpListener, TcpStream};
use holdover::system::Closure;
use holdover_mcp::{client, server};
use rmcp::ServiceExt as _;
use rmcp::model::ClientConfig;
use rmcp::transport::StreamableHttpClientTransport;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::{
    Identity, ShopEvent, Till, connect, emitted, pay, pay_within, payments, requests, shop_events,
    when_paid,
};

/// One client that pays for one order, retrying until it gets a response.
fn one_order(identity: Identity) -> Closure {
    holdover::system("order", move |world| {
        world.host("till", move || {
            let till = Till::new(identity);
            server::on_http(80, move || till.clone())
        });
        world.client("anna", || async {
            let client = connect("http://till").await;
            let mut attempt = 1;
            while pay(&client, "shoes", attempt).await.is_err() {
                attempt += 1;
            }
        });
    })
}

#[test]
fn a_retry_defeats_deduplication_by_request_id() {
    let lost = || when_paid(Fault::LoseResponse { from: "anna".into(), to: "till".into() });
    let by_request = shop_events(one_order(Identity::Request), lost());
    let [first, second] = requests(&by_request)[..] else { panic!("{by_request:?}") };
    assert_ne!(first, second);
    assert!(by_request.contains(&ShopEvent::Unknown { order: "shoes".into() }));
    assert_eq!(payments(&by_request), 2);
    let by_operation = shop_events(one_order(Identity::Operation), lost());
    assert_eq!((requests(&by_operation).len(), payments(&by_operation)), (2, 1));
}

/// Two clients, each with its own connection and order.
fn two_orders(identity: Identity) -> Closure {
    holdover::system("orders", move |world| {
        world.host("till", move || {
            let till = Till::new(identity);
            server::on_http(80, move || till.clone())
        });
        for (name, order) in [("anna", "shoes"), ("ben", "hat")] {
            world.client(name, move || async move {
                let client = connect("http://till").await;
                pay(&client, order, 1).await.unwrap();
            });
        }
    })
}

#[test]
fn colliding_request_ids_return_another_clients_receipt() {
    let wrong_receipts = |events: &[ShopEvent]| {
        let is_wrong = |event: &&ShopEvent| matches!(event, ShopEvent::Receipt { order, contents } if order != contents);
        events.iter().filter(is_wrong).count()
    };
    let by_request = shop_events(two_orders(Identity::Request), None);
    let [anna, ben] = requests(&by_request)[..] else { panic!("{by_request:?}") };
    assert_eq!(anna, ben);
    assert_eq!((payments(&by_request), wrong_receipts(&by_request)), (1, 1));
    let by_operation = shop_events(two_orders(Identity::Operation), None);
    assert_eq!((payments(&by_operation), wrong_receipts(&by_operation)), (2, 0));
}

/// Two servers with separate sessions, behind a balancer that fails over to the second.
fn balanced(sends_again: bool) -> Closure {
    holdover::system("balanced", move |world| {
        for name in ["till-1", "till-2"] {
            world.host(name, || {
                let till = Till::new(Identity::Request);
                server::on_http(80, move || till.clone())
            });
        }
        world.host("balancer", balance);
        world.client("anna", move || async move {
            let config = client::http("http://balancer").reinit_on_expired_session(sends_again);
            let transport = StreamableHttpClientTransport::from_config(config);
            let Ok(client) = ClientConfig::default().serve(transport).await else { return };
            pay_within(&client, "shoes", Duration::from_secs(10)).await;
        });
    })
}

async fn balance() {
    let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
    let is_second = Arc::new(AtomicBool::new(false));
    while let Ok((client, _)) = listener.accept().await {
        tokio::spawn(carry(client, Arc::clone(&is_second)));
    }
}

/// Proxies one connection. If the server disconnects, resends the unanswered bytes to the second.
async fn carry(mut client: TcpStream, is_second: Arc<AtomicBool>) {
    let mut unanswered = Vec::new();
    loop {
        let till = if is_second.load(Relaxed) { "till-2" } else { "till-1" };
        let mut server = TcpStream::connect((till, 80)).await.unwrap();
        server.write_all(&unanswered).await.unwrap();
        loop {
            let (mut request, mut response) = ([0; 4096], [0; 4096]);
            tokio::select! {
                biased;
                read = server.read(&mut response) => {
                    let Ok(length @ 1..) = read else { break };
                    unanswered.clear();
                    if client.write_all(&response[..length]).await.is_err() {
                        return;
                    }
                },
                read = client.read(&mut request) => {
                    let Ok(length @ 1..) = read else { return };
                    unanswered.extend_from_slice(&request[..length]);
                    if server.write_all(&request[..length]).await.is_err() {
                        break;
                    }
                }
            }
        }
        if unanswered.is_empty() {
            return;
        }
        is_second.store(true, Relaxed);
    }
}

#[test]
fn automatic_session_renewal_pays_twice_for_one_call() {
    // Lose the response at each of the first server's packets, one per run.
    let most = |sends_again| {
        let paid = (1..=12).map(|nth| {
            let (from, to) = ("till-1".to_owned(), "balancer".to_owned());
            let fault = Fault::LoseResponse { from: to.clone(), to: from.clone() };
            let trigger = Trigger::BeforePacket { from, to, nth };
            payments(&emitted(balanced(sends_again), [PlannedFault { trigger, fault }]))
        });
        paid.max()
    };
    assert_eq!(most(true), Some(2));
    assert_eq!(most(false), Some(1));
}
