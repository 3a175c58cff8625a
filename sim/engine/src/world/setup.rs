//! Adding hosts to a world.

use std::future::Future;
use std::rc::Rc;

use super::host::{Boot, Host};
use super::{HostOptions, Machine, World};
use crate::kernel::socket::Sockets;

impl World {
    /// Adds a host that may use tokio's timers directly. See [`host_with`](Self::host_with).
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
    pub fn host<F: Future<Output = ()> + 'static>(
        &mut self,
        name: &str,
        boot: impl Fn() -> F + 'static,
    ) {
        self.host_with(name, HostOptions::default(), boot);
    }

    /// Adds a host. `boot` makes its main task, at the start and again at each restart.
    ///
    /// The host goes on when its main task ends, for the sake of the tasks that it spawned.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # async fn bell() { loop { sleep(Duration::from_secs(1)).await; emit("ding") } }
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// // All that this bell waits for comes from `holdover::time`.
    /// world.host_with("bell", HostOptions { plain_timers: false }, bell);
    /// let _ = world.run_for(Duration::from_secs(60));
    /// assert_eq!(world.records().len(), 60);
    /// assert!(world.steps() < 200); // With plain timers there are more than 120 000.
    /// ```
    ///
    /// # Panics
    ///
    /// When the name is taken.
    pub fn host_with<F: Future<Output = ()> + 'static>(
        &mut self,
        name: &str,
        options: HostOptions,
        boot: impl Fn() -> F + 'static,
    ) {
        self.add_host(name, options, Rc::new(move || Box::pin(boot())));
    }

    /// Has code on all hosts read a folder or file of the machine on which the world runs, where it looks for
    /// one that the host does not have. Nothing is ever written there. `/usr`, `/proc` and certificates are
    /// shared from the start.
    ///
    /// Only for code that opens files by itself, under `holdover-unchanged`: [`fs`](crate::fs) knows nothing
    /// but the disk of the host.
    ///
    /// ```
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// # use holdover::prelude::*;
    /// # use holdover::world::WorldConfig;
    /// world.share("/opt/dictionaries");
    /// ```
    pub fn share(&mut self, path: &str) {
        let path = path.trim_end_matches('/').as_bytes().to_vec();
        self.core.borrow_mut().shared.push(path);
    }

    /// Adds a host that is off until it is [switched on](Self::switch_on): a replacement, or somebody
    /// who looks at what is left in the end.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # async fn bell() { loop { sleep(Duration::from_secs(1)).await; emit("ding") } }
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// # world.host("bell", bell);
    /// world.host_off("spare", HostOptions::default(), bell);
    /// let _ = world.run_for(Duration::from_secs(3));
    /// assert_eq!(world.records().len(), 3); // The spare bell is silent.
    /// ```
    ///
    /// # Panics
    ///
    /// When the name is taken.
    pub fn host_off<F: Future<Output = ()> + 'static>(
        &mut self,
        name: &str,
        options: HostOptions,
        boot: impl Fn() -> F + 'static,
    ) {
        self.host_with(name, options, boot);
        self.is_off_at_first();
    }

    /// The host that was added last is off: to all others it is like one that has crashed.
    pub(super) fn is_off_at_first(&mut self) {
        let core = &mut *self.core.borrow_mut();
        let host = core.hosts.last_mut().expect("one was just added");
        host.crashes = 1;
        host.is_off = true;
    }

    /// Switches a host on that was [off](Self::host_off). One that is on stays so.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # async fn bell() { loop { sleep(Duration::from_secs(1)).await; emit("ding") } }
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// # world.host("bell", bell);
    /// world.host_off("spare", HostOptions::default(), bell);
    /// let _ = world.run_until(Duration::from_secs(5));
    /// world.switch_on("spare");
    /// let _ = world.run_until(Duration::from_secs(8));
    /// assert_eq!(world.records().len(), 8 + 3);
    /// ```
    ///
    /// # Panics
    ///
    /// When there is no host of that name.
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
            "there already is a host called `{name}`",
        );
        let index = core.hosts.len();
        let addresses = core.network.add_host();
        let sockets = Sockets::new(addresses, self.config.capacity);
        let host = Host::new(name, index, sockets, options.plain_timers);
        self.pulse.add_host(host.name.clone());
        core.hosts.push(host);
        core.runtimes.push(None);
        self.machines.push(Machine { boot, process: None });
        if core.has_started {
            core.mark_ready(index);
            core.tick_if_needed();
        }
    }

    /// Runs every host that was added so far as one with [plain
    /// timers](HostOptions::plain_timers), whatever its options say.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// world.host_with("bell", HostOptions { plain_timers: false }, || async {
    ///     tokio::time::sleep(Duration::from_secs(1)).await; // Nobody would see that this is over.
    ///     emit("ding");
    /// });
    /// world.expect_plain_timers();
    /// let _ = world.run_for(Duration::from_secs(3));
    /// assert_eq!(world.records().len(), 1);
    /// ```
    pub fn expect_plain_timers(&mut self) {
        for host in &mut self.core.borrow_mut().hosts {
            host.plain_timers = true;
        }
    }
}
