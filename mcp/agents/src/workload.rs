//! The calls, rules and coverage goals for one server.

use std::collections::BTreeMap;
use std::sync::Arc;

use holdover::proptest::collection::vec;
use holdover::proptest::strategy::{BoxedStrategy, Strategy, Union};
use holdover::rule::{Judge, Rules};
use holdover::situation::Situation;
use holdover::world::{Sight, World};

use crate::answers::{OWN_ANSWER, OwnAnswer};
use crate::call::{Attempt, Call};
use crate::discovery::{Listing, Probe};
use crate::effects::{DONE_ONCE, DoneOnce, Expected};
use crate::lifecycle::{Lifecycle, OnTimeout};
use crate::options::{EffectSource, Options};
use crate::placeholder::CallId;
use crate::schema::{self, Schema};
use crate::session::LocalFuture;
use crate::tool::Tool;

/// Everything that a sweep needs to test one server.
pub struct Workload {
    options: Arc<Options>,
    listing: Listing,
    /// The schemas from which calls are generated, by tool.
    schemas: BTreeMap<String, Schema>,
    /// A simple call to each tool that the agents use.
    examples: Vec<Call>,
    probe: Probe,
}

impl Workload {
    /// Tries each tool once, in a world to which `install` adds the servers.
    ///
    /// # Errors
    ///
    /// Fails if the options do not fit the tools, or valid arguments cannot be generated.
    pub fn new(
        options: Options,
        listing: Listing,
        install: impl Fn(&mut World) + Send + Sync + 'static,
    ) -> Result<Arc<Self>, String> {
        let options = Arc::new(options);
        let mut workload = Self {
            options,
            listing,
            schemas: BTreeMap::new(),
            examples: Vec::new(),
            probe: Probe::default(),
        };
        workload.check_names()?;
        workload.choose_tools()?;
        workload.probe =
            Probe::run(&workload.options, &workload.listing, workload.examples.clone(), install)?;
        Ok(Arc::new(workload))
    }

    fn tool(&self, name: &str) -> Option<&Tool> {
        self.listing.tools.iter().find(|tool| tool.name() == name)
    }

    fn effects_tool(&self) -> Option<&str> {
        if let Some(EffectSource::Tool(tool)) = &self.options.effects { Some(tool) } else { None }
    }

    fn check_names(&self) -> Result<(), String> {
        let tools = &self.listing.tools;
        let mut named = self.options.tools.iter().map(String::as_str).chain(self.effects_tool());
        if let Some(unknown) = named.find(|name| self.tool(name).is_none()) {
            let known: Vec<_> = tools.iter().map(Tool::name).collect();
            return Err(format!("unknown tool `{unknown}`; the server has {}", known.join(", ")));
        }
        let applies = |key: &str, tool: &Tool| {
            let specific = key.strip_prefix(&format!("{}.", tool.name()));
            let properties = tool.schema().get("properties");
            properties
                .map_or(specific.is_some(), |known| known.get(specific.unwrap_or(key)).is_some())
        };
        match self.options.arguments.keys().find(|key| !tools.iter().any(|tool| applies(key, tool)))
        {
            Some(key) => {
                Err(format!("no tool has the argument `{key}`; expected NAME or TOOL.NAME"))
            }
            None => Ok(()),
        }
    }

    fn choose_tools(&mut self) -> Result<(), String> {
        if let Some(calls) = self.options.calls.as_ref().map(|calls| calls()) {
            for call in schema::simplest(&calls).into_iter().chain(schema::samples(&calls)) {
                if self.examples.iter().all(|known| known.tool != call.tool) {
                    self.examples.push(call);
                }
            }
            return Ok(());
        }
        for tool in &*self.listing.tools {
            let (name, chosen) = (tool.name(), &self.options.tools);
            if chosen.iter().any(|one| one == name)
                || chosen.is_empty() && self.effects_tool() != Some(name)
            {
                let explain = |problem| {
                    format!(
                        "cannot generate arguments for tool {name}: {problem}; fix their values or leave the tool out"
                    )
                };
                self.schemas.insert(name.into(), Schema::new(tool.schema()).map_err(explain)?);
                let calls = self.calls_to(tool).map_err(explain)?;
                self.examples.extend(schema::simplest(&calls));
            }
        }
        if self.examples.is_empty() {
            Err("the server has no other tool to call".into())
        } else {
            Ok(())
        }
    }

