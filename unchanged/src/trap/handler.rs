//! Signal handlers that chain to the handler they replace.

use std::ffi::c_void;
use std::ptr::{null, null_mut};
use std::sync::OnceLock;

use holdover_engine::world::machine;
use libc::{c_int, siginfo_t, ucontext_t};

type Function = unsafe extern "C" fn(c_int, *mut siginfo_t, *mut ucontext_t);

/// A process-wide handler for one signal.
pub(super) struct Handler {
    signal: c_int,
    previous: OnceLock<libc::sigaction>,
}

impl Handler {
    pub(super) const fn new(signal: c_int) -> Self {
        Self { signal, previous: OnceLock::new() }
    }

    /// Installs `function` once per process, and unblocks the signal on the calling thread.
    pub(super) fn install(&self, function: Function, flags: c_int) {
        // SAFETY: all-zero bytes are a valid action and an empty signal set, and `function` has the signature that
        // `SA_SIGINFO` requires.
        unsafe {
            self.previous.get_or_init(|| {
                let [mut action, mut previous] = std::mem::zeroed::<[libc::sigaction; 2]>();
                action.sa_sigaction = function as usize;
                action.sa_flags = libc::SA_SIGINFO | flags;
                libc::sigaction(self.signal, &raw const action, &raw mut previous);
                previous
            });
            let mut signals = std::mem::zeroed();
            libc::sigaddset(&raw mut signals, self.signal);
            libc::pthread_sigmask(libc::SIG_UNBLOCK, &raw const signals, null_mut());
        }
    }

    /// The address of the code in libc through which every signal handler returns.
    pub(super) fn restorer(&self) -> Option<usize> {
        // SAFETY: all-zero bytes are a valid action, and this call only reads the current one.
        unsafe {
            let mut action = std::mem::zeroed::<libc::sigaction>();
            libc::sigaction(self.signal, null(), &raw mut action);
            action.sa_restorer.map(|restorer| restorer as usize)
        }
    }

    /// Handles a signal as the process would have without this handler.
    ///
    /// # Safety
    ///
    /// The arguments must be those that the kernel passed to the handler.
    pub(super) unsafe fn forward(&self, info: *mut siginfo_t, context: *mut ucontext_t) {
        let previous = self.previous.get().map_or(libc::SIG_DFL, |action| action.sa_sigaction);
        // SAFETY: any other value is a handler's address. On x86-64 a one-argument handler ignores further arguments.
        machine::natively(|| unsafe {
            if matches!(previous, libc::SIG_DFL | libc::SIG_IGN) {
                libc::signal(self.signal, libc::SIG_DFL);
                libc::raise(self.signal);
            } else {
                let previous = std::ptr::with_exposed_provenance::<c_void>(previous);
                std::mem::transmute::<*const c_void, Function>(previous)(
                    self.signal,
                    info,
                    context,
                );
            }
        });
    }
}

/// The saved value of a register, which the kernel restores when the handler returns.
///
/// # Safety
///
/// `context` must be the one that the kernel passed to the handler. It is not borrowed, because the kernel's structure
/// is shorter than libc's and only partly initialised.
pub(super) unsafe fn register(context: *mut ucontext_t, name: c_int) -> *mut i64 {
    // SAFETY: the kernel's context includes the general registers.
    unsafe { &raw mut (*context).uc_mcontext.gregs[name.cast_unsigned() as usize] }
}

/// Whether an instruction belongs to the executable, as opposed to a shared library or the vDSO.
pub(super) fn is_in_program(instruction: usize) -> bool {
    // The linker defines these around the executable's code.
    unsafe extern "C" {
        static __ehdr_start: u8;
        static etext: u8;
    }
    ((&raw const __ehdr_start).addr()..(&raw const etext).addr()).contains(&instruction)
}
