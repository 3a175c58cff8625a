//! One scenario for each way in which a call can fail, using the unmodified SDK.

mod handle;
mod identity;
mod in_flight;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use holdover::emit;
use holdover::fault::{Fault, PlannedFault, Trigger};
use holdover::net::TcpStream;
use holdover::plan::Plan;
use holdover::run::run;
use holdover::search::quiet;
use holdover::system::{AnySystem, Closure};
use holdover::time::{sleep, timeout};
use holdover_mcp::client::{self, AttemptError};
use holdover_mcp::envelope::Carried as _;
use holdover_model::envelope::Envelope;
use holdover_model::identity::{AttemptId, CallId, RunId};
use holdover_model::intent::IntentHash;
use rmcp::model::{
    CallToolRequestParams, CallToolResponse, CallToolResult, ClientConfig, ProtocolVersion,
    RequestParamsMeta as _, ServerCapabilities, ServerConfig,
};
use rmcp::service::{
    ClientLifecycleMode, ClientServiceExt as _, RequestContext, RunningService, ServiceExt as _,
};
use rmcp::transport::StreamableHttpClientTransport;
use rmcp::{ErrorData, RoleClient, RoleServer, ServerHandler};
use serde::Serialize;
use serde_json::{Map, Value, json};

/// The events of these scenarios.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
enum ShopEvent {
    /// A server received a payment request with this id.
    Asked { order: String, request: String },
    /// A server observed the call's cancellation.
    Cancelled { order: String },
    /// The payment took effect.
    Paid { order: String },
    /// A client that paid for `order` received a receipt for the order `contents`.
    Receipt { order: String, contents: String },
    /// A client does not know the payment's outcome.
    Unknown { order: String },
}

/// The [`ShopEvent`]s of a run with only these faults.
fn shop_events(system: Closure, faults: impl IntoIterator<Item = PlannedFault>) -> Vec<ShopEvent> {
    emitted(system, faults)
}

/// The events of type `E` in a run with only these faults.
pub(crate) fn emitted<E: Clone + 'static>(
    system: Closure,
    faults: impl IntoIterator<Item = PlannedFault>,
) -> Vec<E> {
    let system = AnySystem::from(system);
    let faults = faults.into_iter().collect();
    // Later than the end of any of these workloads.
    let plan = Plan { faults, heal_at_us: 60_000_000, ..quiet(system.simplest()) };
    let run = run(&system, &plan).expect("the plan names its hosts");
    assert_eq!(run.finding, None);
    run.records.iter().filter_map(|record| record.event.get().cloned()).collect()
}

/// Injects `fault` at the first payment.
fn when_paid(fault: Fault) -> [PlannedFault; 1] {
    [PlannedFault { trigger: Trigger::Event { kind: "paid".into(), nth: 1, host: None }, fault }]
}

fn payments(events: &[ShopEvent]) -> usize {
    events.iter().filter(|event| matches!(event, ShopEvent::Paid { .. })).count()
}

/// The ids of the requests, in order of arrival.
fn requests(events: &[ShopEvent]) -> Vec<&str> {
    let asked = events.iter().filter_map(|event| match event {
        ShopEvent::Asked { request, .. } => Some(request.as_str()),
        _ => None,
    });
    asked.collect()
}

/// The key by which a server deduplicates payments.
#[derive(Clone, Copy, PartialEq, Debug)]
enum Identity {
    Request,
    Operation,
}

/// A server that pays once per deduplication key.
#[derive(Clone)]
struct Till {
    identity: Identity,
    paid: Arc<Mutex<BTreeMap<String, String>>>,
}

impl Till {
    fn new(identity: Identity) -> Self {
        Self { identity, paid: Arc::default() }
    }
}

impl ServerHandler for Till {
    fn get_info(&self) -> ServerConfig {
        ServerConfig::new(ServerCapabilities::builder().enable_tools().build())
    }

    async fn call_tool(
        &self,
        request: CallToolRequestParams,
        context: RequestContext<RoleServer>,
    ) -> Result<CallToolResponse, ErrorData> {
        let (order, id) = (order_of(&request), context.id.to_string());
        emit(ShopEvent::Asked { order: order.clone(), request: id.clone() });
        let identity = match self.identity {
            Identity::Request => id,
            Identity::Operation => Envelope::read(&context.meta)?.operation_id.as_str().to_owned(),
        };
        let mut paid = self.paid.lock().unwrap();
        let receipt = paid.entry(identity).or_insert_with(|| {
            emit(ShopEvent::Paid { order: order.clone() });
            order
        });
        Ok(CallToolResult::structured(json!({ "paid": receipt })).into())
    }
}

fn order_of(request: &CallToolRequestParams) -> String {
    let order = request.arguments.as_ref().and_then(|arguments| arguments["order"].as_str());
    order.expect("the call names an order").to_owned()
}

type Client = RunningService<RoleClient, ClientConfig>;

/// Connects with protocol version 2026-07-28, which has no sessions.
async fn connect(uri: &str) -> Client {
    let lifecycle =
        ClientLifecycleMode::Discover { preferred_versions: vec![ProtocolVersion::V_2026_07_28] };
    loop {
        let transport = StreamableHttpClientTransport::from_config(client::http(uri));
        match ClientConfig::default().serve_with_lifecycle(transport, lifecycle.clone()).await {
            Ok(client) => return client,
            Err(_) => sleep(Duration::from_millis(100)).await,
        }
    }
}

/// Connects over a byte stream, with the framing of the stdio transport.
async fn connect_stream(server: &str, config: ClientConfig) -> Client {
    loop {
        if let Ok(stream) = TcpStream::connect((server, 80)).await
            && let Ok(client) = config.clone().serve(stream).await
        {
            return client;
        }
        sleep(Duration::from_millis(100)).await;
    }
}

/// A payment request whose operation id is the order.
fn payment(order: &str, attempt: u32) -> CallToolRequestParams {
    let arguments = Map::from_iter([("order".to_owned(), Value::from(order))]);
    let envelope = Envelope {
        operation_id: order.into(),
        intent_hash: IntentHash::from_text(&format!("sha256:{}", "0".repeat(64))).unwrap(),
        attempt_id: AttemptId(attempt),
        run_id: RunId::new("shopping"),
        call_id: CallId::new(order),
        approval_id: "none".into(),
    };
    let mut request = CallToolRequestParams::new("pay").with_arguments(arguments);
    envelope.write(request.meta_or_default());
    request
}

/// Makes one attempt, and emits the receipt or the unknown outcome. A task emits neither.
async fn pay(client: &Client, order: &str, attempt: u32) -> Result<CallToolResponse, AttemptError> {
    let answer = client::attempt(client, payment(order, attempt)).await;
    match &answer {
        Ok(CallToolResponse::Complete(result)) => emit_receipt(order, result),
        Ok(_) => {}
        Err(_) => emit(ShopEvent::Unknown { order: order.into() }),
    }
    answer
}

/// Makes one attempt with a timeout.
async fn pay_within(client: &Client, order: &str, patience: Duration) {
    if timeout(patience, pay(client, order, 1)).await.is_err() {
        emit(ShopEvent::Unknown { order: order.into() });
    }
}

fn emit_receipt(order: &str, result: &CallToolResult) {
    let contents = result.structured_content.as_ref().and_then(|content| content["paid"].as_str());
    emit(ShopEvent::Receipt {
        order: order.into(),
        contents: contents.expect("the result is a receipt").into(),
    });
}
