//! What the machine of a host says to calls of the operating system: for a crate that answers them in its
//! place, so that code on a host can ask as it always does.
//!
//! Such a call can come at any time and on any thread, also where there is no world, and while one is at
//! work itself. Then there is no answer here, and the real call has to be made.
//!
//! ```
//! # use std::time::{Duration, SystemTime, UNIX_EPOCH};
//! # use holdover::{prelude::*, world::{RunEnd, START_UNIX_NS, WorldConfig, machine}};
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
use std::sync::{Once, OnceLock};
use std::thread;
use std::time::Duration;

use rand_chacha::ChaCha8Rng;
use rand_core::Rng as _;

pub use super::caller::caller;
use super::{context, nanoseconds};
#[doc(hidden)]
pub use super::{
    context::{natively, on_host_flag},
    listener::is_logging,
    orphans::orphan_waker,
};
use crate::random::Seed;

/// What the monotonic clock of every machine shows at the start of a run: code takes times from it.
pub(super) const UP_FOR: Duration = Duration::from_secs(1_000_000);

/// Set once, before anything runs.
static IS_ASKED: AtomicBool = AtomicBool::new(false);

thread_local! {
    /// The randomness of a thread on which a world lives, but for that of its hosts.
    static RANDOM: RefCell<Option<ChaCha8Rng>> = const { RefCell::new(None) };
}

/// Whether calls of this process are answered from here.
pub(super) fn is_asked() -> bool {
    IS_ASKED.load(Ordering::Relaxed)
}

/// Makes it known that calls of this process are answered from here. From then on hosts rely on it: whoever
/// says so without answering has them wait in real time.
///
/// ```no_run
/// // Called before `main`, by a crate that stands in for libc.
/// extern "C" fn begin() {
///     holdover::world::machine::is_asked_from_now_on();
/// }
/// ```
pub fn is_asked_from_now_on() {
    IS_ASKED.store(true, Ordering::Relaxed);
}

struct ThreadHooks {
    prepare: fn() -> bool,
    finish: fn(),
}

static THREAD_HOOKS: OnceLock<ThreadHooks> = OnceLock::new();
static LACKS_BACKSTOP: AtomicBool = AtomicBool::new(false);

/// Sets the functions that run on a thread before its first and after its last host code. `prepare` returns whether
/// the kernel traps the thread's raw system calls.
#[doc(hidden)]
pub fn set_thread_hooks(prepare: fn() -> bool, finish: fn()) {
    THREAD_HOOKS.get_or_init(|| ThreadHooks { prepare, finish });
}

