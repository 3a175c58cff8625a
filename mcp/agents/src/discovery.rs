//! The fault-free runs before a sweep, which list a server's tools and try each of them once.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, PoisonError, mpsc};
use std::time::Duration;

use holdover::plan::Plan;
use holdover::random::Seed;
use holdover::search::quiet;
use holdover::time::sleep;
use holdover_engine::world::guest::OutputLine;
use holdover_engine::world::{Pulse, Sight, World};
use holdover_events::text::one_line;
use holdover_harness::run::watchdog;
use holdover_harness::system::{AnySystem, Memo};
use serde_json::Value;

use crate::agent::{Agent, PAUSE};
use crate::call::{Call, Fields};
use crate::options::{Options, Settings};
use crate::placeholder::CallId;
use crate::session::Handshake;
use crate::tool::Tool;

/// The number of attempts with each handshake.
const ATTEMPTS: usize = 3;

/// Enough to call a hundred tools.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(250);

/// Adds the servers to a world.
pub(crate) type Install = Arc<dyn Fn(&mut World) + Send + Sync>;

/// How much of the servers' output an error quotes.
const TAIL_LINES: usize = 12;

/// A server's tools, and the handshake that it accepts.
#[derive(Clone)]
pub struct Listing {
    pub(crate) handshake: Handshake,
    pub(crate) tools: Arc<[Tool]>,
}

impl Default for Listing {
    fn default() -> Self {
        Self { handshake: Handshake::Initialize, tools: Arc::default() }
    }
}

impl Listing {
    /// The client of the discovery runs. No host of a system file can have this name.
    pub const CLIENT: &str = "mcp.discovery";

    /// Lists the tools in a world to which `install` adds the servers.
    ///
    /// # Errors
    ///
    /// Fails if the server is unreachable or has no tools.
    pub fn read(
        options: &Options,
        install: impl Fn(&mut World) + Send + Sync + 'static,
    ) -> Result<Self, String> {
        let options = Arc::new(Settings::new(options.clone(), None));
        let shared = Arc::clone(&options);
        Solo::new(&options, Arc::new(install)).run(move || Self::request(Arc::clone(&shared)))?
    }

    async fn request(options: Arc<Settings>) -> Result<Self, String> {
        let (connector, mut problem) = (&options.connector, String::new());
        for handshake in connector.handshakes().repeat(ATTEMPTS) {
            match Agent::new(Arc::clone(&options), Arc::default(), handshake, 0).list_tools().await
            {
                Ok(tools) if tools.is_empty() => return Err("the server has no tools".into()),
                Ok(tools) => return Ok(Self { handshake, tools: tools.into() }),
                Err(error) if handshake == Handshake::Initialize => problem = error.to_string(),
                Err(_) => {}
            }
            sleep(PAUSE).await;
        }
        Err(format!(
            "{}: {problem} ({})",
            connector.endpoint(&options.servers[0]),
            connector.advice()
        ))
    }

    /// The tools' definitions.
    pub fn tools(&self) -> impl Iterator<Item = &Value> {
        self.tools.iter().map(|tool| &tool.0)
    }

    pub(crate) fn tool(&self, name: &str) -> Option<&Tool> {
        self.tools.iter().find(|tool| tool.name() == name)
    }

    pub(crate) fn agent(&self, options: &Arc<Settings>, index: usize) -> Agent {
        Agent::new(Arc::clone(options), Arc::clone(&self.tools), self.handshake, index)
    }
}

/// The results of one fault-free call to each tool.
#[derive(Default)]
pub(crate) struct Probe {
    pub(crate) initial_effects: Vec<Fields>,
    /// Whether each tool changed the list of effects, or why it refused.
    pub(crate) results: BTreeMap<String, Result<bool, String>>,
}

impl Probe {
    pub(crate) fn run(
        options: &Arc<Settings>,
        listing: &Listing,
        calls: Vec<Call>,
        install: Install,
    ) -> Result<Self, String> {
        let (shared, listing) = (Arc::clone(options), listing.clone());
        let client = move || Self::call_each(listing.agent(&shared, 0), calls.clone());
        // If the run itself fails, the sweep reports that with a timeline.
        Solo::new(options, install).run(client).unwrap_or_else(|_| Ok(Self::default()))
    }

