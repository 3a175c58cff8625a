//! A loaded system file as a system under test.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use holdover::accept::Checklist;
use holdover::database::Database;
use holdover::events::design::guarantee::Guarantee;
use holdover::plan::Plan;
use holdover::proptest::sample::select;
use holdover::proptest::strategy::{Just, Strategy};
use holdover::rule::{KnownFailure, Rule, Rules};
use holdover::situation::Situation;
use holdover::stand_in::StandIn;
use holdover::world::World;
use holdover_harness::system::{Boots, Environment, System};
use holdover_mcp_agents::{Call, Judging, OnTimeout};
use serde::{Deserialize, Serialize};

use super::adapter::Discovery;
use super::agents::{self, Agents, Surroundings};
use super::databases::{self, Databases};
use super::each::Tests;
use super::error::{self, Invalid};
use super::event_rule::EventRule;
use super::hosts::{Context, Group};
use super::invariants::AuditedInvariants;
use super::names::HostNames;
use super::rules::CommandRule;
use super::schema::{Names, SystemFile};
use super::secrets::Variables;
use super::start_time::StartTime;
use super::{events, faults, known, preparation, rules, stand_ins};

/// Outlasts a 60-second lease and the retry after it.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(300);

#[derive(Clone)]
pub(super) struct ProgramSystem {
    name: String,
    /// The text of the file and the values of its secrets, which identify a sweep.
    pub(super) source: Arc<str>,
    work: Work,
    start_times: Vec<StartTime>,
    variables: Variables,
    groups: Arc<[Group]>,
    tests: Option<Tests>,
    stand_ins: Vec<StandIn>,
    databases: Databases,
    destinations: Vec<String>,
    pub(super) agents: Option<Agents>,
    environment: Environment,
    settle_timeout: Option<Duration>,
    guarantee: Option<Guarantee>,
    event_rules: Vec<Arc<EventRule>>,
    command_rules: Arc<[CommandRule]>,
    known: Vec<KnownFailure>,
    /// The messages of the programs' own assertions, so that reports list them as rules.
    pub(super) assertions: Vec<String>,
    /// Whether the stand-ins bring their own rules, instead of leaving their writes to those of agents.
    has_stand_in_rules: bool,
    pub(super) is_single_run: bool,
}

/// Programs define their own workload, so a plan only records where to find them.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Work {
    #[serde(skip_serializing_if = "Option::is_none")]
    system_file: Option<PathBuf>,
    /// The text of a system file that exists nowhere else.
    #[serde(skip_serializing_if = "Option::is_none")]
    system: Option<String>,
    /// A plan keeps it when the file changes, because the failure may depend on it. Without one, a
    /// plan takes the file's first.
    #[serde(skip_serializing_if = "Option::is_none")]
    start_time: Option<StartTime>,
    /// The test of the client with `each`. Without one, a plan takes the file's first.
    #[serde(skip_serializing_if = "Option::is_none")]
    test: Option<String>,
    /// The tool calls of each MCP agent.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    calls: Vec<Vec<Call>>,
    /// The way in which the agents give up. A system without agents has none.
    #[serde(skip_serializing_if = "Option::is_none")]
    on_timeout: Option<OnTimeout>,
    /// Whether there is a second agent, although the file has one.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    second_agent: bool,
}

impl ProgramSystem {
    /// Reads and validates a system file, and prepares its services.
    pub(super) fn load(
        path: &Path,
        given: &[(String, String)],
        boots: Option<&Boots>,
    ) -> Result<Self, String> {
        let text = crate::text_file::read(path)?;
        let file =
            toml::from_str(&text).map_err(|error| error::describe_syntax(path, &text, &error))?;
        Self::new(path, &text, file, given, boots, None)
            .map_err(|error| error.describe(path, &text))
    }

    /// Loads a generated file, whose programs start in the current directory.
    pub(super) fn inline(
        text: &str,
        given: &[(String, String)],
        boots: Option<&Boots>,
        discovery: Option<&Discovery>,
    ) -> Result<Self, String> {
        let file = toml::from_str(text).map_err(|error| error.message().to_owned())?;
        let system = Self::new(Path::new(""), text, file, given, boots, discovery)
            .map_err(|error| error.message)?;
        let work = Work { system: Some(text.into()), system_file: None, ..system.work.clone() };
        Ok(Self { work, ..system })
    }

    /// The warnings that need no run.
    pub(super) fn warnings(&self) -> impl Iterator<Item = String> {
        let of_tests = self.tests.iter().filter_map(|tests| tests.warning.clone());
        self.agents.iter().flat_map(Agents::warnings).chain(of_tests)
    }

