//! Threads that code on a host starts: real ones, of which only who has the turn runs.
//!
//! The turn goes from the world's own thread to one of the host's, and back when that waits. Whoever has it may
//! touch the world, and nobody else: that is all on which the `unsafe` code here rests. With the turn goes the
//! [`Place`], by which the thread finds its world; it is taken away before the turn is given back.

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

/// The thread holds still, and the world's has the turn.
const HOLDS_STILL: u32 = 0;
/// It has the turn.
const RUNS: u32 = 1;
/// It has ended.
const HAS_ENDED: u32 = 2;
/// It gets no turn any more.
const IS_LEFT_BEHIND: u32 = 3;

/// What passes between the world's thread and another one.
struct Baton {
    state: AtomicU32,
    /// Where the thread is to run. Written by the world's thread while this one holds still, and taken by this one
    /// while it runs.
    place: UnsafeCell<Option<Place>>,
}

// SAFETY: `state` says who may touch `place`, and each who passes it on does so last (`Release`, then `Acquire`); only
// the world's thread calls `take_turn`, and only this one `rest`. What is in `place` refers to a world by counters that
// are not atomic, and the world, with all who look at it, has parts that are made for one thread. But its own thread
// waits while another one has the turn, and the other one has no reference to it when it waits (`Place::leave`, or the
// end of its thread-locals). So all of them together are to the world like one thread, but for what is thread-local:
// there it finds less than on its own, and nothing that would be another's.
unsafe impl Send for Baton {}
// SAFETY: the same.
unsafe impl Sync for Baton {}

impl Baton {
    /// Passes the turn on.
    fn pass(&self, state: u32) {
        self.state.store(state, Ordering::Release);
        futex::wake_really(&self.state);
    }

    /// Waits in real time until this is not so any more, and says what is.
    fn wait_while(&self, state: u32) -> u32 {
        loop {
            let now = self.state.load(Ordering::Acquire);
            if now != state {
                return now;
            }
            futex::wait_really(&self.state, state, None);
        }
    }

    /// On the thread itself: waits for a turn, and begins it.
    fn begin_turn(&self) {
        if self.wait_while(HOLDS_STILL) == IS_LEFT_BEHIND {
            vanish();
        }
        // SAFETY: this thread has the turn, so the other one does not touch it.
        let place = unsafe { (*self.place.get()).take() };
        place.expect("the turn comes with a place").enter();
    }
}

impl Seat for Baton {
    fn take_turn(&self, place: Place) -> bool {
        // SAFETY: the thread holds still, so it does not touch it.
        unsafe { *self.place.get() = Some(place) };
        self.pass(RUNS);
        self.wait_while(RUNS) == HOLDS_STILL
    }

    fn rest(&self) {
        Place::leave();
        self.pass(HOLDS_STILL);
        self.begin_turn();
    }

    fn leave_behind(&self) {
        self.pass(IS_LEFT_BEHIND);
    }
}

/// So many threads are left behind at most. Each keeps two mappings of memory, of which a process can have 65,530.
const LEFT_BEHIND_MAX: u32 = 30_000;

/// How many were. That decides about nothing but when it is enough.
static LEFT_BEHIND: AtomicU32 = AtomicU32::new(0);

/// Ends the calling thread without a word. Its stack stays as it is, for there may be those who know of something on
/// it: to all others it is as if the thread waited for ever, but it costs no more than the memory that it uses.
fn vanish() -> ! {
    LEFT_BEHIND.fetch_add(1, Ordering::Relaxed);
    release_unused_stack();
    // This ends the calling thread and nothing else. No destructor runs and no memory is freed, which is as sound as
    // to wait for ever.
    real!(syscall(libc::SYS_exit, 0) as unsafe extern "C" fn(libc::c_long, ...) -> libc::c_long);
    unreachable!("the thread has ended")
}

