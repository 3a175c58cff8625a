//! Observing a world from outside: observers, records, the digest and counters.

use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use super::{
    FiredFault, HostFacts, Moment, Pulse, ReceiptSites, Record, Sight, Watches, World, host,
};
use crate::fault::{ClockRange, clock_range};

impl World {
    /// Returns the progress counter for a watchdog thread.
    pub fn pulse(&self) -> Arc<Pulse> {
        Arc::clone(&self.pulse)
    }

    /// Lists the hosts in the order they were added.
    pub fn hosts(&self) -> Vec<HostFacts> {
        self.core.borrow().hosts.iter().map(host::Host::facts).collect()
    }

    /// Calls `observer` for every event as it is emitted.
    ///
    /// `Break` ends the run once the emitting task reaches its next `await`. The observer runs
    /// outside any host, and panics if it emits, waits or reads the time.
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
        self.core.borrow_mut().observers.add(Box::new(observer));
    }

    /// Calls `watcher` for every [`Sight`]: events, faults, pauses, crashes and failpoints. Like an
    /// observer, it must not call into the world.
    pub fn watch(&mut self, watcher: impl FnMut(&Sight<'_>) + 'static) {
        self.watch_only(Watches::ALL, watcher);
    }

    /// Calls `tap` for every data packet and for the waits of unmodified in-process code.
    #[doc(hidden)]
    pub fn tap(&mut self, tap: impl FnMut(&super::Tapped) + 'static) {
        self.core.borrow_mut().observers.taps.senders.push(Box::new(tap));
    }

    /// Calls `tap` for the data and the end of each connection between two hosts, as they arrive.
    #[doc(hidden)]
    pub fn tap_arrivals(&mut self, tap: impl FnMut(&super::ArrivedPacket) + 'static) {
        self.core.borrow_mut().observers.taps.arrivals.push(Box::new(tap));
    }

    /// Calls `tap` for the data from another host that arrives while a process can still read it.
    #[doc(hidden)]
    pub fn tap_receptions(&mut self, tap: impl FnMut(&super::SentPacket) + 'static) {
        self.core.borrow_mut().observers.taps.receptions.push(Box::new(tap));
    }

    /// Like `watch`, but guarantees only the `wanted` kinds.
    #[doc(hidden)]
    pub fn watch_only(&mut self, wanted: Watches, watcher: impl FnMut(&Sight<'_>) + 'static) {
        self.core.borrow_mut().observers.add_watcher(wanted, Box::new(watcher));
    }

    /// Returns the simulated time since the start.
    pub fn now(&self) -> Duration {
        Duration::from_nanos(self.core.borrow().now_ns)
    }

    /// Returns a SHA-256 digest of every event, fault and packet so far, with their times. Equal
    /// digests mean that two runs agree on all of these.
    pub fn digest(&self) -> [u8; 32] {
        self.core.borrow().history.digest.value()
    }

    /// Starts recording the digest's input, to find where two runs diverge. Uses much memory.
    pub fn record_trace(&mut self) {
        self.core.borrow_mut().history.digest.record_trace();
    }

    /// Returns the moments recorded since [`record_trace`](Self::record_trace).
    pub fn trace(&self) -> Vec<Moment> {
        let core = self.core.borrow();
        let mut moments = core.history.digest.trace_of(|host| core.hosts[host].name.clone());
        self.mask_trace(&mut moments);
        moments
    }

    /// Returns every event so far, in order.
    pub fn records(&self) -> std::cell::Ref<'_, [Record]> {
        std::cell::Ref::map(self.core.borrow(), |core| core.history.records.as_slice())
    }

    /// Returns the places in Rust code that have logged a receipt, or have evidently tried to.
    #[doc(hidden)]
    pub fn receipt_sites(&self) -> std::cell::Ref<'_, ReceiptSites> {
        std::cell::Ref::map(self.core.borrow(), |core| &core.history.receipt_sites)
    }

    /// Returns the faults injected so far, in order.
    pub fn faults_fired(&self) -> Vec<FiredFault> {
        self.core.borrow().history.fired.clone()
    }

    /// Returns the readings that any wall clock can have had so far.
    #[doc(hidden)]
    pub fn clock_range(&self) -> ClockRange {
        let duration = self.now() + Duration::from_nanos(self.core.borrow().fast_forwarded_ns);
        clock_range(duration, self.faults_fired().into_iter().map(|fired| fired.fault))
    }

    /// Returns the number of steps so far: queue entries processed plus host activations.
    pub fn steps(&self) -> u64 {
        self.core.borrow().scheduler.steps
    }

    /// Returns whether any host has evaluated an assertion.
    #[doc(hidden)]
    pub fn has_assertion(&self) -> bool {
        self.core.borrow().history.has_assertion
    }

    /// Returns the number of packets sent so far.
    pub fn packets(&self) -> u64 {
        self.core.borrow().history.packets
    }
}
