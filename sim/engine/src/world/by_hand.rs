//! Control by hand: what a test does to a world between two runs of it, and code on a host in the middle of
//! one.
//!
//! These are the faults of [plans](crate::fault), so they are in the trace and in the digest like any other.
//! A test strikes where the world is at rest, when all has happened that happens until then;
//! [`World::plan_so_far`] says when that was.

use std::cell::RefCell;
use std::net::IpAddr;

use super::{Core, RunEnd, UnknownHost, World, context};
use crate::fault::{Cut, FOR_EVER_US, Fault, PlannedFault, Trigger};

/// Strikes or ends a fault at once. Comes from [`World::by_hand`] and, on a host, from [`by_hand()`].
///
/// Its methods panic when there is no host of a name, and say which there are.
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
#[must_use = "it has one thing done"]
pub struct ByHand<'a>(Place<'a>);

/// Where somebody stands who lends a hand.
enum Place<'a> {
    /// Beside the world, at this moment of it.
    Beside {
        core: &'a RefCell<Core>,
        moment: Trigger,
    },
    OnHost,
}

/// Control by hand for code on a host. What it does there is part of that code, and so of no plan.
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
/// Outside of a simulation there is nothing to strike, and its methods panic.
pub fn by_hand() -> ByHand<'static> {
    ByHand(Place::OnHost)
}

/// The address of a host, for code on another.
///
/// ```
/// # use std::time::Duration;
/// # use holdover::{prelude::*, world::{RunEnd, WorldConfig}};
/// # let mut world = World::new(Seed(1), WorldConfig::default());
/// use holdover::{net::UdpSocket, world::lookup};
///
/// world.client("anna", || async {
///     let socket = UdpSocket::bind((lookup("anna"), 80)).await.unwrap();
///     assert_eq!(socket.local_addr().unwrap().ip(), lookup("anna"));
/// });
/// assert_eq!(world.run_until_clients_end(Duration::from_secs(60)), RunEnd::Stopped);
/// ```
///
/// # Panics
///
/// When there is no host of that name, and outside of a simulation.
#[track_caller]
pub fn lookup(name: &str) -> IpAddr {
    on_host(|core, _| core.address_of(name)).unwrap_or_else(|unknown| panic!("{unknown}"))
}

/// How many open TCP connections the process of a host has, for code on any host: whoever forgets to close
/// them has more and more.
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
/// When there is no host of that name, and outside of a simulation.
#[track_caller]
pub fn connections(name: &str) -> usize {
    let count = on_host(|core, _| {
        core.knows(&[name])?;
        Ok::<_, UnknownHost>(core.hosts[core.host_of(name)].sockets.connection_count())
    });
    count.unwrap_or_else(|unknown| panic!("{unknown}"))
}

#[track_caller]
fn on_host<R>(f: impl FnOnce(&mut Core, usize) -> R) -> R {
    context::with_current(f).expect("only code on a simulated host can reach its world so")
}

