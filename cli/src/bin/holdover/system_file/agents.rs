//! A client with the `mcp` key: simulated agents that call a server's tools.

use std::sync::Arc;
use std::time::Duration;

use holdover::events::text::one_line;
use holdover::proptest::strategy::{BoxedStrategy, Strategy as _};
use holdover::situation::Situation;
use holdover::system::Boots;
use holdover::world::World;
use holdover_mcp_agents::{Call, EffectSource, Listing, OnTimeout, Options, Transport, Workload};

use super::error::Invalid;
use super::hosts::Group;
use super::names::HostNames;
use super::schema::{Host, Limits, Mcp, SystemFile};
use super::secrets::{Variables, change_strings};

const DEFAULT_TIMEOUT: Duration = Duration::from_secs(10);

/// A privileged port, which the server is unlikely to want for itself.
const STDIO_PORT: u16 = 1023;

#[derive(Clone)]
pub(super) struct Agents {
    pub(super) hosts: Vec<String>,
    pub(super) workload: Arc<Workload>,
    variables: Variables,
}

impl Agents {
    /// Connects the file's MCP client, if any, to its servers among `groups`, and lists their tools.
    pub(super) fn new(
        file: &SystemFile,
        names: &HostNames,
        variables: &Variables,
        groups: &mut [Group],
        boots: Option<&Boots>,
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
        let (mut options, transport) =
            connect(mcp, file, names, groups).map_err(|error| locate(error.within("mcp")))?;
        options
            .after
            .extend(names.awaited(&host.after).map_err(locate)?.into_iter().map(str::to_owned));
        for value in options.arguments.values_mut() {
            change_strings(value, &|text| variables.reveal(text));
        }

        let (hosts, groups) = (names.replicas(name).to_vec(), groups.to_vec());
        let (absent, secrets, boots) = (hosts.clone(), variables.clone(), boots.cloned());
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
        let workload = listing.and_then(|listing| Workload::new(options, listing, install));
        Ok(Some(Self {
            hosts,
            workload: workload
                .map_err(|problem| locate(Invalid::at("mcp", variables.mask(&problem))))?,
            variables: variables.clone(),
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
        change_arguments(self.workload.simplest(), &|text| self.variables.conceal(text))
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
        on_timeout: Option<OnTimeout>,
    ) {
        let calls = self.revealed(calls);
        for (index, host) in self.hosts.iter().enumerate() {
            self.workload.add_agent(
                world,
                host,
                index,
                calls.get(index).map_or(&[], Vec::as_slice),
                on_timeout,
            );
        }
    }

    /// The coverage goals. A sweep in which no rule compared anything does not pass.
    pub(super) fn situations(&self, has_other_rules: bool) -> Vec<Situation> {
        let [answers, effects] = self.workload.rule_situations();
        let rules = match (self.workload.has_effect_source(), has_other_rules) {
            (true, _) => [answers, effects.required()],
            (false, false) => [answers.required(), effects],
            (false, true) => [answers, effects],
        };
        self.workload.situations().into_iter().chain(rules).collect()
    }

    pub(super) fn warnings(&self) -> Vec<String> {
        let refusals = self.workload.refusals().map(|(tool, why)| {
            let why = self.variables.mask(why);
            one_line(&format!("warning: {tool} refused a call without faults: {why:.300}. Fix its arguments (--argument) or select other tools (--tool)."))
        });
        let unchecked = "warning: done-once is not checked, so duplicate effects go unnoticed. Name a tool that lists the effects (--effects, or `effects` in a system file).";
        refusals.chain((!self.workload.has_effect_source()).then(|| unchecked.into())).collect()
    }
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
        ("upgrade", host.upgrade.is_some()),
        ("service", host.service.is_some()),
        ("init", host.init.is_some()),
        ("settings", !host.settings.is_empty()),
        ("env", !host.env.is_empty()),
        ("secrets", !host.secrets.is_empty()),
        ("secrets-from", host.secrets_from.is_some()),
        ("forward", !host.forward.is_empty()),
        ("env-file", host.env_file.is_some()),
        ("expand", host.expand),
        ("cwd", host.cwd.is_some()),
        ("mounts", !host.mounts.is_empty()),
        ("volumes", !host.volumes.is_empty()),
        ("setup", host.setup.is_some()),
        ("prepare", host.prepare),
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
    names: &HostNames,
    groups: &mut [Group],
) -> Result<(Options, Transport), Invalid> {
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
                Invalid::at("url", format!("invalid URL `{url}`; expected http://HOST:PORT/PATH"))
            })?,
        ),
        _ => return Err(Invalid::at("stdio", "expected either `stdio` or `url`")),
    };
    names.expand(key, std::slice::from_ref(&server))?;
    let table = file.hosts.get(&server).filter(|host| host.command.is_some());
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
    let options = Options {
        after: servers.clone(),
        backs_off: true,
        effects: mcp.effects.clone().map(EffectSource::Tool),
        exempt_fields: mcp.answers_differ_in.iter().cloned().collect(),
        tools: mcp.tools.to_vec(),
        arguments: mcp.arguments.clone(),
        ..Options::new(transport.clone(), servers, timeout)
    };
    Ok((options, transport))
}
