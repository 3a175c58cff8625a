//! The users of a host that runs an image.
//!
//! An unprivileged namespace has only one real user. So each process has simulated ids, while the real
//! kernel lets it use every file.

use std::path::Path;

use nix::errno::Errno;

use super::call::{Call, Kind, Outcome, SUCCESS, Step};
use crate::container::Credentials;

/// The argument that leaves an id as it is.
pub(super) const UNCHANGED: u32 = u32::MAX;

const GROUPS_MAX: usize = 65536;

/// The caller's ids, if the host runs an image.
pub(super) fn credentials<'a>(call: &'a Call<'_>) -> Option<&'a Credentials> {
    let initial = &call.machine.container.as_ref()?.user;
    let process = &call.machine.tasks.processes[&call.thread.process];
    Some(process.credentials.as_ref().unwrap_or(initial))
}

/// Gives a new file in an image the caller as its owner.
pub(super) fn record_creator(call: &mut Call<'_>, path: &Path) {
    if let Some(owner) = credentials(call).map(Credentials::effective) {
        call.machine.disk.ledger.owners.set(path.into(), owner);
    }
}

/// Makes owners follow a rename or a link. The old entries stay, because a power loss can undo a rename.
pub(super) fn copy_owners(call: &mut Call<'_>, old: &Path, new: &Path) {
    let Some(own) = credentials(call) else { return };
    let top = call.machine.owner(old).unwrap_or(own.effective());
    let owners = &mut call.machine.disk.ledger.owners;
    for (path, owner) in owners.below(old) {
        owners.set(new.iter().chain(path.iter().skip(old.iter().count())).collect(), owner);
    }
    owners.set(new.into(), top);
}

pub(super) fn handle(call: &mut Call<'_>) -> Option<Outcome> {
    let (own, memory) = (credentials(call)?, call.memory);
    let [first, second, third, ..] = call.arguments;
    let id = |id: u32| Ok(Step::Return(id.into()));
    let write_all = |ids: [u32; 3]| {
        let mut slots = [first, second, third].into_iter().zip(ids);
        slots.try_for_each(|(address, id)| memory.write(address, id)).and(SUCCESS)
    };
    Some(match call.number {
        libc::SYS_getuid => id(own.users[0]),
        libc::SYS_geteuid | libc::SYS_setfsuid => id(own.users[1]),
        libc::SYS_getgid => id(own.groups[0]),
        libc::SYS_getegid | libc::SYS_setfsgid => id(own.groups[1]),
        libc::SYS_getresuid => write_all(own.users),
        libc::SYS_getresgid => write_all(own.groups),
        libc::SYS_getgroups => match (first as u32 as usize, &own.supplementary) {
            (0, groups) => id(groups.len() as u32),
            (room, groups) if room < groups.len() => Err(Errno::EINVAL),
            (_, groups) => memory.write_array(second, groups).and(id(groups.len() as u32)),
        },
        libc::SYS_setuid
        | libc::SYS_setreuid
        | libc::SYS_setresuid
        | libc::SYS_setgid
        | libc::SYS_setregid
        | libc::SYS_setresgid
        | libc::SYS_setgroups => change(call, own.clone()),
        libc::SYS_prctl if first as i32 == libc::PR_SET_KEEPCAPS => {
            let keeps_privileges = second != 0 && (own.users[1] == 0 || own.keeps_privileges);
            store(call, Credentials { keeps_privileges, ..own.clone() })
        }
        // Entrypoints change their user with `chroot --userspec=USER /`.
        libc::SYS_chroot
            if own.users[1] == 0
                && memory.read_path(first).is_ok_and(|path| path == Path::new("/")) =>
        {
            SUCCESS
        }
        // The real capabilities must outlast a change of user.
        libc::SYS_capset => SUCCESS,
        libc::SYS_prctl if drops_capabilities(first as i32, second as i32) => SUCCESS,
        libc::SYS_getsockopt
            if (second as i32, third as i32) == (libc::SOL_SOCKET, libc::SO_PEERCRED)
                && call.descriptor(first).is_ok_and(|socket| socket.kind == Kind::Channel) =>
        {
            identify_peer(call)
        }
        _ => return None,
    })
}

fn drops_capabilities(option: i32, operation: i32) -> bool {
    matches!(option, libc::PR_CAPBSET_DROP | libc::PR_SET_SECUREBITS)
        || option == libc::PR_CAP_AMBIENT && operation != libc::PR_CAP_AMBIENT_IS_SET
}

fn change(call: &mut Call<'_>, mut own: Credentials) -> Outcome {
    let [first, second, third] = [0, 1, 2].map(|index| call.arguments[index] as u32);
    let is_privileged = own.users[1] == 0 || own.keeps_privileges;
    if call.number == libc::SYS_setgroups {
        own.supplementary = match first as usize {
            _ if !is_privileged => return Err(Errno::EPERM),
            0 => Vec::new(),
            count @ ..=GROUPS_MAX => call.memory.read_array(call.arguments[1], count)?,
            _ => return Err(Errno::EINVAL),
        };
    } else {
        let is_user =
            matches!(call.number, libc::SYS_setuid | libc::SYS_setreuid | libc::SYS_setresuid);
        let ids = if is_user { &mut own.users } else { &mut own.groups };
        let wanted = match call.number {
            libc::SYS_setuid | libc::SYS_setgid if first == UNCHANGED => return Err(Errno::EINVAL),
            libc::SYS_setuid | libc::SYS_setgid if is_privileged => [first; 3],
            libc::SYS_setuid | libc::SYS_setgid => [UNCHANGED, first, UNCHANGED],
            libc::SYS_setreuid | libc::SYS_setregid => {
                let effective = if second == UNCHANGED { ids[1] } else { second };
                let saves = first != UNCHANGED || second != UNCHANGED && second != ids[0];
                [first, second, if saves { effective } else { UNCHANGED }]
            }
            _ => [first, second, third],
        };
        let is_allowed = match call.number {
            libc::SYS_setuid | libc::SYS_setgid => [ids[0], ids[2]].contains(&first),
            libc::SYS_setreuid | libc::SYS_setregid
                if first != UNCHANGED && !ids[..2].contains(&first) =>
            {
                false
            }
            _ => wanted.iter().all(|id| *id == UNCHANGED || ids.contains(id)),
        };
        if !is_privileged && !is_allowed {
            return Err(Errno::EPERM);
        }
        for (id, wanted) in ids.iter_mut().zip(wanted).filter(|(_, wanted)| *wanted != UNCHANGED) {
            *id = wanted;
        }
    }
    store(call, own)
}

fn store(call: &mut Call<'_>, own: Credentials) -> Outcome {
    let process = call.machine.tasks.processes.entry(call.thread.process);
    process.and_modify(|process| process.credentials = Some(own));
    SUCCESS
}

/// `PostgreSQL` and `MariaDB` authenticate local clients by their user.
fn identify_peer(call: &mut Call<'_>) -> Outcome {
    let [.., address, length_address, _] = call.arguments;
    call.execute_unchanged()?;
    if call.memory.read::<u32>(length_address)? as usize == size_of::<libc::ucred>() {
        let id = call.memory.read::<i32>(address)?;
        let peer = call.machine.tasks.processes.values().find(|process| process.visible_id == id);
        let initial = call.machine.container.as_ref().map(|container| &container.user);
        if let Some(peer) = peer.and_then(|peer| peer.credentials.as_ref()).or(initial) {
            call.memory.write(address + 4, <[u32; 2]>::from(peer.effective()))?;
        }
    }
    SUCCESS
}
