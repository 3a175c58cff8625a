//! Everything that depends on the processor's architecture. Each has the same modules, with the same items.

#[cfg(target_arch = "aarch64")]
mod aarch64;
pub(crate) mod register_set;
#[cfg(target_arch = "x86_64")]
mod x86_64;

use std::ffi::CStr;

#[cfg(target_arch = "aarch64")]
pub(crate) use aarch64::*;
#[cfg(target_arch = "x86_64")]
pub(crate) use x86_64::*;

/// Every page size is a multiple of this.
pub(crate) const PAGE_BYTES_MIN: u64 = 4096;

/// The clock ids that the vDSO's replacement serves: all up to `CLOCK_TAI` that do not measure CPU time.
pub(crate) const SERVED_CLOCKS: u32 = 0b1011_1111_0011;

/// The size of a call in a batch: its number, six arguments and the result.
pub(crate) const BATCH_ENTRY_BYTES: usize = 64;

/// The kernel's result for an interrupted call that `SA_RESTART` restarts.
pub(crate) const ERESTARTSYS: i64 = 512;

/// What an instruction has read of the processor's counter.
#[derive(Clone, Copy)]
pub(crate) enum CounterRead {
    Value,
    #[cfg_attr(target_arch = "x86_64", expect(dead_code, reason = "no instruction reads it"))]
    Frequency,
}

/// The memory that an instruction may write, apart from a push onto the stack.
pub(crate) enum Destination {
    Nothing,
    /// At most [`PAGE_BYTES_MIN`] from this address on.
    From(u64),
    Unknown,
}

pub(crate) fn page_bytes() -> u64 {
    own_auxiliary_value(libc::AT_PAGESZ)
}

fn own_auxiliary_value(key: u64) -> u64 {
    // SAFETY: any key is valid.
    unsafe { libc::getauxval(key) }
}

/// The offset of a function in the vDSO, which is the same in every process.
fn vdso_offset(name: &CStr) -> Option<u64> {
    // SAFETY: looks up a symbol in a library that is already loaded.
    let address = unsafe {
        let flags = libc::RTLD_LAZY | libc::RTLD_NOLOAD;
        libc::dlsym(libc::dlopen(c"linux-vdso.so.1".as_ptr(), flags), name.as_ptr())
    };
    (address as u64).checked_sub(own_auxiliary_value(libc::AT_SYSINFO_EHDR))
}
