//! Manual fault injection, from the test or from code on a host.
//!
//! These are the same [faults](crate::fault) as in plans, so they enter the trace and the digest.
//! [`World::plan_so_far`] turns a manual scenario into a plan.

use std::cell::RefCell;
use std::net::IpAddr;
use std::time::Duration;

use super::request;
use super::{Core, RunEnd, UnknownHost, World, context};
use crate::fault::{Cut, FOR_EVER_US, Fault, PlannedFault, Trigger};

/// Injects or ends a fault immediately. Created by [`World::by_hand`] or, on a host, by
/// [`by_hand()`].
///
/// All methods panic if a host name is unknown.
///
/// ```
/// use std::time::Duration;
///
/// use holdover::net::UdpSocket;
/// use holdover::time::timeout;
/// use holdover::world::{RunEnd, World, WorldConfig, by_hand};
/// # use holdover::random::Seed;
///
/// let mut world = World::new(Seed(1), WorldConfig::default());
/// world.host("shop", || async {
///     let socket = UdpSocket::bind("0.0.0.0:80").await.unwrap();
///     while let Ok((_, buyer)) = socket.recv_from(&mut [0; 8]).await {
///         socket.send_to(b"sold", buyer).await.unwrap();
///     }
/// });
/// world.client("anna", || async {
///     let socket = UdpSocket::bind("0.0.0.0:80").await.unwrap();
///     let second = Duration::from_secs(1);
///
///     by_hand().hold("anna", "shop");
///     socket.send_to(b"order", "shop:80").await.unwrap();
///     assert!(timeout(second, socket.recv_from(&mut [0; 8])).await.is_err());
///
///     by_hand().release("anna", "shop");
///     assert!(timeout(second, socket.recv_from(&mut [0; 8])).await.is_ok());
/// });
/// assert_eq!(world.run_until_clients_end(Duration::from_secs(60)), RunEnd::Stopped);
/// ```
#[must_use = "call one of its methods to inject a fault"]
pub struct ByHand<'a>(Origin<'a>);

/// The location of the injecting code.
enum Origin<'a> {
    /// In the test, between runs.
    Test {
        core: &'a RefCell<Core>,
        trigger: Trigger,
    },
    Host,
}

/// Injects faults from code on a host. They are part of that code and are not recorded in the plan.
///
/// ```
/// # use std::time::Duration;
/// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
/// # async fn bell() { loop { sleep(Duration::from_secs(1)).await; emit("ding") } }
/// # let mut world = World::new(Seed(1), WorldConfig::default());
/// # world.host("bell", bell);
/// use holdover::world::by_hand;
///
/// world.client("thief", || async {
///     sleep(Duration::from_millis(1_500)).await;
///     by_hand().crash("bell");
/// });
/// let _ = world.run_for(Duration::from_secs(10));
/// assert_eq!(world.records().len(), 1);
/// ```
///
/// The methods panic outside a simulation.
pub fn by_hand() -> ByHand<'static> {
    ByHand(Origin::Host)
}

/// Returns a host's address, for code on any host.
///
/// # Panics
///
/// Panics if the host is unknown, or outside a simulation.
#[track_caller]
pub fn lookup(name: &str) -> IpAddr {
    on_host(|core, _| core.address_of(name)).unwrap_or_else(|unknown| panic!("{unknown}"))
}

/// Returns the number of TCP connections that a host has open, to detect leaks.
///
/// ```
/// # use std::time::Duration;
/// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
/// # let mut world = World::new(Seed(1), WorldConfig::default());
/// use holdover::{net::{TcpListener, TcpStream}, world::connections};
///
/// world.host("shop", || async {
///     let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
///     let mut forgotten = Vec::new();
///     while let Ok((buyer, _)) = listener.accept().await { forgotten.push(buyer) }
/// });
/// world.client("anna", || async {
///     for _ in 0..3 {
///         TcpStream::connect("shop:80").await.unwrap();
///     }
///     sleep(Duration::from_secs(1)).await;
///     assert_eq!((connections("anna"), connections("shop")), (0, 3));
/// });
/// assert_eq!(world.run_until_clients_end(Duration::from_secs(60)), RunEnd::Stopped);
/// ```
///
/// # Panics
///
/// Panics if the host is unknown, or outside a simulation.
#[track_caller]
pub fn connections(name: &str) -> usize {
    let count = on_host(|core, _| {
        core.find_host(name).map(|host| core.hosts[host].sockets.connection_count())
    });
    count.unwrap_or_else(|unknown| panic!("{unknown}"))
}

