//! The programs that `[hosts]` and `[clients]` describe.

use std::num::NonZeroU16;
use std::path::Path;
use std::sync::Arc;

use holdover::process::{Limits, Mapping, MySql, Postgres, Program, Redis};
use holdover::world::{RestartPolicy, World};
use signal_hook::consts::signal;

use super::error::Invalid;
use super::first_boot::FirstBootReporter;
use super::names::HostNames;
use super::paths;
use super::schema::{self, Command, Host, Ready, Restart, Service, StopSignal};
use super::secrets::Variables;
use crate::near;

/// Stands for a run's test in a client with `each`.
pub(super) const TEST: &str = "${test}";

/// The settings that all programs of a file share.
pub(super) struct Context<'a> {
    pub(super) directory: &'a Path,
    pub(super) mapping: &'a Mapping,
    pub(super) names: &'a HostNames,
    pub(super) variables: &'a Variables,
}

/// The replicas of one host or client.
#[derive(Clone)]
pub(super) struct Group {
    pub(super) name: String,
    replicas: Vec<String>,
    aliases: Vec<String>,
    is_client: bool,
    may_fail: bool,
    is_in_process: Option<bool>,
    pub(super) program: Program,
    restart: Option<Restart>,
}

impl Group {
    pub(super) fn new(
        context: &Context<'_>,
        name: &str,
        host: &Host,
        is_client: bool,
    ) -> Result<Self, Invalid> {
        let server_keys = [
            ("service", host.service.is_some()),
            ("ready", host.ready.is_some()),
            ("tls", host.tls),
            ("upgrade", host.upgrade.is_some()),
            ("stop-signal", host.stop_signal.is_some()),
            ("stop-grace", host.stop_grace.is_some()),
        ];
        if let Some((key, _)) = server_keys.iter().find(|(_, is_set)| is_client && *is_set) {
            return Err(Invalid::at(key, format!("`{key}` applies to hosts, not to clients")));
        }
        if is_client && host.restart == Some(Restart::Always) {
            return Err(Invalid::at(
                "restart",
                "a client has to finish; expected \"on-failure\" or \"never\"",
            ));
        }
        let is_workload = is_client && !host.prepare;
        let workload_keys = [
            ("may-fail", host.may_fail),
            ("in-process", host.in_process.is_some()),
            ("retry-failed", host.retry_failed.is_some()),
            ("each", host.each.is_some()),
            ("read-back", host.read_back.is_some()),
        ];
        if let Some((key, _)) = workload_keys.iter().find(|(_, is_set)| !is_workload && *is_set) {
            let message =
                format!("`{key}` applies to clients without `prepare`, which run under faults");
            return Err(Invalid::at(key, message));
        }
        let program = context.program(host)?;
        match host.each {
            Some(_) => check_references(&program.clone().replacing(TEST, ""), name, host)?,
            None => check_references(&program, name, host)?,
        }
        Ok(Self {
            name: name.into(),
            replicas: context.names.replicas(name).into(),
            aliases: host.aliases.to_vec(),
            is_client,
            may_fail: host.may_fail,
            is_in_process: host.in_process,
            program,
            restart: host.restart,
        })
    }

    pub(super) fn with_test(&self, test: &str) -> Self {
        Self { program: self.program.clone().replacing(TEST, test), ..self.clone() }
    }

    pub(super) fn add_to(&self, world: &mut World) {
        for name in &self.replicas {
            if self.is_client {
                world.program_client(name, self.program.clone());
            } else {
                world.program(name, self.program.clone());
            }
            if self.may_fail {
                world.may_fail(name);
            }
            if let Some(is_in_process) = self.is_in_process {
                world.set_in_process(name, is_in_process);
            }
            match self.restart {
                Some(Restart::OnFailure) => world.restart_policy(name, RestartPolicy::on_failure()),
                Some(Restart::Never) => world.restart_policy(name, RestartPolicy::never()),
                Some(Restart::Always) | None => {}
            }
        }
        if self.replicas[0] != self.name {
            world.alias(&self.name, &self.replicas);
        }
        for alias in &self.aliases {
            world.alias(alias, &self.replicas);
        }
    }
}

