//! Simulation testing of an unmodified MCP server.
//!
//! A trial runs several instances of the server, its dependencies, and agents that call its tools.
//!
//! ```
//! use holdover_unchanged as _; // Simulates sockets, files, clocks and threads.
//! # use rmcp::{ErrorData, RoleServer, ServerHandler, model::*, service::RequestContext};
//! # struct Adapter;
//! # impl Adapter { fn new(_: &str) -> Self { Self } }
//! # impl ServerHandler for Adapter {
//! #     async fn list_tools(
//! #         &self, _: Option<PaginatedRequestParams>, _: RequestContext<RoleServer>,
//! #     ) -> Result<ListToolsResult, ErrorData> {
//! #         let schema = serde_json::json!({ "properties": { "number": { "type": "integer" } } });
//! #         let schema = schema.as_object().cloned().unwrap_or_default();
//! #         Ok(ListToolsResult::with_all_items(vec![Tool::new("double", "Doubles a number", schema)]))
//! #     }
//! #     async fn call_tool(
//! #         &self, _: CallToolRequestParams, _: RequestContext<RoleServer>,
//! #     ) -> Result<CallToolResponse, ErrorData> {
//! #         Ok(CallToolResult::success(Vec::new()).into())
//! #     }
//! # }
//!
//! // `Adapter` is any `ServerHandler`; `name` is the instance's host name.
//! holdover_mcp::trial("adapter", |name| Adapter::new(name)).sweep().runs(20).assert_holds();
//! ```
//!
//! The agents list the server's tools and generate arguments from their schemas. Like most clients,
//! they send no operation ids: after a timeout, an agent repeats the same call on another instance.

mod agent;
mod call;
mod judge;
mod rows;
mod schema;

use std::collections::BTreeSet;
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use holdover::proptest::collection::vec;
use holdover::proptest::strategy::{BoxedStrategy, Strategy, Union};
use holdover::random::Seed;
use holdover::row::Row;
use holdover::rule::{Rules, holds};
use holdover::run::watchdog;
use holdover::search::quiet;
use holdover::situation::Situation;
use holdover::sweep::Sweep;
use holdover::system::{AnySystem, Environment, Safeguard, System};
use holdover::world::World;
use rmcp::ServerHandler;
use rmcp::model::Tool;
use serde::Serialize;

pub use call::{Attempt, Call, Fields};
pub use judge::{DONE_ONCE, OWN_ANSWER};

use agent::Agent;

/// The default response timeout.
const PATIENCE: Duration = Duration::from_secs(1);

/// The default number of server instances.
const INSTANCES: usize = 2;

/// The length of a server pause in the acceptance runs, in response timeouts.
const PAUSES: u32 = 3;

/// The number of connection attempts when listing tools.
const TRIES: usize = 5;

type Install = Arc<dyn Fn(&mut World) + Send + Sync>;
type MakeRules = Arc<dyn Fn() -> Rules + Send + Sync>;
type MakeCalls = Arc<dyn Fn() -> BoxedStrategy<Call> + Send + Sync>;
type Looking = Pin<Box<dyn Future<Output = Vec<Fields>>>>;

/// Puts one instance of the server into a world, under a name.
type Instance = Arc<dyn Fn(&mut World, &str) + Send + Sync>;

/// An MCP server under test. See the [module documentation](self) for an example.
#[derive(Clone)]
pub struct Trial {
    name: String,
    /// The path of the MCP endpoint on port 80.
    path: String,
    instance: Instance,
    instances: usize,
    /// The server's dependencies, by host name.
    others: Vec<(String, Install)>,
    effects: Option<Arc<dyn Fn() -> Looking + Send + Sync>>,
    own_meaning: BTreeSet<String>,
    calls: Option<MakeCalls>,
    rules: Vec<MakeRules>,
    safeguards: Vec<(String, Instance)>,
    environment: Environment,
    patience: Duration,
    tools: OnceLock<Vec<Tool>>,
}

