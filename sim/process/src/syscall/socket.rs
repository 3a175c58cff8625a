//! Creating and connecting sockets. TCP and UDP are simulated; Unix sockets are real, within the sandbox.

use std::ffi::OsStr;
use std::net::{IpAddr, SocketAddr};
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;

use holdover_engine::world::syscall::{self as simulated, Address, Ended, Family};
use nix::errno::Errno;
use nix::poll::PollFlags;
use nix::sys::socket::{getsockopt, setsockopt, sockopt};

use super::call::{Call, Descriptor, Kind, Outcome, SUCCESS, Step};
use super::{address, channel, interface, path};
use crate::connections::SocketUse;
use crate::machine::engine::{ask, ask_recorded};
use crate::machine::journal;
use crate::machine::stand_in::readiness;

pub(super) fn handle(call: &mut Call<'_>) -> Option<Outcome> {
    Some(match call.number {
        libc::SYS_socket => create(call),
        libc::SYS_bind
        | libc::SYS_listen
        | libc::SYS_connect
        | libc::SYS_accept
        | libc::SYS_accept4
        | libc::SYS_shutdown
        | libc::SYS_getsockname
        | libc::SYS_getpeername => {
            call.descriptor(call.arguments[0]).and_then(|descriptor| match descriptor.kind {
                Kind::Socket { stand_in, socket } => {
                    on_simulated(call, descriptor, stand_in, socket)
                }
                Kind::Channel => on_real(call, descriptor),
                _ => Err(Errno::ENOTSOCK),
            })
        }
        _ => return None,
    })
}

/// Updates a stand-in after an operation on its socket, and sends the resulting packets.
pub(super) fn mirror(call: &mut Call<'_>, descriptor: &Descriptor) {
    if let Kind::Socket { stand_in, socket } = descriptor.kind {
        let events = readiness(call.kernel, socket);
        call.machine.stand_ins.record(stand_in, events);
        call.machine.stand_ins.lower(stand_in, events, &descriptor.file);
        call.machine.stand_ins.raise(stand_in, events & PollFlags::POLLOUT);
        call.machine.synchronize(call.kernel);
    }
}

fn create(call: &mut Call<'_>) -> Outcome {
    let [domain, kind_and_flags, protocol, ..] = call.arguments;
    let family = match domain as i32 {
        libc::AF_INET => Family::V4,
        libc::AF_INET6 => Family::V6,
        libc::AF_UNIX => return Ok(Step::Pass),
        libc::AF_NETLINK if protocol as i32 == libc::NETLINK_ROUTE => {
            return interface::configure(call).map(|_| Step::Pass);
        }
        _ => return Err(Errno::EAFNOSUPPORT),
    };
    let kind = match (
        kind_and_flags as i32 & !(libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC),
        protocol as i32,
    ) {
        (libc::SOCK_STREAM, 0 | libc::IPPROTO_TCP) => simulated::Kind::Stream,
        (libc::SOCK_DGRAM, 0 | libc::IPPROTO_UDP) => simulated::Kind::Datagram,
        (libc::SOCK_RAW, _) => return Err(Errno::EPERM),
        _ => return Err(Errno::EPROTONOSUPPORT),
    };
    let socket = ask_recorded(call.kernel, move || simulated::socket(kind, family, true))?;
    hand_over(call, socket, kind_and_flags)
}

fn hand_over(call: &mut Call<'_>, socket: i32, flags: u64) -> Outcome {
    let created = call.create_stand_in(Some(socket), flags);
    if created.is_err() {
        ask_recorded(call.kernel, move || simulated::close(socket))?;
    }
    call.machine.synchronize(call.kernel);
    Ok(Step::Return(created?.0))
}

fn on_simulated(
    call: &mut Call<'_>,
    descriptor: Descriptor,
    stand_in: u64,
    socket: i32,
) -> Outcome {
    // A port is free as soon as the program has closed its socket.
    call.machine.synchronize(call.kernel);
    let outcome = operate(call, stand_in, socket);
    mirror(call, &descriptor);
    match (outcome, call.number) {
        (Err(Errno::EAGAIN), libc::SYS_accept | libc::SYS_accept4) => {
            channel::await_ready(call, descriptor.file, PollFlags::POLLIN, 0)
        }
        (Ok(Step::Return(accepted)), libc::SYS_accept | libc::SYS_accept4) => {
            inherit_timeouts(call, &descriptor.file, accepted).and(outcome)
        }
        (Err(pending @ (Errno::EINPROGRESS | Errno::EALREADY)), _) => {
            call.thread.wait.progress = 1;
            channel::await_ready(call, descriptor.file, PollFlags::POLLOUT, 0)
                .map_err(|errno| if errno == Errno::EAGAIN { pending } else { errno })
        }
        _ => outcome,
    }
}

/// The simulated kernel passes on a listener's other options, but a stand-in stores these.
fn inherit_timeouts(call: &Call<'_>, listener: &OwnedFd, accepted: u64) -> nix::Result<()> {
    let accepted = call.borrow(accepted)?;
    setsockopt(
        &accepted,
        sockopt::ReceiveTimeout,
        &getsockopt(listener, sockopt::ReceiveTimeout)?,
    )?;
    setsockopt(&accepted, sockopt::SendTimeout, &getsockopt(listener, sockopt::SendTimeout)?)
}

