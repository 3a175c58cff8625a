//! Runs a host's closure in a sandbox, in place of a program.
//!
//! The sandbox is a fork of the test, so the closure and its captures are already there. This module
//! does the rest of what `execve` would: it drops privileges and renews statics and thread-locals.

mod captures;
pub(crate) mod channel;
mod fresh_heap;
mod statics;
mod subscriber;

use std::convert::Infallible;
use std::ffi::{CString, c_char, c_int, c_void};
use std::hint::black_box;
use std::ops::Range;
use std::sync::LazyLock;
use std::{fmt, mem, ptr};

use holdover_engine::world::isolation::{self, Main};
use nix::errno::Errno;
use nix::sys::signal::SigSet;

use crate::arch::processor::own_thread_pointer;
use statics::{Statics, Strings};

/// The usual limit for a main thread.
const STACK_BYTES: usize = 8 << 20;

unsafe extern "C" {
    static mut environ: Strings;
    fn on_exit(handler: extern "C" fn(c_int, *mut c_void), argument: *mut c_void) -> c_int;
    fn __nss_configure_lookup(database: *const c_char, services: *const c_char) -> c_int;
}

/// The code of an isolated host.
#[derive(Clone)]
pub(crate) struct Closure {
    pub(crate) main: Main,
    /// See [`captures`].
    pub(crate) watches_captures: bool,
}

/// A closure that is ready to run in a fork.
#[derive(Clone)]
pub(crate) struct Entry {
    closure: Closure,
    statics: &'static Statics,
    /// The offset of glibc's `struct rseq` from the thread pointer, since glibc 2.35.
    rseq_offset: Option<isize>,
}

impl fmt::Debug for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Entry").finish_non_exhaustive()
    }
}

/// The argument of the closure's thread.
struct Start {
    entry: Entry,
    arguments: Strings,
    environment: Strings,
    /// The memory in which captures are watched, if they are.
    inherited: Option<Vec<Range<usize>>>,
    creator: libc::pthread_t,
}

impl Entry {
    pub(crate) fn new(closure: Closure) -> Result<Self, &'static str> {
        // SAFETY: the symbol, if it exists, is a constant `ptrdiff_t`.
        static RSEQ_OFFSET: LazyLock<Option<isize>> = LazyLock::new(|| unsafe {
            libc::dlsym(libc::RTLD_DEFAULT, c"__rseq_offset".as_ptr())
                .cast::<isize>()
                .as_ref()
                .copied()
        });
        Ok(Self { closure, statics: Statics::get()?, rseq_offset: *RSEQ_OFFSET })
    }

    /// Runs the closure on a new thread. The calling thread has the test's thread-locals, so it only sleeps.
    ///
    /// # Safety
    ///
    /// The caller must be the only thread of a supervised fork, and must exit at once after an error.
    pub(crate) unsafe fn run(
        &self,
        arguments: &[CString],
        environment: &[CString],
    ) -> nix::Result<Infallible> {
        let mut start = Start {
            entry: self.clone(),
            arguments: leak(arguments),
            environment: leak(environment),
            inherited: self.closure.watches_captures.then(captures::anonymous_memory),
            // SAFETY: it only returns an id.
            creator: unsafe { libc::pthread_self() },
        };
        drop_capabilities()?;
        // SAFETY: there is no other thread, and this one allocates nothing after the reset. It never
        // returns once the new thread exists, so `start` stays valid.
        unsafe {
            Errno::result(libc::syscall(
                channel::SYS_ADOPT,
                libc::getauxval(libc::AT_SYSINFO_EHDR),
            ))?;
            self.renew_libc(start.environment);
            // The compiler must not move accesses to statics across a reset.
            self.statics.reset();
            let global_subscriber = black_box(subscriber::locate as fn() -> usize)();
            self.statics.reset();
            black_box(subscriber::remember as unsafe fn(usize))(global_subscriber);

            SigSet::all().thread_set_mask()?;
            let (mut thread, mut attributes) = mem::zeroed();
            libc::pthread_attr_init(&raw mut attributes);
            libc::pthread_attr_setstacksize(&raw mut attributes, STACK_BYTES);
            match libc::pthread_create(
                &raw mut thread,
                &raw const attributes,
                run_main,
                (&raw mut start).cast(),
            ) {
                0 => loop {
                    libc::pause();
                },
                code => Err(Errno::from_raw(code)),
            }
        }
    }

    /// Replaces the parts of glibc's state that depend on the test.
    unsafe fn renew_libc(&self, environment: Strings) {
        const RSEQ_CPU_ID_OFFSET: isize = 4;
        const RSEQ_REGISTRATION_FAILED: i32 = -2;
        extern "C" fn skip_older_handlers(status: c_int, _: *mut c_void) {
            // SAFETY: ends the process.
            unsafe { libc::_exit(status) }
        }
        // SAFETY: there is no other thread, and the offset leads to this thread's own structure.
        unsafe {
            environ = environment;
            on_exit(skip_older_handlers, ptr::null_mut());
            // glibc does not reload `nsswitch.conf` after a change of root.
            __nss_configure_lookup(c"hosts".as_ptr(), c"files dns".as_ptr());
            // As Rust's runtime does before `main`.
            libc::signal(libc::SIGPIPE, libc::SIG_IGN);
            // The supervisor refuses `rseq`, which is fatal for a thread whose creator has it.
            if let Some(offset) = self.rseq_offset {
                (own_thread_pointer() as *mut i32)
                    .byte_offset(offset + RSEQ_CPU_ID_OFFSET)
                    .write(RSEQ_REGISTRATION_FAILED);
            }
        }
    }
}

extern "C" fn run_main(start: *mut c_void) -> *mut c_void {
    // SAFETY: `Entry::run` passes its `Start` right after the reset, and does not use it again.
    let main = unsafe {
        let Start { entry, arguments, environment, inherited, creator } = &*start.cast::<Start>();
        entry.statics.construct(*arguments, *environment);
        if let Some(memory) = inherited {
            captures::watch(memory, entry.statics, *creator);
        }
        &*entry.closure.main
    };
    let _ = SigSet::empty().thread_set_mask();
    isolation::run(main, &channel::SystemCalls, subscriber::replace);
    std::process::abort()
}

fn leak(strings: &[CString]) -> Strings {
    let pointers = strings.iter().map(|string| string.as_ptr()).chain([ptr::null()]);
    pointers.collect::<Vec<_>>().leak().as_ptr()
}

/// Gives up the privileges that built the sandbox.
fn drop_capabilities() -> nix::Result<()> {
    const VERSION_3: u32 = 0x2008_0522;
    let (mut header, sets) = ([VERSION_3, 0], [0_u32; 6]);
    // SAFETY: both arrays have the layout of that version.
    Errno::result(unsafe { libc::syscall(libc::SYS_capset, header.as_mut_ptr(), sets.as_ptr()) })
        .map(drop)
}
