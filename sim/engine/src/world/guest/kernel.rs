//! A guest's handle on its simulated machine.

use std::any::Any;
use std::borrow::Cow;
use std::cell::RefCell;
use std::net::IpAddr;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use rand_chacha::ChaCha8Rng;

use super::ThreadTurn;
use crate::evidence::{Evidence, Unsaid};
use crate::fault::ExecutionUnit;
use crate::world::engine::Core;
use crate::world::sight::see;
use crate::world::{CLIENT_SUCCEEDS, Pulse, RunEnd, TlsTerminator, context, nanoseconds, request};

/// The simulated kernel of the host that is running.
pub struct Kernel {
    pub(super) core: Rc<RefCell<Core>>,
    pub(super) host: usize,
    pub(super) pulse: Arc<Pulse>,
}

/// The readings of a host's clocks.
#[derive(Clone, Copy, PartialEq, Eq, Debug, serde::Serialize, serde::Deserialize)]
#[non_exhaustive]
pub struct Clocks {
    /// `CLOCK_MONOTONIC`.
    pub monotonic_ns: u64,
    /// `CLOCK_BOOTTIME`.
    pub boot_ns: u64,
    /// `CLOCK_REALTIME`.
    pub wall_ns: u64,
}

impl Kernel {
    /// Runs `call` as code on the host, so that it can use [`syscall`](crate::world::syscall).
    pub fn call<R>(&self, call: impl FnOnce() -> R) -> R {
        let _host = context::enter(&self.core, self.host);
        call()
    }

    /// The host's name.
    pub fn host_name(&self) -> Arc<str> {
        self.core.borrow().hosts[self.host].name.clone()
    }

    /// The host's IPv4 address.
    pub fn address(&self) -> IpAddr {
        self.core.borrow().hosts[self.host].sockets.addresses()[0]
    }

    /// Whether the host is a client.
    pub fn is_client(&self) -> bool {
        self.core.borrow().hosts[self.host].client.is_some()
    }

    /// Reports how many threads its code has now, apart from the one that began it.
    pub fn note_spawned_threads(&self, count: usize) {
        self.core.borrow_mut().hosts[self.host].note_spawned_threads(count);
    }

    /// Whether a start should run the next version.
    pub fn is_upgraded(&self) -> bool {
        self.core.borrow().hosts[self.host].lifecycle.is_upgraded
    }

    /// A random stream for this start of the host.
    pub fn random(&self, label: &str) -> ChaCha8Rng {
        self.core.borrow().stream_of(self.host, label)
    }

    /// A random stream for the start-up of a program that starts now, if the world has a boot seed.
    pub fn boot_random(&self, label: &str) -> Option<ChaCha8Rng> {
        let core = self.core.borrow();
        let (name, now_ns) = (&core.hosts[self.host].name, core.now_ns);
        let shared = core.guest_settings.boot_seed?;
        let seed = core.guest_settings.own_boot_seeds.get(&self.host).unwrap_or(&shared);
        Some(seed.stream(&format!("host {name}, start at {now_ns}: {label}")))
    }

    /// The value that was passed to `World::set_boot_seed`.
    pub fn boot_seed(&self) -> Option<crate::random::Seed> {
        self.core.borrow().guest_settings.boot_seed
    }

    /// Whether `World::set_boot_seed_of` was called for this host.
    pub fn has_own_boot_seed(&self) -> bool {
        self.core.borrow().guest_settings.own_boot_seeds.contains_key(&self.host)
    }

    /// Whether the host is waking from a skip, after which all its timers are due at once.
    pub fn wakes_from_skip(&self) -> bool {
        const WAKING_NS: u64 = 500_000_000;
        let core = self.core.borrow();
        core.guest_settings.skipped_to_ns.is_some_and(|to_ns| core.now_ns < to_ns + WAKING_NS)
    }

    /// The value that was passed to `World::set_guest_cache`.
    pub fn guest_cache(&self) -> Option<Arc<dyn Any + Send + Sync>> {
        self.core.borrow().guest_settings.cache.clone()
    }

    /// The terminator that the guest must trust, if any host accepts TLS.
    pub fn tls(&self) -> Option<Arc<dyn TlsTerminator>> {
        self.core.borrow().network.terminators.values().next().cloned()
    }

    /// The wall-clock time at which the run started.
    pub fn start_unix_ns(&self) -> u64 {
        self.core.borrow().settings.start_unix_ns
    }

    /// Reads the clocks.
    pub fn clocks(&self) -> Clocks {
        let core = self.core.borrow();
        Clocks {
            monotonic_ns: nanoseconds(core.uptime(self.host)),
            boot_ns: nanoseconds(core.boot_time(self.host)),
            wall_ns: core.wall_clock(self.host).unix_ns,
        }
    }

    /// Runs the guest again at this monotonic time, if no socket event comes first.
    pub fn wake_at(&self, monotonic_ns: Option<u64>) {
        let core = &mut *self.core.borrow_mut();
        let (now, uptime) = (core.uptime(self.host), monotonic_ns.map(Duration::from_nanos));
        if uptime.is_some_and(|uptime| uptime <= now) {
            core.mark_ready_unthrottled(self.host);
        } else if !core.hosts[self.host].is_down() {
            core.park_runtime(self.host, uptime.map(|uptime| uptime.saturating_sub(now)));
        }
    }

