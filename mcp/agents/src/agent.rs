//! A typical MCP client, which has no notion of operation identity.
//!
//! After a timeout, it repeats the same call on a new connection to another server.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use holdover::emit;
use holdover::time::{sleep, timeout};
use holdover_engine::world::{masked, set_status};
use serde_json::{Value, json};

use crate::call::{Attempt, Call, Fields, ResponseText};
use crate::input;
use crate::lifecycle::Lifecycle;
use crate::link::{Exchange, Exchanges, Linked};
use crate::options::{EffectSource, Settings};
use crate::placeholder::CallId;
use crate::response::{Response, describes_failure};
use crate::session::{Handshake, RequestError, STATELESS_VERSION, Session};
use crate::tool::Tool;

/// The delay before a retry.
pub(crate) const PAUSE: Duration = Duration::from_millis(100);

/// The shortest wait for the call that a link refers to. It grows with the time already waited.
const LINK_PAUSE: Duration = Duration::from_micros(500);

/// The number of refusals after which a call is abandoned.
const REFUSALS_MAX: usize = 10;

/// The number of times that one attempt supplies input.
const INPUT_ROUNDS_MAX: usize = 10;

const TOOL_PAGES_MAX: usize = 100;

/// "Method not found" and "invalid params", which a retry cannot change.
const PERMANENT_ERRORS: [i64; 2] = [-32601, -32602];

/// A client that fails over between servers.
pub(crate) struct Agent {
    options: Arc<Settings>,
    tools: Arc<[Tool]>,
    handshake: Handshake,
    /// The index of the current server.
    server: usize,
    session: Option<Box<dyn Session>>,
    pause: Duration,
    pub(crate) lifecycle: Lifecycle,
}

impl Agent {
    pub(crate) fn new(
        options: Arc<Settings>,
        tools: Arc<[Tool]>,
        handshake: Handshake,
        index: usize,
    ) -> Self {
        Self {
            server: index % options.servers.len(),
            options,
            tools,
            handshake,
            session: None,
            pause: PAUSE,
            lifecycle: Lifecycle::default(),
        }
    }

    pub(crate) fn options(&self) -> &Settings {
        &self.options
    }

    /// Applies the fixed arguments and fills the placeholders, apart from links.
    pub(crate) fn prepare(&self, id: CallId, planned: Call) -> Call {
        self.with_fixed_arguments(planned).filled(id)
    }

    /// Makes a call with values from the calls of all agents. It waits for a value that is still
    /// missing, and skips the call if none arrives.
    pub(crate) async fn call_linked(
        &mut self,
        id: CallId,
        planned: Call,
        earlier: &Mutex<Exchanges>,
    ) {
        let earlier = || earlier.lock().unwrap_or_else(PoisonError::into_inner);
        let (call, mut waited) = (self.prepare(id, planned), Duration::ZERO);
        let (call, sources) = loop {
            let resolved = earlier().resolve_for(id.agent, &call, self.schema_of(&call.tool));
            match resolved {
                Some(resolved) => break resolved,
                None if waited > 6 * self.options.timeout => return,
                // Connecting first lets the agents' calls to one record overlap.
                None => self.reconnect().await,
            }
            let pause = LINK_PAUSE.max(waited / 100);
            sleep(pause).await;
            waited += pause;
        };
        if !sources.is_empty() {
            emit(Linked { call: id, to: sources });
        }
        if let Ok(content) = self.call(id, &call).await
            && !describes_failure(&content)
        {
            earlier().0.push(Exchange { id, call, content });
        }
    }

