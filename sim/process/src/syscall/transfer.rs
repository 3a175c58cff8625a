//! Reads and writes in all their forms, on any kind of descriptor.

use std::io::{IoSlice, IoSliceMut};

use holdover_engine::world::guest::LOOPBACK_NS;
use holdover_engine::world::syscall::{self as simulated, Address, Arrived};
use nix::errno::Errno;
use nix::poll::PollFlags;
use nix::sys::uio::pread;
use nix::unistd::{Whence, lseek};

use super::call::{Call, Descriptor, Effect, Kind, Outcome, Step, has};
use super::{address, assertion_stream, channel, file, socket, sources, system, time, trust_store};
use crate::failure::Failure;
use crate::machine::engine::ask;
use crate::machine::stand_in::{PEER_CLOSED, readiness};
use crate::quirks::banner;
use crate::tracee::Buffers;
use crate::unwind::preload::{ANNOUNCEMENT_BYTES_MAX, ANNOUNCEMENT_OFFSET};

/// The most that is copied at once between a program and a socket.
const CHUNK_BYTES: usize = 256 << 10;

/// The supported flags of `pwritev2`.
const SYNC_FLAGS: i32 = libc::RWF_DSYNC | libc::RWF_SYNC;

/// The parameters of a read or write.
struct Request {
    buffers: Buffers,
    flags: u64,
    offset: Option<u64>,
    /// The peer's address, and its length (sending) or the address of its length (receiving).
    peer: [u64; 2],
    /// The address of the `msghdr`, if there is one.
    header: Option<u64>,
}

pub(super) fn handle(call: &mut Call<'_>) -> Option<Outcome> {
    Some(match call.number {
        libc::SYS_read
        | libc::SYS_readv
        | libc::SYS_preadv2
        | libc::SYS_recvfrom
        | libc::SYS_recvmsg => read(call),
        libc::SYS_write
        | libc::SYS_writev
        | libc::SYS_pwrite64
        | libc::SYS_pwritev
        | libc::SYS_pwritev2
        | libc::SYS_sendto
        | libc::SYS_sendmsg => write(call),
        libc::SYS_sendmmsg | libc::SYS_recvmmsg => first_message(call),
        libc::SYS_sendfile => send_file(call),
        // Callers fall back to reading and writing.
        libc::SYS_splice | libc::SYS_tee | libc::SYS_vmsplice => Err(Errno::EINVAL),
        _ => return None,
    })
}

fn request(call: &Call<'_>) -> nix::Result<Request> {
    let [_, address, length, fourth, fifth, sixth] = call.arguments;
    let plain = Request {
        buffers: Buffers::single(address, length),
        flags: 0,
        offset: None,
        peer: [0, 0],
        header: None,
    };
    let vector = || call.memory.read_buffers(address, length);
    Ok(match call.number {
        libc::SYS_read | libc::SYS_write => plain,
        libc::SYS_pwrite64 => Request { offset: Some(fourth), ..plain },
        libc::SYS_readv | libc::SYS_writev => Request { buffers: vector()?, ..plain },
        libc::SYS_preadv2 | libc::SYS_pwritev2 if has(sixth, !SYNC_FLAGS) => {
            return Err(Errno::EOPNOTSUPP);
        }
        libc::SYS_pwritev | libc::SYS_preadv2 | libc::SYS_pwritev2 => {
            Request { buffers: vector()?, offset: (fourth != u64::MAX).then_some(fourth), ..plain }
        }
        libc::SYS_recvfrom | libc::SYS_sendto => {
            Request { flags: fourth, peer: [fifth, sixth], ..plain }
        }
        _ => {
            let [name, name_length, buffers, count] = call.memory.read(address)?;
            let peer =
                [name, if call.number == libc::SYS_sendmsg { name_length } else { address + 8 }];
            Request {
                buffers: call.memory.read_buffers(buffers, count)?,
                flags: length,
                offset: None,
                peer,
                header: Some(address),
            }
        }
    })
}

