//! The groups in which ptrace transfers a thread's registers.

use nix::errno::Errno;
use nix::unistd::Pid;

/// Room for any set, such as that of `xsave` with every extension up to AMX.
const BYTES_MAX: usize = 16 << 10;

/// A type of ELF note, such as `NT_PRFPREG`.
#[derive(Clone, Copy)]
pub(crate) struct RegisterSet(pub(super) usize);

impl RegisterSet {
    pub(crate) const FLOATS: Self = Self(libc::NT_PRFPREG as usize);

    pub(crate) fn read(self, thread: Pid) -> nix::Result<Vec<u8>> {
        let mut bytes = vec![0; BYTES_MAX];
        let length = self.read_into(thread, &mut bytes)?;
        bytes.truncate(length);
        Ok(bytes)
    }

    /// Reads as much as fits, and returns its size.
    pub(super) fn read_into(self, thread: Pid, bytes: &mut [u8]) -> nix::Result<usize> {
        let mut buffer = libc::iovec { iov_base: bytes.as_mut_ptr().cast(), iov_len: bytes.len() };
        // SAFETY: the kernel stays within the buffer.
        let result = unsafe {
            libc::ptrace(libc::PTRACE_GETREGSET, thread.as_raw(), self.0, &raw mut buffer)
        };
        Errno::result(result).map(|_| buffer.iov_len)
    }

    pub(crate) fn write(self, thread: Pid, bytes: &[u8]) -> nix::Result<()> {
        let mut buffer =
            libc::iovec { iov_base: bytes.as_ptr().cast_mut().cast(), iov_len: bytes.len() };
        // SAFETY: the kernel only reads the bytes.
        let result = unsafe {
            libc::ptrace(libc::PTRACE_SETREGSET, thread.as_raw(), self.0, &raw mut buffer)
        };
        Errno::result(result).map(drop)
    }
}
