//! Clients that run once against servers, whose volumes are then cached.

use std::fmt;
use std::panic::AssertUnwindSafe;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use holdover_engine::fault::{FOR_EVER_US, Fault, PlannedFault, Trigger};
use holdover_engine::interface::Interface;
use holdover_engine::world::guest::OutputLine;
use holdover_engine::world::{RestartPolicy, Sight, SightKind, Watches, World, nanoseconds};

use super::job::{self, Failed};
use crate::connections::ConnectionWatch;
use crate::data::OutputReceiver;
use crate::export::Export;
use crate::program::Program;

/// The time that a host has to itself after its first boot. A health check can pass while an entrypoint
/// still runs its init scripts on a temporary server.
const SETTLE_FOR: Duration = Duration::from_secs(20);

/// In simulated time.
pub(super) const STOP_WITHIN: Duration = Duration::from_secs(300);

/// The least time for the clients after a host has used up its own. Most of `STOP_WITHIN` is spare.
const CLIENTS_WITHIN: Duration = Duration::from_secs(120);

/// Clients, such as migrations, that run once without faults before all runs.
///
/// When they have succeeded, the hosts get their stop signal. The hosts' volumes are then cached
/// like those of a [set-up](Program::setup).
///
/// ```ignore
/// let db = Postgres::new().prepare()?;
/// let migrate = Program::new("alembic").args(["upgrade", "head"]).after("db");
/// let migration = Preparation::new().host("db", db.clone()).client("migrate", migrate);
/// world.program("db", db.prepared_by(migration));
/// ```
#[derive(Clone, Debug, Default)]
#[must_use]
#[non_exhaustive]
pub struct Preparation {
    pub(super) members: Vec<Member>,
    pub(super) aliases: Vec<(String, Vec<String>)>,
    pub(super) built_in_hosts: Vec<Arc<BuiltInHost>>,
    pub(super) is_first_boot: bool,
}

type AddHost = Box<dyn Fn(&mut World) + Send + Sync>;

/// Its `Debug` output is part of the cache's key.
pub(super) struct BuiltInHost {
    identity: String,
    /// A test may pass a `Program` to `catch_unwind`.
    add: AssertUnwindSafe<AddHost>,
}

impl fmt::Debug for BuiltInHost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.identity)
    }
}

#[derive(Clone, Debug)]
pub(super) struct Member {
    pub(super) name: String,
    pub(super) program: Program,
    pub(super) is_client: bool,
}

impl Preparation {
    /// Describes a preparation without hosts.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a server.
    pub fn host(mut self, name: &str, mut program: Program) -> Self {
        program.arguments.retain(|argument| !program.arguments_of_runs.contains(argument));
        program.last_step = None;
        self.members.push(Member { name: name.into(), program, is_client: false });
        self
    }

    /// Adds a program that must exit with 0.
    pub fn client(mut self, name: &str, program: Program) -> Self {
        self.members.push(Member { name: name.into(), program, is_client: true });
        self
    }

    /// Makes `name` resolve to all of `hosts`, as `World::alias` does.
    pub fn alias(mut self, name: &str, hosts: impl IntoIterator<Item: Into<String>>) -> Self {
        self.aliases.push((name.into(), hosts.into_iter().map(Into::into).collect()));
        self
    }

    /// Adds a host that runs no program, such as a stand-in. `identity` must change with its behavior.
    #[doc(hidden)]
    pub fn built_in_host(
        mut self,
        identity: String,
        add: impl Fn(&mut World) + Send + Sync + 'static,
    ) -> Self {
        self.built_in_hosts
            .push(Arc::new(BuiltInHost { identity, add: AssertUnwindSafe(Box::new(add)) }));
        self
    }