    /// Applies `--test`. Returns a note if the user has made no choice among several tests.
    pub(super) fn choose_test(&mut self, test: Option<&str>) -> Result<Option<String>, String> {
        match (&self.tests, test) {
            (None, Some(_)) => Err("--test: no client of the system file has `each`".into()),
            (Some(tests), Some(test)) => {
                tests.check(test).map_err(|problem| format!("--test {problem}"))?;
                self.work.test = Some(test.into());
                Ok(None)
            }
            (Some(Tests { names, .. }), None) if names.len() > 1 => Ok(Some(format!(
                "note: this runs the first of {} tests; choose another with --test NAME",
                names.len()
            ))),
            (_, None) => Ok(None),
        }
    }

    /// Unlike the rules' situations, only some of these are required.
    pub(super) fn agent_situations(&self) -> Vec<Situation> {
        self.agents.iter().flat_map(|agents| agents.situations(self.has_own_rules())).collect()
    }

    /// A workload in which two agents change the state at the same time, and their servers.
    pub(super) fn race(&self) -> Option<(Work, &[String])> {
        let agents = self.agents.as_ref()?;
        Some((Work { calls: agents.concurrent()?, ..self.work.clone() }, &agents.servers))
    }

    /// The workloads of a checklist, besides the simplest.
    pub(super) fn checklist_workloads(&self, checklist: Checklist) -> Vec<Work> {
        let Some(agents) = &self.agents else { return Vec::new() };
        let all = match checklist {
            Checklist::Identity => agents.identity_tests(),
            _ => agents.tours().into_iter().skip(1).collect(),
        };
        let work = |calls: Vec<Vec<Call>>| Work {
            second_agent: calls.len() > agents.hosts.len(),
            calls,
            ..self.work.clone()
        };
        all.into_iter().map(work).collect()
    }

    /// Variations of the fault-free plan that run first, according to the survey of the tools.
    pub(super) fn suspects(&self, quiet: &Plan) -> Vec<Plan> {
        let Some(agents) = &self.agents else { return Vec::new() };
        // Commands run after the calls, and each comparison would need further runs.
        let observed = Self { command_rules: Arc::default(), ..self.clone() };
        agents.first_plans(&observed.into(), |calls| Plan {
            work: serde_json::json!(Work { calls, ..self.work.clone() }),
            ..quiet.clone()
        })
    }

    fn has_jobs_of_agents(&self) -> bool {
        self.agents.as_ref().is_some_and(|agents| agents.workload.has_jobs())
    }

    fn has_own_rules(&self) -> bool {
        self.event_rules.len() + self.command_rules.len() + self.assertions.len() > 0
            || self.has_stand_in_rules
    }

    /// Whether the only rules are those of agents, and they have nothing to compare.
    pub(super) fn checks_nothing(&self) -> bool {
        !self.has_own_rules()
            && self.agents.as_ref().is_some_and(|one| one.workload.checks_nothing())
    }