/// Creates a trial of an MCP handler, served over rmcp's streamable HTTP transport.
///
/// `server` is called with the instance's name each time an instance starts. All clients of that
/// instance share the handler.
pub fn trial<H: ServerHandler>(
    name: &str,
    server: impl Fn(&str) -> H + Send + Sync + 'static,
) -> Trial {
    Trial::new(name, "/mcp", handled_by(server))
}

fn handled_by<H: ServerHandler>(server: impl Fn(&str) -> H + Send + Sync + 'static) -> Instance {
    let server = Arc::new(server);
    Arc::new(move |world, name| {
        let (server, of) = (Arc::clone(&server), name.to_owned());
        world.host(name, move || {
            let handler = Arc::new(server(&of));
            crate::server::on_http(80, move || Arc::clone(&handler))
        });
    })
}

/// Adds a host that exits when `serve` completes, ignoring its result.
fn host<F: Future + 'static>(world: &mut World, name: &str, serve: impl Fn() -> F + 'static) {
    world.host(name, move || {
        let serving = serve();
        async move {
            serving.await;
        }
    });
}

impl Trial {
    /// Creates a trial of a server that sets up its own transport, as it does in production.
    ///
    /// `serve` receives the instance's name and must listen on port 80. `path` is the MCP endpoint,
    /// such as `/mcp`. rmcp rejects unknown host names, so pass `server-1`, `server-2` and so on to
    /// `with_allowed_hosts`.
    pub fn served<F: Future + 'static>(
        name: &str,
        path: &str,
        serve: impl Fn(&str) -> F + Send + Sync + 'static,
    ) -> Self {
        let serve = Arc::new(serve);
        let instance = move |world: &mut World, name: &str| {
            let (serve, of) = (Arc::clone(&serve), name.to_owned());
            host(world, name, move || serve(&of));
        };
        Self::new(name, path, Arc::new(instance))
    }

    fn new(name: &str, path: &str, instance: Instance) -> Self {
        Self {
            name: name.into(),
            path: path.into(),
            instance,
            instances: INSTANCES,
            others: Vec::new(),
            effects: None,
            own_meaning: BTreeSet::new(),
            calls: None,
            rules: Vec::new(),
            safeguards: Vec::new(),
            environment: Environment::default(),
            patience: PATIENCE,
            tools: OnceLock::new(),
        }
    }

    /// Adds a host for one of the server's dependencies.
    #[must_use]
    pub fn host<F: Future + 'static>(
        mut self,
        name: &str,
        serve: impl Fn() -> F + Clone + Send + Sync + 'static,
    ) -> Self {
        let of = name.to_owned();
        let install = move |world: &mut World| host(world, &of, serve.clone());
        self.others.push((name.into(), Arc::new(install)));
        self
    }

    /// Enables the [`DONE_ONCE`] rule: a successful call must have exactly one effect, and any
    /// other call at most one.
    ///
    /// `look` runs after all faults have healed and the workload has finished, and returns the
    /// effects in any order. An effect matches a call if it shares at least one field with the
    /// call's arguments and all shared fields are equal.
    #[must_use]
    pub fn effects<E: Serialize, F: Future<Output = Vec<E>> + 'static>(
        mut self,
        look: impl Fn() -> F + Send + Sync + 'static,
    ) -> Self {
        self.effects = Some(Arc::new(move || {
            let looking = look();
            Box::pin(async move { looking.await.iter().map(as_fields).collect() })
        }));
        self
    }

    /// Exempts response fields that share an argument's name but not its meaning from the
    /// [`OWN_ANSWER`] rule.
    #[must_use]
    pub fn answers_differ_in<N: Into<String>>(
        mut self,
        fields: impl IntoIterator<Item = N>,
    ) -> Self {
        self.own_meaning.extend(fields.into_iter().map(Into::into));
        self
    }

    /// Sets the strategy that generates calls, instead of deriving one from the tool schemas.
    #[must_use]
    pub fn calls<S: Strategy<Value = Call> + 'static>(
        mut self,
        calls: impl Fn() -> S + Send + Sync + 'static,
    ) -> Self {
        self.calls = Some(Arc::new(move || calls().boxed()));
        self
    }

    /// Sets the number of server instances. The default is two.
    #[must_use]
    pub fn instances(self, instances: usize) -> Self {
        Self { instances: instances.max(1), ..self }
    }

    /// Sets how long an agent waits for a response before it retries on another instance. The
    /// default is one second.
    #[must_use]
    pub fn patience(self, patience: Duration) -> Self {
        Self { patience, ..self }
    }

    /// Adds a rule, which the closure creates for each run. It can check [`Attempt`] events or any
    /// event that the hosts emit.
    #[must_use]
    pub fn rule<R: Into<Rules>>(mut self, rule: impl Fn() -> R + Send + Sync + 'static) -> Self {
        self.rules.push(Arc::new(move || rule().into()));
        self
    }

    /// Sets the fault-model assumptions.
    #[must_use]
    pub fn environment(self, environment: Environment) -> Self {
        Self { environment, ..self }
    }

    /// Registers a variant of the server with an extra safeguard. A failure report states whether
    /// this variant passes the same plan.
    #[must_use]
    pub fn safeguard<H: ServerHandler>(
        mut self,
        name: &str,
        server: impl Fn(&str) -> H + Send + Sync + 'static,
    ) -> Self {
        self.safeguards.push((name.into(), handled_by(server)));
        self
    }

    /// Creates a sweep that tests the server under injected faults.
    pub fn sweep(self) -> Sweep {
        Sweep::new(self)
    }

    fn servers(&self) -> Vec<String> {
        (1..=self.instances).map(|number| format!("server-{number}")).collect()
    }

    fn install(&self, world: &mut World) {
        self.others.iter().for_each(|(_, install)| install(world));
        self.servers().iter().for_each(|name| (self.instance)(world, name));
    }

    fn agent(&self, number: usize) -> Agent {
        let servers = self.servers().into_iter();
        let servers = servers.map(|name| (name.clone(), format!("http://{name}{}", self.path)));
        Agent {
            servers: servers.collect(),
            uses: number % self.instances,
            patience: self.patience,
            client: None,
        }
    }

    /// Returns the server's tools, which are listed once in a separate fault-free run.
    ///
    /// # Panics
    ///
    /// Panics if the server is unreachable, hangs or lists no tools.
    pub fn tools(&self) -> &[Tool] {
        self.tools.get_or_init(|| {
            self.listed().unwrap_or_else(|problem| {
                panic!("cannot list the tools of {}: {problem}", self.name);
            })
        })
    }

    fn listed(&self) -> Result<Vec<Tool>, String> {
        let trial = self.clone();
        let asking = AnySystem::from(holdover::system(&self.name, move |world| {
            trial.install(world);
            let trial = trial.clone();
            world.client("reader", move || {
                let agent = trial.agent(0);
                async move { holdover::emit(Listed(agent.read_tools(TRIES).await)) }
            });
        }));
        let run = watchdog::run(&asking, &quiet(asking.simplest()), watchdog::HANG_AFTER, |_| ())
            .expect("a fault-free plan is valid");
        let listed = run.records.iter().find_map(|record| record.event.get::<Listed>());
        match (listed, run.finding) {
            (Some(Listed(Ok(tools))), _) if tools.is_empty() => {
                Err("the server has no tools".into())
            }
            (Some(Listed(listed)), _) => listed.clone(),
            (None, Some(finding)) => Err(finding.explanation()),
            (None, None) => Err("the server did not respond".into()),
        }
    }

    /// Generates calls to all tools from their schemas.
    fn drawn(&self) -> BoxedStrategy<Call> {
        let of_tool = |tool: &Tool| {
            let name = tool.name.clone().into_owned();
            let values = schema::values(&tool.input_schema).unwrap_or_else(|problem| {
                panic!(
                    "cannot generate arguments for tool {name}: {problem}; supply calls with \
                     `Trial::calls`"
                )
            });
            values.prop_map(move |arguments| Call::new(&name, arguments)).boxed()
        };
        Union::new(self.tools().iter().map(of_tool)).boxed()
    }
}