fn read(call: &mut Call<'_>) -> Outcome {
    let (descriptor, request) = (call.descriptor(call.arguments[0])?, request(call)?);
    match descriptor.kind {
        Kind::Socket { socket, .. } => return receive(call, descriptor, socket, &request),
        Kind::Timer { stand_in } => {
            return time::read_timer(call, descriptor, stand_in, &request.buffers);
        }
        Kind::Channel => {
            return channel::transfer(
                call,
                descriptor,
                PollFlags::POLLIN,
                &request.buffers,
                request.flags,
            );
        }
        Kind::Terminal => return use_terminal(call, descriptor, PollFlags::POLLIN, &request),
        _ => call.effect = Effect::Local,
    }
    sources::note_descriptor(call, &descriptor.file, &descriptor.status);
    if trust_store::extend(call, call.arguments[0], &descriptor.file, &descriptor.status)?.is_some()
    {
        let arguments = call.arguments;
        return call.execute(call.number, &arguments).map(Step::Return);
    }
    let machine = &mut *call.machine;
    match descriptor.kind {
        Kind::Random => system::fill_random(call, &request.buffers),
        Kind::Output { .. } => Err(Errno::EBADF),
        Kind::Procfs => {
            let Some(text) = machine.procfs.contents(
                &machine.disk.view,
                &descriptor.file,
                &machine.clock,
                &mut machine.random,
            ) else {
                return Ok(Step::Pass);
            };
            let rest = text
                .as_bytes()
                .get(lseek(&descriptor.file, 0, Whence::SeekCur)? as usize..)
                .unwrap_or_default();
            let part = &rest[..rest.len().min(request.buffers.length())];
            call.memory.scatter(&request.buffers, part)?;
            lseek(&descriptor.file, part.len() as i64, Whence::SeekCur)?;
            Ok(Step::Return(part.len() as u64))
        }
        _ => Ok(Step::Pass),
    }
}

fn write(call: &mut Call<'_>) -> Outcome {
    let (descriptor, request) = (call.descriptor(call.arguments[0])?, request(call)?);
    let (buffers, limits) = (&request.buffers, call.machine.limits);
    if request.offset == Some(ANNOUNCEMENT_OFFSET) && call.kernel.is_instrumented() {
        return announce(call, &descriptor, buffers);
    }
    if !matches!(descriptor.kind, Kind::Output { .. } | Kind::Device)
        && let Some(skipped) = banner::skip(call, buffers)
    {
        return Ok(Step::Return(skipped));
    }
    match descriptor.kind {
        Kind::Socket { .. } | Kind::Output { .. } if call.is_ahead() => Ok(Step::CatchUp),
        Kind::Socket { socket, .. } => send(call, descriptor, socket, &request),
        Kind::Channel => {
            channel::transfer(call, descriptor, PollFlags::POLLOUT, buffers, request.flags)
        }
        _ if matches!(call.number, libc::SYS_sendto | libc::SYS_sendmsg) => Err(Errno::ENOTSOCK),
        Kind::Output { stream } => {
            let bytes =
                call.memory.gather(buffers, limits.output_bytes.saturating_add(1) as usize)?;
            call.machine.output.write(stream, call.thread.visible_id, &bytes);
            assertion_stream::note_write(call);
            if call.machine.output.total_bytes > limits.output_bytes {
                let behavior = format!("printed more than {} bytes", limits.output_bytes);
                return call.fail(Failure::over_limit(&behavior, "output_bytes"));
            }
            Ok(Step::Return(bytes.len() as u64))
        }
        Kind::File => {
            let bytes = call.memory.gather(buffers, limits.disk_bytes as usize)?;
            let is_synchronous =
                call.number == libc::SYS_pwritev2 && has(call.arguments[5], SYNC_FLAGS);
            file::write(call, &descriptor, &bytes, request.offset, is_synchronous)
        }
        Kind::Terminal => use_terminal(call, descriptor, PollFlags::POLLOUT, &request),
        Kind::Timer { .. } => Err(Errno::EINVAL),
        Kind::Random => Ok(Step::Return(buffers.length() as u64)),
        Kind::Procfs | Kind::Device => Ok(Step::Pass),
    }
}

/// Takes the source line of a socket's next writes. It takes no time, which keeps the run close to the plain one.
fn announce(call: &mut Call<'_>, descriptor: &Descriptor, buffers: &Buffers) -> Outcome {
    call.effect = Effect::Local;
    if let Kind::Socket { stand_in, .. } = descriptor.kind {
        let announcement = call.memory.gather(buffers, ANNOUNCEMENT_BYTES_MAX)?;
        call.machine.tasks.unwinder.announcements.add(stand_in, announcement);
    }
    Ok(Step::Return(buffers.length() as u64))
}

