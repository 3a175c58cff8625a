//! Stream calls that transfer a whole buffer: a blocking send, and `MSG_WAITALL`.

use std::io::IoSlice;

use holdover_engine::world::syscall::{self, Answer, Kind};
use libc::{POLLERR, c_int};

use crate::block::{Awaited, bits, retry_blocking};
use crate::call::{Output, read_into};

/// Sends the rest of `buffers` after a short first send, if the descriptor is a blocking stream.
pub(crate) fn finish_send(
    descriptor: c_int,
    buffers: &[IoSlice<'_>],
    first: Answer<usize>,
) -> Answer<usize> {
    let total = buffers.iter().map(|buffer| buffer.len()).sum();
    finish(descriptor, Awaited::Write, first, total, |done| {
        let mut rest = &mut buffers.to_vec()[..];
        IoSlice::advance_slices(&mut rest, done);
        syscall::send(descriptor, rest, None)
    })
}

/// Fills the rest of `buffers` after a short first read, if the descriptor is a blocking stream.
pub(super) fn finish_receive(
    descriptor: c_int,
    buffers: &mut [Output<'_>],
    first: Answer<usize>,
) -> Answer<usize> {
    let total = buffers.iter().map(|buffer| buffer.len()).sum();
    finish(descriptor, Awaited::Read, first, total, |mut done| {
        let mut rest = Vec::new();
        for buffer in &mut *buffers {
            let filled = done.min(buffer.len());
            done -= filled;
            rest.push(&mut buffer[filled..]);
        }
        read_into(
            descriptor,
            &mut rest,
            |scratch| syscall::read(descriptor, scratch),
            |count| *count,
        )
    })
}

/// Repeats `transfer_from` until `total` bytes are done. An end of file, an error or a timeout
/// yields the partial count, as on Linux.
fn finish(
    descriptor: c_int,
    awaited: Awaited,
    first: Answer<usize>,
    total: usize,
    mut transfer_from: impl FnMut(usize) -> Answer<usize>,
) -> Answer<usize> {
    let mut done = match first {
        Some(Ok(done)) if (1..total).contains(&done) && is_blocking_stream(descriptor) => done,
        _ => return first,
    };
    let name = if awaited == Awaited::Read { "recv" } else { "send" };
    retry_blocking(name, descriptor, awaited, false, || {
        // A pending error is left for the application's next call.
        while done < total && !would_fail(descriptor, awaited) {
            match transfer_from(done)? {
                Ok(0) => break,
                Ok(more) => done += more,
                Err(error) => return Some(Err(error)),
            }
        }
        Some(Ok(()))
    });
    Some(Ok(done))
}

fn is_blocking_stream(descriptor: c_int) -> bool {
    matches!(syscall::is_nonblocking(descriptor), Some(Ok(false)))
        && matches!(syscall::kind(descriptor), Some(Ok((Kind::Stream, _))))
}

fn would_fail(descriptor: c_int, awaited: Awaited) -> bool {
    matches!(syscall::events_of(descriptor), Some(Ok(events)) if events & bits(POLLERR) != 0)
        && (awaited == Awaited::Write || matches!(syscall::readable_bytes(descriptor), Some(Ok(0))))
}
