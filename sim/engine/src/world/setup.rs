//! Adding hosts to a world.

use std::future::Future;
use std::rc::Rc;
use std::time::{SystemTime, UNIX_EPOCH};

use super::host::Host;
use super::process::Boot;
use super::{HostOptions, Machine, RestartPolicy, START_TIMES_UNIX_S, World, nanoseconds, request};
use crate::kernel::socket::Sockets;

impl World {
    /// Sets the wall clock of every host at the start of the run. The default is
    /// [2026-01-01](super::START_UNIX_NS). To test several times, make them part of the workload.
    ///
    /// ```
    /// # use std::time::{Duration, UNIX_EPOCH};
    /// let shop = holdover::system("shop", |world| {
    ///     // 2028-02-29T00:00:00Z
    ///     world.set_start_time(UNIX_EPOCH + Duration::from_secs(1_835_395_200));
    ///     world.client("buyer", || async {
    ///         assert_eq!(holdover::time::unix_now().unix_ms() / 86_400_000, 21_243);
    ///     });
    /// });
    /// assert!(shop.sweep().runs(1).run().found_nothing());
    /// ```
    ///
    /// # Panics
    ///
    /// Panics if the year is not from 1971 to 2199, or if a host has already been added.
    pub fn set_start_time(&mut self, time: SystemTime) {
        assert!(self.machines.is_empty(), "call `set_start_time` before adding a host");
        let since_1970 = time.duration_since(UNIX_EPOCH).unwrap_or_default();
        assert!(
            START_TIMES_UNIX_S.contains(&since_1970.as_secs()),
            "the start time {time:?} is out of range; expected a year from 1971 to 2199"
        );
        self.core.borrow_mut().settings.start_unix_ns = nanoseconds(since_1970);
    }

    /// The [start time](Self::set_start_time).
    #[doc(hidden)]
    pub fn start_unix_ns(&self) -> u64 {
        self.core.borrow().settings.start_unix_ns
    }

    /// Adds a host.
    ///
    /// `boot` creates its main task, at the start and after each crash. Spawned tasks keep running
    /// when the main task ends, unless the host has a [restart policy](Self::restart_policy) or has
    /// received [`SIGTERM`](super::sigterm).
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// world.host("bell", || async {
    ///     tokio::time::sleep(Duration::from_secs(1)).await;
    ///     emit("ding");
    /// });
    /// let _ = world.run_for(Duration::from_secs(3));
    /// assert_eq!(world.records().len(), 1);
    /// ```
    ///
    /// # Panics
    ///
    /// Panics if the name is taken.
    pub fn host<F: Future<Output = ()> + 'static>(
        &mut self,
        name: &str,
        boot: impl Fn() -> F + 'static,
    ) {
        self.host_with(name, HostOptions::default(), boot);
    }

    /// Like [`host`](Self::host), with options.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # async fn bell() { loop { sleep(Duration::from_secs(1)).await; emit("ding") } }
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// // This host uses only the timers of `holdover::time`.
    /// world.host_with("bell", HostOptions { plain_timers: false }, bell);
    /// let _ = world.run_for(Duration::from_secs(60));
    /// assert_eq!(world.records().len(), 60);
    /// assert!(world.steps() < 200); // With plain timers there are more than 120 000.
    /// ```
    ///
    /// # Panics
    ///
    /// Panics if the name is taken.
    pub fn host_with<F: Future<Output = ()> + 'static>(
        &mut self,
        name: &str,
        options: HostOptions,
        boot: impl Fn() -> F + 'static,
    ) {
        let boot: Boot = Rc::new(move || {
            let main = Box::pin(boot());
            Box::pin(async move {
                main.await;
                request::main_returns();
            })
        });
        self.add_host(name, options, boot);
        self.apply_isolation(name);
    }

    /// Supervises a host: its process exits when its main task ends, and `policy` decides whether it
    /// is restarted.
    ///
    /// The exit status is 1 if the main task of a [`try_host`](Self::try_host) or a client returns
    /// an error, and otherwise 0. A client that has succeeded is never restarted. A panic still fails
    /// the run.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, world::{RestartPolicy, WorldConfig}};
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// world.try_host("worker", || async {
    ///     emit("started");
    ///     Err("lost the lease")
    /// });
    /// world.restart_policy("worker", RestartPolicy::on_failure().delay(Duration::from_secs(2)));
    /// let _ = world.run_for(Duration::from_secs(5));
    /// assert_eq!(world.records().len(), 3);
    /// ```
    ///
    /// # Panics
    ///
    /// Panics if the host is unknown.
    pub fn restart_policy(&mut self, name: &str, policy: RestartPolicy) {
        let core = &mut *self.core.borrow_mut();
        let host = core.host_of(name);
        core.hosts[host].lifecycle.policy = Some(policy);
    }

    /// Gives all hosts read-only access to a real file or directory, for paths that their own disks
    /// lack. `/usr`, `/proc` and certificates are shared by default.
    ///
    /// Applies only with `holdover-unchanged`; [`fs`](crate::fs) sees only the simulated disk.
    pub fn share(&mut self, path: &str) {
        self.core.borrow_mut().settings.share(path);
    }

    /// Adds a host that stays off until [`switch_on`](Self::switch_on), such as a replacement
    /// worker.
    ///
    /// # Panics
    ///
    /// Panics if the name is taken.
    pub fn host_off<F: Future<Output = ()> + 'static>(
        &mut self,
        name: &str,
        options: HostOptions,
        boot: impl Fn() -> F + 'static,
    ) {
        self.host_with(name, options, boot);
        self.start_switched_off();
    }

    /// Marks the last host as off. To its peers it looks crashed.
    pub(super) fn start_switched_off(&mut self) {
        let core = &mut *self.core.borrow_mut();
        let host = core.hosts.last_mut().expect("the host was just added");
        host.crashes = 1;
        host.is_off = true;
    }

    /// Boots a host added with [`host_off`](Self::host_off). Does nothing if it is already on.
    ///
    /// # Panics
    ///
    /// Panics if the host is unknown.
    pub fn switch_on(&mut self, name: &str) {
        let core = &mut *self.core.borrow_mut();
        let host = core.host_of(name);
        if std::mem::take(&mut core.hosts[host].is_off) {
            core.restart(host);
            core.tick_if_needed();
        }
    }

    pub(super) fn add_host(&mut self, name: &str, options: HostOptions, boot: Boot) {
        let mut core = self.core.borrow_mut();
        assert!(
            core.hosts.iter().all(|host| *host.name != *name),
            "a host named `{name}` already exists",
        );
        let index = core.hosts.len();
        let addresses = core.network.add_host();
        let sockets = Sockets::new(addresses, self.config.capacity);
        let mut host = Host::new(name, index, sockets, options.plain_timers);
        host.clock.fast_forward(0, core.fast_forwarded_ns);
        self.pulse.add_host(host.name.clone());
        core.hosts.push(host);
        core.scheduler.add_host();
        core.publish_tls_servers();
        self.machines.push(Machine { boot, process: None, guest: None });
        if core.scheduler.has_started {
            core.mark_ready(index);
            core.tick_if_needed();
        }
    }

    /// Enables [`HostOptions::plain_timers`] on every host added so far.
    pub fn expect_plain_timers(&mut self) {
        for host in &mut self.core.borrow_mut().hosts {
            host.plain_timers = !host.is_guest;
        }
    }
}
