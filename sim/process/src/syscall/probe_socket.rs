//! A socket with which a library tests for IPv6 while it is imported, as `urllib3` does.
//!
//! The test would end the start-up halfway. So with a boot seed, such a socket has only a stand-in at
//! first. It is closed after a `bind`, or else it joins the simulated kernel at the end of the start-up.

use std::net::{IpAddr, Ipv6Addr, SocketAddr};

use holdover_engine::world::guest::Kernel;
use holdover_engine::world::syscall::{self as simulated, Address, Family};

use super::address;
use super::call::{Call, Outcome, SUCCESS, Step};
use crate::machine::engine::ask_recorded;
use crate::machine::{Machine, ProbeSocket};

const LOOPBACK: Address = Address::Network(SocketAddr::new(IpAddr::V6(Ipv6Addr::LOCALHOST), 0));

/// Whether the call creates such a socket, or binds it.
pub(super) fn is_probe(call: &Call<'_>) -> bool {
    let [first, second, third, ..] = call.arguments;
    match (call.number, &call.machine.probe_socket) {
        (libc::SYS_socket, None) => {
            [first, second, third].map(|argument| argument as i32)
                == [libc::AF_INET6, libc::SOCK_STREAM | libc::SOCK_CLOEXEC, 0]
        }
        (libc::SYS_bind, Some(socket)) => {
            (socket.number, socket.is_bound) == (first, false)
                && address::read(call.memory, second, third).is_ok_and(|local| local == LOOPBACK)
        }
        _ => false,
    }
}

/// Answers a call that [`is_probe`] has accepted.
pub(crate) fn answer(call: &mut Call<'_>) -> Outcome {
    if let Some(socket) = &mut call.machine.probe_socket {
        socket.is_bound = true;
        return SUCCESS;
    }
    let (number, stand_in) = call.create_stand_in(None, call.arguments[1])?;
    call.machine.probe_socket = Some(ProbeSocket { number, stand_in, is_bound: false });
    Ok(Step::Return(number))
}

/// Makes the socket an ordinary one, if it is still open.
pub(crate) fn attach(machine: &mut Machine, kernel: &Kernel) -> nix::Result<()> {
    let Some(ProbeSocket { stand_in, is_bound, .. }) = machine.probe_socket.take() else {
        return Ok(());
    };
    let socket =
        ask_recorded(kernel, move || simulated::socket(simulated::Kind::Stream, Family::V6, true))?;
    machine.stand_ins.attach(kernel, stand_in, socket)?;
    if is_bound {
        ask_recorded(kernel, move || simulated::bind(socket, &LOOPBACK))?;
    }
    machine.synchronize(kernel);
    Ok(())
}
