//! The gateway's handling of envelopes and lost responses.

use holdover::fault::{Fault, PlannedFault, Trigger};
use holdover::plan::Plan;
use holdover::prelude::*;
use holdover::search::quiet;
use holdover::system::AnySystem;
use holdover_mcp::client::{self, AttemptError};
use holdover_mcp::envelope::{Carried as _, Envelope, EnvelopeError};
use holdover_mcp::gateway::{Gateway, Habits};
use holdover_mcp::server;
use holdover_model::identity::AttemptId;
use holdover_model::intent::IntentHash;
use rmcp::model::{
    CallToolRequestParams, CallToolResponse, CallToolResult, ErrorData, RequestParamsMeta as _,
    ServerCapabilities, ServerConfig,
};
use rmcp::service::RequestContext;
use rmcp::{RoleServer, ServerHandler};
use serde::Serialize;

/// The tool received a call.
#[derive(Clone, Debug, PartialEq, Serialize)]
struct Called {
    request_id: String,
    envelope: Result<Envelope, String>,
}

/// A call's outcome, as seen by the client.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
enum Ended {
    Answered,
    Refused,
    Unknown,
}

/// A server with one tool, which emits `Called` and requires an envelope.
struct Adapter;

impl ServerHandler for Adapter {
    fn get_info(&self) -> ServerConfig {
        ServerConfig::new(ServerCapabilities::builder().enable_tools().build())
    }

    async fn call_tool(
        &self,
        _: CallToolRequestParams,
        context: RequestContext<RoleServer>,
    ) -> Result<CallToolResponse, ErrorData> {
        let envelope = Envelope::read(&context.meta);
        let parsed = envelope.clone().map_err(|error: EnvelopeError| error.to_string());
        emit(Called { request_id: context.id.to_string(), envelope: parsed });
        envelope?;
        Ok(CallToolResult::success(Vec::new()).into())
    }
}

fn envelope() -> Envelope {
    Envelope {
        operation_id: "op-7".into(),
        intent_hash: IntentHash::from_text(&format!("sha256:{}", "07".repeat(32))).unwrap(),
        attempt_id: AttemptId(1),
        run_id: "run".into(),
        call_id: "call".into(),
        approval_id: "approval".into(),
    }
}

/// Calls the tool three times on one connection through a gateway. If `is_lost`, the first response
/// is lost before it reaches the gateway.
fn calls(habits: Habits, is_lost: bool) -> (Vec<Called>, Vec<Ended>) {
    let system = AnySystem::from(holdover::system("calls", move |world| {
        world.host("adapter", || server::on_streams(80, || Adapter));
        world.host("gateway", move || {
            let dial = || holdover::net::TcpStream::connect("adapter:80");
            server::on_streams(80, move || Gateway::new(habits, dial))
        });
        world.client("agent", || async {
            let stream = holdover::net::TcpStream::connect("gateway:80").await.unwrap();
            let client = client::connect(stream);
            for _ in 0..3 {
                let mut request = CallToolRequestParams::new("change");
                envelope().write(request.meta_or_default());
                emit(match client::attempt(&client, request).await {
                    Ok(_) => Ended::Answered,
                    Err(AttemptError::Refused(_)) => Ended::Refused,
                    Err(AttemptError::Unknown(_)) => Ended::Unknown,
                });
            }
        });
    }));
    let fault = Fault::LoseResponse { from: "gateway".into(), to: "adapter".into() };
    let lost = PlannedFault { trigger: Trigger::At { at_us: 0 }, fault };
    let plan =
        Plan { faults: is_lost.then_some(lost).into_iter().collect(), ..quiet(system.simplest()) };
    let run = holdover::run::run(&system, &plan).unwrap();
    assert_eq!(run.finding, None);
    let called = run.records.iter().filter_map(|record| record.event.get::<Called>().cloned());
    let ended = run.records.iter().filter_map(|record| record.event.get::<Ended>().copied());
    (called.collect(), ended.collect())
}

#[test]
fn the_gateway_forwards_the_envelope() {
    let (called, ended) = calls(Habits::default(), false);
    assert_eq!(ended, [Ended::Answered; 3]);
    assert!(called.iter().all(|called| called.envelope == Ok(envelope())), "{called:?}");
}

#[test]
fn a_call_without_an_envelope_is_refused_naming_the_missing_key() {
    let (called, ended) = calls(Habits { carries_envelope: false, resends_max: 0 }, false);
    assert_eq!(ended, [Ended::Refused; 3]);
    let lacks = "`_meta` lacks `dev.holdover/operation_id`: expected a non-empty string";
    assert!(called.iter().all(|called| called.envelope == Err(lacks.into())), "{called:?}");
}

#[test]
fn a_lost_upstream_response_is_an_unknown_outcome() {
    let (called, ended) = calls(Habits::default(), true);
    assert_eq!(called.len(), 3);
    assert_eq!(ended, [Ended::Unknown, Ended::Answered, Ended::Answered]);
}

/// Request ids restart on the new connection, so the resent call has the same id as the original.
#[test]
fn a_resend_duplicates_the_call_invisibly_to_the_client() {
    let (called, ended) = calls(Habits { resends_max: 1, ..Habits::default() }, true);
    assert_eq!(ended, [Ended::Answered; 3]);
    assert_eq!(called.len(), 4);
    assert_eq!(called[0], called[1]);
}
