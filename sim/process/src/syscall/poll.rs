//! `poll`, `select` and epoll.
//!
//! The supervisor polls copies of the descriptors. That does not work for a `signalfd`, which is
//! ready only for the thread that has the signal. So a thread with a pending signal polls by itself.

use std::os::fd::{AsRawFd as _, OwnedFd};

use libc::pollfd;
use nix::errno::Errno;
use nix::poll::PollFlags;

use super::call::{Call, Effect, Kind, Outcome, SUCCESS, Step, Unit};
use crate::arch::legacy;
use crate::machine::clock::SCRATCH;
use crate::machine::epoll_event;
use crate::machine::stand_in::readiness;
use crate::tracee::uninterrupted;

/// The sandbox's limit of open descriptors.
const DESCRIPTORS_MAX: usize = 4096;

pub(super) fn handle(call: &mut Call<'_>) -> Option<Outcome> {
    let [.., third, fourth, fifth, sixth] = call.arguments;
    let outcome = match call.number {
        legacy::SYS_epoll_wait | libc::SYS_epoll_pwait => {
            set_timeout_ms(call, fourth);
            epoll(call, if call.number == legacy::SYS_epoll_wait { 0 } else { fifth })
        }
        libc::SYS_epoll_pwait2 => {
            call.read_timeout(fourth, Unit::Nanoseconds).and_then(|()| epoll(call, fifth))
        }
        legacy::SYS_poll => {
            set_timeout_ms(call, third);
            poll(call, 0)
        }
        libc::SYS_ppoll => {
            call.read_timeout(third, Unit::Nanoseconds).and_then(|()| poll(call, fourth))
        }
        legacy::SYS_select => select(call, Unit::Microseconds, 0),
        libc::SYS_pselect6 => select(call, Unit::Nanoseconds, call.memory.read(sixth).unwrap_or(0)),
        _ => return None,
    };
    if matches!(outcome, Ok(Step::Return(1..))) {
        call.effect = Effect::Shared;
    }
    Some(outcome)
}

fn set_timeout_ms(call: &mut Call<'_>, timeout_ms: u64) {
    if let Ok(timeout_ms) = u64::try_from(timeout_ms as i32) {
        call.set_timeout(timeout_ms * 1_000_000);
    }
}

/// The current events of each descriptor. `nix` would drop `POLLRDHUP`.
pub(crate) fn poll_now<'a>(
    watched: impl IntoIterator<Item = &'a (OwnedFd, PollFlags)>,
) -> Vec<i16> {
    let entries = watched.into_iter().map(|(file, events)| pollfd {
        fd: file.as_raw_fd(),
        events: events.bits(),
        revents: 0,
    });
    let mut entries: Vec<_> = entries.collect();
    if !entries.is_empty() {
        let _ = uninterrupted(|| {
            // SAFETY: the pointer and the length describe the vector.
            Errno::result(unsafe { libc::poll(entries.as_mut_ptr(), entries.len() as u64, 0) })
        });
    }
    entries.iter().map(|entry| entry.revents).collect()
}

fn epoll(call: &mut Call<'_>, mask_address: u64) -> Outcome {
    let [descriptor, address, capacity, ..] = call.arguments;
    let instance = call.borrow(descriptor)?;
    let mut events = if call.pending_signals().is_some() {
        let count = call.execute(libc::SYS_epoll_pwait, &[descriptor, address, capacity, 0, 0])?;
        call.memory
            .read_array(address, count as usize)?
            .into_iter()
            .map(epoll_event::decode)
            .collect()
    } else {
        let capacity = (capacity as i32).clamp(0, DESCRIPTORS_MAX as i32);
        let mut events = Vec::with_capacity(capacity as usize);
        // SAFETY: the vector has room for `capacity` events, and the kernel says how many it wrote.
        unsafe {
            let count = Errno::result(libc::epoll_wait(
                instance.as_raw_fd(),
                events.as_mut_ptr(),
                capacity,
                0,
            ))?;
            events.set_len(count as usize);
        }
        events
    };
    call.machine.stand_ins.correct(&instance, &mut events);
    let events: Vec<_> = events.into_iter().map(epoll_event::encode).collect();
    call.memory.write_array(address, &events)?;
    if !events.is_empty() {
        return Ok(Step::Return(events.len() as u64));
    }
    call.watch(instance, PollFlags::POLLIN);
    call.block_unrestartably(SUCCESS, mask_address)
}