impl ByHand<'_> {
    /// Any fault strikes. One that lasts [for ever](FOR_EVER_US) goes on until one of the other methods
    /// ends it, or all heals.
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
        self.strike_now(fault);
    }

    #[track_caller]
    fn strike_now(&self, fault: Fault) {
        self.knows(&fault.hosts());
        match &self.0 {
            Place::Beside { core, moment } => {
                core.borrow_mut().strike_beside(moment.clone(), fault);
            }
            Place::OnHost => on_host(|core, host| core.strike_from(host, fault)),
        }
    }

    /// Two hosts do not hear each other any more. What is on its way between them shares the fate of what
    /// they send: a datagram is lost, a TCP segment arrives after the end, as if it had been sent again.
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

    /// The same in one direction.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// # world.host("anna", || async {});
    /// # world.host("shop", || async {});
    /// world.by_hand().partition_one_way("anna", "shop");
    /// assert_eq!(world.faults_fired()[0].fault.to_string(), "cut anna -> shop for ever");
    /// ```
    #[track_caller]
    pub fn partition_one_way(self, from: &str, to: &str) {
        self.cut(&[(from, to)], Cut::Whole);
    }

    /// Ends every partition that keeps two hosts apart. One of whole groups ends as a whole.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # use holdover::fault::{Fault, FOR_EVER_US};
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// # world.host("anna", || async {});
    /// # world.host("shop", || async {});
    /// let groups = vec![vec!["anna".into()], vec!["shop".into()]];
    /// world.by_hand().strike(Fault::PartitionGroups { groups, for_us: FOR_EVER_US });
    /// let _ = world.run_for(Duration::from_secs(2));
    /// world.by_hand().repair("anna", "shop");
    /// assert_eq!(world.plan_so_far()[0].fault.to_string(), "partition anna | shop for 2 s");
    /// ```
    #[track_caller]
    pub fn repair(self, a: &str, b: &str) {
        self.end(&[a, b], &|fault| parts(fault, a, b) || parts(fault, b, a));
    }

    /// Ends every partition that keeps one host from hearing another.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// # world.host("anna", || async {});
    /// # world.host("shop", || async {});
    /// world.by_hand().partition("anna", "shop");
    /// let _ = world.run_for(Duration::from_secs(2));
    /// world.by_hand().repair_one_way("anna", "shop"); // Only the shop hears again.
    /// let plan = world.plan_so_far();
    /// assert_eq!(plan[0].fault.to_string(), "cut anna -> shop for 2 s");
    /// assert_eq!(plan[1].fault.to_string(), "cut shop -> anna for ever");
    /// ```
    #[track_caller]
    pub fn repair_one_way(self, from: &str, to: &str) {
        self.end(&[from, to], &|fault| parts(fault, from, to));
    }

    /// All that two hosts send to each other is kept until it is [released](Self::release), and so is what
    /// is on its way; nothing is lost.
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
    /// # world.client("anna", || async {
    /// #     let socket = UdpSocket::bind("0.0.0.0:80").await.unwrap();
    /// #     for _ in 0..5 {
    /// #         socket.send_to(b"order", "shop:80").await.unwrap();
    /// #         sleep(Duration::from_secs(1)).await;
    /// #     }
    /// # });
    /// world.by_hand().hold("anna", "shop");
    /// let _ = world.run_until(Duration::from_secs(10)); // Anna orders five times.
    /// assert_eq!(world.records().len(), 0);
    /// world.by_hand().release("anna", "shop");
    /// let _ = world.run_until(Duration::from_secs(11));
    /// assert_eq!(world.records().len(), 5);
    /// ```
    #[track_caller]
    pub fn hold(self, a: &str, b: &str) {
        self.cut(&[(a, b), (b, a)], Cut::Held);
    }

    /// The same in one direction.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// # world.host("anna", || async {});
    /// # world.host("shop", || async {});
    /// world.by_hand().hold_one_way("anna", "shop");
    /// assert_eq!(world.faults_fired()[0].fault.to_string(), "hold anna -> shop for ever");
    /// ```
    #[track_caller]
    pub fn hold_one_way(self, from: &str, to: &str) {
        self.cut(&[(from, to)], Cut::Held);
    }

    /// What is [held](Self::hold) between two hosts sets out, in order.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// # world.host("anna", || async {});
    /// # world.host("shop", || async {});
    /// world.by_hand().hold_one_way("anna", "shop");
    /// let _ = world.run_for(Duration::from_secs(2));
    /// world.by_hand().release("anna", "shop");
    /// assert_eq!(world.plan_so_far()[0].fault.to_string(), "hold anna -> shop for 2 s");
    /// ```
    #[track_caller]
    pub fn release(self, a: &str, b: &str) {
        self.end(&[a, b], &|fault| holds(fault, a, b) || holds(fault, b, a));
    }

    /// The same in one direction.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// # world.host("anna", || async {});
    /// # world.host("shop", || async {});
    /// world.by_hand().hold("anna", "shop");
    /// world.by_hand().release_one_way("shop", "anna"); // Anna hears again.
    /// assert_eq!(world.plan_so_far()[0].fault.to_string(), "hold anna -> shop for ever");
    /// ```
    #[track_caller]
    pub fn release_one_way(self, from: &str, to: &str) {
        self.end(&[from, to], &|fault| holds(fault, from, to));
    }

    /// The process of a host stops, as by SIGSTOP.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # async fn bell() { loop { sleep(Duration::from_secs(1)).await; emit("ding") } }
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// # world.host("bell", bell);
    /// let _ = world.run_until(Duration::from_secs(3));
    /// world.by_hand().freeze("bell");
    /// let _ = world.run_until(Duration::from_secs(8));
    /// assert_eq!(world.records().len(), 3);
    /// ```
    #[track_caller]
    pub fn freeze(self, host: &str) {
        self.strike(Fault::Freeze { host: host.into(), for_us: FOR_EVER_US });
    }

    /// A host that was [frozen](Self::freeze) goes on.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # async fn bell() { loop { sleep(Duration::from_secs(1)).await; emit("ding") } }
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// # world.host("bell", bell);
    /// world.by_hand().freeze("bell");
    /// let _ = world.run_until(Duration::from_secs(5));
    /// world.by_hand().thaw("bell"); // It has not even begun to count.
    /// let _ = world.run_until(Duration::from_secs(8));
    /// assert_eq!(world.records().len(), 3);
    /// ```
    #[track_caller]
    pub fn thaw(self, host: &str) {
        self.end(
            &[host],
            &|fault| matches!(fault, Fault::Freeze { host: frozen, .. } if frozen == host),
        );
    }

    /// A machine loses power. It stays off until it is [bounced](Self::bounce).
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # async fn bell() { loop { sleep(Duration::from_secs(1)).await; emit("ding") } }
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// # world.host("bell", bell);
    /// let _ = world.run_until(Duration::from_secs(3));
    /// world.by_hand().crash("bell");
    /// let _ = world.run_until(Duration::from_secs(8));
    /// assert_eq!(world.records().len(), 3);
    /// ```
    #[track_caller]
    pub fn crash(self, host: &str) {
        self.strike(Fault::Crash { host: host.into(), restart_after_us: FOR_EVER_US });
    }

    /// A machine boots anew: one that has crashed does so now, any other crashes first.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # async fn bell() { loop { sleep(Duration::from_secs(1)).await; emit("ding") } }
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// # world.host("bell", bell);
    /// let _ = world.run_until(Duration::from_millis(3_500));
    /// world.by_hand().bounce("bell");
    /// let _ = world.run_until(Duration::from_secs(5));
    /// assert_eq!(world.records()[3].at_ns, 4_500_000_000); // It began to count anew.
    /// ```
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
            self.strike_now(Fault::PartitionOneWay { from, to, for_us: FOR_EVER_US, cut });
        }
    }

    /// Ends what is meant of all that is on; tells whether there was anything.
    #[track_caller]
    fn end(&self, hosts: &[&str], is_meant: &dyn Fn(&Fault) -> bool) -> bool {
        self.knows(hosts);
        match &self.0 {
            Place::Beside { core, .. } => core.borrow_mut().end_by_hand(is_meant),
            Place::OnHost => on_host(|core, _| core.end_by_hand(is_meant)),
        }
    }

    #[track_caller]
    fn knows(&self, hosts: &[&str]) {
        let known = match &self.0 {
            Place::Beside { core, .. } => core.borrow().knows(hosts),
            Place::OnHost => on_host(|core, _| core.knows(hosts)),
        };
        known.unwrap_or_else(|unknown| panic!("{unknown}"));
    }
}