/// The result of listing the server's tools.
#[derive(Debug, Serialize)]
struct Listed(Result<Vec<Tool>, String>);

fn as_fields<E: Serialize>(effect: &E) -> Fields {
    match serde_json::to_value(effect) {
        Ok(serde_json::Value::Object(fields)) => Fields(fields),
        Ok(other) => panic!("an effect must serialize to a JSON object, found {other}"),
        Err(problem) => panic!("cannot serialize an effect: {problem}"),
    }
}

impl System for Trial {
    /// Each agent's calls, in order.
    type Work = Vec<Vec<Call>>;

    fn name(&self) -> String {
        self.name.clone()
    }

    fn work(&self) -> impl Strategy<Value = Self::Work> {
        let calls = self.calls.as_ref().map_or_else(|| self.drawn(), |calls| calls());
        vec(vec(calls, 1..4), 1..4)
    }

    fn admit(&self, work: &Self::Work) -> Result<(), String> {
        if self.calls.is_some() {
            return Ok(());
        }
        work.iter().flatten().try_for_each(|call| {
            let tool = self.tools().iter().find(|tool| tool.name == call.tool);
            let tool = tool.ok_or_else(|| format!("unknown tool `{}`", call.tool))?;
            let arguments = call.arguments.0.clone().into();
            holds(schema::allows(&tool.input_schema, &arguments), || {
                format!("{call} does not match the tool's schema")
            })
        })
    }