/// Unlike a pipe, a terminal gives way to a pending signal even if the call would not block. It also
/// sends signals itself, to a job in the background.
fn use_terminal(
    call: &mut Call<'_>,
    descriptor: Descriptor,
    events: PollFlags,
    request: &Request,
) -> Outcome {
    match channel::transfer(call, descriptor, events, &request.buffers, request.flags) {
        Err(Errno::EINTR) => Ok(Step::Interrupt),
        outcome => outcome,
    }
}

fn send(call: &mut Call<'_>, descriptor: Descriptor, socket: i32, request: &Request) -> Outcome {
    if has(request.flags, libc::MSG_OOB) {
        return call.fail(Failure::unsupported("TCP urgent data"));
    }
    let [peer, peer_length] = request.peer;
    let target = (peer != 0).then(|| address::read(call.memory, peer, peer_length)).transpose()?;
    let outcome = loop {
        let bytes =
            call.memory.gather(&request.buffers.skip(call.thread.wait.progress), CHUNK_BYTES)?;
        let sent =
            match send_bytes(call, &descriptor, socket, &bytes, target.as_ref(), request.flags) {
                Ok(sent) => sent,
                Err(Errno::EAGAIN) => {
                    break channel::await_ready(
                        call,
                        descriptor.file,
                        PollFlags::POLLOUT,
                        request.flags,
                    );
                }
                Err(errno) => break Err(errno),
            };
        call.thread.wait.progress += sent;
        // The end of a chunk must not look like a full buffer, because no wake-up would follow.
        if call.thread.wait.progress == request.buffers.length()
            || sent < bytes.len() && !channel::is_blocking(&descriptor.file, request.flags)
        {
            break Ok(Step::Return(call.thread.wait.progress as u64));
        }
    };
    channel::or_progress(call, outcome)
}

fn send_bytes(
    call: &mut Call<'_>,
    descriptor: &Descriptor,
    socket: i32,
    bytes: &[u8],
    target: Option<&Address>,
    flags: u64,
) -> nix::Result<usize> {
    let result = ask(call.kernel, || simulated::send(socket, &[IoSlice::new(bytes)], target));
    let line = || {
        let Kind::Socket { stand_in, .. } = descriptor.kind else { return None };
        call.machine.writing_line(call.kernel, call.thread, stand_in)
    };
    call.kernel.note_write(socket, target, result.unwrap_or(0), line);
    if let (Kind::Socket { stand_in, .. }, Ok(sent)) = (descriptor.kind, result)
        && sent < bytes.len()
    {
        // After a short write, an edge-triggered program waits for the socket to become writable again.
        call.machine.stand_ins.lower(stand_in, PollFlags::POLLIN, &descriptor.file);
    }
    socket::mirror(call, descriptor);
    let peer =
        target.cloned().or_else(|| ask(call.kernel, || simulated::peer_address(socket)).ok());
    if matches!(peer, Some(Address::Network(peer)) if peer.ip().is_loopback()) {
        // On Linux the data has arrived when the call returns.
        call.thread.latency_ns = LOOPBACK_NS;
    }
    if result == Err(Errno::EPIPE)
        && !has(flags, libc::MSG_NOSIGNAL)
        && socket::is_stream(call, socket)
    {
        call.execute(libc::SYS_tkill, &[call.thread.visible_id as u64, libc::SIGPIPE as u64])?;
        call.thread.may_have_signal = true;
    }
    result
}

