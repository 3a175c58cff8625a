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

mod connector;
mod rows;

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use holdover::proptest::strategy::Strategy;
use holdover::random::Seed;
use holdover::row::Row;
use holdover::rule::Rules;
use holdover::situation::Situation;
use holdover::sweep::Sweep;
use holdover::system::{Environment, Safeguard, System};
use holdover::world::{RestartPolicy, World};
use holdover_mcp_agents::{
    EffectSource, Judging, Listing, OnTimeout, Options, SurveyOptions, Workload,
};
use rmcp::ServerHandler;
use rmcp::model::Tool;
use serde::{Deserialize as _, Serialize};
use serde_json::Value;

#[doc(inline)]
pub use holdover_mcp_agents::{
    Attempt, Call, DONE_ONCE, Fields, OWN_ANSWER, ResponseText, SAFE_TO_RETRY,
};

use connector::RmcpConnector;

/// The default response timeout.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(1);

/// The default number of server instances.
const INSTANCES: usize = 2;

/// The length of a server pause in the acceptance runs, in response timeouts.
const PAUSES: u32 = 3;

/// The maximum number of agents in a generated workload.
const AGENTS: usize = 3;

type Install = Arc<dyn Fn(&mut World) + Send + Sync>;
type MakeRules = Arc<dyn Fn() -> Rules + Send + Sync>;

/// Adds a named instance of the server to a world.
type Instance = Arc<dyn Fn(&mut World, &str) + Send + Sync>;

/// An MCP server under test. See the [module documentation](self) for an example.
#[derive(Clone)]
pub struct Trial {
    name: String,
    options: Options,
    /// Present if the state is checked.
    survey: Option<SurveyOptions>,
    instance: Instance,
    /// The server's dependencies, by host name.
    dependencies: Vec<(String, Install)>,
    rules: Vec<MakeRules>,
    safeguards: Vec<(String, Instance)>,
    environment: Environment,
    has_background_jobs: bool,
    tools: OnceLock<Vec<Tool>>,
    workload: OnceLock<Arc<Workload>>,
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

/// Adds a host that exits when `serve` completes, ignoring its result, and is then restarted.
fn host<F: Future + 'static>(world: &mut World, name: &str, serve: impl Fn() -> F + 'static) {
    world.host(name, move || {
        let serving = serve();
        async move {
            serving.await;
        }
    });
    world.restart_policy(name, RestartPolicy::always());
}

fn server_names(instances: usize) -> Vec<String> {
    (1..=instances.max(1)).map(|number| format!("server-{number}")).collect()
}

