//! Handles with which a client fetches a result later: tasks and resumable sessions.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::stream;
use holdover::emit;
use holdover::fault::{Fault, PlannedFault, Trigger};
use holdover::system::Closure;
use holdover::time::sleep;
use holdover_mcp::envelope::Carried as _;
use holdover_mcp::{client, server};
use holdover_model::envelope::Envelope;
use rmcp::model::{
    CallToolRequestParams, CallToolResponse, CallToolResult, ClientCapabilities, ClientConfig,
    CreateTaskResult, GetTaskParams, GetTaskResult, Implementation, ServerCapabilities,
    ServerConfig, ServerJsonRpcMessage, TaskPayload,
};
use rmcp::service::RequestContext;
use rmcp::task_manager::{TaskManager, TaskOptions};
use rmcp::transport::StreamableHttpClientTransport;
use rmcp::transport::streamable_http_server::session::local::LocalSessionManager;
use rmcp::transport::streamable_http_server::session::{
    EventStore, EventStoreError, EventStream, ServerSseMessage, SessionState, SessionStore,
    SessionStoreError,
};
use rmcp::transport::streamable_http_server::{StreamableHttpServerConfig, StreamableHttpService};
use rmcp::{ErrorData, RoleServer, ServerHandler, ServiceExt as _};
use serde_json::json;

use super::{
    Client, Identity, ShopEvent, Till, connect_stream, emit_receipt, order_of, pay, pay_within,
    payments, requests, shop_events,
};

/// A server that runs each payment as a task and returns the task's handle.
#[derive(Clone)]
struct Office {
    identity: Identity,
    tasks: TaskManager,
    /// Tasks by operation id.
    known: Arc<Mutex<BTreeMap<String, CreateTaskResult>>>,
}

impl ServerHandler for Office {
    fn get_info(&self) -> ServerConfig {
        ServerConfig::new(ServerCapabilities::builder().enable_tools().enable_tasks().build())
    }

    async fn call_tool(
        &self,
        request: CallToolRequestParams,
        context: RequestContext<RoleServer>,
    ) -> Result<CallToolResponse, ErrorData> {
        let create = || {
            let order = order_of(&request);
            let task = self.tasks.spawn(TaskOptions::new(), move |_| {
                Box::pin(async move {
                    sleep(Duration::from_millis(50)).await;
                    emit(ShopEvent::Paid { order: order.clone() });
                    Ok(CallToolResult::structured(json!({ "paid": order })))
                })
            });
            emit(ShopEvent::Asked { order: order_of(&request), request: context.id.to_string() });
            CreateTaskResult::new(task)
        };
        let task = match self.identity {
            Identity::Request => create(),
            Identity::Operation => {
                let id = Envelope::read(&context.meta)?.operation_id;
                let mut known = self.known.lock().unwrap();
                known.entry(id.as_str().to_owned()).or_insert_with(create).clone()
            }
        };
        Ok(CallToolResponse::Task(task))
    }

    async fn get_task(
        &self,
        request: GetTaskParams,
        _: RequestContext<RoleServer>,
    ) -> Result<GetTaskResult, ErrorData> {
        Ok(GetTaskResult::new(self.tasks.get_task(&request.task_id)?))
    }
}

fn tasks(identity: Identity) -> Closure {
    holdover::system("tasks", move |world| {
        world.host("office", move || {
            let office = Office { identity, tasks: TaskManager::new(), known: Arc::default() };
            server::on_streams(80, move || office.clone())
        });
        world.client("anna", || async {
            let capabilities = ClientCapabilities::builder().enable_tasks().build();
            let config = ClientConfig::new(capabilities, Implementation::from_build_env());
            let mut attempt = 1;
            loop {
                let client = connect_stream("office", config.clone()).await;
                if let Ok(CallToolResponse::Task(created)) = pay(&client, "shoes", attempt).await {
                    return wait_for(&client, &created.task.task_id).await;
                }
                attempt += 1;
            }
        });
    })
}

async fn wait_for(client: &Client, task: &str) {
    loop {
        let now = client.get_task(GetTaskParams::new(task)).await.unwrap();
        if let TaskPayload::Completed { result } = now.task.payload {
            return emit_receipt("shoes", &serde_json::from_value(result.into()).unwrap());
        }
        sleep(Duration::from_millis(100)).await;
    }
}

#[test]
fn a_lost_task_handle_is_recovered_only_by_operation_id() {
    let lost = || {
        let trigger = Trigger::Event { kind: "asked".into(), nth: 1, host: None };
        let fault = Fault::LoseResponse { from: "anna".into(), to: "office".into() };
        [PlannedFault { trigger, fault }]
    };
    assert_eq!(payments(&shop_events(tasks(Identity::Request), lost())), 2);
    let found = shop_events(tasks(Identity::Operation), lost());
    assert_eq!(payments(&found), 1, "{found:?}");
    assert!(
        found.contains(&ShopEvent::Receipt { order: "shoes".into(), contents: "shoes".into() })
    );
}

