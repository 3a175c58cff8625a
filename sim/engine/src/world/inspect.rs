//! Observing a world from outside: observers, records, the digest and counters.

use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use super::{FiredFault, HostFacts, Moment, Pulse, Record, Sight, Watches, World, host};

impl World {
    /// Shows to other threads that the world is alive. See [`Pulse`].
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # async fn bell() { loop { sleep(Duration::from_secs(1)).await; emit("ding") } }
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// # world.host("bell", bell);
    /// let pulse = world.pulse();
    /// let _ = world.run_for(Duration::from_secs(3));
    /// let last = std::thread::spawn(move || pulse.host()).join().unwrap();
    /// assert_eq!(last.as_deref(), Some("bell"));
    /// ```
    pub fn pulse(&self) -> Arc<Pulse> {
        Arc::clone(&self.pulse)
    }

    /// What is known about each host, in the order in which they were added.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # async fn bell() { loop { sleep(Duration::from_secs(1)).await; emit("ding") } }
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// # world.host("bell", bell);
    /// world.client("ringer", || async {});
    /// let hosts = world.hosts();
    /// assert_eq!(hosts[0].name, "bell");
    /// assert!(hosts[1].is_client);
    /// ```
    pub fn hosts(&self) -> Vec<HostFacts> {
        self.core.borrow().hosts.iter().map(host::Host::facts).collect()
    }

    /// Shows every record to `observer`, in order, at the moment when it is emitted.
    ///
    /// `Break` ends the run: the task that emitted the record goes on to its next await and
    /// nothing else runs. An observer looks on from outside: if it emits, waits or asks for
    /// the time, it panics.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # async fn bell() { loop { sleep(Duration::from_secs(1)).await; emit("ding") } }
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// # world.host("bell", bell);
    /// # use std::ops::ControlFlow;
    /// world.observe(|record| {
    ///     if record.sequence == 2 { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    /// });
    /// assert_eq!(world.run_for(Duration::from_secs(60)), RunEnd::Stopped);
    /// assert_eq!(world.now(), Duration::from_secs(3));
    /// ```
    pub fn observe(&mut self, observer: impl FnMut(&Record) -> ControlFlow<()> + 'static) {
        self.core.borrow_mut().observers.push(Box::new(observer));
    }

