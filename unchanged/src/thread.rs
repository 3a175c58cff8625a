//! Threads that host code spawns. They are real threads, but only the one that has the turn runs.
//!
//! The world's thread passes the turn to a spawned thread, which passes it back when it blocks. The `unsafe` code here
//! relies on one invariant: only the thread with the turn accesses the world. A thread reaches the world through a
//! [`Place`], which it receives with the turn and gives up before it returns the turn.

use std::cell::{OnceCell, UnsafeCell};
use std::ffi::c_void;
use std::mem::MaybeUninit;
use std::ptr::null_mut;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use holdover_engine::world::machine;
use holdover_engine::world::syscall::is_on_host;
use holdover_engine::world::syscall::threads::{self, Awaits, Place, Seat};
use libc::{c_int, pthread_attr_t, pthread_t, stack_t};

use crate::contention::contended;
use crate::futex;
use crate::real::real;
use crate::stand_in::stand_in;
use crate::trap::timestamp::untrapped;

/// The thread is parked, and the world's thread has the turn.
const PARKED: u32 = 0;
/// The thread has the turn.
const RUNNING: u32 = 1;
const EXITED: u32 = 2;
/// The thread will never get another turn.
const ABANDONED: u32 = 3;

/// Passes the turn between the world's thread and one spawned thread.
struct Handoff {
    state: AtomicU32,
    /// Written by the world's thread while the spawned thread is parked, and taken by the spawned thread when it runs.
    place: UnsafeCell<Option<Place>>,
}

// SAFETY: a `Place` holds non-atomic reference counts to a world that is not thread-safe. The world's thread is blocked
// while a spawned thread has the turn, and the spawned thread drops its references before it returns the turn, in
// `Place::leave` or its thread-local destructors. So all accesses to the world are ordered, as on a single thread.
// Thread-local state is not shared: a spawned thread sees only its own.
unsafe impl Send for Handoff {}
// SAFETY: `state` decides which thread may access `place`. Each stores `state` with `Release` after its last access,
// and the other loads it with `Acquire`. Only the world's thread calls `take_turn`, and only the spawned one `rest`.
unsafe impl Sync for Handoff {}

impl Handoff {
    /// Publishes `state` and wakes the other thread.
    fn pass(&self, state: u32) {
        self.state.store(state, Ordering::Release);
        futex::native_wake(&self.state);
    }

    /// Blocks in real time until the state differs from `state`, and returns the new one.
    fn wait_while(&self, state: u32) -> u32 {
        loop {
            let now = self.state.load(Ordering::Acquire);
            if now != state {
                return now;
            }
            futex::native_wait(&self.state, state, None);
        }
    }

    /// Blocks the spawned thread until it has the turn, then enters the world.
    fn begin_turn(&self) {
        if self.wait_while(PARKED) == ABANDONED {
            exit_abandoned();
        }
        // SAFETY: the state is `RUNNING`, so the world's thread does not access `place`.
        let place = unsafe { (*self.place.get()).take() };
        place.expect("`take_turn` stores a place before it passes the turn").enter();
    }
}

impl Seat for Handoff {
    fn take_turn(&self, place: Place) -> bool {
        // SAFETY: the state is `PARKED`, so the spawned thread does not access `place`.
        unsafe { *self.place.get() = Some(place) };
        self.pass(RUNNING);
        self.wait_while(RUNNING) == PARKED
    }

    fn rest(&self) {
        Place::leave();
        self.pass(PARKED);
        self.begin_turn();
    }

    fn leave_behind(&self) {
        self.pass(ABANDONED);
    }
}

/// The limit on abandoned threads. Each keeps two memory mappings, and a process can have 65,530.
const ABANDONED_MAX: u32 = 30_000;

/// The number of abandoned threads. It affects nothing but the limit.
static ABANDONED_COUNT: AtomicU32 = AtomicU32::new(0);

/// Ends the calling thread without unwinding. Its stack stays mapped, because other threads may hold references into
/// it.
fn exit_abandoned() -> ! {
    ABANDONED_COUNT.fetch_add(1, Ordering::Relaxed);
    release_unused_stack();
    // `SYS_exit` ends only this thread. It runs no destructor and frees no memory, so it is as sound as blocking
    // forever.
    real!(syscall(libc::SYS_exit, 0) as unsafe extern "C" fn(libc::c_long, ...) -> libc::c_long);
    unreachable!("`SYS_exit` does not return")
}

/// Releases the stack pages below the current frame.
fn release_unused_stack() {
    /// Headroom for this function and the final system call.
    const KEPT: usize = 16 << 10;
    // SAFETY: `attributes` is used only between its initialisation and its destruction. The stack grows down, so the
    // pages from its lowest address to `KEPT` bytes below this frame hold no live data.
    unsafe {
        let mut attributes = std::mem::zeroed::<pthread_attr_t>();
        if libc::pthread_getattr_np(libc::pthread_self(), &raw mut attributes) != 0 {
            return;
        }
        let (mut lowest, mut size) = (null_mut(), 0);
        libc::pthread_attr_getstack(&raw const attributes, &raw mut lowest, &raw mut size);
        libc::pthread_attr_destroy(&raw mut attributes);
        let here = (&raw const size).addr();
        let unused = here.saturating_sub(lowest.addr() + KEPT) & !(KEPT - 1);
        libc::madvise(lowest, unused, libc::MADV_DONTNEED);
    }
}

/// A thread's alternate signal stack. Without one, `std` would create its own, at the cost of two more mappings.
struct SignalStack(Box<[MaybeUninit<u8>]>);

