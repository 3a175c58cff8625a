//! The private system calls with which an isolated host reaches its world.

use std::{mem, ptr};

use holdover_engine::world::isolation::Channel;

/// Asks the supervisor to take over the clocks, as it does after an `execve`. Takes the vDSO's address.
pub(crate) const SYS_ADOPT: i64 = 0x48_0010;

/// Takes a request's address and length, and a buffer for the response. Returns the response's length.
pub(crate) const SYS_REQUEST: i64 = 0x48_0011;

/// Takes a request's address and length, and blocks until the response is `true`.
pub(crate) const SYS_AWAIT: i64 = 0x48_0012;

/// The longest response is a host name, which Linux limits to 64 bytes.
pub(crate) const RESPONSE_BYTES_MAX: usize = 256;

pub(super) struct SystemCalls;

impl Channel for SystemCalls {
    fn call(&self, request: &[u8]) -> Vec<u8> {
        let mut response = vec![0_u8; RESPONSE_BYTES_MAX];
        // SAFETY: the supervisor stays within both buffers.
        let length = unsafe {
            libc::syscall(SYS_REQUEST, request.as_ptr(), request.len(), response.as_mut_ptr())
        };
        response.truncate(length.max(0) as usize);
        response
    }

    fn wait(&self, request: &[u8]) {
        // SAFETY: the supervisor only reads the request.
        unsafe { libc::syscall(SYS_AWAIT, request.as_ptr(), request.len()) };
    }

    fn changes_captures(&self, boot: &mut dyn FnMut()) -> Option<bool> {
        super::captures::changes_captures(boot)
    }

    fn handle_sigterm(&self) {
        // Child processes would inherit `SIG_IGN`.
        extern "C" fn ignore(_: i32) {}
        // SAFETY: the structure is valid when zeroed, and the handler does nothing.
        unsafe {
            let mut current: libc::sigaction = mem::zeroed();
            libc::sigaction(libc::SIGTERM, ptr::null(), &raw mut current);
            if current.sa_sigaction == libc::SIG_DFL {
                libc::signal(libc::SIGTERM, ignore as *const () as usize);
            }
        }
    }
}
