//! The calls, rules and coverage goals for one server.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};

use holdover::proptest::collection::vec;
use holdover::proptest::strategy::{BoxedStrategy, Just, Strategy, Union};
use holdover::situation::Situation;
use holdover::world::{Sight, World};
use holdover_harness::rule::{Judge, Rules};

use crate::advice;
use crate::answers::{OWN_ANSWER, OwnAnswer};
use crate::call::{Attempt, Call};
use crate::discovery::{Install, Listing, Probe};
use crate::effects::{DONE_ONCE, DoneOnce, Expected};
use crate::lifecycle::{Lifecycle, OnTimeout};
use crate::link::{self, Link};
use crate::options::{EffectSource, Options, Settings, SurveyOptions};
use crate::placeholder::CallId;
use crate::schema::{self, Schema};
use crate::session::LocalFuture;
use crate::state::StateCheck;
use crate::state::outside::OutsideCheck;
use crate::state::outside_reference::OutsideReferences;
use crate::state::reference::References;
use crate::survey::{self, Survey};
use crate::tool::{Role, Tool};

/// The number of random calls with which the survey tries each tool.
const VARIATIONS: usize = 2;

/// The facts about a run that decide its rules.
#[derive(Clone, Copy, Default)]
pub struct Judging {
    /// Whether the run has no [situations](Workload::rule_situations) or other rules. The agents' rules then demand
    /// their evidence themselves.
    pub is_required: bool,
    /// Whether the run outlasts its agents, and checks `work-finishes` for the writes of jobs.
    pub waits_for_jobs: bool,
}

/// Everything that a sweep needs to test one server.
pub struct Workload {
    options: Arc<Settings>,
    listing: Listing,
    /// The schemas from which calls are generated, by tool.
    schemas: BTreeMap<String, Schema>,
    /// A simple call to each tool that the agents use.
    examples: Vec<Call>,
    probe: Probe,
    survey: Arc<Survey>,
    /// Present if the state is checked.
    references: Option<Arc<References>>,
    /// Present if the writes to stand-ins are checked.
    outside_references: Option<Arc<OutsideReferences>>,
    /// The reason why the survey did not end, if so.
    survey_failure: Option<String>,
}

impl Workload {
    /// Tries the tools in a world to which `install` adds the servers.
    ///
    /// # Errors
    ///
    /// Fails if the options do not fit the tools, or valid arguments cannot be generated.
    pub fn new(
        options: Options,
        listing: Listing,
        install: impl Fn(&mut World) + Send + Sync + 'static,
    ) -> Result<Arc<Self>, String> {
        Self::with_survey(options, None, listing, install)
    }

    /// Like [`new`](Self::new), and first surveys the tools if `survey` is given.
    ///
    /// # Errors
    ///
    /// Fails as `new` does.
    pub fn with_survey(
        options: Options,
        survey: Option<SurveyOptions>,
        listing: Listing,
        install: impl Fn(&mut World) + Send + Sync + 'static,
    ) -> Result<Arc<Self>, String> {
        let mut options = Settings::new(options, survey);
        if let Some(EffectSource::Tool(name)) = &mut options.base.effects
            && listing.tool(name).is_none()
            && let Some((tool, path)) = name.clone().split_once(':')
        {
            (*name, options.effects_path) = (tool.into(), Some(path.into()));
        }
        let mut workload = Self {
            options: Arc::new(options),
            listing,
            schemas: BTreeMap::new(),
            examples: Vec::new(),
            probe: Probe::default(),
            survey: Arc::default(),
            references: None,
            outside_references: None,
            survey_failure: None,
        };
        workload.check_names()?;
        let ungenerated = workload.choose_tools()?;
        let install: Install = Arc::new(install);
        if workload.options.surveys {
            workload.make_survey(ungenerated, &install)?;
        }
        if !workload.options.surveys || workload.options.effects.is_some() {
            let calls = workload.examples.clone();
            match Probe::run(&workload.options, &workload.listing, calls, install) {
                Ok(probe) => workload.probe = probe,
                Err(_) if workload.references.is_some() => {}
                Err(problem) => return Err(problem),
            }
        }
        Ok(Arc::new(workload))
    }