impl Context<'_> {
    pub(super) fn program(&self, host: &Host) -> Result<Program, Invalid> {
        if host.image.is_none() {
            Invalid::reject_without(
                "an `image`",
                &[("entrypoint", host.entrypoint.is_some()), ("user", host.user.is_some())],
            )?;
        }
        let program = match (host.service, host.command.is_some() || host.image.is_some()) {
            (None, true) => {
                Invalid::reject_without(
                    "a `service`",
                    &[("init", host.init.is_some()), ("settings", !host.settings.is_empty())],
                )?;
                self.command(host)
            }
            (Some(service), false) => self.service(service, host),
            _ => Err(Invalid::at(
                "command",
                "expected either `command` or `service`, or an `image` with an optional `command`",
            )),
        };
        self.configure(program?.defined_by_file(), host)
    }

    fn command(&self, host: &Host) -> Result<Program, Invalid> {
        let reveal = |word: &String| self.variables.reveal(word);
        let words = host.command.as_ref().map(|command| split("command", command)).transpose()?;
        let (executable, arguments) = words.unwrap_or_default();
        let mut program = match &host.image {
            Some(name) => self.image(name, host)?.args(words.map(|_| executable)),
            None => Program::new(executable).current_dir(self.directory),
        };
        program = program.args(arguments.iter().map(reveal));
        if let Some(upgrade) = &host.upgrade {
            let (executable, arguments) = split("upgrade", upgrade)?;
            program = program.upgrade(executable, arguments.iter().map(reveal));
        }
        Ok(program.mapping(self.mapping.clone()))
    }

    fn image(&self, name: &str, host: &Host) -> Result<Program, Invalid> {
        let mut program = host.entrypoint.iter().fold(Program::image(name), Program::entrypoint);
        if let Some(user) = &host.user {
            program = program.user(&user.to_string());
        }
        program = program.observe_first_boot(Arc::new(FirstBootReporter::new(self.variables)));
        program.load_image(self.directory).map_err(|reason| {
            Invalid::at(
                "image",
                format!("cannot use the image `{}`: {reason}", name.escape_debug()),
            )
        })
    }

    fn service(&self, service: Service, host: &Host) -> Result<Program, Invalid> {
        let command_keys = [
            ("upgrade", host.upgrade.is_some()),
            ("setup", host.setup.is_some()),
            ("cwd", host.cwd.is_some()),
        ];
        Invalid::reject_without("a `command`", &command_keys)?;
        let mut init = host.init.as_ref().map(|file| self.directory.join(file));
        if let Some(file) = init.as_ref().filter(|file| !file.is_file()) {
            return Err(Invalid::at(
                "init",
                format!("{} is not a file{}", file.display(), near::file(file)),
            ));
        }
        let script = init.take_if(|_| host.expand).map(|file| crate::text_file::read(&file));
        let script = script.transpose().map_err(|problem| Invalid::at("init", problem))?;
        let script = script.map(|text| self.variables.expanded(&text, host));
        let settings = host.settings.iter().map(|(name, value)| (name, value.to_string()));
        let mounts = paths::mounts(host, self.directory, &mut Vec::new())?.into_iter();
        let prepared = match service {
            Service::Postgres => {
                let server = init.iter().fold(Postgres::new(), Postgres::init_file);
                let server = script.iter().fold(server, Postgres::init_sql);
                let server =
                    mounts.fold(server, |server, (source, target)| server.mount(source, target));
                settings
                    .fold(server, |server, (name, value)| server.setting(name, &value))
                    .prepare()
            }
            Service::Mysql => {
                let server = init.iter().fold(MySql::new(), MySql::init_file);
                let server = script.iter().fold(server, MySql::init_sql);
                let server =
                    mounts.fold(server, |server, (source, target)| server.mount(source, target));
                settings
                    .fold(server, |server, (name, value)| server.setting(name, &value))
                    .prepare()
            }
            Service::Http | Service::Stripe | Service::Model | Service::Smtp => {
                unreachable!("a stand-in has no program")
            }
            Service::Redis => {
                let server = init.iter().fold(Redis::new(), Redis::init_file);
                let server = script.iter().fold(server, Redis::init_commands);
                let server =
                    mounts.fold(server, |server, (source, target)| server.mount(source, target));
                settings
                    .fold(server, |server, (name, value)| server.setting(name, &value))
                    .prepare()
            }
        };
        prepared.map_err(|error| Invalid::at("service", error))
    }

    fn configure(&self, mut program: Program, host: &Host) -> Result<Program, Invalid> {
        // A secret is never searched for references.
        let literal =
            |value: &str| if host.expand { value.replace("${", "$${") } else { value.into() };
        let of_files = self.variables.of_files(host);
        for (name, value) in &of_files {
            let is_final = host.secrets.contains(name) || host.env_from.contains_key(name);
            program = program.env(name, if is_final { literal(value) } else { value.clone() });
        }
        for (name, value) in &host.env {
            let value = value.to_string();
            if name.is_empty() || name.contains(['=', '\0']) || value.contains('\0') {
                let message = "a variable needs a name without `=`, and must not contain NUL";
                return Err(Invalid::at(name, message).within("env"));
            }
            program = program.env(name, value);
        }
        for name in host.secrets.iter().filter(|name| !of_files.contains_key(*name)) {
            let value =
                self.variables.value(name).map_err(|error| Invalid::at("secrets", error))?;
            program = program.env(name, literal(&value));
        }
        if host.expand && host.service.is_none() {
            program = program.expand();
        }
        program = paths::apply(program, host, self.directory)?;
        if let Some(setup) = &host.setup {
            if host.volumes.is_empty() && host.image.is_none() {
                return Err(Invalid::at(
                    "setup",
                    "`setup` needs `volumes`, because only those are kept",
                ));
            }
            let (executable, arguments) = split("setup", setup)?;
            program = program.setup(executable, arguments);
        }
        if host.tls {
            if host.ready.as_ref().and_then(|ready| ready.port) == NonZeroU16::new(443) {
                let message = "with `tls`, connections to port 443 arrive on port 80; make the program listen there, in plaintext";
                return Err(Invalid::at("ready", message));
            }
            program = program.tls(holdover_tls::Tls);
        }
        if let Some(signal) = host.stop_signal {
            program = program.stop_signal(signal_number(signal));
        }
        for (port, target) in &host.forward {
            let number: NonZeroU16 = port.parse().map_err(|_| {
                Invalid::at(
                    port,
                    format!("`forward`: expected a port from 1 to 65535, found `{port}`"),
                )
                .within("forward")
            })?;
            self.names.expand("forward", std::slice::from_ref(target))?;
            program = program.forward(number.get(), target);
        }
        program = self.names.awaited(&host.after)?.into_iter().fold(program, Program::after);
        if host.limits != schema::Limits::default() {
            program = program.limits(limits(&host.limits));
        }
        host.ready.iter().try_fold(program, ready_on)
    }
}