/// Prepares the calling thread for host code.
#[doc(hidden)]
pub fn prepare_thread() {
    if THREAD_HOOKS.get().is_some_and(|hooks| !natively(hooks.prepare)) {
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

/// The process id of the calling host, which differs between hosts and between boots.
#[doc(hidden)]
pub fn process_id() -> Option<i32> {
    /// Above Linux's limit of 2^22, so it never names a real process.
    const FIRST: u64 = 5_000_000;
    const PER_HOST: u64 = 10_000;
    let id = context::if_free(|core, host| {
        FIRST + PER_HOST * host as u64 + core.hosts[host].boots % PER_HOST
    })?;
    i32::try_from(id).ok()
}

/// What the monotonic clock of the calling host shows.
///
/// ```
/// # use std::time::Duration;
/// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
/// # let mut world = World::new(Seed(1), WorldConfig::default());
/// # use holdover::world::machine;
/// world.client("ringer", || async {
///     let before = machine::monotonic().unwrap();
///     sleep(Duration::from_secs(2)).await;
///     assert_eq!(machine::monotonic().unwrap() - before, Duration::from_secs(2));
/// });
/// assert_eq!(world.run_until_clients_end(Duration::from_secs(60)), RunEnd::Stopped);
/// assert_eq!(machine::monotonic(), None); // There is no host here.
/// ```
pub fn monotonic() -> Option<Duration> {
    context::shown(|core, host| UP_FOR + Duration::from_nanos(core.monotonic_ns(host)))
}

/// What the wall clock of the calling host shows, since 1970.
///
/// ```
/// # use std::time::Duration;
/// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
/// # let mut world = World::new(Seed(1), WorldConfig::default());
/// # use holdover::{time::unix_now, world::machine};
/// world.client("ringer", || async {
///     assert_eq!(machine::wall(), Some(Duration::from_nanos(unix_now().unix_ns)));
/// });
/// assert_eq!(world.run_until_clients_end(Duration::from_secs(60)), RunEnd::Stopped);
/// assert_eq!(machine::wall(), None); // There is no host here.
/// ```
pub fn wall() -> Option<Duration> {
    context::if_free(|core, host| Duration::from_nanos(core.wall_clock(host).unix_ns))
}

/// The process of the calling host does nothing for so long, as when a thread sleeps: its clocks show that
/// at once, and from its next await on nothing in it gets any further. Says whether there is such a host.
///
/// ```
/// # use std::time::Duration;
/// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
/// # let mut world = World::new(Seed(1), WorldConfig::default());
/// # use holdover::world::machine;
/// world.client("ringer", || async {
///     let before = machine::monotonic().unwrap();
///     assert!(machine::stand_still(Duration::from_secs(2)));
///     assert_eq!(machine::monotonic().unwrap() - before, Duration::from_secs(2));
/// });
/// assert_eq!(world.run_until_clients_end(Duration::from_secs(60)), RunEnd::Stopped);
/// assert!(!machine::stand_still(Duration::from_secs(2))); // The real call has to be made.
/// ```
pub fn stand_still(time: Duration) -> bool {
    context::time_has_passed();
    context::if_free(|core, host| core.stand_still(host, nanoseconds(time))).is_some()
}

/// The runtime of the calling host waits for something to happen, for so long at most, or for ever. Says
/// whether the calling thread is that of such a runtime: then its turn is over.
///
/// ```
/// assert!(!holdover::world::machine::rest(None), "there is no host here, so the real call is made");
/// ```
pub fn rest(at_most: Option<Duration>) -> bool {
    let rests = |core: &mut context::Core, host: usize| {
        let is_first = core.hosts[host].threads.is_first();
        if is_first {
            core.rests(host, at_most);
        }
        is_first
    };
    context::if_free(rests) == Some(true)
}

/// Says that something is not there on a host, which is a finding, and what to take instead. The finding has the
/// function that has asked for it. `false` where there is no host.
///
/// ```
/// use holdover::world::machine::refuse;
///
/// let printer = holdover::system("office", |world| {
///     world.client("clerk", || async { assert!(refuse("a printer", "paper")) });
/// });
/// let outcome = printer.sweep().runs(1).run();
/// assert!(outcome.failures[0].finding.explanation().contains("asks for a printer"));
/// assert!(!refuse("a printer", "paper"), "here there may be one");
/// ```
pub fn refuse(what: &str, instead: &str) -> bool {
    let Some(is_heard) = context::if_free(|core, host| core.is_heard(host)) else { return false };
    if is_heard {
        let by = caller().map(|caller| format!("; asked for by {caller}")).unwrap_or_default();
        let explanation =
            format!("its code asks for {what}, which is not simulated; use {instead}{by}");
        context::if_free(|core, host| core.is_broken(host, "all-is-simulated", explanation));
    }
    true
}

/// Does something that is not the doing of the calling host, such as to write down what that has called. Whatever it asks
/// of the operating system, this machine answers.
///
/// ```
/// # use holdover::{prelude::*, world::machine};
/// let shop = holdover::system("shop", |world| {
///     world.client("buyer", || async {
///         assert!(machine::monotonic().is_some());
///         assert_eq!(machine::aside(machine::monotonic), None);
///     });
/// });
/// assert!(shop.sweep().runs(1).run().holds());
/// ```
pub fn aside<R>(f: impl FnOnce() -> R) -> R {
    context::aside(f)
}

/// Fills these bytes with what the seed of the world on this thread gives; `false` if there is none.
///
/// ```
/// # use holdover::{random::Seed, world::{World, WorldConfig, machine}};
/// let draw = |seed| {
///     let _world = World::new(Seed(seed), WorldConfig::default());
///     let mut bytes = [0; 16];
///     assert!(machine::fill_random(&mut bytes));
///     bytes
/// };
/// assert_eq!(draw(1), draw(1));
/// assert_ne!(draw(1), draw(2));
/// assert!(!machine::fill_random(&mut [0; 16])); // There is no world any more.
/// ```
pub fn fill_random(bytes: &mut [u8]) -> bool {
    if context::if_free(|core, host| core.fill_random(host, bytes)).is_some() {
        return true;
    }
    let of_world = RANDOM.try_with(|random| {
        random.try_borrow_mut().ok()?.as_mut().map(|random| random.fill_bytes(bytes))
    });
    of_world.ok().flatten().is_some()
}

/// From now on the randomness of this thread is that of a world with this seed.
pub(super) fn world_begins(seed: Seed) {
    if is_asked() {
        open_what_is_shared();
    }
    RANDOM.set(Some(seed.stream("machine")));
}

/// Has tokio open what all runtimes of a process have in common, for signals: by the first of them, and so it
/// must not belong to a host.
fn open_what_is_shared() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        // On another thread, because a runtime draws the hash keys of its thread.
        on_its_own(|| {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            drop(runtime.expect("a process can open what a runtime needs"));
        });
    });
}

pub(super) fn world_ends() {
    RANDOM.set(None);
}

/// Does a run. The order of a hash map depends on its thread, and on how many there were on it before: so
/// where that can be repeated at all, each run has a thread of its own.
#[doc(hidden)]
pub fn on_its_own<R: Send>(run: impl FnOnce() -> R + Send) -> R {
    if !is_asked() {
        return run();
    }
    let subscriber = tracing::dispatcher::get_default(Clone::clone);
    let run = || tracing::dispatcher::with_default(&subscriber, run);
    thread::scope(|scope| scope.spawn(run).join())
        .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}