    fn make_survey(
        &mut self,
        ungenerated: Vec<(String, String)>,
        install: &Install,
    ) -> Result<(), String> {
        let samples = self.listing.tools.iter().filter_map(|tool| {
            let calls = self.calls_to(tool, &Schema::new(tool.schema()).ok()?).ok()?;
            let all = schema::simplest(&calls)
                .into_iter()
                .chain(schema::samples(&calls).take(VARIATIONS));
            Some((tool.name().to_owned(), all.collect()))
        });
        let (options, listing) = (&self.options, &self.listing);
        let result =
            survey::explore(options, listing, samples.collect(), self.examples.clone(), install);
        // If the run itself fails, the sweep reports that with a timeline.
        let mut survey = result.unwrap_or_else(|failure| {
            self.survey_failure = Some(failure);
            Ok(Survey::default())
        })?;
        self.learn_responses(&survey, install)?;
        for (tool, problem) in ungenerated {
            let role = self.tool(&tool).map_or(Role::Unknown, Tool::role);
            survey.refusals.insert(tool, (role, format!("cannot generate arguments: {problem}")));
        }
        let is_listed = options.effects.is_some() && !survey.has_irregular_effects;
        if options.survey.checks_state && survey.has_readable_state() && !is_listed {
            let invisible = survey.writers().filter(|tool| !survey.changes_state(tool));
            self.references = Some(Arc::new(References::new(
                Arc::clone(options),
                listing.clone(),
                Arc::clone(install),
                invisible.cloned().collect(),
                survey.time_to_finish(),
            )));
        }
        self.survey = Arc::new(survey);
        if options.survey.checks_state && self.survey.writes_outside() {
            self.outside_references = Some(Arc::new(OutsideReferences::new(
                Arc::clone(options),
                listing.clone(),
                Arc::clone(install),
                Arc::clone(&self.survey),
            )));
        }
        Ok(())
    }

    /// Fails if the stand-ins have learned a response, because the survey must then be repeated.
    fn learn_responses(&self, survey: &Survey, install: &Install) -> Result<(), String> {
        let options = &self.options.survey;
        let Some(lessons) = options.lessons.as_ref().filter(|lessons| !lessons.is_closed()) else {
            return Ok(());
        };
        options.ensure_current()?;
        let writers = survey.refusals.iter().filter(|(_, (role, _))| *role != Role::Reader);
        let calls = writers.filter_map(|(tool, _)| survey.instructive_calls.get(tool));
        if survey::learning::learn(
            &self.options,
            &self.listing,
            install,
            lessons,
            calls.cloned().collect(),
        ) {
            lessons.close();
            options.is_outdated.store(true, Ordering::Relaxed);
        }
        options.ensure_current()
    }

    /// Whether the servers act between calls, so that a run must outlast its agents.
    pub fn has_jobs(&self) -> bool {
        self.survey.has_jobs
    }

    /// Whether a job writes to a stand-in after its call has returned, and those writes are checked.
    pub fn has_deferred_writes(&self) -> bool {
        self.outside_references.is_some() && self.survey.has_deferred_writes()
    }

    /// Whether only APIs without idempotency keys can break `safe-to-retry`.
    pub fn depends_on_api_for_retries(&self) -> bool {
        let fixable = advice::repeating_tools(&self.survey, &self.listing).fixable;
        let has_promise = |name: &String| self.tool(name).and_then(Tool::retry_promise).is_some();
        self.outside_references.is_some()
            && self.references.is_none()
            && fixable.iter().all(has_promise)
    }

    /// Whether a tool has succeeded in the survey. Without one, there are no links and no state check.
    fn is_surveyed(&self) -> bool {
        !self.survey.usages.is_empty()
    }

    fn tool(&self, name: &str) -> Option<&Tool> {
        self.listing.tool(name)
    }

