//! What gets through a gateway, and what happens when an answer does not.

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

/// A call has come to the tool, with this request id.
#[derive(Clone, Debug, PartialEq, Serialize)]
struct Called {
    request_id: String,
    envelope: Result<Envelope, String>,
}

/// How the call has ended for who made it.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
enum Ended {
    Answered,
    Refused,
    Unknown,
}

/// Has one tool, which says that it was called.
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
        let told = envelope.clone().map_err(|error: EnvelopeError| error.to_string());
        emit(Called { request_id: context.id.to_string(), envelope: told });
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

/// An agent calls the tool behind a gateway, three times on one connection; the answer to the first call may be lost on
/// its way to the gateway.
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
fn the_envelope_gets_through_and_the_request_id_does_not_tell_operations_apart() {
    let (called, ended) = calls(Habits::default(), false);
    assert_eq!(ended, [Ended::Answered; 3]);
    assert!(called.iter().all(|called| called.envelope == Ok(envelope())), "{called:?}");
}

#[test]
fn without_its_envelope_a_call_is_refused_and_told_what_it_lacks() {
    let (called, ended) = calls(Habits { carries_envelope: false, resends_max: 0 }, false);
    assert_eq!(ended, [Ended::Refused; 3]);
    let lacks = "`_meta` lacks `dev.holdover/operation_id`: expected a non-empty string";
    assert!(called.iter().all(|called| called.envelope == Err(lacks.into())), "{called:?}");
}

#[test]
fn an_answer_that_is_lost_behind_the_gateway_is_an_unknown_outcome_in_front_of_it() {
    let (called, ended) = calls(Habits::default(), true);
    assert_eq!(called.len(), 3);
    assert_eq!(ended, [Ended::Unknown, Ended::Answered, Ended::Answered]);
}

/// The new connection counts its requests from the start again: two calls with one id are two attempts here, and later
/// there are two operations with one id.
#[test]
fn a_gateway_that_resends_calls_the_tool_twice_and_nobody_in_front_of_it_knows() {
    let (called, ended) = calls(Habits { resends_max: 1, ..Habits::default() }, true);
    assert_eq!(ended, [Ended::Answered; 3]);
    assert_eq!(called.len(), 4);
    assert_eq!(called[0], called[1]);
}