/// A store of sessions and events that survives server crashes.
#[derive(Default)]
struct Store {
    sessions: Mutex<BTreeMap<String, SessionState>>,
    events: Mutex<Vec<(String, ServerSseMessage)>>,
}

#[async_trait::async_trait]
impl SessionStore for Store {
    async fn load(&self, id: &str) -> Result<Option<SessionState>, SessionStoreError> {
        Ok(self.sessions.lock().unwrap().get(id).cloned())
    }

    async fn store(&self, id: &str, state: &SessionState) -> Result<(), SessionStoreError> {
        self.sessions.lock().unwrap().insert(id.into(), state.clone());
        Ok(())
    }

    async fn delete(&self, id: &str) -> Result<(), SessionStoreError> {
        self.sessions.lock().unwrap().remove(id);
        Ok(())
    }
}

/// The point at which a response is stored but not yet sent.
const STORED: &str = "answer-stored";

#[async_trait::async_trait]
impl EventStore for Store {
    async fn store_event(
        &self,
        stream: &str,
        event: &ServerSseMessage,
    ) -> Result<String, EventStoreError> {
        let mut event = event.clone();
        let message = event.message.clone();
        let id = {
            let mut events = self.events.lock().unwrap();
            let id = events.len().to_string();
            event.event_id = Some(id.clone());
            events.push((stream.into(), event));
            id
        };
        if let Some(ServerJsonRpcMessage::Response(answer)) = message.as_deref()
            && serde_json::to_string(&answer.result).is_ok_and(|text| text.contains("paid"))
        {
            // Give the client time to receive an event id from which it can resume.
            sleep(Duration::from_millis(50)).await;
            holdover::point(STORED).await;
        }
        Ok(id)
    }

    async fn replay_events_after(&self, last: &str) -> Result<EventStream, EventStoreError> {
        let events = self.events.lock().unwrap();
        let last: usize = last.parse()?;
        let stream = &events.get(last).ok_or("there is no such event")?.0;
        let later = events[last + 1..].iter().filter(|(of, _)| of == stream);
        let later: Vec<_> = later.map(|(_, event)| event.clone()).collect();
        Ok(Box::pin(stream::iter(later)))
    }
}

/// A payment server whose sessions survive a restart only if `is_stored`.
fn resumed(is_stored: bool) -> Closure {
    holdover::system("resumed", move |world| {
        let store = Arc::new(Store::default());
        world.host("till", move || {
            let mut config = StreamableHttpServerConfig::default().disable_allowed_hosts();
            let mut sessions = LocalSessionManager::default();
            if is_stored {
                config.session_store = Some(store.clone());
                sessions = sessions.with_event_store(store.clone());
            }
            let till = Till::new(Identity::Request);
            let service =
                StreamableHttpService::new(move || Ok(till.clone()), sessions.into(), config);
            server::on_http_as(80, service)
        });
        world.client("anna", || async {
            let transport = StreamableHttpClientTransport::from_config(client::http("http://till"));
            let client = ClientConfig::default().serve(transport).await.unwrap();
            pay_within(&client, "shoes", Duration::from_secs(10)).await;
        });
    })
}

#[test]
fn a_resumed_session_replays_the_response_without_a_second_call() {
    let restart = |trigger| {
        let crash = Fault::Crash { host: "till".into(), restart_after_us: 100_000 };
        // A crashed host sends no reset, so the plan injects one.
        let reset = Fault::Reset { a: "anna".into(), b: "till".into() };
        let later = Trigger::At { at_us: 1_000_000 };
        [PlannedFault { trigger, fault: crash }, PlannedFault { trigger: later, fault: reset }]
    };
    let is_stored = Trigger::Point { host: "till".into(), name: STORED.into(), nth: 1 };
    let with_store = shop_events(resumed(true), restart(is_stored));
    assert_eq!((requests(&with_store).len(), payments(&with_store)), (1, 1), "{with_store:?}");
    assert_eq!(
        with_store.last(),
        Some(&ShopEvent::Receipt { order: "shoes".into(), contents: "shoes".into() })
    );
    let is_paid = Trigger::Event { kind: "paid".into(), nth: 1, host: None };
    let without = shop_events(resumed(false), restart(is_paid));
    assert_eq!((requests(&without).len(), payments(&without)), (1, 1), "{without:?}");
    assert_eq!(without.last(), Some(&ShopEvent::Unknown { order: "shoes".into() }));
}
