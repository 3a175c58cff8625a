//! Locks on files, which keep nobody from reading and writing, but others from having the same lock.
//!
//! There are two kinds that do not know of each other: on a whole file (`flock`), and on ranges of its bytes
//! (`fcntl`). A lock belongs to whoever has opened the file, or to the process.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;

use libc::EAGAIN;

use super::Inode;
use crate::kernel::error;

/// To whom a lock belongs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Owner {
    /// To the process. There is one on each host, so its locks are in nobody's way.
    Process,
    /// To the description at this place.
    Description(usize),
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Lock {
    pub(crate) owner: Owner,
    pub(crate) range: Range<u64>,
    pub(crate) is_exclusive: bool,
}

/// All locks of one kind.
#[derive(Default, Debug)]
pub(crate) struct Locks(BTreeMap<Inode, Vec<Lock>>);

impl Locks {
    /// A lock of somebody else that this one cannot be beside.
    pub(crate) fn in_the_way(&self, inode: Inode, wanted: &Lock) -> Option<&Lock> {
        self.0.get(&inode)?.iter().find(|lock| {
            lock.owner != wanted.owner
                && lock.range.start < wanted.range.end
                && wanted.range.start < lock.range.end
                && (lock.is_exclusive || wanted.is_exclusive)
        })
    }

    /// Gives a lock to its owner, in the place of what he has there; `EAGAIN` if another one is in the way.
    pub(crate) fn lock(&mut self, inode: Inode, wanted: Lock) -> io::Result<()> {
        if self.in_the_way(inode, &wanted).is_some() {
            return Err(error(EAGAIN));
        }
        self.unlock(inode, wanted.owner, &wanted.range);
        self.0.entry(inode).or_default().push(wanted);
        Ok(())
    }

    /// Takes away what somebody has locked there.
    pub(crate) fn unlock(&mut self, inode: Inode, owner: Owner, range: &Range<u64>) {
        let Some(locks) = self.0.get_mut(&inode) else { return };
        let (own, mut left): (Vec<_>, Vec<_>) =
            locks.drain(..).partition(|lock| lock.owner == owner);
        for lock in own {
            let before = lock.range.start..lock.range.end.min(range.start);
            let after = lock.range.start.max(range.end)..lock.range.end;
            let parts = [before, after].into_iter().filter(|range| !range.is_empty());
            left.extend(parts.map(|range| Lock { range, ..lock }));
        }
        if left.is_empty() {
            self.0.remove(&inode);
        } else {
            *locks = left;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: Inode = Inode(7);

    fn lock(owner: usize, range: Range<u64>, is_exclusive: bool) -> Lock {
        Lock { owner: Owner::Description(owner), range, is_exclusive }
    }

    #[test]
    fn only_those_who_read_share_a_range() {
        let mut locks = Locks::default();
        locks.lock(FILE, lock(1, 0..10, false)).unwrap();
        locks.lock(FILE, lock(2, 5..15, false)).unwrap();
        assert!(locks.lock(FILE, lock(1, 0..10, true)).is_err(), "2 reads there, too");
        locks.lock(FILE, lock(1, 0..5, true)).unwrap();
        assert!(locks.lock(FILE, lock(2, 4..5, false)).is_err());
        locks.lock(Inode(8), lock(2, 4..5, true)).unwrap();
    }

    #[test]
    fn a_hole_in_a_lock_leaves_two() {
        let mut locks = Locks::default();
        locks.lock(FILE, lock(1, 0..10, true)).unwrap();
        locks.unlock(FILE, Owner::Description(1), &(4..6));
        let is_free = |range| locks.in_the_way(FILE, &lock(2, range, false)).is_none();
        assert_eq!([0..4, 4..6, 6..10, 10..20].map(is_free), [false, true, false, true]);
    }
}
