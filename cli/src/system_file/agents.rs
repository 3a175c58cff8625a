//! A client with the `mcp` key: simulated agents that call a server's tools.

mod call_faults;

use std::collections::BTreeSet;
use std::panic::RefUnwindSafe;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use holdover::plan::Plan;
use holdover::proptest::strategy::{BoxedStrategy, Strategy as _};
use holdover::rule::Rules;
use holdover::situation::Situation;
use holdover::stand_in::StandIn;
use holdover::world::World;
use holdover_events::text::one_line;
use holdover_harness::system::{AnySystem, Boots};
use holdover_mcp_agents::{
    Call, EffectSource, Fields, Judging, Listing, OnTimeout, Options, SurveyOptions, Transport,
    Workload,
};

use super::adapter::Discovery;
use super::error::Invalid;
use super::hosts::Group;
use super::names::HostNames;
use super::schema::{Command, Host, Limits, Mcp, SystemFile, ToolCall};
use super::secrets::{Variables, change_strings};
use crate::progress::Watch;
use call_faults::{ObservedCall, observe};

const DEFAULT_TIMEOUT: Duration = Duration::from_secs(10);

/// A privileged port, which the server is unlikely to want for itself.
const STDIO_PORT: u16 = 1023;

/// The agent that a checklist adds if the file has only one. No host of a file can have this name.
const SECOND_AGENT: &str = "mcp.second-agent";

#[derive(Clone)]
pub(super) struct Agents {
    pub(super) hosts: Vec<String>,
    pub(super) servers: Vec<String>,
    pub(super) workload: Arc<Workload>,
    /// Whether the only command is a stdio server. A hold of its host stops all of its processes.
    pub(super) has_no_takeover: bool,
    variables: Variables,
    /// The notes on the stand-ins that `holdover mcp` has added.
    additions: Vec<String>,
}

/// What the fault-free runs that try the tools need besides the programs.
pub(super) struct Surroundings {
    pub(super) stand_ins: Vec<StandIn>,
    pub(super) boots: Option<Boots>,
    pub(super) discovery: Option<Discovery>,
}

pub(super) fn are_only_client(file: &SystemFile) -> bool {
    file.clients.values().all(|client| client.prepare || client.mcp.is_some())
}

impl Agents {
    /// Connects the file's MCP client, if any, to its servers among `groups`, and lists their tools.
    pub(super) fn new(
        file: &SystemFile,
        directory: &Path,
        names: &HostNames,
        variables: &Variables,
        groups: &mut [Group],
        Surroundings { stand_ins, boots, discovery }: Surroundings,
    ) -> Result<Option<Self>, Invalid> {
        let mut tables = file
            .host_tables()
            .filter_map(|(section, name, host)| Some((section, name, host, host.mcp.as_ref()?)));
        let Some(first @ (_, name, host, mcp)) = tables.next() else { return Ok(None) };
        if let Some((section, name, ..)) =
            Some(first).filter(|(section, ..)| *section == "hosts").or(tables.next())
        {
            let message =
                "only one client, and no host, can have `mcp`; use `replicas` for more agents";
            return Err(Invalid::at("mcp", message).within(name).within(section));
        }
        let locate = |error: Invalid| error.within(name).within("clients");
        reject_program_keys(host).map_err(locate)?;
        let (mut options, mut survey, transport) = connect(mcp, file, directory, names, groups)
            .map_err(|error| locate(error.within("mcp")))?;
        options
            .after
            .extend(names.awaited(&host.after).map_err(locate)?.into_iter().map(str::to_owned));
        let given = survey.script.all_mut().flat_map(|call| call.arguments.0.values_mut());
        for value in options.arguments.values_mut().chain(given) {
            change_strings(value, &|text| variables.reveal(text));
        }

        let (hosts, groups) = (names.replicas(name).to_vec(), groups.to_vec());
        let (absent, secrets) = (hosts.clone(), variables.clone());
        let additions = discovery.iter().flat_map(Discovery::notes).collect();
        survey.is_outdated = discovery.as_ref().map_or_default(|one| Arc::clone(&one.has_news));
        survey.lessons = discovery.as_ref().and_then(Discovery::lessons);
        let watch = Arc::new(Mutex::new(None));
        survey.progress = Some(survey_progress(Arc::clone(&watch)));
        let start_time = file.start_time.0.first().copied();
        let install = move |world: &mut World| {
            if let Some(time) = start_time {
                world.set_start_time(time.into());
            }
            Boots::start_as_first_run(boots.as_ref(), world);
            secrets.add_to(world);
            for group in &groups[..] {
                group.add_to(world);
            }
            for stand_in in &stand_ins {
                discovery.iter().fold(stand_in.clone(), |one, all| all.taught(one)).add_to(world);
            }
            if let Some(discovery) = &discovery {
                discovery.attach(world);
            }
            // Programs that start after the agents must not start yet.
            for host in &absent {
                world.client(host, || async {});
                world.start_after(host, Listing::CLIENT);
            }
        };
        // Stray output is a finding of the sweep, so it must not prevent the listing.
        let lenient = match transport {
            Transport::Stdio { port, .. } => Transport::Stdio { port, allows_stray_output: true },
            http @ Transport::Http { .. } => http,
        };
        let lenient = Options { connector: Arc::new(lenient), ..options.clone() };
        let listing = Listing::read(&lenient, install.clone())
            .map_err(|problem| format!("cannot list the tools: {problem}"));
        let servers = options.servers.clone();
        let workload = listing
            .and_then(|listing| Workload::with_survey(options, Some(survey), listing, install));
        watch
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .take()
            .into_iter()
            .for_each(Watch::finish);
        let workers = file
            .host_tables()
            .filter(|(.., host)| host.service.is_none() && host.mcp.is_none() && !host.prepare);
        Ok(Some(Self {
            hosts,
            workload: workload
                .map_err(|problem| locate(Invalid::at("mcp", variables.mask(&problem))))?,
            has_no_takeover: mcp.stdio.is_some() && workers.count() == 1 && servers.len() == 1,
            servers,
            variables: variables.clone(),
            additions,
        }))
    }