fn operate(call: &mut Call<'_>, stand_in: u64, socket: i32) -> Outcome {
    // A call that returns a name takes a pointer to its length.
    let ([_, name, name_length, flags, ..], kernel, memory) =
        (call.arguments, call.kernel, call.memory);
    match call.number {
        libc::SYS_bind => {
            let local = address::read(memory, name, name_length)?;
            ask_recorded(kernel, move || simulated::bind(socket, &local))?;
            if !is_stream(call, socket) {
                announce_port(call, socket)?;
            }
        }
        libc::SYS_listen => {
            let backlog = (call.arguments[1] as u32).min(libc::SOMAXCONN as u32) as usize;
            ask_recorded(kernel, move || simulated::listen(socket, backlog))?;
            announce_port(call, socket)?;
        }
        libc::SYS_connect if memory.read::<u16>(name)? == libc::AF_UNSPEC as u16 => {
            ask_recorded(kernel, move || simulated::disconnect(socket))?;
        }
        libc::SYS_connect if call.thread.wait.progress > 0 => {
            ask_recorded(kernel, move || simulated::finish_connect(socket))?;
        }
        // The stand-in could not mirror another connection.
        libc::SYS_connect
            if call.machine.stand_ins.is_hung_up(stand_in) && is_stream(call, socket) =>
        {
            return Err(Errno::EISCONN);
        }
        libc::SYS_connect => {
            let peer = address::read(memory, name, name_length)?;
            let peer = forwarded(call, &peer).unwrap_or(peer);
            if let Address::Network(peer) = &peer {
                show_use(call, socket, SocketUse::Connects(*peer));
            }
            ask_recorded(kernel, move || simulated::connect(socket, &peer))?;
        }
        libc::SYS_accept | libc::SYS_accept4 => {
            let (accepted, peer) = ask_recorded(kernel, move || simulated::accept(socket, true))?;
            address::write(memory, Some(&peer), name, name_length)?;
            return hand_over(
                call,
                accepted,
                if call.number == libc::SYS_accept4 { flags } else { 0 },
            );
        }
        libc::SYS_shutdown => {
            let how = call.arguments[1] as u32 as usize;
            let ended = [Ended::Reads, Ended::Writes, Ended::Both].get(how).ok_or(Errno::EINVAL)?;
            ask(kernel, || simulated::shutdown(socket, *ended))?;
        }
        libc::SYS_getsockname => address::write(
            memory,
            Some(&ask_recorded(kernel, move || simulated::local_address(socket))?),
            name,
            name_length,
        )?,
        _ => address::write(
            memory,
            Some(&ask_recorded(kernel, move || simulated::peer_address(socket))?),
            name,
            name_length,
        )?,
    }
    SUCCESS
}

/// The address that replaces a forwarded port of `localhost`, in the same family.
fn forwarded(call: &Call<'_>, peer: &Address) -> Option<Address> {
    let Address::Network(peer) = peer else { return None };
    let ip = peer.ip().to_canonical();
    let host = call
        .machine
        .forwards
        .get(&peer.port())
        .filter(|_| ip.is_loopback() || ip.is_unspecified())?;
    let targets = call.kernel.call(|| simulated::lookup(host))?;
    let target = match targets.into_iter().find(|target| target.is_ipv4() == ip.is_ipv4())? {
        IpAddr::V4(target) if peer.is_ipv6() => target.to_ipv6_mapped().into(),
        target => target,
    };
    Some(Address::Network(SocketAddr::new(target, peer.port())))
}

pub(super) fn is_stream(call: &Call<'_>, socket: i32) -> bool {
    matches!(
        ask_recorded(call.kernel, move || simulated::kind(socket)),
        Ok((simulated::Kind::Stream, _))
    )
}

/// Goes through the journal, so that a start-up from an image shows the same.
fn show_use(call: &Call<'_>, socket: i32, used: SocketUse) {
    if is_stream(call, socket) {
        journal::consult(call.kernel, move |kernel| kernel.show(&used));
    }
}

fn announce_port(call: &mut Call<'_>, socket: i32) -> nix::Result<()> {
    if let Address::Network(local) =
        ask_recorded(call.kernel, move || simulated::local_address(socket))?
    {
        call.machine.opened_ports.push(local.port());
        show_use(call, socket, SocketUse::Listens(local));
    }
    Ok(())
}

fn on_real(call: &mut Call<'_>, Descriptor { file, .. }: Descriptor) -> Outcome {
    let [_, address, length, ..] = call.arguments;
    match call.number {
        libc::SYS_bind if call.memory.read::<u16>(address)? == libc::AF_UNIX as u16 => {
            let length = (length as u32 as usize).clamp(2, size_of::<libc::sockaddr_un>());
            let name: Vec<u8> = call.memory.read_array(address + 2, length - 2)?;
            match name.split(|byte| *byte == 0).next() {
                Some(name @ [_, ..]) => {
                    path::create(call, libc::AT_FDCWD as u64, Path::new(OsStr::from_bytes(name)))
                }
                _ => Ok(Step::Pass),
            }
        }
        libc::SYS_accept | libc::SYS_accept4 | libc::SYS_connect => {
            match channel::attempt(call, &file, call.number, &[]) {
                // The listener's queue is full, and this socket shows no event when it has room.
                Err(Errno::EAGAIN)
                    if call.number == libc::SYS_connect && channel::is_blocking(&file, 0) =>
                {
                    call.thread.wait.retries = true;
                    call.block(Err(Errno::EAGAIN))
                }
                Err(Errno::EAGAIN) => channel::await_ready(call, file, PollFlags::POLLIN, 0),
                result => result.map(Step::Return).inspect(|_| wake_peer(call, &file)),
            }
        }
        _ => Ok(Step::Pass),
    }
}

/// Lets a paused program answer once a visit's command has connected to its Unix socket.
fn wake_peer(call: &mut Call<'_>, socket: &OwnedFd) {
    if call.machine.is_paused
        && let Ok(peer) = getsockopt(socket, sockopt::PeerCredentials)
    {
        let mut processes = call.machine.tasks.processes.values();
        call.machine.is_paused =
            !processes.any(|process| process.id.as_raw() == peer.pid() && !process.is_command);
    }
}