/// Gives back the memory of the stack that nothing is on any more, though earlier calls have used it.
fn release_unused_stack() {
    /// What this and the last call may still need.
    const KEPT: usize = 16 << 10;
    // SAFETY: the attributes are read after they were set, and then destroyed. The stack grows down, so there is nothing
    // between its lower end and a place well below this call; that is whole pages, which read as zero afterwards.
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

/// Where signals are handled on a thread. `std` makes room for that with two mappings of its own, but not where
/// there is some already.
struct SignalStack(Box<[MaybeUninit<u8>]>);

impl SignalStack {
    fn new() -> Self {
        let mut room = Box::new_uninit_slice(32 << 10);
        let stack = stack_t { ss_sp: room.as_mut_ptr().cast(), ss_flags: 0, ss_size: room.len() };
        // SAFETY: nobody else uses the room, and it is there until the thread has another stack for signals, or none.
        unsafe { libc::sigaltstack(&raw const stack, null_mut()) };
        Self(room)
    }
}

impl Drop for SignalStack {
    fn drop(&mut self) {
        let none = stack_t { ss_sp: null_mut(), ss_flags: libc::SS_DISABLE, ss_size: self.0.len() };
        // SAFETY: from now on signals are handled on the stack of the thread itself.
        unsafe { libc::sigaltstack(&raw const none, null_mut()) };
    }
}

/// The last that happens on a thread.
struct Last {
    baton: Arc<Baton>,
    _signal_stack: SignalStack,
}

impl Drop for Last {
    fn drop(&mut self) {
        machine::finish_thread();
        self.baton.pass(HAS_ENDED);
    }
}

thread_local! {
    /// Of what is thread-local, what came first is dropped last: so this thread has its turn until all else is gone.
    static LAST: OnceCell<Last> = const { OnceCell::new() };
}

/// With what a thread begins.
struct Start {
    baton: Arc<Baton>,
    routine: Routine,
    argument: *mut c_void,
}

type Routine = extern "C-unwind" fn(*mut c_void) -> *mut c_void;

/// What a thread of a host does.
///
/// # Safety
///
/// `start` is a [`Start`] from a box, and nobody else has it.
unsafe extern "C-unwind" fn begin(start: *mut c_void) -> *mut c_void {
    // SAFETY: the caller says so.
    let Start { baton, routine, argument } = *unsafe { Box::from_raw(start.cast::<Start>()) };
    LAST.with(|last| {
        last.get_or_init(|| Last { baton, _signal_stack: SignalStack::new() }).baton.begin_turn();
    });
    machine::prepare_thread(None);
    threads::introduce(number());
    // A thread of C may end in the middle of it. So nothing is left here that would have to be dropped.
    let result = routine(argument);
    Place::report();
    result
}

/// # Safety
///
/// `thread` can be written to, `attributes` are some or null, and `routine` can be called with `argument` on another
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
    let left_behind = LEFT_BEHIND.load(Ordering::Relaxed);
    if left_behind >= LEFT_BEHIND_MAX {
        let explanation = format!(
            "{left_behind} threads outlived their hosts, so no more can be started; \
             make each thread exit when it is no longer needed, for example when its channel closes"
        );
        holdover_engine::world::broken("threads-end", explanation);
        return Some(libc::EAGAIN);
    }
    let baton =
        Arc::new(Baton { state: AtomicU32::new(HOLDS_STILL), place: UnsafeCell::new(None) });
    let start = Box::new(Start { baton: Arc::clone(&baton), routine, argument });
    let start = Box::into_raw(start).cast::<c_void>();
    let failure = real!(pthread_create(thread, attributes, begin, start) as Create);
    if failure == 0 {
        threads::introduce(number());
        // SAFETY: the caller says that it can be written to, and now it was.
        threads::begin(name(unsafe { thread.read() }), baton);
    } else {
        // SAFETY: it comes from a box, and there is no thread that could have taken it.
        drop(unsafe { Box::from_raw(start.cast::<Start>()) });
    }
    Some(failure)
}

/// By which the machine knows the calling thread.
fn number() -> c_int {
    // SAFETY: it only says that.
    machine::natively(|| unsafe { libc::gettid() })
}

fn name(thread: pthread_t) -> threads::Name {
    usize::try_from(thread).expect("it is an address")
}

/// When a thread has given its last turn back it is about to end, and that is all for which the real call waits.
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
