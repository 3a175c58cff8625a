//! The programs that `[hosts]` and `[clients]` describe.

use std::path::Path;

use holdover::process::{Limits, Mapping, Postgres, Program, Redis};
use holdover::world::{RestartPolicy, World};
use holdover_cli::near;

use super::error::Invalid;
use super::names::HostNames;
use super::schema::{self, Command, Host, Ready, Restart, Service};
use super::secrets::Variables;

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
    is_client: bool,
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
            ("upgrade", host.upgrade.is_some()),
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
        Ok(Self {
            name: name.into(),
            replicas: context.names.replicas(name).into(),
            is_client,
            program: context.program(host)?,
            restart: host.restart,
        })
    }

    pub(super) fn add_to(&self, world: &mut World) {
        for name in &self.replicas {
            if self.is_client {
                world.program_client(name, self.program.clone());
            } else {
                world.program(name, self.program.clone());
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
    }
}

impl Context<'_> {
    pub(super) fn program(&self, host: &Host) -> Result<Program, Invalid> {
        let program = match (&host.command, host.service) {
            (Some(_), None) if host.init.is_some() => {
                Err(Invalid::at("init", "`init` needs a `service`"))
            }
            (Some(_), None) if !host.settings.is_empty() => {
                Err(Invalid::at("settings", "`settings` needs a `service`"))
            }
            (Some(command), None) => self.command(command, host.upgrade.as_ref()),
            (None, Some(_)) if host.upgrade.is_some() => {
                Err(Invalid::at("upgrade", "`upgrade` needs a `command`"))
            }
            (None, Some(service)) => self.service(service, host),
            _ => Err(Invalid::at("command", "expected either `command` or `service`")),
        };
        self.configure(program?.defined_by_file(), host)
    }

    fn command(&self, command: &Command, upgrade: Option<&Command>) -> Result<Program, Invalid> {
        let (executable, arguments) = split("command", command)?;
        let reveal = |word: &String| self.variables.reveal(word);
        let mut program = Program::new(executable).args(arguments.iter().map(reveal));
        if let Some(upgrade) = upgrade {
            let (executable, arguments) = split("upgrade", upgrade)?;
            program = program.upgrade(executable, arguments.iter().map(reveal));
        }
        Ok(program.current_dir(self.directory).mapping(self.mapping.clone()))
    }

    fn service(&self, service: Service, host: &Host) -> Result<Program, Invalid> {
        let init = host.init.as_ref().map(|file| self.directory.join(file));
        if let Some(file) = init.as_ref().filter(|file| !file.is_file()) {
            return Err(Invalid::at(
                "init",
                format!("{} is not a file{}", file.display(), near::file(file)),
            ));
        }
        let settings = host.settings.iter().map(|(name, value)| (name, value.to_string()));
        let prepared = match service {
            Service::Postgres => {
                let server = init.iter().fold(Postgres::new(), Postgres::init_file);
                settings
                    .fold(server, |server, (name, value)| server.setting(name, &value))
                    .prepare()
            }
            Service::Redis => {
                let server = init.iter().fold(Redis::new(), Redis::init_file);
                settings
                    .fold(server, |server, (name, value)| server.setting(name, &value))
                    .prepare()
            }
        };
        prepared.map_err(|error| Invalid::at("service", error))
    }

    fn configure(&self, mut program: Program, host: &Host) -> Result<Program, Invalid> {
        for (name, value) in &host.env {
            let value = value.to_string();
            if name.is_empty() || name.contains(['=', '\0']) || value.contains('\0') {
                let message = "a variable needs a name without `=`, and must not contain NUL";
                return Err(Invalid::at(name, message).within("env"));
            }
            program = program.env(name, value);
        }
        for name in host.secrets.iter() {
            let value =
                self.variables.value(name).map_err(|error| Invalid::at("secrets", error))?;
            program = program.env(name, value);
        }
        program =
            self.names.expand("after", &host.after)?.into_iter().fold(program, Program::after);
        if host.limits != schema::Limits::default() {
            program = program.limits(limits(&host.limits));
        }
        Ok(match &host.ready {
            Some(Ready::Port(port)) => program.ready_on_port(port.get()),
            Some(Ready::Line(text)) => program.ready_on_line(text),
            None => program,
        })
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
