//! How a function stands in for that of libc with the same name and type.

use holdover_engine::world::syscall::is_simulated;
use libc::{EBADF, c_int};

use crate::call::set_errno;

/// Defines functions that stand in for those of libc with the same names and types. Where one has no answer,
/// the real one is called.
macro_rules! stand_in {
    ($($name:ident($($argument:ident: $type:ty),* $(,)?) -> $gives:ty = $answer:expr;)+) => {$(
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
            let answer: Option<$gives> = unsafe { $answer };
            $crate::count::note(stringify!($name), answer.is_some());
            answer.unwrap_or_else(|| {
                $crate::real::real!($name($($argument),*) as unsafe extern "C" fn($($type),*) -> $gives)
            })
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