impl SignalStack {
    fn new() -> Self {
        let mut memory = Box::new_uninit_slice(32 << 10);
        let stack =
            stack_t { ss_sp: memory.as_mut_ptr().cast(), ss_flags: 0, ss_size: memory.len() };
        // SAFETY: the memory is used for nothing else, and `drop` unregisters it before it is freed.
        unsafe { libc::sigaltstack(&raw const stack, null_mut()) };
        Self(memory)
    }
}

impl Drop for SignalStack {
    fn drop(&mut self) {
        let none = stack_t { ss_sp: null_mut(), ss_flags: libc::SS_DISABLE, ss_size: self.0.len() };
        // SAFETY: disabling the alternate stack passes no memory to the kernel.
        unsafe { libc::sigaltstack(&raw const none, null_mut()) };
    }
}

/// Returns the turn for the last time when the thread exits.
struct ExitGuard {
    handoff: Arc<Handoff>,
    _signal_stack: SignalStack,
}

impl Drop for ExitGuard {
    fn drop(&mut self) {
        machine::finish_thread();
        self.handoff.pass(EXITED);
    }
}

thread_local! {
    /// Initialised first and so dropped last: the thread keeps its turn through all other thread-local destructors.
    static EXIT_GUARD: OnceCell<ExitGuard> = const { OnceCell::new() };
}

/// The argument of [`begin`].
struct Start {
    handoff: Arc<Handoff>,
    routine: Routine,
    argument: *mut c_void,
}

type Routine = extern "C-unwind" fn(*mut c_void) -> *mut c_void;

/// The entry point of a spawned thread.
///
/// # Safety
///
/// `start` must come from `Box::<Start>::into_raw`, and this call takes ownership of it.
unsafe extern "C-unwind" fn begin(start: *mut c_void) -> *mut c_void {
    // SAFETY: `start` comes from `Box::into_raw`, and only this thread owns it.
    let Start { handoff, routine, argument } = *unsafe { Box::from_raw(start.cast::<Start>()) };
    EXIT_GUARD.with(|guard| {
        guard
            .get_or_init(|| ExitGuard { handoff, _signal_stack: SignalStack::new() })
            .handoff
            .begin_turn();
    });
    machine::prepare_thread(None);
    threads::introduce(thread_id());
    // `pthread_exit` may unwind through this frame, so it must hold nothing that needs dropping.
    let result = routine(argument);
    Place::report();
    result
}

/// # Safety
///
/// `thread` must be writable, `attributes` null or initialised, and `routine` safe to call with `argument` on another
/// thread.
unsafe fn start(
    thread: *mut pthread_t,
    attributes: *const pthread_attr_t,
    routine: Routine,
    argument: *mut c_void,
) -> Option<c_int> {
    type Create = unsafe extern "C" fn(
        *mut pthread_t,
        *const pthread_attr_t,
        unsafe extern "C-unwind" fn(*mut c_void) -> *mut c_void,
        *mut c_void,
    ) -> c_int;
    if !is_on_host() {
        return None;
    }
    let abandoned = ABANDONED_COUNT.load(Ordering::Relaxed);
    if abandoned >= ABANDONED_MAX {
        let explanation = format!(
            "{abandoned} threads outlived their hosts, so no more can be started; \
             make each thread exit when it is no longer needed, for example when its channel closes"
        );
        holdover_engine::world::broken("threads-end", explanation);
        return Some(libc::EAGAIN);
    }
    let handoff = Arc::new(Handoff { state: AtomicU32::new(PARKED), place: UnsafeCell::new(None) });
    let start = Box::new(Start { handoff: Arc::clone(&handoff), routine, argument });
    let start = Box::into_raw(start).cast::<c_void>();
    let status = real!(pthread_create(thread, attributes, begin, start) as Create);
    if status == 0 {
        threads::introduce(thread_id());
        // SAFETY: `pthread_create` succeeded, so it initialised `thread`.
        threads::begin(name(unsafe { thread.read() }), handoff);
    } else {
        // SAFETY: `start` comes from `Box::into_raw`, and no thread was created to take it.
        drop(unsafe { Box::from_raw(start.cast::<Start>()) });
    }
    Some(status)
}

/// The kernel's id for the calling thread.
fn thread_id() -> c_int {
    // SAFETY: `gettid` has no preconditions.
    machine::natively(|| unsafe { libc::gettid() })
}

fn name(thread: pthread_t) -> threads::Name {
    usize::try_from(thread).expect("a `pthread_t` is an address")
}

/// Waits in simulated time for the thread's last turn. The real join then only waits for it to exit.
fn join(thread: pthread_t, result: *mut *mut c_void) -> Option<c_int> {
    threads::wait(Awaits::End(name(thread)), None)?;
    Some(real!(
        pthread_join(thread, result) as unsafe extern "C" fn(pthread_t, *mut *mut c_void) -> c_int
    ))
}

fn yield_turn() -> Option<c_int> {
    // The number of spins on a lock depends on other worlds, so they must not affect the schedule.
    if threads::is_alone()? || contended().is_some() {
        return None;
    }
    threads::wait(Awaits::Turn, None).map(|_| 0)
}

stand_in! {
    pthread_create(
        thread: *mut pthread_t, attributes: *const pthread_attr_t, routine: Routine,
        argument: *mut c_void
    ) -> c_int = start(thread, attributes, routine, argument),
        through = untrapped;
    pthread_join(thread: pthread_t, result: *mut *mut c_void) -> c_int = join(thread, result);
    sched_yield() -> c_int = yield_turn();
}