/// Whether it is a partition that keeps one host from hearing another.
fn parts(fault: &Fault, from: &str, to: &str) -> bool {
    match fault {
        Fault::PartitionOneWay { from: sender, to: receiver, cut, .. } => {
            *cut != Cut::Held && (sender.as_str(), receiver.as_str()) == (from, to)
        }
        _ => fault.parts(from, to),
    }
}

/// Whether it holds what one host sends to another.
fn holds(fault: &Fault, from: &str, to: &str) -> bool {
    matches!(fault, Fault::PartitionOneWay { from: sender, to: receiver, cut: Cut::Held, .. }
        if (sender.as_str(), receiver.as_str()) == (from, to))
}

impl World {
    /// Control by hand: partitions and repairs, crashes and freezes between two runs. See [`ByHand`].
    ///
    /// Each time takes a microsecond at most, so that what was done first is first in a plan, too.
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
        let moment = Trigger::After { at_us: self.rest() };
        ByHand(Place::Beside { core: &self.core, moment })
    }

    /// Comes to rest at a whole microsecond at which nobody has lent a hand yet. Gives it, if anything has
    /// happened at all.
    fn rest(&mut self) -> Option<u64> {
        let at_us = {
            let core = &mut *self.core.borrow_mut();
            let now_ns = core.has_started.then_some(core.now_ns)?;
            let at_us = now_ns.div_ceil(1_000).max(core.first_free_us);
            core.first_free_us = at_us + 1;
            at_us
        };
        let end = self.run_until_ns(at_us * 1_000);
        let core = &mut *self.core.borrow_mut();
        core.now_ns = at_us * 1_000;
        if !matches!(end, RunEnd::Deadline | RunEnd::Idle) {
            core.broken = Some(end); // The next run is told so.
        }
        Some(at_us)
    }

    /// Every fault that was planned so far or struck by hand between two runs, with its moment and the time
    /// that it lasted.
    ///
    /// Planned again before the first run of a world that is the same otherwise, they do the same at the same
    /// moments, and the digest is the same. So a scenario that was played by hand becomes a
    /// plan that can be saved, replayed and made small. A [heal](World::heal) is no fault, and
    /// has to come again.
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

    /// The address of a host.
    ///
    /// ```
    /// # use holdover::{prelude::*, world::WorldConfig};
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// world.host("anna", || async {});
    /// world.host("shop", || async {});
    /// assert_ne!(world.lookup("anna"), world.lookup("shop"));
    /// ```
    ///
    /// # Panics
    ///
    /// When there is no host of that name.
    #[track_caller]
    pub fn lookup(&self, name: &str) -> IpAddr {
        self.core.borrow().address_of(name).unwrap_or_else(|unknown| panic!("{unknown}"))
    }
}

impl Core {
    fn address_of(&self, name: &str) -> Result<IpAddr, UnknownHost> {
        self.knows(&[name])?;
        Ok(self.lookup(name)[0])
    }

    /// Whether all of these are hosts.
    pub(super) fn knows(&self, names: &[&str]) -> Result<(), UnknownHost> {
        for name in names {
            if self.hosts.iter().all(|host| *host.name != **name) {
                let known: Vec<_> = self.hosts.iter().map(|host| &*host.name).collect();
                return Err(UnknownHost { name: (*name).into(), known: known.join(", ") });
            }
        }
        Ok(())
    }
}