    pub(super) fn run(
        &self,
        world: &mut World,
        members: Vec<Member>,
        duration: Duration,
    ) -> Result<(), Failed> {
        let exports = self.add_members(world, members);
        let connections = ConnectionWatch::attach(world, &[]);
        self.run_members(world, &exports, duration).map_err(|mut failed| {
            let interface =
                Interface::from(self.members.iter().any(|one| one.program.interface.is_file()));
            let names = world.unknown_names();
            if self.is_first_boot {
                // The system may well have these hosts.
                failed.reason.extend(
                    names.iter().flat_map(|unknown| ["\n    it looked up ", &unknown.name]),
                );
                return failed;
            }
            failed.reason += &connections.advice(interface);
            if interface.is_file() && connections.has_misses() {
                failed.reason += "\nA preparation has only the hosts that its clients wait for, \
                     so also name the host in `after`.";
            }
            failed.reason.extend(world.tls_advice().iter().flat_map(|advice| ["\n", advice]));
            failed
        })
    }

    /// Returns each host that exports volumes, with their destination.
    fn add_members(&self, world: &mut World, members: Vec<Member>) -> Vec<(String, PathBuf)> {
        let mut exports = Vec::new();
        let has_clients = members.iter().any(|member| member.is_client);
        for Member { name, mut program, is_client } in members {
            if has_clients || self.is_first_boot {
                // Many servers create or migrate their database when they first start.
                program.limits.startup = job::duration_max(&program);
            }
            exports.extend(
                program.export.as_ref().map(|export| (name.clone(), export.real_target.clone())),
            );
            if is_client {
                world.program_client(&name, program);
            } else {
                world.program(&name, program);
            }
        }
        for host in &self.built_in_hosts {
            (host.add.0)(world);
        }
        for (name, hosts) in &self.aliases {
            world.alias(name, hosts);
        }
        exports
    }

    fn run_members(
        &self,
        world: &mut World,
        exports: &[(String, PathBuf)],
        duration: Duration,
    ) -> Result<(), Failed> {
        let awaited = |name: &str| {
            let own = self.members.iter().filter(|member| member.name == name);
            own.flat_map(|member| member.program.after.clone()).collect()
        };
        if let [Member { name, is_client: false, program }] = &self.members[..]
            && program.container.is_some()
        {
            if let Some(observer) = &program.first_boot_observer {
                relay_output(world, observer.begin(name));
            }
            // After a failed init script, a restart would succeed with half of the data.
            world.restart_policy(name, RestartPolicy::never());
            let waiter = format!("{name}-waiter");
            world.client(&waiter, || async {});
            world.start_after(&waiter, name);
            job::run_clients(world, duration + SETTLE_FOR, awaited)?;
            Failed::check(world.run_for(SETTLE_FOR))?;
            // A member of a cluster could have founded one of its own.
            if world.has_missed_name() {
                return Err(Failed {
                    host: name.clone(),
                    reason: "it has looked for another host".into(),
                });
            }
        } else {
            job::run_clients(world, duration + CLIENTS_WITHIN, awaited)?;
        }
        let trigger = Trigger::At { at_us: nanoseconds(world.now()) / 1_000 + 1 };
        for (host, _) in exports {
            let (host, trigger) = (host.clone(), trigger.clone());
            let fault =
                Fault::Terminate { host, grace_us: FOR_EVER_US, restart_after_us: FOR_EVER_US };
            world.plan(PlannedFault { trigger, fault }).expect("the host exists");
        }
        let running = || exports.iter().find(|(_, target)| !Export::volume_in(target, 0).exists());
        Failed::check(world.run_until_true(world.now() + STOP_WITHIN, |_| running().is_none()))?;
        let Some((host, _)) = running() else { return Ok(()) };
        let reason = format!(
            "it did not exit within {} simulated seconds of its stop signal{}",
            STOP_WITHIN.as_secs(),
            world.last_output(host)
        );
        Err(Failed { host: host.clone(), reason })
    }
}

fn relay_output(world: &mut World, receiver: OutputReceiver) {
    world.watch_only(Watches::of(&[SightKind::Shown]), move |sight| {
        if let Sight::Shown { at_ns, what, .. } = *sight
            && let Some(line) = what.downcast_ref::<OutputLine>()
        {
            receiver(Duration::from_nanos(at_ns), &line.text);
        }
    });
}
