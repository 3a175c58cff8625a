//! The calling host's clocks and randomness, for crates that interpose on libc.
//!
//! These functions can be called on any thread at any time. Outside host code they return `None` or
//! `false`, and the caller should make the real call. Tests normally need only [`aside`].
//!
//! ```
//! # use std::time::{Duration, SystemTime, UNIX_EPOCH};
//! # use holdover::prelude::*;
//! # use holdover_engine::world::{RunEnd, START_UNIX_NS, WorldConfig, machine};
//! fn wall_clock() -> Duration {
//!     let real = || SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
//!     machine::wall().unwrap_or_else(real)
//! }
//!
//! # let mut world = World::new(Seed(1), WorldConfig::default());
//! world.client("ringer", || async {
//!     assert_eq!(wall_clock(), Duration::from_nanos(START_UNIX_NS));
//! });
//! assert_eq!(world.run_until_clients_end(Duration::from_secs(3)), RunEnd::Stopped);
//! assert_ne!(wall_clock(), Duration::from_nanos(START_UNIX_NS));
//! ```

use std::cell::RefCell;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Once, OnceLock};
use std::thread;
use std::time::Duration;

use rand_chacha::ChaCha8Rng;
use rand_core::Rng as _;

pub use super::caller::caller;
pub use super::interposer::is_asked_from_now_on;
use super::{context, interposer, nanoseconds, request};
#[doc(hidden)]
pub use super::{
    context::{natively, on_host_flag},
    interposer::{is_active as is_interposed, miss_interposer},
    listener::is_logging,
    orphans::{has_orphan, orphan_waker},
};
use crate::random::Seed;

thread_local! {
    /// The randomness for code on a world's thread that runs outside any host.
    static RANDOM: RefCell<Option<ChaCha8Rng>> = const { RefCell::new(None) };
}

struct ThreadHooks {
    prepare: fn(Option<Seed>) -> bool,
    finish: fn(),
}

static THREAD_HOOKS: OnceLock<ThreadHooks> = OnceLock::new();
static LACKS_BACKSTOP: AtomicBool = AtomicBool::new(false);
static MISSES_SIGTERM_HANDLER: AtomicBool = AtomicBool::new(false);

/// Sets the functions that run on a thread before its first and after its last host code. `prepare`
/// returns whether the kernel traps the thread's raw system calls.
#[doc(hidden)]
pub fn set_thread_hooks(prepare: fn(Option<Seed>) -> bool, finish: fn()) {
    THREAD_HOOKS.get_or_init(|| ThreadHooks { prepare, finish });
}

/// Prepares the calling thread for host code. The world's own thread passes a seed for its
/// thread-local generators.
#[doc(hidden)]
pub fn prepare_thread(seed: Option<Seed>) {
    if THREAD_HOOKS.get().is_some_and(|hooks| !natively(|| (hooks.prepare)(seed))) {
        LACKS_BACKSTOP.store(true, Ordering::Relaxed);
    }
}

/// Undoes [`prepare_thread`].
#[doc(hidden)]
pub fn finish_thread() {
    if let Some(hooks) = THREAD_HOOKS.get() {
        natively(hooks.finish);
    }
}

/// Whether libc is interposed but host code has run with its raw system calls untrapped.
#[doc(hidden)]
pub fn lacks_backstop() -> bool {
    LACKS_BACKSTOP.load(Ordering::Relaxed)
}

/// Records that host code has installed a `SIGTERM` handler that the simulation cannot call.
#[doc(hidden)]
pub fn miss_sigterm_handler() {
    MISSES_SIGTERM_HANDLER.store(true, Ordering::Relaxed);
}

/// Whether [`miss_sigterm_handler`] was called. Libraries install a handler once per real process.
#[doc(hidden)]
pub fn misses_sigterm_handler() -> bool {
    MISSES_SIGTERM_HANDLER.load(Ordering::Relaxed)
}

/// The process id of the calling host, which differs between hosts and between boots.
#[doc(hidden)]
pub fn process_id() -> Option<i32> {
    /// Above Linux's limit of 2^22, so it never names a real process.
    const FIRST: u64 = 5_000_000;
    const PER_HOST: u64 = 10_000;
    let id = context::try_with_current(|core, host| {
        FIRST + PER_HOST * host as u64 + core.hosts[host].boots % PER_HOST
    })?;
    i32::try_from(id).ok()
}

/// The calling host's value of type `T`, in place of a library's static. Each of its processes makes a new one.
#[doc(hidden)]
pub fn process_state<T: Send + Sync + 'static>(make: fn() -> T) -> Option<Arc<T>> {
    context::try_with_current(|core, host| {
        let states = &mut core.hosts[host].process_states;
        let known = states.iter().find_map(|state| Arc::clone(state).downcast().ok());
        known.unwrap_or_else(|| {
            let state = Arc::new(make());
            states.push(Arc::<T>::clone(&state));
            state
        })
    })
}

