//! The macro and helpers that define replacements for libc functions.

use holdover_engine::world::syscall::is_simulated;
use libc::{EBADF, c_int};

use crate::call::set_errno;

/// Defines replacements for libc functions. If a body returns `None`, the real function is called.
///
/// The real call bypasses the kernel's trap, so a function that can change the machine must say when, with
/// `has_effect`; on a host such a call is blocked. `through` wraps the real call.
macro_rules! stand_in {
    ($($name:ident($($argument:ident: $type:ty),* $(,)?) -> $returns:ty = $answer:expr
        $(, has_effect = $has_effect:expr)? $(, through = $wrapper:path)?;)+) => {$(
        /// Replaces the libc function of the same name.
        ///
        /// # Safety
        ///
        /// The arguments must be valid for libc's function.
        #[unsafe(no_mangle)]
        #[allow(invalid_runtime_symbol_definitions, reason = "Linux passes `open`'s variadic mode like a fixed argument")]
        pub unsafe extern "C" fn $name($($argument: $type),*) -> $returns {
            // SAFETY: the body requires no more than libc's function does: strings are terminated, inputs are readable
            // and outputs are writable.
            #[allow(unused_unsafe, reason = "some bodies use no pointers")]
            let answer: Option<$returns> = unsafe {
                $answer $(.or_else(|| {
                    $crate::guard::blocks(stringify!($name), || $has_effect).then(|| $crate::call::Word::of(-1))
                }))?
            };
            $crate::count::note(stringify!($name), answer.is_some());
            let real = || {
                $crate::real::real!($name($($argument),*) as unsafe extern "C" fn($($type),*) -> $returns)
            };
            $(let real = || $wrapper(real);)?
            answer.unwrap_or_else(real)
        }
    )+};
}
pub(crate) use stand_in;

/// Runs `answer` if `descriptor` is simulated.
pub(crate) fn if_simulated<T: From<i8>>(
    descriptor: c_int,
    answer: impl FnOnce() -> Option<T>,
) -> Option<T> {
    is_simulated(descriptor).then(|| answer().unwrap_or_else(bad_descriptor))
}

/// Fails with `EBADF`, for a simulated descriptor that is used outside a host, such as after its world has ended.
pub(crate) fn bad_descriptor<T: From<i8>>() -> T {
    set_errno(EBADF);
    T::from(-1)
}

/// Fails with `errno` set to `code`.
#[expect(clippy::unnecessary_wraps, reason = "`Some` means that the call is simulated")]
pub(crate) fn fail_with<T: From<i8>>(code: c_int) -> Option<T> {
    set_errno(code);
    Some(T::from(-1))
}