    /// Generates calls for a plan. A fixed argument or a tool's schema may contain a secret.
    pub(super) fn calls(&self) -> BoxedStrategy<Vec<Vec<Call>>> {
        let (calls, variables) = (self.workload.calls(self.hosts.len()), self.variables.clone());
        calls
            .prop_map(move |calls| change_arguments(calls, &|text| variables.conceal(text)))
            .boxed()
    }

    pub(super) fn simplest(&self) -> Vec<Vec<Call>> {
        self.concealed(self.workload.simplest())
    }

    /// The calls of one agent in each tour.
    pub(super) fn tours(&self) -> Vec<Vec<Vec<Call>>> {
        self.workload.tours().into_iter().map(|tour| self.concealed(vec![tour])).collect()
    }

    pub(super) fn identity_tests(&self) -> Vec<Vec<Vec<Call>>> {
        self.workload.identity_tests().into_iter().map(|calls| self.concealed(calls)).collect()
    }

    fn concealed(&self, calls: Vec<Vec<Call>>) -> Vec<Vec<Call>> {
        change_arguments(calls, &|text| self.variables.conceal(text))
    }

    pub(super) fn concurrent(&self) -> Option<Vec<Vec<Call>>> {
        let calls = self.workload.concurrent().filter(|_| self.hosts.len() > 1)?;
        Some(self.concealed(calls))
    }

    /// The plans that precede the core faults: retries that probably fail, and then faults around a call
    /// to each writing tool. `quiet` makes the fault-free plan of some calls.
    pub(super) fn first_plans(
        &self,
        system: &AnySystem,
        quiet: impl Fn(Vec<Vec<Call>>) -> Plan,
    ) -> Vec<Plan> {
        let with = |plan: &Plan, fault| Plan { faults: vec![fault], ..plan.clone() };
        let retries = self.workload.unsafe_retries().into_iter().filter_map(|calls| {
            let plan = quiet(self.concealed(vec![calls]));
            Some(with(&plan, observe(system, &plan).last()?.lost_result()))
        });
        let mut plans: Vec<_> = retries.collect();
        let mut seen = BTreeSet::new();
        for tour in self.tours().into_iter().map(&quiet) {
            let mut writes = observe(system, &tour);
            writes.retain(|call| {
                self.workload.may_write(&call.tool) && seen.insert(call.tool.clone())
            });
            let faults = (writes.iter().filter(|call| call.has_interim_packet()))
                .map(ObservedCall::lost_result)
                .chain(writes.iter().map(ObservedCall::kill_before_result))
                .chain(writes.iter().map(ObservedCall::power_loss_after_result))
                .chain(writes.iter().flat_map(ObservedCall::lost_requests));
            plans.extend(faults.map(|fault| with(&tour, fault)));
        }
        plans.dedup();
        plans
    }