    async fn call_each(mut agent: Agent, calls: Vec<Call>) -> Result<Self, String> {
        agent.reconnect().await;
        let mut before = agent.list_effects().await?;
        let mut probe = Self { initial_effects: before.clone(), ..Self::default() };
        for (call, number) in calls.into_iter().zip(1..) {
            let tool = call.tool.clone();
            let id = CallId { agent: 1, number };
            let result = agent.call(id, &agent.prepare(id, call)).await;
            // An effect may follow the response.
            sleep(15 * PAUSE).await;
            let after = agent.list_effects().await?;
            let has_effect =
                after.len() > before.len() || after.iter().any(|effect| !before.contains(effect));
            probe.results.insert(tool, result.map(|_| has_effect));
            before = after;
        }
        Ok(probe)
    }
}

/// The time that the client of a reference run has.
const REFERENCE_TIME_MAX: Duration = Duration::from_mins(30);

/// The number of reference runs that a sweep keeps. One run may need dozens.
pub(crate) const REFERENCES_MAX: usize = 4096;

/// A fault-free run with one client.
pub(crate) struct Solo<'a> {
    options: &'a Settings,
    install: Install,
    pub(crate) seed: Seed,
    /// The time that the client has, apart from a few timeouts.
    pub(crate) within: Duration,
    /// Whether `prepare` plans a fault that may be injected at any time.
    pub(crate) has_late_fault: bool,
    /// Changes the world once it has all hosts.
    pub(crate) prepare: Box<dyn FnOnce(&mut World) + Send>,
}

impl<'a> Solo<'a> {
    pub(crate) fn new(options: &'a Settings, install: Install) -> Self {
        Self {
            options,
            install,
            seed: Seed(0),
            within: SETTLE_TIMEOUT,
            has_late_fault: false,
            prepare: Box::new(|_| ()),
        }
    }

    /// The client's result, unless the run fails. It is made once for each key, and the caller's `pulse` follows it.
    pub(crate) fn run_as_reference<
        T: Clone + Send + 'static,
        F: Future<Output = Result<T, String>> + 'static,
    >(
        self,
        memo: &Memo<Option<T>>,
        key: String,
        pulse: &Pulse,
        client: impl Fn() -> F + Clone + Send + Sync + 'static,
    ) -> Option<T> {
        let result = memo.get(key, pulse, |pulse| {
            let follower = Arc::<Pulse>::default();
            pulse.follow(Some(Arc::clone(&follower)));
            let own_prepare = self.prepare;
            let prepare = Box::new(move |world: &mut World| {
                follower.follow(Some(world.pulse()));
                own_prepare(world);
            });
            let result = Self { within: REFERENCE_TIME_MAX, prepare, ..self }.run(client);
            pulse.follow(None);
            result.flatten().ok()
        });
        Option::clone(&result)
    }

    /// Returns the client's result, or the finding that ended the run before it.
    pub(crate) fn run<T: Send + 'static, F: Future<Output = Result<T, String>> + 'static>(
        self,
        client: impl Fn() -> F + Clone + Send + Sync + 'static,
    ) -> Result<Result<T, String>, String> {
        let Self { options, install, seed, within, has_late_fault, prepare } = self;
        let ((sender, results), after) = (mpsc::channel(), options.after.clone());
        let system = holdover::system("discovery", move |world| {
            install(world);
            let (client, sender) = (client.clone(), sender.clone());
            world.client(Listing::CLIENT, move || {
                let (running, sender) = (client(), sender.clone());
                async move { drop(sender.send(running.await)) }
            });
            for host in &after {
                world.start_after(Listing::CLIENT, host);
            }
        });
        let system = AnySystem::from(system.settles_within(within + 10 * options.timeout));
        let tail = Arc::new(Mutex::new(VecDeque::new()));
        let (lines, servers) = (Arc::clone(&tail), options.servers.clone());
        let mut plan = Plan { seed, ..quiet(system.simplest()) };
        if has_late_fault {
            plan.heal_at_us = within.as_secs() * 1_000_000;
        }
        let run = watchdog::run(&system, &plan, watchdog::HANG_AFTER, |world| {
            prepare(world);
            world.watch(move |sight| {
                if let Sight::Shown { host, what, .. } = *sight
                    && host == servers[0]
                    && let Some(line) = what.downcast_ref::<OutputLine>()
                {
                    let mut lines = lines.lock().unwrap_or_else(PoisonError::into_inner);
                    lines.truncate(TAIL_LINES - 1);
                    lines.push_front(format!("\n  {host}: {:.300}", one_line(&line.text)));
                }
            });
        });
        let finding = run.map_err(|error| error.to_string())?.finding;
        let output: String =
            tail.lock().unwrap_or_else(PoisonError::into_inner).drain(..).rev().collect();
        match results.try_recv() {
            Ok(result) => Ok(result.map_err(|problem| one_line(&problem) + &output)),
            Err(_) => Err(finding.map_or_else(
                || "the server did not respond".into(),
                |finding| finding.explanation(),
            )),
        }
    }
}