    fn calls_to(&self, tool: &Tool) -> Result<BoxedStrategy<Call>, String> {
        let name = tool.name().to_owned();
        let values =
            self.schemas[&name].values(&self.options.arguments_of(&name, tool.schema()))?;
        Ok(values.prop_map(move |arguments| Call::new(&name, arguments)).boxed())
    }

    /// Generates the calls of up to `agents` agents.
    pub fn calls(&self, agents: usize) -> BoxedStrategy<Vec<Vec<Call>>> {
        let generated = || {
            let tools = self.examples.iter().filter_map(|call| self.tool(&call.tool));
            Union::new(tools.flat_map(|tool| self.calls_to(tool))).boxed()
        };
        vec(
            vec(self.options.calls.as_ref().map_or_else(generated, |calls| calls()), 1..4),
            1..=agents,
        )
        .boxed()
    }

    /// One agent that calls each tool once, so that the fault matrix covers them all.
    pub fn simplest(&self) -> Vec<Vec<Call>> {
        vec![self.examples.clone()]
    }

    /// Validates calls that were shrunk, mutated or edited.
    ///
    /// # Errors
    ///
    /// Fails if a tool is unknown or its schema rejects the arguments.
    pub fn admit(&self, calls: &[Vec<Call>]) -> Result<(), String> {
        calls.iter().flatten().filter(|_| self.options.calls.is_none()).try_for_each(|call| {
            self.tool(&call.tool).ok_or_else(|| format!("unknown tool `{}`", call.tool))?;
            let checked = self
                .schemas
                .get(&call.tool)
                .map_or(Ok(()), |schema| schema.check(&call.arguments.0.clone().into()));
            checked.map_err(|problem| format!("{call} does not match the tool's schema: {problem}"))
        })
    }

    /// Adds the agent with this index as a client. Without `on_timeout`, it has no [`Lifecycle`].
    pub fn add_agent(
        &self,
        world: &mut World,
        host: &str,
        index: usize,
        calls: &[Call],
        on_timeout: Option<OnTimeout>,
    ) {
        let (options, listing, calls) =
            (Arc::clone(&self.options), self.listing.clone(), calls.to_vec());
        world.client(host, move || {
            let (mut agent, calls) = (listing.agent(&options, index), calls.clone());
            agent.lifecycle = on_timeout.map(Lifecycle::new);
            async move {
                for (call, number) in calls.into_iter().zip(1..) {
                    // A refusal is an event, not a failure of the run.
                    let _ = agent.call(CallId { agent: index + 1, number }, call).await;
                }
                agent.disconnect().await;
            }
        });
        world.mark_built_in(host);
        self.options.after.iter().for_each(|dependency| world.start_after(host, dependency));
    }

    /// Each tool that refused its fault-free call, with its error message.
    pub fn refusals(&self) -> impl Iterator<Item = (&String, &String)> {
        self.probe.results.iter().filter_map(|(tool, result)| Some((tool, result.as_ref().err()?)))
    }

    /// Whether the effects can be listed.
    pub fn has_effect_source(&self) -> bool {
        self.options.effects.is_some()
    }

    fn tool_names(&self) -> impl Iterator<Item = &String> {
        self.examples.iter().map(|call| &call.tool)
    }

    fn expected(&self, name: &str) -> Option<Expected> {
        let (tool, results) = (self.tool(name), &self.probe.results);
        // If no tool has an effect, the server or the list is broken.
        let is_getter = results.get(name) == Some(&Ok(false))
            && results.values().any(|result| *result == Ok(true));
        match tool.and_then(Tool::read_only_hint) {
            Some(true) => None,
            None if is_getter => Some(Expected::AtMostOne),
            _ if tool.is_some_and(Tool::is_idempotent) => Some(Expected::Shared),
            _ => Some(Expected::One),
        }
    }