    /// Whether the guest may go on. Any call can trigger a fault or end the run.
    pub fn can_run(&self) -> bool {
        let core = self.core.borrow();
        core.hosts[self.host].can_run() && !core.ending.is_due()
    }

    /// Whether a fault has just ended the guest's processes.
    pub fn is_down(&self) -> bool {
        self.core.borrow().hosts[self.host].is_down()
    }

    /// Whether that fault came at a sync whose data may survive.
    pub fn has_interrupted_sync(&self) -> bool {
        self.core.borrow().hosts[self.host].interrupted_sync.is_some()
    }

    /// Whether the run has had a fault on any host, or a skip, which pauses them all.
    pub fn has_injected_faults(&self) -> bool {
        let core = self.core.borrow();
        !core.history.fired.is_empty() || core.guest_settings.skipped_to_ns.is_some()
    }

    /// Whether any fault has been planned for the run.
    #[doc(hidden)]
    pub fn has_planned_faults(&self) -> bool {
        !self.core.borrow().plans.planned.is_empty()
    }

    /// Whether the run has halted, and a command [visits](super::Visitable) any of its hosts.
    pub fn has_halted(&self) -> bool {
        self.core.borrow().visit.is_some()
    }

    /// Whether a visit keeps the host's program from running.
    pub fn is_paused(&self) -> bool {
        self.core.borrow().visit.as_ref().is_some_and(|visit| visit.pauses(self.host))
    }

    /// The id, unit and ordinal of each active [`FreezeOne`](crate::fault::Fault::FreezeOne).
    pub fn partial_freezes(&self) -> Vec<(u64, ExecutionUnit, Option<u32>)> {
        let freezes = &self.core.borrow().hosts[self.host].partial_freezes;
        freezes.iter().map(|freeze| (freeze.id, freeze.unit, freeze.nth)).collect()
    }

    /// Returns `true` once for each terminate fault.
    pub fn take_sigterm(&self) -> bool {
        self.core.borrow_mut().take_sigterm(self.host)
    }

    /// Sends the packets that the host's sockets have queued.
    pub fn flush(&self) {
        self.core.borrow_mut().flush();
    }

    /// Tells the watchdog that the run is making progress.
    pub fn beat(&self) {
        self.pulse.beat();
    }

    /// Tells watchers of a timeout that the guest has set.
    pub fn note_timeout(&self, for_ns: u64) {
        let core = &mut *self.core.borrow_mut();
        see!(core, self.host, Waits, for_ns: for_ns);
    }

    /// Replaces the world's [secrets](crate::world::World::secret) in text that is only displayed.
    pub fn mask<'a>(&self, text: &'a str) -> Cow<'a, str> {
        self.core.borrow().settings.secrets.mask(text)
    }

    /// Tells watchers and the disk which thread of a program runs from now on.
    #[doc(hidden)]
    pub fn note_thread_turn(&self, thread: u64) {
        self.core.borrow_mut().hosts[self.host].disk.running_thread = Some(thread);
        self.show(&ThreadTurn(thread));
    }

    /// Passes a value to watchers.
    pub fn show(&self, what: &dyn Any) {
        self.core.borrow_mut().show(self.host, what);
    }

    /// Records that the program has evaluated an assertion.
    pub fn note_assertion(&self) {
        self.core.borrow_mut().history.has_assertion = true;
    }

    /// Records events that happened together.
    pub fn emit(&self, events: Vec<Evidence>, unsaid: Option<&Arc<Unsaid>>) {
        self.core.borrow_mut().emit(self.host, events, unsaid);
    }

    /// Answers a request of an isolated host. Returns `None` if it is malformed.
    pub fn serve(&self, message: &[u8]) -> Option<Vec<u8>> {
        let serve =
            AssertUnwindSafe(|| request::serve(&mut self.core.borrow_mut(), self.host, message));
        self.call(|| {
            // A rule that panics is a finding, as it is on an in-process host.
            catch_unwind(serve).unwrap_or_else(|_| {
                request::panicked(
                    context::take_panic()
                        .map_or_else(|| "a rule panicked".into(), |panic| panic.message),
                );
                Some(Vec::new())
            })
        })
    }

    /// Lets the hosts start that wait for this one.
    pub fn set_ready(&self) {
        self.core.borrow_mut().set_ready(self.host);
    }

    /// Whether the restart policy restarts a server after this exit status.
    pub fn restarts(&self, status: i32) -> bool {
        self.core.borrow().hosts[self.host].lifecycle.policy.unwrap_or_default().restarts(status)
    }

    /// Reports the exit of the main process. `detail` is added to the finding of a failed client.
    pub fn exit(&self, status: i32, detail: &str) {
        let core = &mut *self.core.borrow_mut();
        core.exit(self.host, status);
        if let Some(RunEnd::Broken { rule, explanation, .. }) = &mut core.ending.broken
            && rule == CLIENT_SUCCEEDS
        {
            explanation.push_str(detail);
        }
    }

    /// Ends the run with a failed assertion, unless the world accepts that one.
    pub fn fail_assertion(&self, name: &str, explanation: String) {
        if !self.core.borrow().ending.is_accepted(name) {
            self.fail(name, explanation);
        }
    }

    /// Ends the run with a violation of `rule`.
    pub fn fail(&self, rule: &str, explanation: String) {
        let core = &mut *self.core.borrow_mut();
        let (host, rule) = (core.hosts[self.host].name.to_string(), rule.into());
        core.ending.fail(RunEnd::Broken { host, rule, explanation });
    }
}
