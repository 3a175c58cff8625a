//! A process's descriptors: files, pipes, socket pairs, event counters and epoll instances.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::fs;
use std::os::fd::OwnedFd;

use nix::fcntl::{FcntlArg, OFlag, SpliceFFlags, fcntl, tee};
use nix::poll::PollFlags;
use nix::sys::stat::{FileStat, fstat};
use nix::unistd;

use super::batch::Batch;
use super::obstacle::{Obstacle, refuse};
use crate::machine::Machine;
use crate::machine::stand_in::{Interest, interests};
use crate::machine::task::Process;
use crate::sandbox::path_of;
use crate::syscall::poll_now;

/// The most unread bytes that a pipe may hold.
const PIPE_BYTES_MAX: usize = 2048;

/// A copy of each descriptor of a process.
pub(super) struct Table(Vec<Descriptor>);

struct Descriptor {
    number: u64,
    file: OwnedFd,
    status: FileStat,
    /// The contents of `/proc/ID/fdinfo/NUMBER`.
    info: String,
}

/// The calls that recreate a table, in a process that has only the standard streams.
pub(super) struct DescriptorsImage {
    /// Moves the output streams out of the way, and frees all other descriptors.
    pub(super) clear: Batch,
    pub(super) open: Batch,
}

impl Descriptor {
    fn field(&self, label: &str, radix: u32) -> Option<u64> {
        u64::from_str_radix(self.info.split_once(label)?.1.split_whitespace().next()?, radix).ok()
    }

