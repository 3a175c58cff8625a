//! How a function stands in for that of libc with the same name and type.

use holdover_engine::world::syscall::is_simulated;
use libc::{EBADF, c_int};

use crate::call::set_errno;

/// Defines functions that stand in for those of libc with the same names and types. Where one has no answer,
/// the real one is called.
///
/// The real call bypasses the kernel's trap, so a function that can change the machine must say when, with
/// `has_effect`; on a host such a call is blocked. `through` wraps the real call.
macro_rules! stand_in {
    ($($name:ident($($argument:ident: $type:ty),* $(,)?) -> $gives:ty = $answer:expr
        $(, has_effect = $has_effect:expr)? $(, through = $wrapper:path)?;)+) => {$(
        /// Stands in for libc's.
        ///
        /// # Safety
        ///
        /// As for libc's.
        #[unsafe(no_mangle)]
        pub unsafe extern "C" fn $name($($argument: $type),*) -> $gives {
            // SAFETY: the answer demands of the arguments what libc does: that its strings end, that what is
            // read can be read, and what is written can be written.
            #[allow(unused_unsafe, reason = "some take and give numbers only")]
            let answer: Option<$gives> = unsafe {
                $answer $(.or_else(|| {
                    $crate::guard::blocks(stringify!($name), || $has_effect).then(|| $crate::call::Word::of(-1))
                }))?
            };
            $crate::count::note(stringify!($name), answer.is_some());
            let real = || {
                $crate::real::real!($name($($argument),*) as unsafe extern "C" fn($($type),*) -> $gives)
            };
            $(let real = || $wrapper(real);)?
            answer.unwrap_or_else(real)
        }
    )+};
}
pub(crate) use stand_in;

/// Answers a call about a descriptor, if it is a host's.
pub(crate) fn about<T: From<i8>>(
    descriptor: c_int,
    answer: impl FnOnce() -> Option<T>,
) -> Option<T> {
    is_simulated(descriptor).then(|| answer().unwrap_or_else(of_nobody))
}

/// What a call gives for a descriptor of a host when there is no host, such as after the end of its world.
pub(crate) fn of_nobody<T: From<i8>>() -> T {
    set_errno(EBADF);
    T::from(-1)
}

/// Refuses a call for this reason.
#[expect(clippy::unnecessary_wraps, reason = "it is the answer to a call")]
pub(crate) fn fails<T: From<i8>>(code: c_int) -> Option<T> {
    set_errno(code);
    Some(T::from(-1))
}