    fn new(
        path: &Path,
        source: &str,
        mut file: SystemFile,
        given: &[(String, String)],
        boots: Option<&Boots>,
        discovery: Option<&Discovery>,
    ) -> Result<Self, Invalid> {
        if file.name.trim().is_empty() {
            return Err(Invalid::at("name", "`name` must not be empty"));
        }
        let directory =
            path.parent().filter(|parent| *parent != Path::new("")).unwrap_or(Path::new("."));
        let variables = Variables::given(given).resolve(&file, path, directory)?;
        variables.expand_keys(&mut file);
        // `holdover mcp` may have learnt an API's name from a secret.
        for host in file.hosts.values_mut() {
            host.aliases =
                Names::Many(host.aliases.iter().map(|name| variables.reveal(name)).collect());
        }
        let file = &file;
        let names = HostNames::of(file)?;
        let environment =
            faults::environment(file, &names).map_err(|error| error.within("faults"))?;
        let environment = super::webhooks::of_clients(file, &names, environment)?;
        let environment = without_retries(file, &names, environment);
        let environment = super::read_back::of_clients(file, &names, environment)?;
        let mut mapping = rules::mapping(&file.log).map_err(|error| error.within("log"))?;
        let event_rules =
            rules::over_events(&file.rules, &mut mapping).map_err(|error| error.within("rules"))?;
        let known = known::failures(file).map_err(|error| error.within("known"))?;
        require_workload(file)?;

        let mut stand_ins = stand_ins::all(file, source, directory)?;
        let has_stand_in_rules = !stand_ins.is_empty() && !agents::are_only_client(file);
        if !has_stand_in_rules {
            stand_ins = stand_ins.into_iter().map(StandIn::without_rules).collect();
        }

        let context =
            Context { directory, mapping: &mapping, names: &names, variables: &variables };
        let command_rules =
            rules::commands(&file.rules, &context).map_err(|error| error.within("rules"))?;
        let groups = file
            .host_tables()
            .filter(|(.., host)| host.mcp.is_none() && !host.is_stand_in())
            .map(|(section, name, host)| {
                Group::new(&context, name, host, section == "clients")
                    .map_err(|error| error.within(name).within(section))
            });
        let mut groups = groups.collect::<Result<Vec<_>, _>>()?;
        let tests = Tests::of(file, &context)?;
        let databases = databases::all(file, &groups, directory)?;
        events::apply(file, &mut groups)?;
        preparation::apply(file, source, &context, &stand_ins, &mut groups)?;
        let surroundings = Surroundings {
            stand_ins: stand_ins.clone(),
            boots: boots.cloned(),
            discovery: discovery.cloned(),
        };
        let agents = Agents::new(file, directory, &names, &variables, &mut groups, surroundings)?;
        // Agents cannot tell a lost job from one whose failure is recorded, or that is retried much later.
        if !has_stand_in_rules
            && agents.as_ref().is_some_and(|one| one.workload.has_deferred_writes())
        {
            stand_ins = stand_ins.into_iter().map(StandIn::with_only_work_rule).collect();
        }
        // A relative path also works in another checkout.
        let relative = std::env::current_dir().ok().and_then(|here| path.strip_prefix(here).ok());
        Ok(Self {
            name: file.name.clone(),
            source: (source.to_owned() + &variables.identity()).into(),
            work: Work {
                system_file: Some(relative.unwrap_or(path).to_string_lossy().into_owned().into()),
                start_time: file.start_time.0.first().copied(),
                test: tests.as_ref().map(|tests| tests.names[0].clone()),
                on_timeout: agents.as_ref().map(|_| OnTimeout::Cancel),
                ..Work::default()
            },
            start_times: file.start_time.0.clone(),
            variables,
            groups: groups.into(),
            tests,
            stand_ins,
            databases,
            destinations: destinations(file)?,
            agents,
            environment,
            settle_timeout: file.settle_timeout.map(|time| time.0),
            guarantee: file.guarantee,
            event_rules,
            command_rules: command_rules.into(),
            known,
            assertions: Vec::new(),
            has_stand_in_rules,
            is_single_run: false,
        })
    }
}

fn require_workload(file: &SystemFile) -> Result<(), Invalid> {
    if file.clients.values().any(|client| !client.prepare) {
        return Ok(());
    }
    let besides = if file.clients.is_empty() { "" } else { " and without `prepare`" };
    let message =
        format!("there is no workload; add a [clients.NAME] table with a `command`{besides}");
    Err(Invalid::at("clients", message))
}

fn destinations(file: &SystemFile) -> Result<Vec<String>, Invalid> {
    for (name, client) in &file.clients {
        Invalid::reject_without("a table under [hosts]", &[("destination", client.destination)])
            .map_err(|error| error.within(name).within("clients"))?;
    }
    let named = file.hosts.iter().filter(|(_, host)| host.destination);
    Ok(named.map(|(name, _)| name.clone()).collect())
}

/// Applies `retry-failed = false`.
fn without_retries(file: &SystemFile, names: &HostNames, environment: Environment) -> Environment {
    let exempt = file.clients.iter().filter(|(_, client)| client.retry_failed == Some(false));
    let hosts = exempt.flat_map(|(name, _)| names.replicas(name)).map(String::as_str);
    hosts.fold(environment, Environment::without_retries_of_failed_writes)
}

impl System for ProgramSystem {
    type Work = Work;

    fn name(&self) -> String {
        self.name.clone()
    }

    fn work(&self) -> impl Strategy<Value = Work> {
        let work = self.work.clone();
        let calls = self.agents.as_ref().map_or_else(|| Just(Vec::new()).boxed(), Agents::calls);
        let times = self.start_times.clone();
        let time = (0..times.len().max(1)).prop_map(move |index| times.get(index).copied());
        let on_timeout = match self.agents {
            Some(_) => select(&[Some(OnTimeout::Cancel), Some(OnTimeout::Disconnect)][..]).boxed(),
            None => Just(None).boxed(),
        };
        (calls, time, on_timeout).prop_map(move |(calls, start_time, on_timeout)| Work {
            start_time,
            calls,
            on_timeout,
            ..work.clone()
        })
    }

    fn simplest(&self) -> Work {
        let calls = self.agents.iter().flat_map(Agents::simplest).collect();
        Work { calls, ..self.work.clone() }
    }