/// Fills in `revents`, and has the thread watch the descriptors.
fn examine(call: &mut Call<'_>, entries: &mut [pollfd]) -> nix::Result<()> {
    let has_signal = call.pending_signals().is_some();
    for entry in entries {
        let Ok(descriptor) = call.descriptor(entry.fd as u64) else {
            entry.revents = if entry.fd < 0 { 0 } else { libc::POLLNVAL };
            continue;
        };
        let watched = (descriptor.file, PollFlags::from_bits_retain(entry.events));
        entry.revents = match descriptor.kind {
            Kind::Socket { socket, .. } => {
                readiness(call.kernel, socket).bits()
                    & (entry.events | libc::POLLERR | libc::POLLHUP)
            }
            Kind::Channel if has_signal && descriptor.status.st_mode & libc::S_IFMT == 0 => {
                call.memory.write(SCRATCH, pollfd { revents: 0, ..*entry })?;
                let timeout = SCRATCH + size_of::<pollfd>() as u64;
                call.memory.write(timeout, [0_u64; 2])?;
                let _ = call.execute(libc::SYS_ppoll, &[SCRATCH, 1, timeout, 0]);
                call.memory.read::<pollfd>(SCRATCH)?.revents
            }
            _ => poll_now([&watched])[0],
        };
        // `select` ignores some events, which must not wake the thread over and over.
        if entry.revents == 0 {
            call.thread.wait.descriptors.push(watched);
        }
    }
    Ok(())
}

fn poll(call: &mut Call<'_>, mask_address: u64) -> Outcome {
    let (address, count) = (call.arguments[0], call.arguments[1] as u32 as usize);
    if count > DESCRIPTORS_MAX {
        return Err(Errno::EINVAL);
    }
    let mut entries = call.memory.read_array(address, count)?;
    examine(call, &mut entries)?;
    call.memory.write_array(address, &entries)?;
    match entries.iter().filter(|entry| entry.revents != 0).count() {
        0 => call.block_unrestartably(SUCCESS, mask_address),
        ready => Ok(Step::Return(ready as u64)),
    }
}

fn select(call: &mut Call<'_>, unit: Unit, mask_address: u64) -> Outcome {
    const EVENTS: [i16; 3] = [
        libc::POLLIN | libc::POLLHUP | libc::POLLERR,
        libc::POLLOUT | libc::POLLERR,
        libc::POLLPRI,
    ];
    let [limit, readers, writers, exceptions, timeout, _] = call.arguments;
    let limit = usize::try_from(limit as i32).map_err(|_| Errno::EINVAL)?.min(DESCRIPTORS_MAX);
    call.read_timeout(timeout, unit)?;
    let (mut results, mut ready) = (Vec::new(), 0);
    for (address, events) in
        [readers, writers, exceptions].into_iter().zip(EVENTS).filter(|(address, _)| *address != 0)
    {
        let mut set: Vec<u64> = call.memory.read_array(address, limit.div_ceil(64))?;
        let members = (0..limit).filter(|member| set[member / 64] >> (member % 64) & 1 == 1);
        let mut entries: Vec<_> =
            members.map(|member| pollfd { fd: member as i32, events, revents: 0 }).collect();
        examine(call, &mut entries)?;
        if entries.iter().any(|entry| entry.revents == libc::POLLNVAL) {
            return Err(Errno::EBADF);
        }
        set.fill(0);
        for entry in entries.iter().filter(|entry| entry.revents & events != 0) {
            set[entry.fd as usize / 64] |= 1 << (entry.fd % 64);
            ready += 1;
        }
        results.push((address, set));
    }
    // Like Linux, tolerate a timeout in read-only memory.
    let _ = call.memory.write_unless_null(timeout, unit.split(call.remaining_ns()));
    if ready == 0 && call.block_unrestartably(SUCCESS, mask_address)? == Step::Park {
        return Ok(Step::Park);
    }
    for (address, set) in results {
        call.memory.write_array(address, &set)?;
    }
    Ok(Step::Return(ready))
}