fn receive(call: &mut Call<'_>, descriptor: Descriptor, socket: i32, request: &Request) -> Outcome {
    let Request { buffers, flags, peer: [peer, peer_length], header, .. } = request;
    if has(*flags, libc::MSG_OOB | libc::MSG_ERRQUEUE) {
        return Err(if has(*flags, libc::MSG_OOB) { Errno::EINVAL } else { Errno::EAGAIN });
    }
    let peeks = has(*flags, libc::MSG_PEEK);
    let outcome = loop {
        let rest = buffers.skip(call.thread.wait.progress);
        let mut bytes = vec![
            0;
            rest.length().min(
                ask(call.kernel, || simulated::readable_bytes(socket)).unwrap_or(0).max(1)
            )
        ];
        let result = ask(call.kernel, || {
            simulated::receive(socket, &mut [IoSliceMut::new(&mut bytes)], peeks)
        });
        socket::mirror(call, &descriptor);
        let arrived = match result {
            Ok(arrived) => arrived,
            // A datagram socket that was shut down ends only a read that would wait.
            Err(Errno::EAGAIN)
                if readiness(call.kernel, socket).contains(PEER_CLOSED)
                    && channel::is_blocking(&descriptor.file, *flags) =>
            {
                Arrived { length: 0, sent_length: 0, source: None }
            }
            Err(Errno::EAGAIN) => {
                break channel::await_ready(call, descriptor.file, PollFlags::POLLIN, *flags);
            }
            Err(errno) => break Err(errno),
        };
        call.memory.scatter(&rest, &bytes[..arrived.length])?;
        address::write(call.memory, arrived.source.as_ref(), *peer, *peer_length)?;
        let cut_bytes = arrived.sent_length - arrived.length;
        if let Some(header) = header {
            // No control messages, and then the flags.
            call.memory
                .write(header + 40, [0, 0, if cut_bytes > 0 { libc::MSG_TRUNC } else { 0 }])?;
        }
        call.thread.wait.progress +=
            arrived.length + if has(*flags, libc::MSG_TRUNC) { cut_bytes } else { 0 };
        let wants_all = has(*flags, libc::MSG_WAITALL) && !peeks && arrived.source.is_none();
        if !wants_all || arrived.length == 0 || arrived.length == rest.length() {
            break Ok(Step::Return(call.thread.wait.progress as u64));
        }
    };
    channel::or_progress(call, outcome)
}

/// `sendmmsg` and `recvmmsg` may handle fewer messages than they are given.
fn first_message(call: &mut Call<'_>) -> Outcome {
    let [descriptor, headers, count, flags, ..] = call.arguments;
    if count as u32 == 0 {
        return Ok(Step::Return(0));
    }
    if !matches!(call.descriptor(descriptor)?.kind, Kind::Socket { .. }) {
        return Err(Errno::ENOSYS);
    }
    call.arguments[2] = flags;
    let step = if call.number == libc::SYS_sendmmsg {
        call.number = libc::SYS_sendmsg;
        write(call)?
    } else {
        read(call)?
    };
    let Step::Return(length) = step else { return Ok(step) };
    call.memory.write(headers + size_of::<libc::msghdr>() as u64, length as u32)?;
    Ok(Step::Return(1))
}

fn send_file(call: &mut Call<'_>) -> Outcome {
    let [target, source, offset_address, length, ..] = call.arguments;
    let (target, source) = (call.descriptor(target)?, call.descriptor(source)?);
    if source.kind != Kind::File {
        return Err(Errno::EINVAL);
    }
    let offset = if offset_address == 0 {
        lseek(&source.file, 0, Whence::SeekCur)?
    } else {
        call.memory.read(offset_address)?
    };
    let mut bytes = vec![0; CHUNK_BYTES.min(length as usize)];
    let available = pread(&source.file, &mut bytes, offset)?;
    let step = match target.kind {
        Kind::File => file::write(call, &target, &bytes[..available], None, false)?,
        Kind::Socket { socket, .. } => {
            match send_bytes(call, &target, socket, &bytes[..available], None, 0) {
                Err(Errno::EAGAIN) => {
                    channel::await_ready(call, target.file, PollFlags::POLLOUT, 0)?
                }
                result => Step::Return(result? as u64),
            }
        }
        Kind::Channel if target.status.st_mode & libc::S_IFMT == libc::S_IFSOCK => {
            return match channel::attempt(call, &target.file, call.number, &[]) {
                Err(Errno::EAGAIN) => {
                    channel::await_ready(call, target.file, PollFlags::POLLOUT, 0)
                }
                result => result.map(Step::Return),
            };
        }
        _ => return Err(Errno::EINVAL),
    };
    match step {
        Step::Return(sent) if offset_address == 0 => {
            _ = lseek(&source.file, sent as i64, Whence::SeekCur)?;
        }
        Step::Return(sent) => call.memory.write(offset_address, offset + sent as i64)?,
        _ => {}
    }
    Ok(step)
}