    /// Retries a prepared call until it succeeds or has been refused too often, and returns the content.
    pub(crate) async fn call(&mut self, id: CallId, call: &Call) -> Result<Value, String> {
        let mut refusals = 0;
        loop {
            self.reconnect().await;
            let (tool, arguments) = (call.tool.clone(), call.arguments.clone());
            let to = self.options.servers[self.server].clone();
            emit(Attempt::Sent { call: id.to_string(), tool, arguments, to });
            match self.attempt(call).await {
                Ok(response) => {
                    let content = response.content();
                    let (answer, text) = response.into_parts();
                    if let Some(text) = text {
                        emit(ResponseText { call: id.to_string(), text });
                    }
                    emit(Attempt::Done { call: id.to_string(), answer });
                    self.pause = PAUSE;
                    set_status(None);
                    return Ok(content);
                }
                Err(RequestError::Refused(code, why)) => {
                    emit(Attempt::Refused { call: id.to_string(), why: why.clone() });
                    refusals += 1;
                    set_status(None);
                    // rmcp has no error code for a result that needs the newer protocol.
                    if self.handshake == Handshake::Initialize
                        && why.contains(&format!("protocol version {STATELESS_VERSION}"))
                    {
                        (self.handshake, self.session) = (Handshake::Discover, None);
                    } else if PERMANENT_ERRORS.contains(&code) || refusals >= REFUSALS_MAX {
                        return Err(why);
                    }
                    sleep(PAUSE).await;
                }
                Err(RequestError::Unanswered(why)) => {
                    emit(Attempt::Unanswered { call: id.to_string() });
                    set_status(Some(format!("keeps retrying {}: {why}", call.tool)));
                    self.fail_over().await;
                }
            }
        }
    }

    /// Makes one attempt, without events.
    pub(crate) async fn call_once(&mut self, call: &Call) -> Result<Response, RequestError> {
        self.reconnect().await;
        let result = self.attempt(call).await;
        self.leave_if_unanswered(result).await
    }

    pub(crate) async fn request_once(
        &mut self,
        method: &'static str,
        params: Value,
    ) -> Result<Value, RequestError> {
        self.reconnect().await;
        let result = self.request(method, params).await;
        self.leave_if_unanswered(result).await
    }

    async fn leave_if_unanswered<T>(
        &mut self,
        result: Result<T, RequestError>,
    ) -> Result<T, RequestError> {
        if matches!(result, Err(RequestError::Unanswered(_))) {
            self.disconnect().await;
        }
        result
    }

    pub(crate) fn schema_of(&self, tool: &str) -> &Value {
        self.tool(tool).map_or(&Value::Null, Tool::schema)
    }

    fn tool(&self, name: &str) -> Option<&Tool> {
        self.tools.iter().find(|tool| tool.name() == name)
    }

    /// Shrinking and mutation may have changed them in the plan.
    pub(crate) fn with_fixed_arguments(&self, mut call: Call) -> Call {
        call.arguments.0.extend(self.options.arguments_of(&call.tool, self.schema_of(&call.tool)));
        call
    }

    /// Follows a call through requests for input and tasks to its final result.
    async fn attempt(&mut self, call: &Call) -> Result<Response, RequestError> {
        let mut first = json!({ "name": call.tool, "arguments": call.arguments });
        if self.handshake == Handshake::Initialize
            && self.tool(&call.tool).is_some_and(Tool::requires_task)
        {
            first["task"] = json!({});
        }
        if let (Some(tool), Some(session)) = (self.tool(&call.tool).cloned(), &mut self.session) {
            session.set_input_schema(tool.schema());
        }
        let mut params = first.clone();
        for _ in 0..INPUT_ROUNDS_MAX {
            let mut result = self.request("tools/call", params).await?;
            if result["resultType"] == "input_required" {
                params = first.clone();
                params["inputResponses"] = input::respond_to_all(&result).into();
                if let Some(state) = result.get("requestState") {
                    params["requestState"] = state.clone();
                }
                sleep(PAUSE).await;
                continue;
            }
            if let Some(id) = result["task"]
                .get("taskId")
                .or(result.get("taskId").filter(|_| result["resultType"] == "task"))
            {
                result = self.await_task(id).await.map_err(|error| match error {
                    // An unknown task is "invalid params", although the call itself was valid.
                    RequestError::Refused(_, why) => RequestError::Refused(0, why),
                    unanswered @ RequestError::Unanswered(_) => unanswered,
                })?;
            }
            let response = Response::new(&result);
            let lists_effects = self.options.effects_tool() == Some(&call.tool);
            return match (result["isError"].as_bool(), &self.options.effects_path) {
                (Some(true), _) => Err(RequestError::Refused(0, response.text)),
                (_, Some(path)) if lists_effects => {
                    response.select(path).map_err(|why| RequestError::Refused(0, why))
                }
                _ => Ok(response),
            };
        }
        Err(RequestError::Refused(0, format!("the tool asked for input {INPUT_ROUNDS_MAX} times")))
    }

