//! The thread-local world and host of the running code.
//!
//! A thread runs one host at a time, and a thread-local identifies it for that time only. Code
//! under test therefore needs no handle to reach its clock, failpoints and events, and worlds on
//! different threads are independent.

use std::cell::{Cell, RefCell};
use std::panic::PanicHookInfo;
use std::rc::Rc;
use std::sync::Once;
use std::sync::atomic::{Ordering, compiler_fence};
use std::time::Duration;

use tracing::dispatcher::{self, DefaultGuard, Dispatch};

use super::deferred::{Deferred, Panic};
pub(crate) use super::engine::Core;
use super::own_panic;
use super::seat::Place;

/// A world, and one of its hosts.
type Current = Option<(Rc<RefCell<Core>>, usize)>;

thread_local! {
    /// Keeps the world's subscriber installed on a host's extra thread.
    static SUBSCRIBER_GUARD: RefCell<Option<DefaultGuard>> = const { RefCell::new(None) };
    static CURRENT: RefCell<Current> = const { RefCell::new(None) };
    /// Whether `CURRENT` is set. Safe to read at any time, even from within the allocator.
    static IS_ON_HOST: Cell<bool> = const { Cell::new(false) };
    /// The cached reading of the host's monotonic clock. A runtime reads it constantly, and it
    /// changes during a turn only if the host sleeps.
    static CACHED_UPTIME: Cell<Option<Duration>> = const { Cell::new(None) };
    /// Whether a world on this thread has started and not been dropped yet.
    static HAS_WORLD: Cell<bool> = const { Cell::new(false) };
    /// Wake-ups that the world has yet to apply.
    static DEFERRED: RefCell<Vec<Deferred>> = const { RefCell::new(Vec::new()) };
    /// The first panic inside a host since the last [`take_panic`].
    static PANIC: RefCell<Option<Panic>> = const { RefCell::new(None) };
}

/// Runs `f` with the current world and host; `None` outside of a simulation.
pub(crate) fn with_current<R>(f: impl FnOnce(&mut Core, usize) -> R) -> Option<R> {
    CURRENT.with_borrow(|current| {
        let (core, host) = current.as_ref()?;
        let mut core = core.try_borrow_mut().expect(
            "an observer must not emit, wait or read the time: it runs outside any host, so use \
             the fields of the record",
        );
        Some(f(&mut core, *host))
    })
}

/// Like [`with_current`], but safe to call at any time. Also returns `None` while the engine itself
/// is running.
pub(super) fn try_with_current<R>(f: impl FnOnce(&mut Core, usize) -> R) -> Option<R> {
    if !IS_ON_HOST.get() {
        return None;
    }
    let call = |current: &RefCell<Current>| {
        let current = current.try_borrow().ok()?;
        let (core, host) = current.as_ref()?;
        let mut core = core.try_borrow_mut().ok()?;
        Some(f(&mut core, *host))
    };
    CURRENT.try_with(call).ok().flatten()
}

/// Returns the current host's monotonic time, and calls `clock` only if it is not cached.
pub(super) fn cached_uptime(clock: impl FnOnce(&mut Core, usize) -> Duration) -> Option<Duration> {
    if !IS_ON_HOST.get() {
        return None;
    }
    if let Some(uptime) = CACHED_UPTIME.get() {
        return Some(uptime);
    }
    let uptime = try_with_current(clock)?;
    CACHED_UPTIME.set(Some(uptime));
    Some(uptime)
}

/// Invalidates the cached time after the current host has slept.
pub(super) fn invalidate_cached_uptime() {
    CACHED_UPTIME.set(None);
}

/// Whether the calling code runs on a simulated host.
pub(crate) fn is_simulated() -> bool {
    CURRENT.try_with(|current| current.borrow().is_some()).unwrap_or(false)
}

/// Whether the engine is handling a call from the current host.
fn is_in_engine() -> bool {
    CURRENT.with_borrow(|current| {
        current.as_ref().is_some_and(|(core, _)| core.try_borrow_mut().is_err())
    })
}

/// Runs `f` outside the current host: its system calls reach the real machine, and the thread keeps
/// its turn.
pub(super) fn aside<R>(f: impl FnOnce() -> R) -> R {
    struct Restore(Current, bool);
    impl Drop for Restore {
        fn drop(&mut self) {
            if self.0.is_some() {
                set_current(self.0.take());
                IS_ON_HOST.set(self.1);
            }
        }
    }
    let current = |current: &RefCell<Current>| current.try_borrow_mut().ok()?.take();
    let restore = Restore(CURRENT.try_with(current).ok().flatten(), IS_ON_HOST.get());
    if restore.0.is_some() {
        IS_ON_HOST.set(false);
    }
    f()
}

/// Runs `f` with interposition and traps suspended. Cheaper than [`aside`], and never allocates.
#[doc(hidden)]
#[inline]
pub fn natively<R>(f: impl FnOnce() -> R) -> R {
    // No drop guard: the callers are C functions, in which a panic aborts.
    let was_on_host = IS_ON_HOST.replace(false);
    // The kernel reads the flag, which the compiler cannot know.
    compiler_fence(Ordering::SeqCst);
    let result = f();
    compiler_fence(Ordering::SeqCst);
    IS_ON_HOST.set(was_on_host);
    result
}