impl Trial {
    /// Creates a trial of a server that sets up its own transport, as it does in production.
    ///
    /// `serve` receives the instance's name and must listen on port 80. `path` is the MCP endpoint,
    /// such as `/mcp`. rmcp rejects unknown host names, so pass `server-1`, `server-2` and so on to
    /// `with_allowed_hosts`. When `serve` completes, the process exits and is restarted.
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
            options: Options::new(
                RmcpConnector { path: path.into() },
                server_names(INSTANCES),
                RESPONSE_TIMEOUT,
            ),
            survey: None,
            instance,
            dependencies: Vec::new(),
            rules: Vec::new(),
            safeguards: Vec::new(),
            environment: Environment::default(),
            has_background_jobs: false,
            workload: OnceLock::new(),
            tools: OnceLock::new(),
        }
    }

    /// Adds a host for one of the server's dependencies. It is restarted when `serve` completes.
    #[must_use]
    pub fn host<F: Future + 'static>(
        mut self,
        name: &str,
        serve: impl Fn() -> F + Clone + Send + Sync + 'static,
    ) -> Self {
        let of = name.to_owned();
        let install = move |world: &mut World| host(world, &of, serve.clone());
        self.dependencies.push((name.into(), Arc::new(install)));
        self
    }

    /// Enables the [`DONE_ONCE`] rule: a successful call must have exactly one effect, and any
    /// other call at most one.
    ///
    /// `look` runs after all faults have healed and the workload has finished, and returns the
    /// effects in any order. An effect matches a call if it shares at least one field with the
    /// call's arguments and all shared fields are equal, or else if it contains one of the call's
    /// unique strings. `look` also runs around one fault-free call to each tool, to recognise getters.
    #[must_use]
    pub fn effects<E: Serialize, F: Future<Output = Vec<E>> + 'static>(
        mut self,
        look: impl Fn() -> F + Send + Sync + 'static,
    ) -> Self {
        self.options_mut().effects = Some(EffectSource::Function(Arc::new(move || {
            let looking = look();
            Box::pin(async move { looking.await.iter().map(as_fields).collect() })
        })));
        self
    }

    /// Compares the final state with that of fault-free runs of the same calls, as `holdover mcp` does.
    ///
    /// The state is read through the server's tools and resources, or through [`effects`](Self::effects)
    /// if there is one. Calls take ids and names from earlier ones, so updates and deletions are
    /// checked too. A repeated effect breaks [`DONE_ONCE`] if the tool declares `idempotentHint` or
    /// takes an idempotency key, and [`SAFE_TO_RETRY`] otherwise. A sweep fails if no read shows a change.
    #[must_use]
    pub fn check_state(mut self) -> Self {
        self.survey.get_or_insert_default().checks_state = true;
        self.workload = OnceLock::new();
        self
    }

    /// Exempts response fields that share an argument's name but not its meaning from the
    /// [`OWN_ANSWER`] rule.
    #[must_use]
    pub fn answers_differ_in<N: Into<String>>(
        mut self,
        fields: impl IntoIterator<Item = N>,
    ) -> Self {
        self.options_mut().exempt_fields.extend(fields.into_iter().map(Into::into));
        self
    }

    /// Sets the strategy that generates calls, instead of deriving one from the tool schemas.
    #[must_use]
    pub fn calls<S: Strategy<Value = Call> + 'static>(
        mut self,
        calls: impl Fn() -> S + Send + Sync + 'static,
    ) -> Self {
        self.options_mut().calls = Some(Arc::new(move || calls().boxed()));
        self
    }

    /// Generates calls to only these tools. By default, agents call all tools, and each one that is
    /// not read-only has to succeed in some run.
    #[must_use]
    pub fn only_tools<N: Into<String>>(mut self, tools: impl IntoIterator<Item = N>) -> Self {
        self.options_mut().tools.extend(tools.into_iter().map(Into::into));
        self
    }

    /// Fixes the value of an argument, such as the id of an existing customer. Write `TOOL.NAME` to
    /// affect only one tool.
    #[must_use]
    pub fn argument(mut self, name: &str, value: impl Into<Value>) -> Self {
        self.options_mut().arguments.insert(name.into(), value.into());
        self
    }

    /// Sets the number of server instances. The default is two.
    #[must_use]
    pub fn instances(mut self, instances: usize) -> Self {
        self.options_mut().servers = server_names(instances);
        self
    }

    /// Sets how long an agent waits for a response before it retries on another instance. The
    /// default is one second.
    #[must_use]
    pub fn patience(mut self, patience: Duration) -> Self {
        self.options_mut().timeout = patience;
        self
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

    /// Lets faults continue after the last call, because a tool only queues its work.
    #[must_use]
    pub fn background_jobs(self) -> Self {
        Self { has_background_jobs: true, ..self }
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

    fn options_mut(&mut self) -> &mut Options {
        self.workload.take();
        &mut self.options
    }

    fn install(&self, world: &mut World) {
        self.dependencies.iter().for_each(|(_, install)| install(world));
        self.options.servers.iter().for_each(|name| (self.instance)(world, name));
    }

    fn installer(&self) -> impl Fn(&mut World) + Send + Sync + use<> {
        let trial = self.clone();
        move |world| trial.install(world)
    }

    /// Returns the server's tools, which are listed once in a separate fault-free run.
    ///
    /// # Panics
    ///
    /// Panics if the server is unreachable, hangs or lists no tools.
    pub fn tools(&self) -> &[Tool] {
        self.tools.get_or_init(|| {
            let listing = self.listing().unwrap_or_else(|problem| panic!("{problem}"));
            listing
                .tools()
                .map(|tool| Tool::deserialize(tool).expect("rmcp has parsed it before"))
                .collect()
        })
    }

    fn listing(&self) -> Result<Listing, String> {
        Listing::read(&self.options, self.installer())
            .map_err(|problem| format!("cannot list the tools of {}: {problem}", self.name))
    }

    fn workload(&self) -> &Arc<Workload> {
        self.workload.get_or_init(|| {
            // Custom calls need no `tools/list`.
            let listing = if self.options.calls.is_some() {
                Ok(self.listing().unwrap_or_default())
            } else {
                self.listing()
            };
            let workload = listing.and_then(|listing| {
                Workload::with_survey(
                    self.options.clone(),
                    self.survey.clone(),
                    listing,
                    self.installer(),
                )
            });
            workload.unwrap_or_else(|problem| panic!("{problem}"))
        })
    }
}

fn as_fields<E: Serialize>(effect: &E) -> Fields {
    match serde_json::to_value(effect) {
        Ok(Value::Object(fields)) => Fields(fields),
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
        self.workload().calls(AGENTS)
    }

    fn simplest(&self) -> Self::Work {
        self.workload().simplest()
    }

    fn admit(&self, work: &Self::Work) -> Result<(), String> {
        self.workload().admit(work)
    }

    fn build(&self, world: &mut World, work: &Self::Work) {
        self.install(world);
        let hosts: Vec<_> = (1..=work.len()).map(|number| format!("agent-{number}")).collect();
        self.workload().add_agents(world, &hosts, work, OnTimeout::Disconnect);
    }

    fn rules(&self, work: &Self::Work) -> Rules {
        let of_agents = self.workload().rules(work, Judging::default());
        self.rules.iter().fold(of_agents, |rules, make| rules.with(make()))
    }

    fn situations(&self) -> Vec<Situation> {
        let [_, effects] = self.workload().rule_situations();
        let required = self.survey.is_some().then(|| effects.required());
        self.workload().situations().into_iter().chain(required).collect()
    }

    fn has_background_jobs(&self, _: &Self::Work) -> bool {
        self.has_background_jobs
    }

    fn has_agents(&self) -> bool {
        true
    }

    fn environment(&self) -> Environment {
        self.environment.clone()
    }

    fn acceptance(&self) -> Vec<Row> {
        let dependencies: Vec<_> = self.dependencies.iter().map(|(name, _)| name.clone()).collect();
        let pause = (PAUSES * self.options.timeout).as_micros();
        rows::rows(&rows::RowSetup {
            servers: &self.options.servers,
            lists_effects: self.options.effects.is_some(),
            dependencies: &dependencies,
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
