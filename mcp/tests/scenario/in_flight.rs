//! Slow calls: cancellation does not stop their effects, and they do not block other requests.

use std::time::Duration;

use holdover::emit;
use holdover::net::{TcpListener, TcpStream};
use holdover::system::Closure;
use holdover::time::{Instant, sleep};
use holdover_mcp::server;
use rmcp::model::{
    CallToolRequestParams, CallToolResponse, CallToolResult, ClientConfig, ClientRequest,
    PingRequest, ProgressNotificationParam, Request, ServerCapabilities, ServerConfig,
};
use rmcp::service::{PeerRequestOptions, RequestContext, ServiceError};
use rmcp::{ErrorData, RoleServer, ServerHandler};
use serde::Serialize;
use serde_json::json;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::{
    ShopEvent, connect, connect_stream, emitted, order_of, pay_within, payment, shop_events,
};

/// A server that forwards payments to a slow bank.
struct Cashier;

impl ServerHandler for Cashier {
    fn get_info(&self) -> ServerConfig {
        ServerConfig::new(ServerCapabilities::builder().enable_tools().build())
    }

    async fn call_tool(
        &self,
        request: CallToolRequestParams,
        context: RequestContext<RoleServer>,
    ) -> Result<CallToolResponse, ErrorData> {
        let order = order_of(&request);
        let paid = async {
            let mut bank = TcpStream::connect("bank:7000").await?;
            bank.write_all(order.as_bytes()).await?;
            bank.read_u8().await
        };
        tokio::select! {
            biased;
            () = context.ct.cancelled() => {
                emit(ShopEvent::Cancelled { order });
                Err(ErrorData::internal_error("the call was cancelled", None))
            }
            _ = paid => Ok(CallToolResult::structured(json!({ "paid": order })).into()),
        }
    }
}

async fn bank() {
    let listener = TcpListener::bind("0.0.0.0:7000").await.unwrap();
    while let Ok((mut stream, _)) = listener.accept().await {
        let mut order = [0; 100];
        let length = stream.read(&mut order).await.unwrap();
        sleep(Duration::from_millis(200)).await;
        emit(ShopEvent::Paid { order: String::from_utf8_lossy(&order[..length]).into_owned() });
        let _ = stream.write_u8(1).await;
    }
}

/// A client that cancels its call after 100 ms.
fn given_up(on_stream: bool) -> Closure {
    holdover::system("given-up", move |world| {
        world.host("bank", bank);
        world.host("cashier", move || async move {
            if on_stream {
                server::on_streams(80, || Cashier).await;
            } else {
                server::on_http(80, || Cashier).await;
            }
        });
        world.client("anna", move || async move {
            let client = if on_stream {
                connect_stream("cashier", ClientConfig::default()).await
            } else {
                connect("http://cashier").await
            };
            pay_within(&client, "shoes", Duration::from_millis(100)).await;
            sleep(Duration::from_secs(1)).await;
        });
    })
}

#[test]
fn a_cancelled_call_still_takes_effect() {
    let order = || "shoes".to_owned();
    let expected = [
        ShopEvent::Unknown { order: order() },
        ShopEvent::Cancelled { order: order() },
        ShopEvent::Paid { order: order() },
    ];
    assert_eq!(shop_events(given_up(true), None), expected, "by a notification");
    assert_eq!(shop_events(given_up(false), None), expected, "by the end of the response");
}

/// A tool that takes 2.1 seconds, and reports progress every 300 ms if the order is `tracked`.
struct Slow;

impl ServerHandler for Slow {
    fn get_info(&self) -> ServerConfig {
        ServerConfig::new(ServerCapabilities::builder().enable_tools().build())
    }

    async fn call_tool(
        &self,
        request: CallToolRequestParams,
        context: RequestContext<RoleServer>,
    ) -> Result<CallToolResponse, ErrorData> {
        let order = order_of(&request);
        let token = context.meta.get_progress_token().expect("the SDK sends a progress token");
        for step in 1..8_u8 {
            sleep(Duration::from_millis(300)).await;
            if order == "tracked" {
                let progress = ProgressNotificationParam::new(token.clone(), step.into());
                let _ = context.peer.notify_progress(progress).await;
            }
        }
        Ok(CallToolResult::structured(json!({ "paid": order })).into())
    }
}

/// The outcome of a slow call, and the latency of a concurrent ping.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
struct Waited {
    is_answered: bool,
    ping_ms: u128,
}

async fn wait_for(order: &str) {
    let client = connect_stream("server", ClientConfig::default()).await;
    let options =
        PeerRequestOptions::with_timeout(Duration::from_secs(1)).reset_timeout_on_progress();
    let call = ClientRequest::CallToolRequest(Request::new(payment(order, 1)));
    let call = client.send_request_with_option(call, options).await.unwrap();
    let begun = Instant::now();
    client.send_request(ClientRequest::PingRequest(PingRequest::default())).await.unwrap();
    let ping_ms = begun.elapsed().as_millis();
    let is_answered = match call.await_response().await {
        Ok(_) => true,
        Err(ServiceError::Timeout { .. }) => false,
        Err(other) => panic!("{other}"),
    };
    emit(Waited { is_answered, ping_ms });
}

#[test]
fn progress_notifications_extend_the_timeout() {
    let waited = |order: &'static str| {
        let system = holdover::system("slow", move |world| {
            world.host("server", || server::on_streams(80, || Slow));
            world.client("anna", move || wait_for(order));
        });
        let waited: Vec<Waited> = emitted(system, None);
        assert!(waited[0].ping_ms < 100, "{waited:?}");
        waited[0].is_answered
    };
    assert!(waited("tracked"));
    assert!(!waited("silent"));
}