    fn build(&self, world: &mut World, work: &Self::Work) {
        self.install(world);
        for (number, calls) in work.iter().enumerate() {
            let (trial, calls) = (self.clone(), calls.clone());
            world.client(&format!("agent-{}", number + 1), move || {
                let (mut agent, calls) = (trial.agent(number), calls.clone());
                async move {
                    for (index, call) in calls.into_iter().enumerate() {
                        let name = format!("agent-{}-{}", number + 1, index + 1);
                        agent.insist(name, &call.made_up(number, index)).await;
                    }
                }
            });
        }
    }

    fn rules(&self, _: &Self::Work) -> Rules {
        let mut rules = judge::answers(self.own_meaning.clone());
        if let Some(look) = self.effects.clone() {
            let is_read_only = |tool: &&Tool| {
                tool.annotations.as_ref().is_some_and(|hints| hints.read_only_hint == Some(true))
            };
            let reading = self.tools().iter().filter(is_read_only);
            let reading = reading.map(|tool| tool.name.clone().into_owned()).collect();
            rules = rules.with(judge::effects(move || look(), reading));
        }
        self.rules.iter().fold(rules, |rules, make| rules.with(make()))
    }

    fn situations(&self) -> Vec<Situation> {
        let when =
            |name, meaning, is_it: fn(&Attempt) -> bool| Situation::when(name, meaning, is_it);
        vec![
            when("call-done", "A tool call succeeds.", |attempt| {
                matches!(attempt, Attempt::Done { .. })
            }),
            when("call-unanswered", "An agent gets no response and retries its call.", |attempt| {
                matches!(attempt, Attempt::Unanswered { .. })
            }),
            when("call-refused", "A tool or its server returns an error.", |attempt| {
                matches!(attempt, Attempt::Refused { .. })
            }),
        ]
    }

    fn environment(&self) -> Environment {
        self.environment.clone()
    }

    fn acceptance(&self) -> Vec<Row> {
        let others: Vec<_> = self.others.iter().map(|(name, _)| name.clone()).collect();
        let pause = (PAUSES * self.patience).as_micros();
        rows::rows(&rows::Stage {
            servers: &self.servers(),
            others: &others,
            pause_us: pause.try_into().expect("the timeout fits in 64 bits of microseconds"),
            call: self.draw(Seed(0)).swap_remove(0).swap_remove(0),
            environment: &self.environment,
        })
    }

    fn safeguards(&self) -> Vec<Safeguard> {
        let with = |(name, instance): &(String, Instance)| {
            let (instance, safeguards) = (Arc::clone(instance), Vec::new());
            Safeguard::new(name, Self { instance, safeguards, ..self.clone() })
        };
        self.safeguards.iter().map(with).collect()
    }
}