#[track_caller]
fn on_host<R>(f: impl FnOnce(&mut Core, usize) -> R) -> R {
    request::refuse_if_isolated(
        "`by_hand`, `lookup` or `connections`",
        "planned faults and `tokio::net::lookup_host`",
    );
    context::with_current(f).expect("this function works only on a simulated host")
}

impl ByHand<'_> {
    /// Injects any fault. With a duration of [`FOR_EVER_US`], it lasts until another method ends it
    /// or the world heals.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # async fn bell() { loop { sleep(Duration::from_secs(1)).await; emit("ding") } }
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// # world.host("bell", bell);
    /// # use holdover::fault::Fault;
    /// let _ = world.run_for(Duration::from_secs(3));
    /// // Its clocks run at twice their rate.
    /// let (host, for_us) = ("bell".into(), 2_000_000);
    /// world.by_hand().strike(Fault::ClockDrift { host, ppm: 1_000_000, for_us });
    /// let _ = world.run_for(Duration::from_secs(2));
    /// assert_eq!(world.records().len(), 3 + 2 * 2);
    /// ```
    #[track_caller]
    pub fn strike(self, fault: Fault) {
        self.inject(fault);
    }

    #[track_caller]
    fn inject(&self, fault: Fault) {
        self.check_hosts(&fault.hosts());
        match &self.0 {
            Origin::Test { core, trigger } => {
                core.borrow_mut().inject_from_test(trigger.clone(), fault);
            }
            Origin::Host => on_host(|core, host| core.inject_from_host(host, fault)),
        }
    }

    /// Blocks traffic between two hosts, including in-flight packets. Datagrams are dropped; TCP
    /// segments arrive after the partition ends.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # use holdover::net::UdpSocket;
    /// # async fn shop() {
    /// #     let socket = UdpSocket::bind("0.0.0.0:80").await.unwrap();
    /// #     while socket.recv_from(&mut [0; 8]).await.is_ok() { emit("ordered") }
    /// # }
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// # world.host("shop", shop);
    /// world.client("anna", || async {
    ///     let socket = UdpSocket::bind("0.0.0.0:80").await.unwrap();
    ///     for _ in 0..5 {
    ///         socket.send_to(b"order", "shop:80").await.unwrap();
    ///         sleep(Duration::from_secs(1)).await;
    ///     }
    /// });
    /// let _ = world.run_until(Duration::from_millis(1_500)); // Two orders have arrived.
    /// world.by_hand().partition("anna", "shop");
    /// let _ = world.run_until(Duration::from_millis(3_500)); // Two are lost.
    /// world.by_hand().repair("anna", "shop");
    /// let _ = world.run_until(Duration::from_secs(10));
    /// assert_eq!(world.records().len(), 3);
    /// ```
    #[track_caller]
    pub fn partition(self, a: &str, b: &str) {
        self.cut(&[(a, b), (b, a)], Cut::Whole);
    }

    /// Like [`partition`](Self::partition), in one direction.
    #[track_caller]
    pub fn partition_one_way(self, from: &str, to: &str) {
        self.cut(&[(from, to)], Cut::Whole);
    }

    /// Ends every partition between two hosts. A partition of groups ends entirely.
    #[track_caller]
    pub fn repair(self, a: &str, b: &str) {
        self.end(&[a, b], &|fault| is_partition(fault, a, b) || is_partition(fault, b, a));
    }

    /// Ends every partition that blocks traffic from `from` to `to`.
    #[track_caller]
    pub fn repair_one_way(self, from: &str, to: &str) {
        self.end(&[from, to], &|fault| is_partition(fault, from, to));
    }

    /// Holds all packets between two hosts, including those in flight, until
    /// [`release`](Self::release). None are dropped.
    #[track_caller]
    pub fn hold(self, a: &str, b: &str) {
        self.cut(&[(a, b), (b, a)], Cut::Held);
    }

    /// Like [`hold`](Self::hold), in one direction.
    #[track_caller]
    pub fn hold_one_way(self, from: &str, to: &str) {
        self.cut(&[(from, to)], Cut::Held);
    }

    /// Delivers the [held](Self::hold) packets between two hosts, in order.
    #[track_caller]
    pub fn release(self, a: &str, b: &str) {
        self.end(&[a, b], &|fault| is_hold(fault, a, b) || is_hold(fault, b, a));
    }

    /// Like [`release`](Self::release), in one direction.
    #[track_caller]
    pub fn release_one_way(self, from: &str, to: &str) {
        self.end(&[from, to], &|fault| is_hold(fault, from, to));
    }

    /// Pauses a host's process, as `SIGSTOP` does.
    #[track_caller]
    pub fn freeze(self, host: &str) {
        self.strike(Fault::Freeze { host: host.into(), for_us: FOR_EVER_US });
    }

    /// [Suspends](Fault::Suspend) a host's machine, which stops its monotonic clock.
    #[track_caller]
    pub fn suspend(self, host: &str) {
        self.strike(Fault::Suspend { host: host.into(), for_us: FOR_EVER_US });
    }

    /// Resumes a [frozen](Self::freeze) or [suspended](Self::suspend) host, with all its threads.
    #[track_caller]
    pub fn thaw(self, host: &str) {
        self.end(&[host], &|fault| {
            matches!(fault, Fault::Freeze { .. } | Fault::FreezeOne { .. } | Fault::Suspend { .. })
                && fault.hosts() == [host]
        });
    }

    /// [Kills](Fault::Kill) a host's process. It stays down until it is [bounced](Self::bounce).
    #[track_caller]
    pub fn kill(self, host: &str) {
        self.strike(Fault::Kill { host: host.into(), restart_after_us: FOR_EVER_US });
    }

    /// Sends `SIGTERM` to a host's process, and kills it if it is still running after `grace`. A
    /// new process starts as soon as it has ended, as in a deployment.
    #[track_caller]
    pub fn terminate(self, host: &str, grace: Duration) {
        let grace_us = u64::try_from(grace.as_micros()).unwrap_or(u64::MAX).min(FOR_EVER_US);
        self.strike(Fault::Terminate { host: host.into(), grace_us, restart_after_us: 0 });
    }

    /// Cuts a host's power. It stays off until it is [bounced](Self::bounce).
    #[track_caller]
    pub fn crash(self, host: &str) {
        self.strike(Fault::Crash { host: host.into(), restart_after_us: FOR_EVER_US });
    }

    /// Restarts a crashed or killed host. A running host is crashed first.
    #[track_caller]
    pub fn bounce(self, host: &str) {
        let is_down = |fault: &Fault| fault.crashes() == Some(host);
        if !self.end(&[host], &is_down) {
            self.strike(Fault::Crash { host: host.into(), restart_after_us: 0 });
        }
    }

    #[track_caller]
    fn cut(&self, links: &[(&str, &str)], cut: Cut) {
        for &(from, to) in links {
            let (from, to) = (from.into(), to.into());
            self.inject(Fault::PartitionOneWay { from, to, for_us: FOR_EVER_US, cut });
        }
    }

    /// Ends the matching active faults, and returns whether there were any.
    #[track_caller]
    fn end(&self, hosts: &[&str], is_selected: &dyn Fn(&Fault) -> bool) -> bool {
        self.check_hosts(hosts);
        match &self.0 {
            Origin::Test { core, .. } => core.borrow_mut().end_by_hand(is_selected),
            Origin::Host => on_host(|core, _| core.end_by_hand(is_selected)),
        }
    }

    #[track_caller]
    fn check_hosts(&self, hosts: &[&str]) {
        let known = match &self.0 {
            Origin::Test { core, .. } => core.borrow().check_hosts(hosts),
            Origin::Host => on_host(|core, _| core.check_hosts(hosts)),
        };
        known.unwrap_or_else(|unknown| panic!("{unknown}"));
    }
}