    fn variants(&self) -> Vec<Work> {
        let further = self.start_times.iter().skip(1);
        let at_times = further.map(|time| Work { start_time: Some(*time), ..self.simplest() });
        let tours = self.agents.iter().flat_map(Agents::tours).skip(1);
        at_times.chain(tours.map(|calls| Work { calls, ..self.work.clone() })).collect()
    }

    fn independent_workloads(&self) -> Vec<Work> {
        let names = self.tests.iter().flat_map(|tests| tests.names.iter());
        names.map(|name| Work { test: Some(name.clone()), ..self.work.clone() }).collect()
    }

    fn admit(&self, work: &Work) -> Result<(), String> {
        if let Some((tests, test)) = self.tests.as_ref().zip(work.test.as_ref()) {
            tests.check(test).map_err(|problem| {
                format!("{problem}. After renaming a test, change `test` under [plan.work]")
            })?;
        }
        let Some(agents) = &self.agents else { return Ok(()) };
        if work.calls.iter().take(agents.hosts.len()).all(Vec::is_empty) {
            return Err("the agents make no calls".into());
        }
        agents.admit(&work.calls)
    }

    fn build(&self, world: &mut World, work: &Work) {
        if let Some(time) = work.start_time.or(self.work.start_time) {
            world.set_start_time(time.into());
        }
        self.variables.add_to(world);
        for group in self.groups.iter() {
            if let Some(tests) = self.tests.as_ref().filter(|tests| tests.client == group.name) {
                let test = work.test.as_ref().unwrap_or(&tests.names[0]);
                group.with_test(tests.argument(test).unwrap_or(test)).add_to(world);
            } else {
                group.add_to(world);
            }
        }
        if let Some(agents) = &self.agents {
            agents.add_to(
                world,
                &work.calls,
                work.on_timeout.unwrap_or_default(),
                work.second_agent,
            );
        }
    }

    fn rules(&self, work: &Work) -> Rules {
        let events = self.event_rules.iter().map(EventRule::checker);
        let commands = self.command_rules.iter().map(CommandRule::checker);
        let assertions =
            self.assertions.iter().map(|name| Rule::new(name, "The assertion holds.", ()).into());
        let built_in = Rules::custom(AuditedInvariants::new(self.guarantee));
        let judging = Judging {
            is_required: self.is_single_run && !self.has_own_rules(),
            waits_for_jobs: self.has_jobs_of_agents(),
        };
        let of_agents = self.agents.iter().map(|agents| agents.rules(&work.calls, judging));
        events.chain(of_agents).chain(commands).chain(assertions).fold(built_in, Rules::with)
    }

    fn stand_ins(&self) -> Vec<StandIn> {
        self.stand_ins.clone()
    }

    fn databases(&self, _: &Work) -> Vec<Database> {
        let Databases { servers, files, records, project } = &self.databases;
        let records = records.iter().map(|store| store.clone().in_project(project));
        servers.iter().chain(files).cloned().chain(records).collect()
    }

    fn destinations(&self) -> Vec<String> {
        self.destinations.clone()
    }

    fn known_failures(&self) -> Vec<KnownFailure> {
        self.known.clone()
    }

    fn situations(&self) -> Vec<Situation> {
        self.event_rules.iter().filter_map(EventRule::exercised).collect()
    }

    fn environment(&self) -> Environment {
        self.environment.clone()
    }

    fn settles_within(&self) -> Duration {
        self.settle_timeout.unwrap_or(SETTLE_TIMEOUT)
    }

    fn allows_late_recovery(&self) -> bool {
        // Without jobs, only an agent's own retry can finish its call.
        self.settle_timeout.is_none() && (self.agents.is_none() || self.has_jobs_of_agents())
    }

    fn has_agents(&self) -> bool {
        self.agents.is_some()
    }

    fn has_background_jobs(&self, _: &Work) -> bool {
        self.has_jobs_of_agents()
    }

    fn has_settle_timeout(&self) -> bool {
        true
    }

    fn is_from_file(&self) -> bool {
        true
    }

    /// The text in a released plan contains the values of `--env`, which reports would repeat.
    fn renew(&self, work: &mut Work) {
        if work.system.is_some() || work.system_file.is_some() {
            work.system_file.clone_from(&self.work.system_file);
            work.system.clone_from(&self.work.system);
        }
    }

    fn tell(&self, work: &Work) -> Option<String> {
        let lines = work.calls.iter().zip(1..).flat_map(|(calls, agent)| {
            let line = move |(call, number)| format!("work:  agent-{agent}-{number}: {call}\n");
            calls.iter().zip(1..).map(line)
        });
        self.agents.is_some().then(|| lines.collect())
    }

    fn fixed(&self) -> &[&str] {
        &["system_file", "system", "start_time", "on_timeout", "test", "second_agent"]
    }
}
