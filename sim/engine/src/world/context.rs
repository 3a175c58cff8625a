//! Which host of which world the running code belongs to.
//!
//! A thread runs one host at a time. For that time, and for that time only, a thread-local
//! names it; so code under test needs no handle to reach its clock, its points and its
//! evidence, and worlds on other threads stay apart.

use std::cell::{Cell, RefCell};
use std::panic::PanicHookInfo;
use std::rc::Rc;
use std::sync::Once;
use std::sync::atomic::{Ordering, compiler_fence};
use std::time::Duration;

use tracing::dispatcher::{self, DefaultGuard, Dispatch};

use super::deferred::{Later, Panic};
pub(crate) use super::engine::Core;
use super::own_panic;

/// A world, and one of its hosts.
type Current = Option<(Rc<RefCell<Core>>, usize)>;

thread_local! {
    /// Keeps the world's subscriber installed on a host's extra thread.
    static LISTENS: RefCell<Option<DefaultGuard>> = const { RefCell::new(None) };
    static CURRENT: RefCell<Current> = const { RefCell::new(None) };
    /// Whether there is one. It can be asked at any time, also by who is just allocating memory.
    static IS_ON_HOST: Cell<bool> = const { Cell::new(false) };
    /// What its monotonic clock shows, once somebody has asked: a runtime does so all the time, and while a host
    /// has its turn no time passes, unless it sleeps.
    static SHOWN: Cell<Option<Duration>> = const { Cell::new(None) };
    /// Whether a world on this thread has started and not been dropped yet.
    static WORLD_LIVES: Cell<bool> = const { Cell::new(false) };
    /// What the world still has to see to.
    static LATER: RefCell<Vec<Later>> = const { RefCell::new(Vec::new()) };
    /// The first panic inside a host since somebody asked.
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

/// The same for questions that can come at any time: `None` also where the world itself is at work.
pub(super) fn if_free<R>(f: impl FnOnce(&mut Core, usize) -> R) -> Option<R> {
    if !IS_ON_HOST.get() {
        return None;
    }
    let ask = |current: &RefCell<Current>| {
        let current = current.try_borrow().ok()?;
        let (core, host) = current.as_ref()?;
        let mut core = core.try_borrow_mut().ok()?;
        Some(f(&mut core, *host))
    };
    CURRENT.try_with(ask).ok().flatten()
}

/// What the monotonic clock of the current host shows; `clock` looks at it.
pub(super) fn shown(clock: impl FnOnce(&mut Core, usize) -> Duration) -> Option<Duration> {
    if !IS_ON_HOST.get() {
        return None;
    }
    if let Some(shown) = SHOWN.get() {
        return Some(shown);
    }
    let shown = if_free(clock)?;
    SHOWN.set(Some(shown));
    Some(shown)
}

/// The current host has slept.
pub(super) fn time_has_passed() {
    SHOWN.set(None);
}

/// Whether the calling code runs on a simulated host.
pub(crate) fn is_simulated() -> bool {
    CURRENT.try_with(|current| current.borrow().is_some()).unwrap_or(false)
}

/// Whether the world of the calling code is answering a question.
fn is_at_work() -> bool {
    CURRENT.with_borrow(|current| {
        current.as_ref().is_some_and(|(core, _)| core.try_borrow_mut().is_err())
    })
}

/// Does something that is not the doing of the calling host: whatever it asks for, the machine answers, and no turn is
/// given away meanwhile.
pub(super) fn aside<R>(f: impl FnOnce() -> R) -> R {
    struct Back(Current, bool);
    impl Drop for Back {
        fn drop(&mut self) {
            if self.0.is_some() {
                set_current(self.0.take());
                IS_ON_HOST.set(self.1);
            }
        }
    }
    let current = |current: &RefCell<Current>| current.try_borrow_mut().ok()?.take();
    let back = Back(CURRENT.try_with(current).ok().flatten(), IS_ON_HOST.get());
    if back.0.is_some() {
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

/// Has the world see to something as soon as it can, if there is one on this thread.
pub(super) fn later(what: Later) {
    if IS_ON_HOST.get() || WORLD_LIVES.get() {
        // Where it fails the thread is about to end, and has nobody to wake any more.
        let _ = LATER.try_with(|later| later.borrow_mut().push(what));
    }
}

/// Whether there is something to see to.
pub(super) fn has_later() -> bool {
    LATER.with_borrow(|later| !later.is_empty())
}

/// What there is to see to.
pub(super) fn take_later() -> Vec<Later> {
    LATER.take()
}

/// Makes a host the current one until the guard is dropped.
pub(super) fn enter(core: &Rc<RefCell<Core>>, host: usize) -> Entered {
    set_current(Some((Rc::clone(core), host)));
    Entered
}

fn set_current(current: Current) {
    IS_ON_HOST.set(current.is_some());
    SHOWN.set(None);
    CURRENT.set(current);
}

/// Where code runs: in which world, and on which host. It goes with the turn from one thread of the host to
/// another.
pub struct Place(Rc<RefCell<Core>>, usize);

impl Place {
    pub(super) fn new(core: &Rc<RefCell<Core>>, host: usize) -> Self {
        Self(Rc::clone(core), host)
    }

    /// Where the calling code runs, if it does on a host.
    pub(super) fn current() -> Option<Self> {
        if !IS_ON_HOST.get() {
            return None;
        }
        let current = |current: &RefCell<Current>| {
            let current = current.try_borrow().ok()?;
            let (core, host) = current.as_ref()?;
            core.try_borrow_mut().ok()?;
            Some(Self::new(core, *host))
        };
        CURRENT.try_with(current).ok().flatten()
    }

    pub(super) fn parts(&self) -> (&Rc<RefCell<Core>>, usize) {
        (&self.0, self.1)
    }

    /// The calling thread is there from now on.
    pub fn enter(self) {
        listen_on_thread(self.0.borrow().listener.as_ref());
        set_current(Some((self.0, self.1)));
    }

    /// The calling thread is nowhere any more.
    pub fn leave() {
        Self::report();
        set_current(None);
    }

    /// Has the world know of what has happened on the calling thread, which is not its own.
    pub fn report() {
        let (panic, later) = (take_panic(), take_later());
        with_current(|core, _| {
            core.panic = core.panic.take().or(panic);
            core.later.extend(later);
        });
    }
}

/// See [`enter`].
pub(super) struct Entered;

impl Drop for Entered {
    fn drop(&mut self) {
        set_current(None);
        // Not one of a task, which would have been caught: nobody else will say it.
        if std::thread::panicking()
            && let Some(panic) = take_panic()
        {
            eprintln!("{}", panic.message);
        }
    }
}

/// The right to be the world of this thread.
pub(super) struct Lives;

impl Lives {
    pub(super) fn claim() -> Self {
        assert!(
            !WORLD_LIVES.replace(true),
            "another holdover world has started on this thread and still exists: \
             drop it first, or run each world on a thread of its own",
        );
        Self
    }
}

impl Drop for Lives {
    fn drop(&mut self) {
        take_later();
        WORLD_LIVES.set(false);
    }
}

/// Takes note of panics inside hosts.
///
/// A panic in a spawned task ends up in a `JoinHandle` that nobody may be waiting for, and
/// what would be seen of it is a system that hangs. Tokio's stable interface reports it
/// nowhere else, hence the process-wide hook. It leaves every panic outside of hosts to the
/// hook that was there before.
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
            let is_of_world = is_at_work();
            if is_of_world && own_panic::is_in_kernel(info) {
                message = own_panic::explain(&message);
            }
            let panic = Panic { message, is_of_world };
            PANIC.with_borrow_mut(|first| _ = first.get_or_insert(panic));
        }));
    });
}

pub(super) fn describe_panic(info: &PanicHookInfo<'_>) -> String {
    let message = own_panic::message(info.payload());
    // Tokio's own words, and they do not say what to do here.
    let hint = if message.contains("IO is disabled") {
        "; this is a real socket: add `.isolated()` to the system, use holdover::net, or add \
         `use holdover_unchanged as _;`"
    } else if message.contains("Cannot start a runtime from within a runtime") {
        " A host already has a runtime. Pass a `#[tokio::main]` function to `world.blocking_host` in an \
         `.isolated()` system, or start it with `std::thread::spawn(main)`"
    } else {
        ""
    };
    let place = info.location().map(|at| format!(" ({at})")).unwrap_or_default();
    format!("{message}{hint}{place}")
}

/// The first panic inside a host since the last call.
pub(super) fn take_panic() -> Option<Panic> {
    PANIC.take()
}

/// Has the world hear what the calling thread of a host logs, until that ends.
fn listen_on_thread(listener: Option<&Dispatch>) {
    LISTENS.with_borrow_mut(|listens| {
        if listens.is_none() {
            *listens = listener.map(dispatcher::set_default);
        }
    });
}