    fn check_names(&self) -> Result<(), String> {
        let tools = &self.listing.tools;
        let SurveyOptions { excluded_tools, script, .. } = &self.options.survey;
        let chosen = &self.options.tools;
        let given = || script.setup.iter().chain(&script.calls).chain(&script.reads);
        let sources: Vec<_> = given().flat_map(Link::all_in).map(|link| link.tool).collect();
        let named = chosen
            .iter()
            .chain(excluded_tools)
            .chain(given().map(|call| &call.tool))
            .chain(&sources);
        let mut named = named.map(String::as_str).chain(self.options.effects_tool());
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

    /// Returns each tool that a survey leaves out because it has no valid arguments, with the reason.
    fn choose_tools(&mut self) -> Result<Vec<(String, String)>, String> {
        let (options, mut ungenerated) = (Arc::clone(&self.options), Vec::new());
        if let Some(calls) = options.calls.as_ref().map(|calls| calls()) {
            for call in schema::simplest(&calls).into_iter().chain(schema::samples(&calls)) {
                if self.examples.iter().all(|known| known.tool != call.tool) {
                    self.examples.push(call);
                }
            }
            return Ok(ungenerated);
        }
        let is_chosen = |name: &str| {
            let has = |names: &[String]| names.iter().any(|one| one == name);
            !has(&options.survey.excluded_tools)
                && (has(&options.tools)
                    || options.tools.is_empty() && options.effects_tool() != Some(name))
        };
        self.examples.extend(
            options.survey.script.calls.iter().filter(|call| is_chosen(&call.tool)).cloned(),
        );
        let explain = |name: &str, problem: &str| {
            format!(
                "cannot generate arguments for tool {name}: {problem}; fix their values or leave the tool out"
            )
        };
        for tool in self
            .listing
            .tools
            .iter()
            .filter(|tool| is_chosen(tool.name()) && options.survey.script.calls.is_empty())
        {
            let name = tool.name().to_owned();
            match Schema::new(tool.schema())
                .and_then(|schema| Ok((self.calls_to(tool, &schema)?, schema)))
            {
                Ok((calls, schema)) => {
                    self.schemas.insert(name, schema);
                    self.examples.extend(schema::simplest(&calls));
                }
                Err(problem) if options.surveys && options.tools.is_empty() => {
                    ungenerated.push((name, problem));
                }
                Err(problem) => return Err(explain(&name, &problem)),
            }
        }
        match (self.examples.is_empty(), ungenerated.first()) {
            (true, Some((name, problem))) => Err(explain(name, problem)),
            (true, None) => Err("the server has no other tool to call".into()),
            (false, _) => Ok(ungenerated),
        }
    }

    fn calls_to(&self, tool: &Tool, schema: &Schema) -> Result<BoxedStrategy<Call>, String> {
        let name = tool.name().to_owned();
        let values = schema.values(&self.options.arguments_of(&name, tool.schema()))?;
        Ok(values.prop_map(move |arguments| Call::new(&name, arguments)).boxed())
    }

    fn generated(&self, tool: &str) -> Option<BoxedStrategy<Call>> {
        self.calls_to(self.tool(tool)?, self.schemas.get(tool)?).ok()
    }

    /// Generates the calls of up to `agents` agents.
    pub fn calls(&self, agents: usize) -> BoxedStrategy<Vec<Vec<Call>>> {
        let calls = match &self.options.calls {
            Some(calls) => calls(),
            None if self.is_surveyed() => {
                return survey::sequences::random(&self.survey, agents, &|tool| {
                    self.generated(tool)
                });
            }
            None => {
                let calls = |call: &Call| {
                    self.generated(&call.tool).unwrap_or_else(|| Just(call.clone()).boxed())
                };
                Union::new(self.examples.iter().map(calls)).boxed()
            }
        };
        vec(vec(calls, 1..4), 1..=agents).boxed()
    }

    /// The first of the [`tours`](Self::tours), as the calls of one agent.
    pub fn simplest(&self) -> Vec<Vec<Call>> {
        self.tours().into_iter().take(1).collect()
    }

    /// Sequences that call each tool once, so that the fault matrix covers them all. Most servers have one.
    pub fn tours(&self) -> Vec<Vec<Call>> {
        if self.is_surveyed() {
            survey::sequences::tours(&self.survey)
        } else {
            vec![self.examples.clone()]
        }
    }

    /// Workloads of one or two agents that test the ids of operations.
    pub fn identity_tests(&self) -> Vec<Vec<Vec<Call>>> {
        survey::sequences::identities(&self.survey)
    }

    /// Two agents that change the state at the same time, if it is checked.
    pub fn concurrent(&self) -> Option<Vec<Vec<Call>>> {
        // Two processes may also generate the same idempotency key.
        let has_contender = self.survey.usages.iter().any(|usage| usage.contender.is_some());
        let may_collide =
            self.outside_references.is_some() && (self.survey.has_keys() || has_contender);
        (self.references.is_some() || may_collide).then(|| survey::sequences::race(&self.survey))
    }

    /// The calls of agents whose last call probably takes effect again if it is retried: to a tool
    /// that promises otherwise, and to one that does not.
    pub fn unsafe_retries(&self) -> Vec<Vec<Call>> {
        let has_promise = |name: &str| self.tool(name).and_then(Tool::retry_promise).is_some();
        let repeated = |promises| {
            survey::sequences::repeated(&self.survey, |tool| has_promise(tool) == promises)
        };
        [true, false].into_iter().filter(|_| self.checks_effects()).filter_map(repeated).collect()
    }

    /// Whether a tool changed the state or, if no read shows any, does not look like a reader.
    #[doc(hidden)]
    pub fn may_write(&self, tool: &str) -> bool {
        let survey = &self.survey;
        survey.changes_state(tool) || !survey.shows_state() && !survey.only_reads(tool)
    }

    /// Validates calls that were shrunk, mutated or edited.
    ///
    /// # Errors
    ///
    /// Fails if a tool is unknown or its schema rejects the arguments.
    pub fn admit(&self, calls: &[Vec<Call>]) -> Result<(), String> {
        calls.iter().flatten().filter(|_| self.options.calls.is_none()).try_for_each(|call| {
            let tool =
                self.tool(&call.tool).ok_or_else(|| format!("unknown tool `{}`", call.tool))?;
            let Some(schema) = self.schemas.get(&call.tool) else { return Ok(()) };
            let examples = &self.survey.exchanges.0;
            let example = link::resolve(call, tool.schema(), |link| {
                examples
                    .iter()
                    .filter(|one| one.call.tool == link.tool)
                    .find_map(|one| one.value_at(&link.path))
            });
            let example =
                example.ok_or_else(|| format!("{call} refers to a value that no call has"))?;
            let checked = schema.check(&example.arguments.0.into());
            checked.map_err(|problem| format!("{call} does not match the tool's schema: {problem}"))
        })
    }

    /// Adds an agent as a client on each host.
    pub fn add_agents(
        &self,
        world: &mut World,
        hosts: &[String],
        calls: &[Vec<Call>],
        on_timeout: OnTimeout,
    ) {
        let (earlier, is_surveyed) = (Arc::new(Mutex::default()), self.is_surveyed());
        for (index, host) in hosts.iter().enumerate() {
            let (options, listing) = (Arc::clone(&self.options), self.listing.clone());
            let (calls, earlier) =
                (calls.get(index).cloned().unwrap_or_default(), Arc::clone(&earlier));
            world.client(host, move || {
                let (mut agent, calls) = (listing.agent(&options, index), calls.clone());
                let earlier = Arc::clone(&earlier);
                agent.lifecycle = Lifecycle::new(on_timeout);
                async move {
                    for (call, number) in calls.into_iter().zip(1..) {
                        let id = CallId { agent: index + 1, number };
                        if is_surveyed {
                            agent.call_linked(id, call, &earlier).await;
                        } else {
                            // A refusal is an event, not a failure of the run.
                            let _ = agent.call(id, &agent.prepare(id, call)).await;
                        }
                    }
                    agent.disconnect().await;
                }
            });
            world.mark_built_in(host);
            self.options.after.iter().for_each(|dependency| world.start_after(host, dependency));
        }
    }

    /// Describes what the survey has found, and the options that would check more.
    pub fn advice(&self) -> Vec<String> {
        let failure = self.survey_failure.iter().map(|failure| {
            format!("warning: trying the tools without faults failed, so the state is not checked: {failure}")
        });
        let lines =
            advice::lines(&self.survey, &self.options, &self.listing, self.checks_effects());
        failure.chain(lines).collect()
    }

    /// Whether the survey has shown that the agents' rules cannot pass.
    pub fn checks_nothing(&self) -> bool {
        let has_enough = self.checks_effects() || self.survey.has_echo && !self.needs_effect();
        self.survey_failure.is_none() && !has_enough
    }

    /// Whether a pass needs a compared effect, which is so unless the state check is off.
    #[doc(hidden)]
    pub fn needs_effect(&self) -> bool {
        self.options.survey.checks_state || self.checks_effects()
    }

    /// Each tool that refused its fault-free call, with its error message.
    pub fn refusals(&self) -> impl Iterator<Item = (&String, &String)> {
        self.probe.results.iter().filter_map(|(tool, result)| Some((tool, result.as_ref().err()?)))
    }

    /// Whether the effects can be listed or the state can be compared.
    pub fn checks_effects(&self) -> bool {
        self.options.effects.is_some()
            || self.references.is_some()
            || self.outside_references.is_some()
    }

    fn tool_names(&self) -> impl Iterator<Item = &String> {
        let mut seen = BTreeSet::new();
        self.examples.iter().map(|call| &call.tool).filter(move |tool| seen.insert(*tool))
    }

    fn expected(&self, name: &str) -> Option<Expected> {
        let (tool, results) = (self.tool(name), &self.probe.results);
        // If no tool has an effect, the server or the list is broken.
        let is_getter = if self.is_surveyed() {
            let has_others = self.survey.shows_state()
                || self.options.effects.is_none() && self.survey.only_reads(name);
            has_others && !self.survey.changes_state(name)
        } else {
            results.get(name) == Some(&Ok(false))
                && results.values().any(|result| *result == Ok(true))
        };
        match tool.and_then(Tool::read_only_hint) {
            Some(true) => None,
            None if is_getter => Some(Expected::AtMostOne),
            _ if tool.is_some_and(Tool::is_idempotent) => Some(Expected::Shared),
            _ => Some(Expected::One),
        }
    }

    fn own_answer(&self) -> OwnAnswer {
        let is_surveyed = self.is_surveyed();
        let getters = self
            .tool_names()
            .filter(|name| matches!(self.expected(name), None | Some(Expected::AtMostOne)));
        OwnAnswer::new(
            self.tool_names().filter(|name| !(is_surveyed && self.survey.only_reads(name))),
            getters.cloned().collect(),
            self.options.exempt_fields.clone(),
            is_surveyed.then(|| self.survey.exemptions.clone()),
        )
    }

    fn done_once(&self) -> DoneOnce {
        // A saved plan may call a read-only tool that is no longer selected.
        let all = self.listing.tools.iter().map(Tool::name);
        let read_only = all.filter(|name| self.expected(name).is_none());
        let is_listed = self.options.effects.is_some();
        let expected = (self.tool_names().map(String::as_str))
            .filter(|name| is_listed || !self.survey.only_reads(name))
            .chain(read_only)
            .map(|name| (name.to_owned(), self.expected(name)));
        let mut agent = self.listing.agent(&self.options, 0);
        let reading: LocalFuture<'static, _> = Box::pin(async move { agent.list_effects().await });
        let mut rule = DoneOnce::new(
            expected.collect(),
            self.probe.initial_effects.clone(),
            is_listed.then_some(reading),
        );
        if !self.is_surveyed() || !is_listed {
            return rule;
        }
        for tool in &*self.listing.tools {
            let remark = match tool.retry_promise() {
                Some(promise) => format!(", although the tool {promise}"),
                None => format!("; {} is unsafe to retry. {}", tool.name(), Tool::RETRY_REMEDY),
            };
            rule.remarks.insert(tool.name().into(), remark);
        }
        rule
    }

    fn state_check(&self, references: &Arc<References>, calls: &[Vec<Call>]) -> StateCheck {
        let (options, survey) = (Arc::clone(&self.options), Arc::clone(&self.survey));
        StateCheck::new(options, self.listing.clone(), survey, Arc::clone(references), calls)
    }

    /// Whether the effects can be listed.
    pub(crate) fn has_effect_source(&self) -> bool {
        self.options.effects.is_some()
    }

    /// The rules `own-answer` and `done-once`, and with the state check also `safe-to-retry`.
    pub fn rules(&self, calls: &[Vec<Call>], judging: Judging) -> Rules {
        let Judging { is_required, waits_for_jobs } = judging;
        let outside = self.outside_references.clone();
        let own_state = match &self.references {
            Some(references) => Some(Rules::custom(self.state_check(references, calls))),
            None if outside.is_some() && !self.has_effect_source() => None,
            None => {
                let mut listed = self.done_once();
                listed.is_required = is_required && self.needs_effect();
                Some(Rules::custom(listed))
            }
        };
        let outside = outside.map(|references| {
            Rules::custom(OutsideCheck::new(
                Arc::clone(&self.survey),
                references,
                calls,
                own_state.is_some(),
                waits_for_jobs,
            ))
        });
        let mut answers = self.own_answer();
        answers.is_required = is_required && !self.needs_effect();
        outside.into_iter().chain(own_state).fold(Rules::custom(answers), Rules::with)
    }

    /// Whether a sweep fails unless a call to this tool succeeds.
    fn must_succeed(&self, tool: &str) -> bool {
        let (survey, options) = (&self.survey, &self.options);
        if !self.is_surveyed() || options.calls.is_some() {
            return self.expected(tool).is_some();
        }
        // A short sweep may not get to each tool that works, and then lists it as not checked.
        let Some((role, _)) = survey.refusals.get(tool) else { return false };
        let is_named = !options.tools.is_empty() || !options.survey.script.calls.is_empty();
        *role != Role::Reader
            && (is_named || survey.writers().all(|one| survey.refusals.contains_key(one)))
    }

    /// The coverage goals.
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
            all.push(if self.must_succeed(tool) { succeeded.required() } else { succeeded });
        }
        all
    }

    /// The situations in which `own-answer` and `done-once` have something to compare.
    pub fn rule_situations(self: &Arc<Self>) -> [Situation; 2] {
        let effects = if self.needs_effect() && !self.has_effect_source()
            || self.references.is_some()
        {
            let survey = Arc::clone(&self.survey);
            let meaning = "A call that was seen to change the state succeeds.";
            success(DONE_ONCE, meaning, move |tool| survey.changes_state(tool))
        } else {
            self.exercises(DONE_ONCE, "A successful call's effects are listed.", Self::done_once)
        };
        [self.exercises(OWN_ANSWER, "A response repeats an argument.", Self::own_answer), effects]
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
    let (wanted, meaning) = (tool.to_owned(), format!("A call to {tool} succeeds."));
    success(&format!("succeeded:{tool}"), &meaning, move |tool| tool == wanted).counted()
}

/// The situation in which a call to one of some tools succeeds.
fn success(
    name: &str,
    meaning: &str,
    wanted: impl Fn(&str) -> bool + Clone + Send + Sync + 'static,
) -> Situation {
    let detector = move || {
        let (wanted, mut calls) = (wanted.clone(), Vec::new());
        move |sight: &Sight<'_>| {
            let Sight::Event(record) = sight else { return false };
            match record.event.get() {
                Some(Attempt::Sent { call, tool, .. }) if wanted(tool) => {
                    calls.push(call.clone());
                }
                Some(Attempt::Done { call, .. }) => return calls.contains(call),
                _ => {}
            }
            false
        }
    };
    Situation::new(name, meaning, detector)
}
