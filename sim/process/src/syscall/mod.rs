//! System call handlers, by family.
//!
//! No call may block in the real kernel, because no other thread runs meanwhile. A handler parks the
//! thread instead. A call that no family knows fails the run.

mod address;
mod assertion_stream;
mod call;
mod channel;
mod directory;
mod fifo;
mod file;
mod futex;
pub(crate) mod import;
pub(crate) mod interface;
pub(crate) mod lookups;
mod observation;
mod path;
mod path_status;
mod poll;
pub(crate) mod probe_socket;
mod process;
mod reads;
mod request;
mod signal;
mod socket;
mod socket_option;
mod sources;
pub(crate) mod startup;
mod stat;
mod system;
mod time;
mod transfer;
mod trust_store;
pub(crate) mod unmodelled;
mod user;

use crate::arch::legacy;
use crate::failure::Failure;
use crate::sandbox::HARMLESS;
pub(crate) use call::{Call, Effect, Outcome, Step};
pub(crate) use fifo::opens_fifo;
pub(crate) use poll::poll_now;
pub(crate) use request::respond;

/// Returns `None` for a call of another family.
type Family = fn(&mut Call<'_>) -> Option<Outcome>;

const FAMILIES: [(Family, Effect); 16] = [
    (transfer::handle, Effect::Shared),
    (user::handle, Effect::Local),
    (import::handle, Effect::Local),
    (stat::handle, Effect::Local),
    (directory::handle, Effect::Listing),
    (futex::handle, Effect::Shared),
    (poll::handle, Effect::Shared),
    (time::handle, Effect::Shared),
    (socket::handle, Effect::Shared),
    (socket_option::handle, Effect::Local),
    (file::handle, Effect::Shared),
    (path::handle, Effect::Shared),
    (signal::handle, Effect::Shared),
    (process::handle, Effect::Shared),
    (request::handle, Effect::Shared),
    (system::handle, Effect::Local),
];

/// The harmless calls whose effects outlive the program.
#[rustfmt::skip]
const LASTING: [i64; 6] = [
    legacy::SYS_chown, libc::SYS_fchown, libc::SYS_fchownat, legacy::SYS_lchown, libc::SYS_semget, libc::SYS_shmget,
];

pub(crate) fn handle(call: &mut Call<'_>) -> Outcome {
    path_status::forget_outdated(call);
    if call.thread.wait.opens_fifo {
        return fifo::open(call);
    }
    if call.machine.allows_probe_socket && probe_socket::is_probe(call) {
        return probe_socket::answer(call);
    }
    if let Some(outcome) = reads::handle(call) {
        return outcome;
    }
    observation::show(call);
    sources::note_path(call);
    for (family, usual_effect) in FAMILIES {
        call.effect = usual_effect;
        if let Some(outcome) = family(call) {
            return outcome;
        }
    }
    if call.number == libc::SYS_socketpair && call.machine.startup_log.is_some() {
        return startup::create_socket_pair(call);
    }
    if HARMLESS.contains(&call.number) {
        call.machine.disk.is_changed |= LASTING.contains(&call.number);
        return Ok(Step::Pass);
    }
    call.fail(Failure::unsupported(&format!("the system call `{}`", name(call.number))))
}

pub(crate) fn name(number: i64) -> String {
    syscalls::Sysno::new(number as usize)
        .map_or_else(|| number.to_string(), |known| known.name().into())
}
