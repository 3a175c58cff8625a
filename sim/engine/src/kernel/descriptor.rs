//! A process's descriptor table.
//!
//! As in POSIX, several descriptors can refer to one *description*, which holds the open object and
//! its flags, and is closed with the last of them. The lowest free number is allocated, so equal
//! runs have equal descriptors.

use std::io;

use libc::{EBADF, EINVAL, EMFILE};

use super::error;
use super::file::OpenFile;
use super::poll::Poll;
use super::socket::SocketId;

/// The lowest simulated descriptor. Linux never allocates one this large, so the number alone
/// identifies a simulated descriptor.
pub(crate) const FIRST: i32 = 1 << 30;

/// The descriptor limit of a host. Hosts have disjoint ranges, because a descriptor can escape to
/// another host.
const PER_HOST: usize = 1 << 14;

/// The host that owns a descriptor.
pub(crate) fn host_of(number: i32) -> usize {
    usize::try_from(number - FIRST).expect("the descriptor is simulated") / PER_HOST
}

/// An object that a process has opened.
#[derive(Debug)]
pub(crate) enum Open {
    /// An `eventfd`.
    Counter(u64),
    /// An `epoll` instance.
    Poll(Poll),
    Socket(SocketId),
    /// A file or directory.
    File(OpenFile),
    /// `/dev/urandom`.
    Random,
}

/// An open object and its flags.
#[derive(Debug)]
pub(crate) struct Description {
    pub(crate) object: Open,
    /// `O_NONBLOCK`.
    pub(crate) is_nonblocking: bool,
    /// The number of descriptors that refer to it.
    numbers: usize,
}

/// All descriptors of a process.
#[derive(Debug)]
pub(crate) struct Descriptors {
    first: i32,
    /// The index of each descriptor's description.
    numbers: Vec<Option<usize>>,
    /// All entries of `numbers` below this index are in use.
    none_free_below: usize,
    descriptions: Vec<Option<Description>>,
}

impl Descriptors {
    /// Creates the table of a host. There are ranges for 65,536 hosts.
    pub(crate) fn of(host: usize) -> Self {
        let first = i32::try_from(host * PER_HOST).expect("the world has too many hosts");
        Self {
            first: FIRST + first,
            numbers: Vec::new(),
            none_free_below: 0,
            descriptions: Vec::new(),
        }
    }

    /// Allocates a descriptor for a newly opened object.
    pub(crate) fn insert(&mut self, object: Open, is_nonblocking: bool) -> io::Result<i32> {
        let description = Some(Description { object, is_nonblocking, numbers: 0 });
        let index = if let Some(free) = self.descriptions.iter().position(Option::is_none) {
            self.descriptions[free] = description;
            free
        } else {
            self.descriptions.push(description);
            self.descriptions.len() - 1
        };
        self.name(index, 0).inspect_err(|_| self.descriptions[index] = None)
    }

    /// Duplicates a descriptor to the lowest free number that is not below `at_least`.
    pub(crate) fn duplicate(&mut self, number: i32, at_least: i32) -> io::Result<i32> {
        let index = self.index(number)?;
        self.name(index, usize::try_from(at_least.saturating_sub(self.first)).unwrap_or(0))
    }

    fn name(&mut self, index: usize, at_least: usize) -> io::Result<i32> {
        let from = at_least.max(self.none_free_below);
        let is_free = |slot: &usize| !matches!(self.numbers.get(*slot), Some(Some(_)));
        let slot = (from..PER_HOST).find(is_free).ok_or_else(|| error(EMFILE))?;
        if slot >= self.numbers.len() {
            self.numbers.resize(slot + 1, None);
        }
        self.numbers[slot] = Some(index);
        if from == self.none_free_below {
            self.none_free_below = slot + 1;
        }
        self.descriptions[index].as_mut().expect("the description is open").numbers += 1;
        Ok(self.first + i32::try_from(slot).expect("the slot is below `PER_HOST`"))
    }

    /// The index of a descriptor's description, which is stable until that is closed.
    pub(crate) fn index(&self, number: i32) -> io::Result<usize> {
        let slot = number.checked_sub(self.first).and_then(|slot| usize::try_from(slot).ok());
        slot.and_then(|slot| *self.numbers.get(slot)?).ok_or_else(|| error(EBADF))
    }

    /// The description of a descriptor.
    pub(crate) fn get(&mut self, number: i32) -> io::Result<&mut Description> {
        let index = self.index(number)?;
        Ok(self.at(index).expect("a descriptor's description is open"))
    }

    /// The `epoll` instance behind a descriptor.
    pub(crate) fn poll(&mut self, number: i32) -> io::Result<&mut Poll> {
        match &mut self.get(number)?.object {
            Open::Poll(poll) => Ok(poll),
            _ => Err(error(EINVAL)),
        }
    }

    /// All `epoll` instances.
    pub(crate) fn polls(&mut self) -> impl Iterator<Item = &mut Poll> {
        self.descriptions.iter_mut().flatten().filter_map(|description| {
            match &mut description.object {
                Open::Poll(poll) => Some(poll),
                _ => None,
            }
        })
    }

    /// The description at `index`, if it is open.
    pub(crate) fn at(&mut self, index: usize) -> Option<&mut Description> {
        self.descriptions.get_mut(index)?.as_mut()
    }

    /// Frees a descriptor. If it was the last of its description, returns that description's index
    /// and object.
    pub(crate) fn close(&mut self, number: i32) -> io::Result<Option<(usize, Open)>> {
        let index = self.index(number)?;
        let slot = usize::try_from(number - self.first).expect("an open descriptor is in range");
        self.numbers[slot] = None;
        self.none_free_below = self.none_free_below.min(slot);
        let description =
            self.descriptions[index].as_mut().expect("a descriptor's description is open");
        description.numbers -= 1;
        if description.numbers > 0 {
            return Ok(None);
        }
        Ok(self.descriptions[index].take().map(|description| (index, description.object)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lowest_number_is_allocated_and_the_last_duplicate_closes() {
        let mut descriptors = Descriptors::of(3);
        let one = descriptors.insert(Open::Counter(1), false).unwrap();
        let two = descriptors.insert(Open::Counter(2), false).unwrap();
        assert_eq!((one, two), (FIRST + 3 * 16_384, one + 1));

        let same = descriptors.duplicate(one, 0).unwrap();
        descriptors.get(same).unwrap().object = Open::Counter(9);
        assert!(descriptors.close(one).unwrap().is_none(), "a duplicate is still open");
        assert_eq!(descriptors.get(one).unwrap_err().raw_os_error(), Some(EBADF));
        assert!(matches!(descriptors.close(same), Ok(Some((0, Open::Counter(9))))));

        assert_eq!(descriptors.insert(Open::Counter(3), false).unwrap(), one);
        assert_eq!(descriptors.duplicate(one, one + 10).unwrap(), one + 10);
    }

    #[test]
    fn a_full_table_fails_with_emfile() {
        let mut descriptors = Descriptors::of(0);
        let one = descriptors.insert(Open::Counter(0), false).unwrap();
        for _ in 1..PER_HOST {
            descriptors.duplicate(one, 0).unwrap();
        }
        let full = descriptors.insert(Open::Counter(0), false).unwrap_err();
        assert_eq!(full.raw_os_error(), Some(EMFILE));
    }
}
