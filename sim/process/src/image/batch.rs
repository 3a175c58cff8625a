//! Runs many system calls in a traced thread, with few stops.

use std::path::Path;

use nix::errno::Errno;
use seccompiler::BpfProgram;

use super::obstacle::{Obstacle, refuse};
use crate::arch::{self, BATCH_ENTRY_BYTES as ENTRY_BYTES};
use crate::machine::clock::{BATCH_CODE, SCRATCH, SCRATCH_BYTES};
use crate::machine::disk::bytes;
use crate::tracee::{Resume, Stop, Tracee};

/// A system call number that Linux does not have.
pub(super) const SYS_END_OF_BATCH: i64 = 0x48_0020;

#[derive(Clone, Default)]
pub(super) struct Batch(Vec<Request>);

#[derive(Clone)]
struct Request {
    number: i64,
    arguments: [u64; 6],
    /// The index of a pointer argument, and the bytes to which it points.
    buffer: Option<(usize, Vec<u8>)>,
}

pub(super) struct Response {
    pub(super) value: u64,
    /// The request's buffer after the call.
    pub(super) buffer: Vec<u8>,
    /// The thread that the call has created.
    pub(super) child: Option<Tracee>,
}

impl Request {
    fn buffer_bytes(&self) -> usize {
        self.buffer.as_ref().map_or(0, |(_, bytes)| bytes.len().next_multiple_of(8))
    }
}

impl Batch {
    pub(super) fn push(&mut self, number: i64, given: &[u64]) {
        let mut arguments = [0; 6];
        arguments[..given.len()].copy_from_slice(given);
        self.0.push(Request { number, arguments, buffer: None });
    }

    /// Adds a call whose argument at `index` is replaced by a pointer to `bytes`.
    pub(super) fn push_with(&mut self, number: i64, given: &[u64], index: usize, bytes: &[u8]) {
        self.push(number, given);
        self.0.last_mut().expect("it was just added").buffer = Some((index, bytes.into()));
    }

    pub(super) fn push_open(&mut self, path: &Path, flags: i32) {
        let arguments = [libc::AT_FDCWD as u64, 0, flags as u64];
        self.push_with(libc::SYS_openat, &arguments, 1, &[bytes(path), &[0]].concat());
    }

    /// The call that adds a seccomp filter to all threads of a process.
    pub(super) fn adding_filter(program: &BpfProgram) -> Self {
        // The only buffer follows the call and the end mark.
        let address = SCRATCH + (2 * ENTRY_BYTES + size_of::<libc::sock_fprog>()) as u64;
        let mut buffer = [program.len() as u64, address].map(u64::to_ne_bytes).concat();
        for one in program {
            buffer.extend(
                [&one.code.to_ne_bytes()[..], &[one.jt, one.jf], &one.k.to_ne_bytes()].concat(),
            );
        }
        let flags = libc::SECCOMP_FILTER_FLAG_TSYNC | libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW;
        let mut batch = Self::default();
        batch.push_with(
            libc::SYS_seccomp,
            &[libc::SECCOMP_SET_MODE_FILTER.into(), flags],
            2,
            &buffer,
        );
        batch
    }

    /// Creates a thread or a process, which stands at the end of a batch. Also returns its visible id.
    pub(super) fn spawn(parent: &mut Tracee, flags: i32) -> Result<(Tracee, i32), Obstacle> {
        let mut batch = Self::default();
        batch.push(libc::SYS_clone, &[flags as u64]);
        let response = batch.run(parent)?.remove(0);
        Ok((response.child.ok_or(Errno::ECHILD)?, response.value as i32))
    }

    /// Runs the calls, all of which must succeed. The thread's signals must be blocked, and its
    /// registers are lost.
    pub(super) fn run(&self, tracee: &mut Tracee) -> Result<Vec<Response>, Obstacle> {
        let (mut responses, mut rest) = (Vec::new(), &self.0[..]);
        while !rest.is_empty() {
            let mut used_bytes = ENTRY_BYTES;
            let fitting = rest.iter().take_while(|request| {
                used_bytes += ENTRY_BYTES + request.buffer_bytes();
                used_bytes <= SCRATCH_BYTES
            });
            let (page, later) = rest.split_at(fitting.count());
            if page.is_empty() {
                return Err(Errno::ENAMETOOLONG.into());
            }
            responses.extend(run_page(tracee, page)?);
            rest = later;
        }
        Ok(responses)
    }
}

fn run_page(tracee: &mut Tracee, requests: &[Request]) -> Result<Vec<Response>, Obstacle> {
    let buffers_start = (requests.len() + 1) * ENTRY_BYTES;
    let (mut page, mut buffers, mut ranges) = (Vec::new(), Vec::new(), Vec::new());
    for request in requests {
        let (mut arguments, start) = (request.arguments, buffers_start + buffers.len());
        let bytes = request.buffer.as_ref().map_or(&[][..], |(index, bytes)| {
            arguments[*index] = SCRATCH + start as u64;
            bytes
        });
        ranges.push(start..start + bytes.len());
        buffers.extend(bytes);
        buffers.resize(buffers.len().next_multiple_of(8), 0);
        let words = [request.number as u64].into_iter().chain(arguments).chain([0]);
        page.extend(words.flat_map(u64::to_ne_bytes));
    }
    page.extend(SYS_END_OF_BATCH.to_ne_bytes());
    page.resize(buffers_start, 0);
    page.extend(buffers);
    tracee.memory().write_array(SCRATCH, &page)?;

    tracee.set_registers(&arch::image::start_batch(
        tracee.current_registers()?,
        BATCH_CODE,
        SCRATCH,
    ))?;
    let mut children = Vec::new();
    loop {
        match tracee.advance(Resume::Freely)? {
            Stop::Spawned { .. } => children.push(tracee.take_child()?),
            Stop::Trap if tracee.current_registers()?.number() == SYS_END_OF_BATCH => break,
            Stop::Signal(signal) => return refuse(format!("it received signal {signal}")),
            _ => {}
        }
    }

    let (page, mut children) =
        (tracee.memory().read_array::<u8>(SCRATCH, page.len())?, children.into_iter());
    let entries = page.as_chunks::<ENTRY_BYTES>().0.iter();
    let respond = |((request, range), entry): ((&Request, _), &[u8; ENTRY_BYTES])| {
        let value = i64::from_ne_bytes(*entry.last_chunk().expect("an entry has a result"));
        if (-4095..0).contains(&value) {
            let name = syscalls::Sysno::from(request.number as i32);
            return refuse(format!("`{name}` failed: {}", Errno::from_raw(-value as i32).desc()));
        }
        let child = (request.number == libc::SYS_clone).then(|| children.next()).flatten();
        Ok(Response { value: value as u64, buffer: <[u8]>::to_vec(&page[range]), child })
    };
    requests.iter().zip::<Vec<std::ops::Range<usize>>>(ranges).zip(entries).map(respond).collect()
}