/// The address of the calling thread's flag that is set while it runs host code.
#[doc(hidden)]
pub fn on_host_flag() -> *const bool {
    IS_ON_HOST.with(Cell::as_ptr)
}

/// Queues a wake-up for the world on this thread, if there is one.
pub(super) fn defer(wake_up: Deferred) {
    if IS_ON_HOST.get() || HAS_WORLD.get() {
        // This fails only while the thread exits, when there is nothing left to wake.
        let _ = DEFERRED.try_with(|deferred| deferred.borrow_mut().push(wake_up));
    }
}

pub(super) fn has_deferred() -> bool {
    DEFERRED.with_borrow(|deferred| !deferred.is_empty())
}

pub(super) fn take_deferred() -> Vec<Deferred> {
    DEFERRED.take()
}

/// Makes a host the current one until the guard is dropped.
pub(super) fn enter(core: &Rc<RefCell<Core>>, host: usize) -> HostGuard {
    set_current(Some((Rc::clone(core), host)));
    HostGuard
}

fn set_current(current: Current) {
    IS_ON_HOST.set(current.is_some());
    CACHED_UPTIME.set(None);
    CURRENT.set(current);
}

/// Returns the calling code's world and host, unless the engine itself is running.
pub(super) fn current() -> Current {
    if !IS_ON_HOST.get() {
        return None;
    }
    let current = |current: &RefCell<Current>| {
        current.try_borrow().ok()?.clone().filter(|(core, _)| core.try_borrow_mut().is_ok())
    };
    CURRENT.try_with(current).ok().flatten()
}

impl Place {
    /// Makes this the calling thread's current host.
    pub fn enter(self) {
        let core: Rc<RefCell<Core>> = self.core.downcast().expect("a place holds a core");
        listen_on_thread(core.borrow().thread_reports.listener.as_ref());
        set_current(Some((core, self.host)));
    }

    /// Detaches the calling thread from its host.
    pub fn leave() {
        Self::report();
        set_current(None);
    }

    /// Passes the calling thread's panic and deferred wake-ups to the world, which runs on another
    /// thread.
    pub fn report() {
        let (panic, deferred) = (take_panic(), take_deferred());
        with_current(|core, _| {
            core.thread_reports.panic = core.thread_reports.panic.take().or(panic);
            core.thread_reports.deferred.extend(deferred);
        });
    }
}

/// The guard returned by [`enter`].
pub(super) struct HostGuard;

impl Drop for HostGuard {
    fn drop(&mut self) {
        set_current(None);
        // tokio catches the panics of tasks. Any other panic would go unreported.
        if std::thread::panicking()
            && let Some(panic) = take_panic()
        {
            eprintln!("{}", panic.message);
        }
    }
}

/// A world's exclusive claim on the current thread.
pub(super) struct ThreadClaim;

impl ThreadClaim {
    pub(super) fn claim() -> Self {
        assert!(
            !HAS_WORLD.replace(true),
            "another holdover world has started on this thread and still exists: \
             drop it first, or run each world on a thread of its own",
        );
        Self
    }
}

impl Drop for ThreadClaim {
    fn drop(&mut self) {
        take_deferred();
        HAS_WORLD.set(false);
    }
}

/// Installs the hook that records panics inside hosts.
///
/// A spawned task's panic is stored in a `JoinHandle` that may never be awaited, so the system
/// would merely appear to hang. Stable tokio reports it nowhere else, hence the process-wide hook.
/// Panics outside hosts go to the previous hook.
pub(super) fn watch_panics() {
    static INSTALLED: Once = Once::new();
    INSTALLED.call_once(|| {
        let previous = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |info| {
            let mut message = describe_panic(info);
            own_panic::record(info, message.clone());
            if !is_simulated() {
                return previous(info);
            }
            let is_in_engine = is_in_engine();
            if is_in_engine && own_panic::is_in_kernel(info) {
                message = own_panic::explain(&message);
            }
            let panic = Panic { message, is_in_engine };
            PANIC.with_borrow_mut(|first| _ = first.get_or_insert(panic));
        }));
    });
}

pub(super) fn describe_panic(info: &PanicHookInfo<'_>) -> String {
    let message = own_panic::message(info.payload());
    // tokio's messages do not explain the fix in a simulation.
    let hint = if message.contains("IO is disabled") {
        "; this is a real socket: add `.isolated()` to the system, use holdover::net, or add \
         `use holdover_unchanged as _;`"
    } else if message.contains("Cannot start a runtime from within a runtime") {
        " A host already has a runtime. Pass a `#[tokio::main]` function to `world.blocking_host` in an \
         `.isolated()` system, or start it with `std::thread::spawn(main)`"
    } else {
        ""
    };
    let place = info.location().map_or_default(|at| format!(" ({at})"));
    format!("{message}{hint}{place}")
}

/// The first panic inside a host since the last call.
pub(super) fn take_panic() -> Option<Panic> {
    PANIC.take()
}

/// Installs the world's subscriber on the calling thread until the thread exits.
fn listen_on_thread(listener: Option<&Dispatch>) {
    SUBSCRIBER_GUARD.with_borrow_mut(|guard| {
        if guard.is_none() {
            *guard = listener.map(dispatcher::set_default);
        }
    });
}
