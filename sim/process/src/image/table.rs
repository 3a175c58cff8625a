//! Copies of the descriptors of a process tree, and the interests of its epoll instances.

use std::fs;
use std::os::fd::OwnedFd;

use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::poll::PollFlags;
use nix::sys::stat::{FileStat, fstat};

use super::batch::Batch;
use super::obstacle::{Obstacle, refuse};
use crate::machine::disk::stamp::Inode;
use crate::machine::epoll_event;
use crate::machine::stand_in::{Interest, interests};
use crate::machine::task::{Process, Serial};
use crate::syscall::poll_now;

/// Ordered by process and number.
pub(super) struct Table {
    pub(super) descriptors: Vec<Descriptor>,
    /// The open file descriptions, in the order of their first descriptors.
    pub(super) files: Vec<OpenFile>,
}

#[derive(Clone, Copy)]
pub(super) struct Descriptor {
    pub(super) process: Serial,
    pub(super) number: u64,
    pub(super) closes_on_exec: bool,
    /// An index into [`Table::files`].
    pub(super) index: usize,
}

pub(super) struct OpenFile {
    pub(super) file: OwnedFd,
    pub(super) status: FileStat,
    /// The contents of `/proc/ID/fdinfo/NUMBER`.
    info: String,
    pub(super) is_locked: bool,
}

impl OpenFile {
    pub(super) fn inode(&self) -> Inode {
        (self.status.st_dev, self.status.st_ino)
    }

    pub(super) fn field(&self, label: &str, radix: u32) -> Option<u64> {
        u64::from_str_radix(self.info.split_once(label)?.1.split_whitespace().next()?, radix).ok()
    }

    pub(super) fn flags(&self) -> i32 {
        self.field("flags:", 8).unwrap_or(0) as i32
    }

    /// Whether `other` is a copy of this descriptor. Copies share their flags, and `kcmp` is not
    /// available everywhere.
    fn is_same(&self, other: &OwnedFd) -> bool {
        let flags = |file| fcntl(file, FcntlArg::F_GETFL).map(OFlag::from_bits_retain);
        let Some(before) = flags(&self.file).ok().filter(|own| Ok(*own) == flags(other)) else {
            return false;
        };
        let _ = fcntl(&self.file, FcntlArg::F_SETFL(before ^ OFlag::O_NONBLOCK));
        let is_same = flags(other) != Ok(before);
        let _ = fcntl(&self.file, FcntlArg::F_SETFL(before));
        is_same
    }
}

impl Table {
    pub(super) fn of<'a>(
        processes: impl Iterator<Item = (Serial, &'a Process)>,
    ) -> Result<Self, Obstacle> {
        let mut table = Self { descriptors: Vec::new(), files: Vec::new() };
        for (serial, process) in processes {
            let directory = format!("/proc/{}/fdinfo", process.id);
            let mut numbers = Vec::<u64>::new();
            for entry in fs::read_dir(&directory)? {
                numbers
                    .extend(entry?.file_name().to_str().and_then(|name| name.parse::<u64>().ok()));
            }
            numbers.sort_unstable();
            for number in numbers {
                let info = fs::read_to_string(format!("{directory}/{number}"))?;
                let (file, is_locked) = (process.borrow(number)?, info.contains("lock:"));
                let open = OpenFile { status: fstat(&file)?, file, info, is_locked };
                let closes_on_exec = open.flags() & libc::O_CLOEXEC != 0;
                let index = table.index_of(&open.file).unwrap_or_else(|| {
                    table.files.push(open);
                    table.files.len() - 1
                });
                table.files[index].is_locked |= is_locked;
                table.descriptors.push(Descriptor {
                    process: serial,
                    number,
                    closes_on_exec,
                    index,
                });
            }
        }
        Ok(table)
    }

    fn index_of(&self, file: &OwnedFd) -> Option<usize> {
        let inode = fstat(file).ok()?.st_ino;
        self.files.iter().position(|open| open.status.st_ino == inode && open.is_same(file))
    }

    fn holders(&self, index: usize) -> impl Iterator<Item = &Descriptor> {
        self.descriptors.iter().filter(move |descriptor| descriptor.index == index)
    }

    /// The lowest number under which a process has `file`.
    pub(super) fn number_of(&self, process: Serial, file: &OwnedFd) -> Option<u64> {
        Some(self.holders(self.index_of(file)?).find(|one| one.process == process)?.number)
    }

    /// Each interest with its epoll instance and its target, in the order of their numbers.
    pub(super) fn interests(&self) -> Result<Vec<(Descriptor, Interest, &OpenFile)>, Obstacle> {
        let mut all = Vec::new();
        let files = self.files.iter().enumerate();
        for (index, instance) in files.filter(|(_, open)| open.info.contains("tfd:")) {
            for interest in interests(&instance.file) {
                // Any process that has inherited the instance may have added the interest.
                let mut candidates = self.holders(index).filter_map(|holder| {
                    let target = self.descriptors.iter().find(|one| {
                        (one.process, one.number, self.files[one.index].status.st_ino)
                            == (holder.process, interest.number, interest.inode)
                    })?;
                    Some((*holder, target.index))
                });
                let found =
                    candidates.next().filter(|first| candidates.all(|one| one.1 == first.1));
                drop(candidates);
                let Some((holder, target)) = found else {
                    return refuse("an epoll instance watches a descriptor that was closed");
                };
                all.push((holder, interest, &self.files[target]));
            }
        }
        all.sort_by_key(|(holder, interest, _)| (holder.process, holder.number, interest.number));
        Ok(all)
    }

    /// The calls with which each process adds or removes its epoll interests.
    pub(super) fn control_interests(
        &self,
        operation: i32,
    ) -> Result<Vec<(Serial, Batch)>, Obstacle> {
        let interests = self.interests()?;
        let batches = interests.chunk_by(|one, next| one.0.process == next.0.process).map(|own| {
            let mut batch = Batch::default();
            for (instance, interest, _) in own {
                let event = libc::epoll_event { events: interest.events, u64: interest.data };
                let arguments = [instance.number, operation as u64, interest.number];
                batch.push_with(libc::SYS_epoll_ctl, &arguments, 3, &epoll_event::encode(event));
            }
            (own[0].0.process, batch)
        });
        Ok(batches.collect())
    }

    /// Refuses several pending epoll events, whose order cannot be read without changing it.
    pub(super) fn check_event_order(&self) -> Result<(), Obstacle> {
        let mut ready = 0;
        for (_, interest, target) in self.interests()? {
            let events = PollFlags::from_bits_retain(interest.events as i16);
            ready += usize::from(poll_now([&(target.file.try_clone()?, events)])[0] != 0);
        }
        if ready > 1 { refuse("it has several pending epoll events") } else { Ok(()) }
    }
}