    pub(super) fn rules(&self, calls: &[Vec<Call>], judging: Judging) -> Rules {
        self.workload.rules(&self.revealed(calls), judging)
    }

    pub(super) fn admit(&self, calls: &[Vec<Call>]) -> Result<(), String> {
        self.workload.admit(&self.revealed(calls)).map_err(|problem| self.variables.mask(&problem))
    }

    fn revealed(&self, calls: &[Vec<Call>]) -> Vec<Vec<Call>> {
        change_arguments(calls.into(), &|text| self.variables.reveal(text))
    }

    /// Adds idle agents too, because other hosts may wait for them.
    pub(super) fn add_to(
        &self,
        world: &mut World,
        calls: &[Vec<Call>],
        on_timeout: OnTimeout,
        has_second_agent: bool,
    ) {
        let mut hosts = self.hosts.clone();
        if has_second_agent && hosts.len() == 1 {
            hosts.push(SECOND_AGENT.into());
        }
        self.workload.add_agents(world, &hosts, &self.revealed(calls), on_timeout);
    }

    /// The coverage goals. An echo alone is no pass, because a refusal may repeat its arguments too.
    pub(super) fn situations(&self, has_other_rules: bool) -> Vec<Situation> {
        let [answers, effects] = self.workload.rule_situations();
        let rules = if has_other_rules && !self.workload.checks_effects() {
            [answers, effects]
        } else if self.workload.needs_effect() {
            [answers, effects.required()]
        } else {
            [answers.required(), effects]
        };
        self.workload.situations().into_iter().chain(rules).collect()
    }

    pub(super) fn warnings(&self) -> Vec<String> {
        self.additions
            .iter()
            .chain(&self.workload.advice())
            .map(|line| one_line(&self.variables.mask(line)))
            .collect()
    }
}

/// Shows the progress of a long survey, in an indicator that it creates in `watch`.
fn survey_progress(
    watch: Arc<Mutex<Option<Watch>>>,
) -> Arc<dyn Fn(usize, usize) + Send + Sync + RefUnwindSafe> {
    Arc::new(move |tried, all| {
        let mut watch = watch.lock().unwrap_or_else(PoisonError::into_inner);
        watch
            .get_or_insert_with(Watch::nested)
            .tell(format!("preparing: {tried} of {all} tools tried"));
    })
}

/// The last directory on a server's command line, such as the one that it may write to.
fn directory_argument(server: &Host, base: &Path) -> Option<String> {
    let base = base.join(server.cwd.as_deref().unwrap_or(Path::new("")));
    let Command::Arguments(words) = server.command.as_ref()?;
    let values = words.iter().skip(1).filter_map(|word| word.rsplit('=').next());
    let found = values.rev().find(|word| !word.is_empty() && base.join(word).is_dir())?;
    Some(found.strip_suffix('/').filter(|rest| !rest.is_empty()).unwrap_or(found).into())
}

fn change_arguments(mut calls: Vec<Vec<Call>>, change: &impl Fn(&str) -> String) -> Vec<Vec<Call>> {
    for value in calls.iter_mut().flatten().flat_map(|call| call.arguments.0.values_mut()) {
        change_strings(value, change);
    }
    calls
}