    /// Shows to `watcher` all that can be seen from outside at the moment when it happens:
    /// records, faults, pauses, crashes, points. Like an observer it must not touch the world.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # async fn bell() { loop { sleep(Duration::from_secs(1)).await; emit("ding") } }
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// # world.host("bell", bell);
    /// let (seen, sights) = std::sync::mpsc::channel();
    /// world.watch(move |sight| {
    ///     if let Sight::Waits { for_ns, .. } = *sight {
    ///         seen.send(for_ns).unwrap();
    ///     }
    /// });
    /// let _ = world.run_for(Duration::from_millis(1_500));
    /// assert_eq!(sights.try_iter().collect::<Vec<_>>(), [1_000_000_000; 2]);
    /// ```
    pub fn watch(&mut self, watcher: impl FnMut(&Sight<'_>) + 'static) {
        self.watch_only(Watches::ALL, watcher);
    }

    /// The same for whoever can do without all other kinds of sights. He may be shown them all the same.
    #[doc(hidden)]
    pub fn watch_only(&mut self, wanted: Watches, watcher: impl FnMut(&Sight<'_>) + 'static) {
        let core = &mut *self.core.borrow_mut();
        core.watched = Watches::union(&[core.watched, wanted]);
        core.watchers.push(Box::new(watcher));
    }

    /// The time since the start.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// world.client("ringer", || sleep(Duration::from_secs(2)));
    /// let _ = world.run_until_clients_end(Duration::from_secs(60));
    /// assert_eq!(world.now(), Duration::from_secs(2)); // So long did it take.
    /// ```
    pub fn now(&self) -> Duration {
        Duration::from_nanos(self.core.borrow().now_ns)
    }

    /// A digest over all that happened so far: every event, fault and packet with its time.
    /// Runs whose digests are equal cannot be told apart by any of these.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # async fn bell() { loop { sleep(Duration::from_secs(1)).await; emit("ding") } }
    /// let digest = || {
    ///     let mut world = World::new(Seed(1), WorldConfig::default());
    ///     world.host("bell", bell);
    ///     let _ = world.run_for(Duration::from_secs(3));
    ///     world.digest()
    /// };
    /// assert_eq!(digest(), digest()); // Not if the bell went by a real clock.
    /// ```
    pub fn digest(&self) -> [u8; 32] {
        self.core.borrow().digest.value()
    }

    /// Keeps from now on everything that goes into the digest, so that two runs whose digests
    /// differ can be compared moment by moment. This takes much memory.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # async fn bell() { loop { sleep(Duration::from_secs(1)).await; emit("ding") } }
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// # world.host("bell", bell);
    /// let _ = world.run_for(Duration::from_secs(2));
    /// world.record_trace();
    /// let _ = world.run_for(Duration::from_secs(1));
    /// assert_eq!(world.trace().len(), 1);
    /// ```
    pub fn record_trace(&mut self) {
        self.core.borrow_mut().digest.record_trace();
    }

    /// What was kept since [`record_trace`](Self::record_trace), in order.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # async fn bell() { loop { sleep(Duration::from_secs(1)).await; emit("ding") } }
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// # world.host("bell", bell);
    /// world.record_trace();
    /// let _ = world.run_for(Duration::from_secs(3));
    /// assert_eq!(world.trace()[1].to_string(), r#"2000.000000 ms, bell: event: "ding""#);
    /// ```
    pub fn trace(&self) -> Vec<Moment> {
        let core = self.core.borrow();
        core.digest.trace_of(|host| core.hosts[host].name.clone())
    }

    /// Every event so far, in order.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # async fn bell() { loop { sleep(Duration::from_secs(1)).await; emit("ding") } }
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// # world.host("bell", bell);
    /// let _ = world.run_for(Duration::from_secs(3));
    /// let times: Vec<_> = world.records().iter().map(|record| record.at_ns / 1_000_000).collect();
    /// assert_eq!(times, [1_000, 2_000, 3_000]);
    /// ```
    pub fn records(&self) -> std::cell::Ref<'_, [Record]> {
        std::cell::Ref::map(self.core.borrow(), |core| core.records.as_slice())
    }

    /// The faults that have struck so far, in order.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # async fn bell() { loop { sleep(Duration::from_secs(1)).await; emit("ding") } }
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// # world.host("bell", bell);
    /// # use holdover::fault::{Fault, PlannedFault, Trigger};
    /// for at_us in [1_500_000, 60_000_000] {
    ///     let fault = Fault::Freeze { host: "bell".into(), for_us: 2_000_000 };
    ///     world.plan(PlannedFault { trigger: Trigger::At { at_us }, fault })?;
    /// }
    /// let _ = world.run_for(Duration::from_secs(5));
    /// assert_eq!(world.faults_fired().len(), 1); // The other one is still to come.
    /// # Ok::<(), holdover::world::UnknownHost>(())
    /// ```
    pub fn faults_fired(&self) -> Vec<FiredFault> {
        self.core.borrow().fired.clone()
    }

    /// How many steps were taken so far: happenings and runs of hosts.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # async fn bell() { loop { sleep(Duration::from_secs(1)).await; emit("ding") } }
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// world.host_with("bell", HostOptions { plain_timers: false }, bell);
    /// let _ = world.run_for(Duration::from_secs(3));
    /// let steps = world.steps();
    /// let _ = world.run_for(Duration::from_millis(900)); // The bell is silent.
    /// assert_eq!(world.steps(), steps);
    /// ```
    pub fn steps(&self) -> u64 {
        self.core.borrow().steps
    }

    /// How many packets were sent on their way so far.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # async fn bell() { loop { sleep(Duration::from_secs(1)).await; emit("ding") } }
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// # world.host("bell", bell);
    /// # use holdover::net::UdpSocket;
    /// world.client("ringer", || async {
    ///     let socket = UdpSocket::bind("0.0.0.0:80").await?;
    ///     socket.send_to(b"ring", "bell:80").await.map(drop)
    /// });
    /// let _ = world.run_for(Duration::from_secs(3));
    /// assert_eq!(world.packets(), 2); // The bell's machine answers that nobody listens there.
    /// ```
    pub fn packets(&self) -> u64 {
        self.core.borrow().packets
    }
}
