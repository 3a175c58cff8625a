//! The network interfaces that a program can list.
//!
//! No traffic uses the sandbox's real network, so it gets the host's address only when a program asks.

use std::net::IpAddr;
use std::os::fd::{AsRawFd as _, OwnedFd};

use nix::errno::Errno;

use super::call::{Call, Outcome, SUCCESS};

type Request = [u8; size_of::<libc::ifreq>()];

/// Returns a real IPv4 socket in the sandbox, whose interfaces are then set up.
pub(super) fn configure<'a>(call: &'a mut Call<'_>) -> nix::Result<&'a OwnedFd> {
    if let Some(socket) = call.machine.interfaces.take() {
        return Ok(call.machine.interfaces.insert(socket));
    }
    let descriptor =
        call.execute(libc::SYS_socket, &[libc::AF_INET as u64, libc::SOCK_DGRAM as u64, 0])?;
    let socket = call.borrow(descriptor)?;
    call.execute(libc::SYS_close, &[descriptor])?;
    set(&socket, "lo", libc::SIOCSIFFLAGS, &(libc::IFF_UP as u16).to_ne_bytes())?;
    if let IpAddr::V4(address) = call.machine.address {
        set(
            &socket,
            "lo:0",
            libc::SIOCSIFADDR,
            &[libc::AF_INET.to_ne_bytes(), address.octets()].concat(),
        )?;
    }
    Ok(call.machine.interfaces.insert(socket))
}

/// Takes the interfaces down again, because `/proc` would show their state to the next run.
pub(crate) fn reset(socket: &OwnedFd) -> nix::Result<()> {
    set(socket, "lo", libc::SIOCSIFFLAGS, &[])
}

fn set(socket: &OwnedFd, name: &str, operation: u64, value: &[u8]) -> nix::Result<()> {
    let mut request: Request = [0; _];
    request[..name.len()].copy_from_slice(name.as_bytes());
    request[libc::IFNAMSIZ..][..value.len()].copy_from_slice(value);
    control(socket, operation, request).map(drop)
}

/// Answers a request that a stand-in, being a Unix socket, cannot.
pub(super) fn query(call: &mut Call<'_>, operation: u64, address: u64) -> Outcome {
    let memory = call.memory;
    memory.write(address, control(configure(call)?, operation, memory.read(address)?)?).and(SUCCESS)
}

fn control(socket: &OwnedFd, operation: u64, mut request: Request) -> nix::Result<Request> {
    // SAFETY: all operations used here take an `ifreq` that contains no pointer.
    Errno::result(unsafe { libc::ioctl(socket.as_raw_fd(), operation, request.as_mut_ptr()) })?;
    Ok(request)
}