/// Whether `fault` is a partition, other than a hold, that blocks traffic from `from` to `to`.
fn is_partition(fault: &Fault, from: &str, to: &str) -> bool {
    match fault {
        Fault::PartitionOneWay { from: sender, to: receiver, cut, .. } => {
            *cut != Cut::Held && (sender.as_str(), receiver.as_str()) == (from, to)
        }
        _ => fault.parts(from, to),
    }
}

/// Whether `fault` holds the packets from `from` to `to`.
fn is_hold(fault: &Fault, from: &str, to: &str) -> bool {
    matches!(fault, Fault::PartitionOneWay { from: sender, to: receiver, cut: Cut::Held, .. }
        if (sender.as_str(), receiver.as_str()) == (from, to))
}

impl World {
    /// Injects faults between runs. See [`ByHand`].
    ///
    /// Each call advances time by at most a microsecond, so that a plan preserves the order of
    /// calls.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # async fn bell() { loop { sleep(Duration::from_secs(1)).await; emit("ding") } }
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// # world.host("bell", bell);
    /// let _ = world.run_for(Duration::from_secs(3));
    /// world.by_hand().crash("bell");
    /// let _ = world.run_for(Duration::from_secs(3));
    /// world.by_hand().bounce("bell");
    /// let _ = world.run_for(Duration::from_secs(3));
    /// assert_eq!(world.records().len(), 6);
    /// ```
    pub fn by_hand(&mut self) -> ByHand<'_> {
        let trigger = Trigger::After { at_us: self.advance_to_free_microsecond() };
        ByHand(Origin::Test { core: &self.core, trigger })
    }

    /// Advances to a whole microsecond without an earlier manual fault. Returns `None` before the
    /// first run.
    fn advance_to_free_microsecond(&mut self) -> Option<u64> {
        let at_us = {
            let core = &mut *self.core.borrow_mut();
            let now_ns = core.scheduler.has_started.then_some(core.now_ns)?;
            core.plans.reserve_manual_us(now_ns)
        };
        let end = self.run_until_ns(at_us * 1_000);
        let core = &mut *self.core.borrow_mut();
        core.now_ns = at_us * 1_000;
        if !matches!(end, RunEnd::Deadline | RunEnd::Idle) {
            core.ending.broken = Some(end); // The next run returns it.
        }
        Some(at_us)
    }

    /// Returns all faults planned or injected between runs so far, with their times and durations.
    ///
    /// Planning them in an identical fresh world reproduces the digest, so a manual scenario can be
    /// saved, replayed and shrunk. Calls to [`heal`](World::heal) are not included and must be
    /// repeated.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # async fn bell() { loop { sleep(Duration::from_secs(1)).await; emit("ding") } }
    /// let new_world = || {
    ///     let mut world = World::new(Seed(1), WorldConfig::default());
    ///     world.host("bell", bell);
    ///     world
    /// };
    /// let mut world = new_world();
    /// let _ = world.run_until(Duration::from_secs(3));
    /// world.by_hand().freeze("bell");
    /// let _ = world.run_until(Duration::from_secs(5));
    /// world.by_hand().thaw("bell");
    /// let _ = world.run_until(Duration::from_secs(9));
    /// let (plan, digest) = (world.plan_so_far(), world.digest());
    /// drop(world);
    ///
    /// let mut again = new_world();
    /// for planned in plan {
    ///     assert_eq!(planned.trigger.to_string(), "after 3 s");
    ///     assert_eq!(planned.fault.to_string(), "freeze bell for 2 s");
    ///     again.plan(planned)?;
    /// }
    /// let _ = again.run_until(Duration::from_secs(9));
    /// assert_eq!(again.digest(), digest);
    /// # Ok::<(), holdover::world::UnknownHost>(())
    /// ```
    pub fn plan_so_far(&self) -> Vec<PlannedFault> {
        self.core.borrow().plans.planned.clone()
    }

    /// Returns a host's address.
    ///
    /// # Panics
    ///
    /// Panics if the host is unknown.
    #[track_caller]
    pub fn lookup(&self, name: &str) -> IpAddr {
        self.core.borrow().address_of(name).unwrap_or_else(|unknown| panic!("{unknown}"))
    }
}

impl Core {
    fn address_of(&self, name: &str) -> Result<IpAddr, UnknownHost> {
        self.find_host(name).map(|_| self.lookup(name)[0])
    }

    /// Fails if any of `names` is not a host.
    pub(super) fn check_hosts(&self, names: &[&str]) -> Result<(), UnknownHost> {
        names.iter().try_for_each(|name| self.find_host(name).map(drop))
    }
}
