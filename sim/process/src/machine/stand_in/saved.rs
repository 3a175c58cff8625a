//! The stand-ins of a boot image. The replay of its start-up has already made their simulated sockets.

use std::os::fd::{AsRawFd as _, OwnedFd};

use nix::poll::PollFlags;
use nix::sys::epoll::{EpollEvent, EpollFlags};
use nix::sys::socket::{send, setsockopt, sockopt};
use nix::sys::stat::fstat;

use super::{PEER_CLOSED, PLUG, QUIETLY, StandIn, StandIns};

/// Ids count from the beginning of the start-up.
pub(crate) struct SavedStandIns {
    all: Vec<(u64, StandIn<()>)>,
    created: u64,
    changes: Option<i32>,
}

/// Stand-ins that the supervisor does not watch yet.
pub(crate) struct Rebuilt(Vec<(u64, StandIn)>);

impl<E> StandIn<E> {
    fn with_end<T>(&self, inode: u64, own_end: T) -> StandIn<T> {
        let Self { socket, tokens, is_plugged, is_hung_up, events, was_connected, .. } = *self;
        StandIn { socket, inode, own_end, tokens, is_plugged, is_hung_up, events, was_connected }
    }
}

impl StandIns {
    pub(crate) fn last_id(&self) -> u64 {
        self.created
    }

    /// Saves those after `last_id`, unless one has received something.
    pub(crate) fn save(&self, last_id: u64) -> Option<SavedStandIns> {
        let all = self.all.range(last_id + 1..).map(|(id, one)| {
            let has_input = one.events.intersects(PollFlags::POLLIN | PEER_CLOSED);
            (!has_input).then(|| (id - last_id, one.with_end(one.inode, ())))
        });
        let all = all.collect::<Option<_>>()?;
        Some(SavedStandIns { all, created: self.created - last_id, changes: self.changes })
    }

    pub(crate) fn restore(&mut self, saved: &SavedStandIns, rebuilt: Rebuilt) -> nix::Result<()> {
        for (id, stand_in) in rebuilt.0 {
            let (id, events) = (self.created + id, stand_in.events);
            self.closures.add(&stand_in.own_end, EpollEvent::new(EpollFlags::EPOLLET, id))?;
            self.by_inode.insert(stand_in.inode, id);
            self.all.insert(id, stand_in);
            self.record(id, events);
        }
        self.created += saved.created;
        self.changes = self.changes.or(saved.changes);
        Ok(())
    }
}

impl SavedStandIns {
    /// The inode of the program's end of each.
    pub(crate) fn inodes(&self) -> impl Iterator<Item = u64> {
        self.all.iter().map(|(_, stand_in)| stand_in.inode)
    }

    /// Puts new socket pairs into the saved states. The program's end comes first.
    pub(crate) fn rebuild(&self, pairs: Vec<[OwnedFd; 2]>) -> nix::Result<Rebuilt> {
        let all = self.all.iter().zip(pairs).map(|((id, saved), [program_end, own_end])| {
            setsockopt(&program_end, sockopt::SndBuf, &0)?;
            for _ in 0..saved.tokens {
                send(own_end.as_raw_fd(), &[0], QUIETLY)?;
            }
            if saved.is_plugged {
                send(program_end.as_raw_fd(), &PLUG, QUIETLY)?;
            }
            Ok((*id, saved.with_end(fstat(&program_end)?.st_ino, own_end)))
        });
        all.collect::<nix::Result<_>>().map(Rebuilt)
    }
}