fn reject_program_keys(host: &Host) -> Result<(), Invalid> {
    let keys = [
        ("command", host.command.is_some()),
        ("image", host.image.is_some() || host.entrypoint.is_some() || host.user.is_some()),
        ("upgrade", host.upgrade.is_some()),
        ("service", host.service.is_some()),
        ("init", host.init.is_some()),
        ("settings", !host.settings.is_empty()),
        ("env", !host.env.is_empty()),
        ("secrets", !host.secrets.is_empty()),
        ("secrets-from", host.secrets_from.is_some()),
        ("forward", !host.forward.is_empty()),
        ("env-file", !host.env_file.is_empty()),
        ("env-from", !host.env_from.is_empty()),
        ("expand", host.expand),
        ("cwd", host.cwd.is_some()),
        ("mounts", !host.mounts.is_empty()),
        ("volumes", !host.volumes.is_empty()),
        ("setup", host.setup.is_some()),
        ("prepare", host.prepare),
        ("may-fail", host.may_fail),
        ("in-process", host.in_process.is_some()),
        ("retry-failed", host.retry_failed.is_some()),
        ("each", host.each.is_some()),
        ("read-back", host.read_back.is_some()),
        ("tls", host.tls),
        ("aliases", !host.aliases.is_empty()),
        ("stop-signal", host.stop_signal.is_some()),
        ("stop-grace", host.stop_grace.is_some()),
        ("ready", host.ready.is_some()),
        ("restart", host.restart.is_some()),
        ("limits", host.limits != Limits::default()),
    ];
    keys.iter().find(|(_, is_set)| *is_set).map_or(Ok(()), |(key, _)| {
        Err(Invalid::at(key, format!("`{key}` applies to programs, not to an `mcp` client")))
    })
}

fn connect(
    mcp: &Mcp,
    file: &SystemFile,
    directory: &Path,
    names: &HostNames,
    groups: &mut [Group],
) -> Result<(Options, SurveyOptions, Transport), Invalid> {
    let (key, (server, transport)) = match (&mcp.stdio, &mcp.url) {
        (Some(host), None) => (
            "stdio",
            (
                host.clone(),
                Transport::Stdio { port: STDIO_PORT, allows_stray_output: mcp.allow_stray_output },
            ),
        ),
        (None, Some(url)) => (
            "url",
            Transport::from_url(url).ok_or_else(|| {
                // It may have a password, and no scheme by which to find that.
                Invalid::at("url", "invalid URL; expected http://HOST:PORT/PATH")
            })?,
        ),
        _ => return Err(Invalid::at("stdio", "expected either `stdio` or `url`")),
    };
    names.expand(key, std::slice::from_ref(&server))?;
    let table =
        file.hosts.get(&server).filter(|host| host.command.is_some() || host.image.is_some());
    let Some((table, group)) = table.zip(groups.iter_mut().find(|group| group.name == server))
    else {
        return Err(Invalid::at(
            key,
            format!("`{server}` must be a [hosts] table with a `command`"),
        ));
    };
    match (&transport, &table.ready) {
        (Transport::Stdio { port, .. }, None) => {
            group.program = group.program.clone().serve_stdio(*port);
        }
        (Transport::Http { port, .. }, None) => {
            group.program = group.program.clone().ready_on_port(*port);
        }
        (Transport::Stdio { .. }, Some(_)) => {
            return Err(Invalid::at(
                key,
                "a stdio server starts when an agent connects; remove its `ready`",
            ));
        }
        (Transport::Http { .. }, Some(_)) => {}
    }
    let timeout = mcp.timeout.map_or(DEFAULT_TIMEOUT, |time| time.0);
    if timeout < Duration::from_millis(100) {
        return Err(Invalid::at("timeout", "the timeout must be at least 100ms"));
    }
    let servers = names.replicas(&server).to_vec();
    let calls = |given: &[ToolCall]| {
        let call = |one: &ToolCall| Call {
            tool: one.tool.clone(),
            arguments: Fields(one.arguments.clone()),
        };
        given.iter().map(call).collect()
    };
    // A reference run has no record of the writes of other clients.
    let is_only_client = are_only_client(file);
    let mut survey = SurveyOptions::default();
    survey.starts_per_connection = mcp.stdio.is_some();
    survey.checks_state = mcp.check_state.unwrap_or(is_only_client);
    survey.script.setup = calls(&mcp.setup);
    survey.script.calls = calls(&mcp.calls);
    survey.script.reads = calls(&mcp.reads);
    survey.excluded_tools = mcp.exclude_tools.to_vec();
    survey.directory = directory_argument(table, directory);
    let options = Options {
        after: servers.clone(),
        backs_off: true,
        effects: mcp.effects.clone().map(EffectSource::Tool),
        exempt_fields: mcp.answers_differ_in.iter().cloned().collect(),
        tools: mcp.tools.to_vec(),
        arguments: mcp.arguments.clone(),
        ..Options::new(transport.clone(), servers, timeout)
    };
    Ok((options, survey, transport))
}