/// Returns the calling host's monotonic time. Its origin differs between hosts and between reboots,
/// and it stops while the machine is suspended.
pub fn monotonic() -> Option<Duration> {
    context::cached_uptime(|core, host| core.uptime(host))
}

/// Like [`monotonic`], but includes the time spent suspended, as `CLOCK_BOOTTIME` does.
pub fn boot_time() -> Option<Duration> {
    context::try_with_current(|core, host| core.boot_time(host))
}

/// Returns the calling host's wall-clock time since the Unix epoch.
pub fn wall() -> Option<Duration> {
    context::try_with_current(|core, host| Duration::from_nanos(core.wall_clock(host).unix_ns))
}

/// Blocks the calling host's process for `time`. Its clocks advance immediately, and it pauses at
/// its next `await`. Returns `false` outside a host.
pub fn stand_still(time: Duration) -> bool {
    context::invalidate_cached_uptime();
    context::try_with_current(|core, host| core.block_process(host, nanoseconds(time))).is_some()
}

/// Ends the turn of a runtime that has nothing to do for `at_most`, or indefinitely. Returns
/// `false` unless the calling thread runs a host's runtime.
pub fn rest(at_most: Option<Duration>) -> bool {
    let park = |core: &mut context::Core, host: usize| {
        let is_main = core.hosts[host].threads.is_main_running();
        if is_main {
            core.park_runtime(host, at_most);
        }
        is_main
    };
    context::try_with_current(park) == Some(true)
}

/// Fails the run because `what` is not simulated, naming the calling function and suggesting
/// `instead`. Returns `false` outside a host.
///
/// ```
/// use holdover_engine::world::machine::refuse;
///
/// let printer = holdover::system("office", |world| {
///     world.client("clerk", || async { assert!(refuse("a printer", "paper")) });
/// });
/// let outcome = printer.sweep().runs(1).run();
/// assert!(outcome.failures[0].finding.explanation().contains("uses a printer"));
/// assert!(!refuse("a printer", "paper"), "nothing is refused outside a host");
/// ```
pub fn refuse(what: &str, instead: &str) -> bool {
    request::refuse_if_isolated(what, instead);
    let Some(accepts_violation) =
        context::try_with_current(|core, host| core.accepts_violation(host))
    else {
        return false;
    };
    if accepts_violation {
        let by = caller().map_or_default(|caller| format!("; called from {caller}"));
        let explanation =
            format!("the code uses {what}, which is not simulated; use {instead}{by}");
        context::try_with_current(|core, host| {
            core.report_violation(host, "all-is-simulated", explanation);
        });
    }
    true
}

/// Runs `f` outside the simulation, so that its system calls reach the real machine. On an
/// isolated host they stay simulated.
///
/// ```
/// # use holdover::prelude::*;
/// # use holdover_engine::world::machine;
/// let shop = holdover::system("shop", |world| {
///     world.client("buyer", || async {
///         assert!(machine::monotonic().is_some());
///         assert_eq!(machine::aside(machine::monotonic), None);
///     });
/// });
/// assert!(shop.sweep().runs(1).run().found_nothing());
/// ```
pub fn aside<R>(f: impl FnOnce() -> R) -> R {
    context::aside(f)
}

/// Fills `bytes` from the seed of this thread's world. Returns `false` if there is no world.
pub fn fill_random(bytes: &mut [u8]) -> bool {
    if context::try_with_current(|core, host| core.fill_random(host, "machine", bytes)).is_some() {
        return true;
    }
    let of_world = RANDOM.try_with(|random| {
        random.try_borrow_mut().ok()?.as_mut().map(|random| random.fill_bytes(bytes))
    });
    of_world.ok().flatten().is_some()
}

/// Seeds the calling thread's randomness for a new world.
pub(super) fn seed_thread(seed: Seed) {
    if interposer::is_active() {
        open_tokio_globals();
    }
    RANDOM.set(Some(seed.stream("machine")));
}

/// Makes tokio open its process-wide signal descriptors. The first runtime creates them, and they
/// must not belong to a host.
fn open_tokio_globals() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        // On another thread, because creating a runtime consumes its thread's hash keys.
        on_its_own(|| {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            drop(runtime.expect("the process can create a runtime"));
        });
    });
}

pub(super) fn unseed_thread() {
    RANDOM.set(None);
}

/// Runs `run`, on a fresh thread if libc is interposed: hash map order depends on how many maps the
/// thread has already created.
#[doc(hidden)]
pub fn on_its_own<R: Send>(run: impl FnOnce() -> R + Send) -> R {
    if !interposer::is_active() {
        return run();
    }
    let subscriber = tracing::dispatcher::get_default(Clone::clone);
    let run = || tracing::dispatcher::with_default(&subscriber, run);
    thread::scope(|scope| scope.spawn(run).join())
        .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}