    fn own_answer(&self) -> OwnAnswer {
        let getters = self
            .tool_names()
            .filter(|name| matches!(self.expected(name), None | Some(Expected::AtMostOne)));
        OwnAnswer::new(
            self.tool_names(),
            getters.cloned().collect(),
            self.options.exempt_fields.clone(),
        )
    }

    fn done_once(&self) -> DoneOnce {
        // A saved plan may call a read-only tool that is no longer selected.
        let read_only =
            self.listing.tools.iter().map(Tool::name).filter(|name| self.expected(name).is_none());
        let expected = self
            .tool_names()
            .map(String::as_str)
            .chain(read_only)
            .map(|name| (name.to_owned(), self.expected(name)));
        let mut agent = self.listing.agent(&self.options, 0);
        let reading: LocalFuture<'static, _> = Box::pin(async move { agent.list_effects().await });
        DoneOnce::new(
            expected.collect(),
            self.probe.initial_effects.clone(),
            self.has_effect_source().then_some(reading),
        )
    }

    /// The rules `own-answer` and `done-once`.
    pub fn rules(&self) -> Rules {
        Rules::custom(self.own_answer()).with(Rules::custom(self.done_once()))
    }

    /// The coverage goals. Every tool that is not read-only has to succeed in some run.
    pub fn situations(&self) -> Vec<Situation> {
        let when =
            |name, meaning, is_it: fn(&Attempt) -> bool| Situation::when(name, meaning, is_it);
        let mut all = vec![
            when("call-done", "A tool call succeeds.", |attempt| {
                matches!(attempt, Attempt::Done { .. })
            })
            .required(),
            when("call-unanswered", "An agent gets no response and retries its call.", |attempt| {
                matches!(attempt, Attempt::Unanswered { .. })
            }),
            when("call-refused", "A tool or its server returns an error.", |attempt| {
                matches!(attempt, Attempt::Refused { .. })
            }),
        ];
        for tool in self.tool_names() {
            let succeeded = succeeded(tool);
            all.push(if self.expected(tool).is_some() { succeeded.required() } else { succeeded });
        }
        all
    }

    /// The situations in which `own-answer` and `done-once` have something to compare.
    pub fn rule_situations(self: &Arc<Self>) -> [Situation; 2] {
        [
            self.exercises(OWN_ANSWER, "A response repeats an argument.", Self::own_answer),
            self.exercises(DONE_ONCE, "A successful call's effects are listed.", Self::done_once),
        ]
    }

    fn exercises<J: Judge + 'static>(
        self: &Arc<Self>,
        name: &str,
        meaning: &str,
        rule: fn(&Self) -> J,
    ) -> Situation {
        let workload = Arc::clone(self);
        Situation::new(name, meaning, move || {
            let mut rule = rule(&workload);
            move |sight: &Sight<'_>| {
                let Sight::Event(record) = sight else { return false };
                rule.sees(record).is_err() || rule.heard().iter().any(|(_, is_checked)| *is_checked)
            }
        })
    }
}

/// Counts the successful calls to a tool.
fn succeeded(tool: &str) -> Situation {
    let wanted = tool.to_owned();
    let detector = move || {
        let (wanted, mut calls) = (wanted.clone(), Vec::new());
        move |sight: &Sight<'_>| {
            let Sight::Event(record) = sight else { return false };
            match record.event.get() {
                Some(Attempt::Sent { call, tool, .. }) if *tool == wanted => {
                    calls.push(call.clone());
                }
                Some(Attempt::Done { call, .. }) => return calls.contains(call),
                _ => {}
            }
            false
        }
    };
    let meaning = format!("A call to {tool} succeeds.");
    Situation::new(&format!("succeeded:{tool}"), &meaning, detector).counted()
}
