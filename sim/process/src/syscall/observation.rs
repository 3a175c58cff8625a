//! Shows system calls to a watcher that looks for launchers.

use holdover_engine::world::syscall as simulated;
use nix::errno::Errno;

use super::call::{Call, Kind};
use crate::launcher::{self, SystemCall};

pub(super) fn show(call: &Call<'_>) {
    // An image's entrypoint changes owners and users, so it cannot be skipped.
    if !launcher::is_watched() || call.machine.container.is_some() {
        return;
    }
    let opens_stream = matches!(call.number, libc::SYS_listen | libc::SYS_connect)
        && call.descriptor(call.arguments[0]).is_ok_and(
            |descriptor| matches!(descriptor.kind, Kind::Socket { socket, .. } if is_stream(call, socket)),
        );
    call.kernel.show(&SystemCall {
        process: call.machine.tasks.processes[&call.thread.process].id,
        memory: call.memory,
        number: call.number,
        first_argument: call.arguments[0],
        command: (call.number == libc::SYS_execve).then(|| command(call).ok()).flatten(),
        opens_stream,
    });
}

/// Watchers come and go, so this question stays out of a start-up's journal.
fn is_stream(call: &Call<'_>, socket: i32) -> bool {
    matches!(call.kernel.call(|| simulated::kind(socket)), Some(Ok((simulated::Kind::Stream, _))))
}

/// The path replaces the first argument, because a bare name could lead to the launcher again.
fn command(call: &Call<'_>) -> nix::Result<Vec<String>> {
    const WORDS_MAX: usize = 256;
    let [path, arguments, ..] = call.arguments;
    let slots = (arguments..).step_by(size_of::<u64>()).skip(1).take(WORDS_MAX);
    let rest = slots.map_while(|slot| call.memory.read(slot).ok().filter(|address| *address != 0));
    let word = |address| {
        let word = match call.memory.read_path(address) {
            // An inline script. A part of it could end in a part of a secret.
            Err(Errno::ENAMETOOLONG) => "...".into(),
            word => word?,
        };
        Ok(call.kernel.mask(&word.to_string_lossy()).into_owned())
    };
    std::iter::once(path).chain(rest).map(word).collect()
}