    fn flags(&self) -> i32 {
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
    pub(super) fn of(process: &Process) -> Result<Self, Obstacle> {
        let mut all = Vec::new();
        for entry in fs::read_dir(format!("/proc/{}/fdinfo", process.id))? {
            let entry = entry?;
            let Some(number) = entry.file_name().to_str().and_then(|name| name.parse().ok()) else {
                continue;
            };
            let (file, info) = (process.borrow(number)?, fs::read_to_string(entry.path())?);
            all.push(Descriptor { number, status: fstat(&file)?, file, info });
        }
        all.sort_by_key(|descriptor| descriptor.number);
        Ok(Self(all))
    }

    /// The lowest number under which the process has `file`.
    pub(super) fn number_of(&self, file: &OwnedFd) -> Option<u64> {
        self.0.iter().find(|descriptor| descriptor.is_same(file)).map(|found| found.number)
    }

    /// Leaves a descriptor out of the image. Returns its flags.
    pub(super) fn remove(&mut self, number: u64) -> Option<i32> {
        let index = self.0.iter().position(|descriptor| descriptor.number == number)?;
        Some(self.0.remove(index).flags())
    }

    pub(super) fn statuses(&self) -> impl Iterator<Item = (u64, &FileStat)> {
        self.0.iter().map(|descriptor| (descriptor.number, &descriptor.status))
    }

    /// Each interest with its epoll instance and its target, in the order of their numbers.
    fn interests(&self) -> Result<Vec<(u64, Interest, &Descriptor)>, Obstacle> {
        let mut all = Vec::new();
        for instance in self.0.iter().filter(|descriptor| descriptor.info.contains("tfd:")) {
            if self.number_of(&instance.file) != Some(instance.number) {
                continue;
            }
            for interest in interests(&instance.file) {
                let is_target = |target: &&Descriptor| {
                    (target.number, target.status.st_ino) == (interest.number, interest.inode)
                };
                let Some(target) = self.0.iter().find(is_target) else {
                    return refuse("an epoll instance watches a descriptor that was closed");
                };
                all.push((instance.number, interest, target));
            }
        }
        all.sort_by_key(|(instance, interest, _)| (*instance, interest.number));
        Ok(all)
    }

    /// The calls that register every epoll interest anew, after removing it if `replaces` is set.
    pub(super) fn register_interests(
        &self,
        batch: &mut Batch,
        replaces: bool,
    ) -> Result<usize, Obstacle> {
        let interests = self.interests()?;
        let removals = interests.iter().filter(|_| replaces).map(|one| (libc::EPOLL_CTL_DEL, one));
        for (operation, (instance, interest, _)) in
            removals.chain(interests.iter().map(|one| (libc::EPOLL_CTL_ADD, one)))
        {
            let event = [&interest.events.to_ne_bytes()[..], &interest.data.to_ne_bytes()].concat();
            let arguments = [*instance, operation as u64, interest.number];
            batch.push_with(libc::SYS_epoll_ctl, &arguments, 3, &event);
        }
        Ok(interests.len())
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

    /// `pairs` has the inodes of the Unix socket pairs that the process has created.
    pub(super) fn capture(
        &self,
        machine: &Machine,
        pairs: &[[u64; 2]],
    ) -> Result<DescriptorsImage, Obstacle> {
        // New objects appear as descriptors 0 and 1, and wait above the program's numbers.
        let spare = self.0.last().map_or(0, |highest| highest.number + 1).max(3);
        let mut builder = Builder {
            batch: Batch::default(),
            next_slot: spare + 2,
            outputs: [Some(spare), Some(spare + 1)],
            first_output: spare,
            channels: BTreeMap::new(),
        };
        let (mut slots, mut places) = (BTreeMap::new(), Vec::new());
        for descriptor in &self.0 {
            let original = self.number_of(&descriptor.file).unwrap_or(descriptor.number);
            let slot = match slots.entry(original) {
                Entry::Occupied(known) => *known.get(),
                Entry::Vacant(new) => *new.insert(builder.open(descriptor, machine, pairs)?),
            };
            places.push([slot, descriptor.number, (descriptor.flags() & libc::O_CLOEXEC) as u64]);
        }
        let mut open = builder.batch;
        for place in places {
            open.push(libc::SYS_dup3, &place);
        }
        open.push(libc::SYS_close_range, &[spare, u32::MAX.into()]);
        self.register_interests(&mut open, false)?;

        let mut clear = Batch::default();
        clear.push(libc::SYS_dup2, &[1, spare]);
        clear.push(libc::SYS_dup2, &[2, spare + 1]);
        clear.push(libc::SYS_close_range, &[0, 2]);
        Ok(DescriptorsImage { clear, open })
    }
}

struct Builder {
    batch: Batch,
    next_slot: u64,
    /// The slots of the inherited output streams, until a descriptor takes them.
    outputs: [Option<u64>; 2],
    first_output: u64,
    /// The slots of both ends of each pipe and socket pair, by inode, until a descriptor takes them.
    channels: BTreeMap<u64, [Option<u64>; 2]>,
}

impl Builder {
    /// Adds the calls that create a descriptor's object. Returns the slot that then has it.
    fn open(
        &mut self,
        descriptor: &Descriptor,
        machine: &Machine,
        pairs: &[[u64; 2]],
    ) -> Result<u64, Obstacle> {
        let (path, flags) = (path_of(&descriptor.file)?, descriptor.flags() & !libc::O_CLOEXEC);
        let (name, position) = (path.to_string_lossy(), descriptor.field("pos:", 10).unwrap_or(0));
        let (kind, inode) = (descriptor.status.st_mode & libc::S_IFMT, descriptor.status.st_ino);
        if descriptor.info.contains("lock:") {
            return refuse(format!("it holds a lock on `{name}`"));
        }
        let unsupported = || Obstacle(format!("it has `{name}` open"));
        let slot = if flags & (libc::O_ASYNC | libc::O_PATH) != 0 || name.ends_with(" (deleted)") {
            return Err(unsupported());
        } else if let Some(stream) = machine.output.stream_of(&descriptor.status) {
            self.outputs[stream].take().unwrap_or_else(|| {
                let link = format!("/proc/self/fd/{}", self.first_output + stream as u64);
                self.batch.push_path(libc::SYS_open, link.as_ref(), flags as u64);
                self.park(0)
            })
        } else if name.starts_with("pipe:") {
            self.pipe_end(descriptor)?.ok_or_else(unsupported)?
        } else if let Some(pair) = pairs.iter().find(|pair| pair.contains(&inode)) {
            self.pair_end(descriptor, *pair)?.ok_or_else(unsupported)?
        } else if name == "anon_inode:[eventpoll]" {
            self.batch.push(libc::SYS_epoll_create1, &[0]);
            self.park(0)
        } else if let Some(count @ ..=0xffff_ffff) = descriptor.field("eventfd-count:", 16) {
            self.batch.push(libc::SYS_eventfd2, &[count, 0]);
            self.park(0)
        } else if [libc::S_IFREG, libc::S_IFCHR].contains(&kind)
            || kind == libc::S_IFDIR && position == 0
        {
            self.batch.push_path(libc::SYS_open, &path, flags as u64);
            if position != 0 {
                self.batch.push(libc::SYS_lseek, &[0, position, libc::SEEK_SET as u64]);
            }
            self.park(0)
        } else {
            return Err(unsupported());
        };
        self.batch.push(libc::SYS_fcntl, &[slot, libc::F_SETFL as u64, flags as u64]);
        Ok(slot)
    }

    /// Moves a new descriptor to the next slot.
    fn park(&mut self, number: u64) -> u64 {
        let slot = self.next_slot;
        self.next_slot += 1;
        self.batch.push(libc::SYS_fcntl, &[number, libc::F_DUPFD as u64, slot]);
        self.batch.push(libc::SYS_close, &[number]);
        slot
    }

    /// Returns `None` for an end that was opened twice.
    fn pipe_end(&mut self, end: &Descriptor) -> Result<Option<u64>, Obstacle> {
        let inode = end.status.st_ino;
        if !self.channels.contains_key(&inode) {
            let capacity = fcntl(&end.file, FcntlArg::F_GETPIPE_SZ)? as u64;
            self.batch.push_with(libc::SYS_pipe2, &[], 0, &[0; 8]);
            self.batch.push(libc::SYS_fcntl, &[0, libc::F_SETPIPE_SZ as u64, capacity]);
            let slots = [0, 1].map(|number| Some(self.park(number)));
            self.channels.insert(inode, slots);
        }
        let side = (end.flags() & libc::O_ACCMODE) as usize;
        if let (0, [Some(reader), _]) = (side, self.channels[&inode]) {
            let content = peek(&end.file)?;
            let arguments = [reader + 1, 0, content.len() as u64];
            self.batch.push_with(libc::SYS_write, &arguments, 1, &content);
        }
        Ok(self.channels.get_mut(&inode).and_then(|slots| slots.get_mut(side)?.take()))
    }

    /// Returns `None` for a socket with unread data, or one that was shut down.
    fn pair_end(&mut self, end: &Descriptor, pair: [u64; 2]) -> Result<Option<u64>, Obstacle> {
        if poll_now([&(end.file.try_clone()?, PollFlags::POLLIN)])[0] != 0 {
            return Ok(None);
        }
        if !self.channels.contains_key(&pair[0]) {
            let arguments = [libc::AF_UNIX as u64, libc::SOCK_STREAM as u64];
            self.batch.push_with(libc::SYS_socketpair, &arguments, 3, &[0; 8]);
            let slots = [0, 1].map(|number| Some(self.park(number)));
            self.channels.insert(pair[0], slots);
        }
        let side = usize::from(end.status.st_ino == pair[1]);
        Ok(self.channels.get_mut(&pair[0]).and_then(|slots| slots[side].take()))
    }
}

/// The unread bytes of a pipe, which stay in it.
fn peek(reader: &OwnedFd) -> Result<Vec<u8>, Obstacle> {
    let (copy, copy_writer) = unistd::pipe()?;
    let length = tee(reader, &copy_writer, PIPE_BYTES_MAX + 1, SpliceFFlags::SPLICE_F_NONBLOCK);
    let mut content = vec![0; length.unwrap_or(0)];
    if content.len() > PIPE_BYTES_MAX {
        return refuse("it has much unread data in a pipe");
    }
    unistd::read(&copy, &mut content)?;
    Ok(content)
}