    async fn await_task(&mut self, id: &Value) -> Result<Value, RequestError> {
        loop {
            let task = self.request("tasks/get", json!({ "taskId": id })).await?;
            match task["status"].as_str() {
                Some("working") => {}
                Some("cancelled") => {
                    return Err(RequestError::Refused(0, "the task was cancelled".into()));
                }
                _ if task["result"].is_object() => return Ok(task["result"].clone()),
                _ if task["error"].is_object() => {
                    return Err(RequestError::refused(&task["error"]));
                }
                _ if task["inputRequests"].is_object() => {
                    let update =
                        json!({ "taskId": id, "inputResponses": input::respond_to_all(&task) });
                    self.request("tasks/update", update).await?;
                }
                // MCP 2025-11-25 delivers results and requests for input separately.
                _ => return self.request("tasks/result", json!({ "taskId": id })).await,
            }
            let interval = task["pollIntervalMs"].as_u64().or(task["pollInterval"].as_u64());
            sleep(
                Duration::from_millis(interval.unwrap_or(0)).min(self.options.timeout).max(PAUSE),
            )
            .await;
        }
    }

    async fn request(
        &mut self,
        method: &'static str,
        params: Value,
    ) -> Result<Value, RequestError> {
        let session = self.session.as_mut().expect("the agent has connected");
        session.request_within(method, params, self.options.timeout).await
    }

    async fn connect(&mut self) -> Result<(), RequestError> {
        let connecting =
            self.options.connector.connect(&self.options.servers[self.server], self.handshake);
        let session = timeout(self.options.timeout, connecting).await;
        let mut session =
            session.map_err(|_| RequestError::unanswered("the handshake timed out"))??;
        session.set_lifecycle(self.lifecycle.clone());
        self.session = Some(session);
        Ok(())
    }

    pub(crate) async fn disconnect(&mut self) {
        if let Some(mut session) = self.session.take() {
            session.close().await;
        }
    }

    pub(crate) async fn reconnect(&mut self) {
        while self.session.is_none() && self.connect().await.is_err() {
            self.fail_over().await;
        }
    }

    async fn fail_over(&mut self) {
        self.disconnect().await;
        self.server = (self.server + 1) % self.options.servers.len();
        sleep(self.pause).await;
        if self.options.backs_off {
            self.pause = (3 * self.pause).min(self.options.timeout);
        }
    }

    pub(crate) async fn list_tools(&mut self) -> Result<Vec<Tool>, RequestError> {
        self.connect().await?;
        let (mut tools, mut params) = (Vec::new(), json!({}));
        for _ in 0..TOOL_PAGES_MAX {
            let page = self.request("tools/list", params).await?;
            tools.extend(page["tools"].as_array().into_iter().flatten().cloned().map(Tool));
            let Some(cursor) = page["nextCursor"].as_str() else { return Ok(tools) };
            params = json!({ "cursor": cursor });
        }
        Err(RequestError::Refused(0, format!("`tools/list` has more than {TOOL_PAGES_MAX} pages")))
    }

    pub(crate) async fn list_effects(&mut self) -> Result<Vec<Fields>, String> {
        let tool = match self.options.effects.clone() {
            None => return Ok(Vec::new()),
            Some(EffectSource::Function(list)) => {
                return Ok(list().await);
            }
            Some(EffectSource::Tool(tool)) => tool,
        };
        let (call, mut problem) =
            (self.with_fixed_arguments(Call::new(&tool, json!({}))), String::new());
        for _ in 0..REFUSALS_MAX {
            self.reconnect().await;
            match self.attempt(&call).await {
                Ok(response) => {
                    return response.list().ok_or_else(|| format!("`{tool}` must return a JSON array, or an object with one array; found {:.200}", masked(&response.text)));
                }
                Err(RequestError::Refused(_, why)) => {
                    problem = why;
                    // The server may still be reconnecting to its database.
                    sleep(self.options.timeout / 2).await;
                }
                Err(RequestError::Unanswered(why)) => {
                    problem = why;
                    self.fail_over().await;
                }
            }
        }
        Err(format!("cannot list the effects with `{tool}`: {problem}"))
    }
}
