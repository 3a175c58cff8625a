//! System calls that apply to any kind of descriptor.

use std::io::{self, IoSlice, IoSliceMut};

use libc::{EAGAIN, EINVAL};

use super::{Answer, is_simulated, with_kernel};
use crate::kernel::descriptor::{Open, host_of};
use crate::kernel::error;
use crate::world::context;
use crate::world::deferred::Deferred;
use crate::world::engine::Core;

/// `read`, `readv`: returns the number of bytes read.
pub fn read(descriptor: i32, buffers: &mut [IoSliceMut<'_>]) -> Answer<usize> {
    with_kernel(|core, host| core.read(host, descriptor, buffers))
}

/// `write`, `writev`: returns the number of bytes written. A write from within the engine is a
/// runtime's wake-up, and is deferred.
pub fn write(descriptor: i32, buffers: &[IoSlice<'_>]) -> Answer<usize> {
    let result = with_kernel(|core, host| {
        // Hosts that share a channel wake each other's runtimes.
        let owner = is_simulated(descriptor).then(|| host_of(descriptor));
        if owner.is_some_and(|owner| owner != host && owner < core.hosts.len()) {
            core.thread_reports.deferred.push(Deferred::Write { descriptor });
            return Ok(buffers.iter().map(|buffer| buffer.len()).sum());
        }
        core.write(host, descriptor, buffers)
    });
    if result.is_none() {
        context::defer(Deferred::Write { descriptor });
    }
    result
}

/// `close`. The description is closed with its last descriptor.
pub fn close(descriptor: i32) -> Answer<()> {
    with_kernel(|core, host| core.close(host, descriptor))
}

/// `dup`, `F_DUPFD`: returns the lowest free descriptor that is not below `at_least`.
pub fn duplicate(descriptor: i32, at_least: i32) -> Answer<i32> {
    with_kernel(|core, host| core.hosts[host].descriptors.duplicate(descriptor, at_least))
}

/// Returns `O_NONBLOCK`.
pub fn is_nonblocking(descriptor: i32) -> Answer<bool> {
    with_kernel(|core, host| Ok(core.hosts[host].descriptors.get(descriptor)?.is_nonblocking))
}

/// Sets `O_NONBLOCK`.
pub fn set_nonblocking(descriptor: i32, is_nonblocking: bool) -> Answer<()> {
    with_kernel(|core, host| {
        core.hosts[host].descriptors.get(descriptor)?.is_nonblocking = is_nonblocking;
        Ok(())
    })
}

/// `eventfd`.
pub fn counter(value: u32, is_nonblocking: bool) -> Answer<i32> {
    with_kernel(|core, host| {
        core.hosts[host].descriptors.insert(Open::Counter(value.into()), is_nonblocking)
    })
}

impl Core {
    fn read(
        &mut self,
        host: usize,
        descriptor: i32,
        buffers: &mut [IoSliceMut<'_>],
    ) -> io::Result<usize> {
        match &mut self.hosts[host].descriptors.get(descriptor)?.object {
            Open::Counter(0) => Err(error(EAGAIN)),
            Open::Counter(value) => {
                let buffer = buffers.first_mut().filter(|buffer| buffer.len() >= size_of::<u64>());
                let buffer = buffer.ok_or_else(|| error(EINVAL))?;
                buffer[..size_of::<u64>()].copy_from_slice(&std::mem::take(value).to_ne_bytes());
                Ok(size_of::<u64>())
            }
            Open::File(file) => {
                let file = *file;
                self.read_and_advance(host, descriptor, file, buffers)
            }
            Open::Random => {
                for buffer in &mut *buffers {
                    // SQLite reseeds its global generator from here whenever another host has used
                    // it. That must not shift the stream of `getrandom`.
                    self.fill_random(host, "urandom", buffer);
                }
                Ok(buffers.iter().map(|buffer| buffer.len()).sum())
            }
            Open::Poll(_) => Err(error(EINVAL)),
            Open::Socket(_) => Ok(self.receive(host, descriptor, buffers, false)?.length),
        }
    }

    pub(in crate::world) fn write(
        &mut self,
        host: usize,
        descriptor: i32,
        buffers: &[IoSlice<'_>],
    ) -> io::Result<usize> {
        match &mut self.hosts[host].descriptors.get(descriptor)?.object {
            Open::Counter(value) => {
                let more = buffers.first().and_then(|buffer| buffer.first_chunk());
                let more = u64::from_ne_bytes(*more.ok_or_else(|| error(EINVAL))?);
                // As on Linux, a write that would reach `u64::MAX` blocks.
                let sum = value.checked_add(more).filter(|sum| *sum < u64::MAX);
                *value = sum.ok_or_else(|| error(EAGAIN))?;
                let index = self.hosts[host].descriptors.index(descriptor)?;
                self.readiness_changed(host, index);
                Ok(size_of::<u64>())
            }
            Open::File(file) => {
                let file = *file;
                self.write_and_advance(host, descriptor, file, buffers)
            }
            Open::Random => Ok(buffers.iter().map(|buffer| buffer.len()).sum()),
            Open::Poll(_) => Err(error(EINVAL)),
            Open::Socket(_) => self.send(host, descriptor, buffers, None),
        }
    }

    pub(super) fn close(&mut self, host: usize, descriptor: i32) -> io::Result<()> {
        let Some((index, object)) = self.hosts[host].descriptors.close(descriptor)? else {
            return Ok(()); // Another descriptor still refers to the description.
        };
        for poll in self.hosts[host].descriptors.polls() {
            poll.forget(index);
        }
        match object {
            Open::Counter(_) | Open::Poll(_) | Open::Random => {}
            Open::File(file) => self.close_file(host, index, file),
            Open::Socket(id) => {
                self.sockets(host).close(id);
                self.note_sockets(host);
            }
        }
        Ok(())
    }
}