fn ready_on(program: Program, ready: &Ready) -> Result<Program, Invalid> {
    match (ready.port, &ready.http, &ready.line, &ready.command) {
        (Some(port), None, None, None) => Ok(program.ready_on_port(port.get())),
        (Some(port), Some(path), None, None) => {
            if !path.starts_with('/') || !path.bytes().all(|byte| byte.is_ascii_graphic()) {
                let message = "`http` is a path without spaces, such as \"/health\"";
                return Err(Invalid::at("http", message).within("ready"));
            }
            Ok(program.ready_on_http(port.get(), path))
        }
        (None, None, Some(text), None) => Ok(program.ready_on_line(text)),
        (None, None, None, Some(command)) => {
            let (executable, arguments) = split("ready", command)?;
            Ok(program.ready_on_command(executable, arguments))
        }
        _ => Err(Invalid::at(
            "ready",
            "`ready` needs exactly one of `port`, `port` with `http`, `line` and `command`",
        )),
    }
}

/// Finds now what `expand` would reject at each start.
pub(super) fn check_references(program: &Program, name: &str, host: &Host) -> Result<(), Invalid> {
    let Err(error) = program.clone().expanded(name) else { return Ok(()) };
    let (key, problem) = (error.key, error.message);
    Err(match error.variable {
        Some(name) if host.env.contains_key(&name) => {
            Invalid::at(&name, format!("`env.{name}`: {problem}")).within("env")
        }
        Some(name) => Invalid::at("env-file", format!("the variable {name}: {problem}")),
        None => Invalid::at(key, format!("`{key}`: {problem}")),
    })
}

fn signal_number(name: StopSignal) -> i32 {
    match name {
        StopSignal::Sigterm => signal::SIGTERM,
        StopSignal::Sigint => signal::SIGINT,
        StopSignal::Sigquit => signal::SIGQUIT,
        StopSignal::Sighup => signal::SIGHUP,
        StopSignal::Sigusr1 => signal::SIGUSR1,
        StopSignal::Sigusr2 => signal::SIGUSR2,
        StopSignal::Sigwinch => signal::SIGWINCH,
        StopSignal::Sigkill => signal::SIGKILL,
    }
}

fn split<'a>(
    key: &str,
    Command::Arguments(words): &'a Command,
) -> Result<(&'a str, &'a [String]), Invalid> {
    match &words[..] {
        _ if words.concat().contains('\0') => {
            Err(Invalid::at(key, "a command must not contain NUL"))
        }
        [executable, arguments @ ..] if !executable.is_empty() => Ok((executable, arguments)),
        _ => Err(Invalid::at(key, "a command starts with its executable")),
    }
}

fn limits(given: &schema::Limits) -> Limits {
    let mut limits = Limits::default();
    limits.threads = given.threads.unwrap_or(limits.threads);
    limits.output_bytes = given.output_bytes.unwrap_or(limits.output_bytes);
    limits.disk_bytes = given.disk_bytes.unwrap_or(limits.disk_bytes);
    limits.system_calls = given.system_calls.unwrap_or(limits.system_calls);
    limits.computation = given.computation.map_or(limits.computation, |time| time.0);
    limits.startup = given.startup.map_or(limits.startup, |time| time.0);
    limits
}
