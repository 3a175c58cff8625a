//! Advisory file locks, which exclude other locks but not reads or writes.
//!
//! There are two independent kinds: on a whole file (`flock`) and on byte ranges (`fcntl`). A lock
//! belongs to an open file description or to the process.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;

use libc::EAGAIN;

use super::Inode;
use crate::kernel::error;

/// The owner of a lock.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Owner {
    /// The process. A host has only one, so these locks never conflict with each other.
    Process,
    /// The open file description with this index.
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
    /// Another owner's lock that conflicts with `wanted`.
    pub(crate) fn conflict(&self, inode: Inode, wanted: &Lock) -> Option<&Lock> {
        self.0.get(&inode)?.iter().find(|lock| {
            lock.owner != wanted.owner
                && lock.range.start < wanted.range.end
                && wanted.range.start < lock.range.end
                && (lock.is_exclusive || wanted.is_exclusive)
        })
    }

    /// Takes a lock, replacing its owner's locks in that range. Fails with `EAGAIN` on a conflict.
    pub(crate) fn lock(&mut self, inode: Inode, wanted: Lock) -> io::Result<()> {
        if self.conflict(inode, &wanted).is_some() {
            return Err(error(EAGAIN));
        }
        self.unlock(inode, wanted.owner, &wanted.range);
        self.0.entry(inode).or_default().push(wanted);
        Ok(())
    }

    /// Releases an owner's locks within a range.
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
    fn only_shared_locks_may_overlap() {
        let mut locks = Locks::default();
        locks.lock(FILE, lock(1, 0..10, false)).unwrap();
        locks.lock(FILE, lock(2, 5..15, false)).unwrap();
        assert!(
            locks.lock(FILE, lock(1, 0..10, true)).is_err(),
            "owner 2 holds a shared lock there"
        );
        locks.lock(FILE, lock(1, 0..5, true)).unwrap();
        assert!(locks.lock(FILE, lock(2, 4..5, false)).is_err());
        locks.lock(Inode(8), lock(2, 4..5, true)).unwrap();
    }

    #[test]
    fn unlocking_the_middle_splits_a_lock() {
        let mut locks = Locks::default();
        locks.lock(FILE, lock(1, 0..10, true)).unwrap();
        locks.unlock(FILE, Owner::Description(1), &(4..6));
        let is_free = |range| locks.conflict(FILE, &lock(2, range, false)).is_none();
        assert_eq!([0..4, 4..6, 6..10, 10..20].map(is_free), [false, true, false, true]);
    }
}
