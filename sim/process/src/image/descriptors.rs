//! Recreates the open files of a process tree: files, pipes, sockets, event counters and epoll instances.
//!
//! Each is opened once, in a *slot* above the numbers that the programs use. Children inherit the
//! slots. Every process then copies its own into place, and closes the rest.

use std::collections::BTreeMap;
use std::fs::File;
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::path::Path;

use nix::fcntl::{FcntlArg, SpliceFFlags, fcntl, tee};
use nix::poll::PollFlags;
use nix::sys::socket::{UnixAddr, getsockname, getsockopt, sockopt};
use nix::sys::stat::fstat;
use nix::unistd;

use super::batch::Batch;
use super::files::{Content, DELETED, FilesImage};
use super::obstacle::{Obstacle, refuse};
use super::table::{OpenFile, Table};
use crate::machine::disk::bytes;
use crate::machine::disk::numbering::Translation;
use crate::machine::disk::stamp::Inode;
use crate::machine::startup_log::StartupLog;
use crate::machine::task::{Process, Serial};
use crate::sandbox::{link_to, path_of};
use crate::syscall::poll_now;

/// The most unread bytes that a pipe may hold.
const PIPE_BYTES_MAX: usize = 2048;

const STREAM_PAIR: [u64; 2] = [libc::AF_UNIX as u64, libc::SOCK_STREAM as u64];

/// Processes are numbered from the root, which starts with only the standard streams.
#[derive(Default)]
pub(super) struct DescriptorsImage {
    /// Fills the slots, and leaves the lower descriptors free.
    pub(super) open: BTreeMap<Serial, Batch>,
    /// Places the descriptors of all processes, and then registers their interests.
    pub(super) place: Vec<(Serial, Batch)>,
    /// The slots of both ends of each stand-in.
    stand_ins: Vec<[u64; 2]>,
    /// The slots of files from `O_TMPFILE`.
    unnamed: Vec<(u64, Content)>,
    /// The creator, the slot and the former inode of each open file.
    inodes: Vec<(Serial, u64, Inode)>,
}

/// The facts about open files that the table lacks.
pub(super) struct Origins<'a> {
    pub(super) log: &'a StartupLog,
    /// The root's standard streams at its start.
    pub(super) streams: [Inode; 3],
    pub(super) stand_ins: Vec<u64>,
    /// By real id.
    pub(super) processes: BTreeMap<i32, Serial>,
}

struct Builder<'a> {
    image: DescriptorsImage,
    origins: &'a Origins<'a>,
    files: &'a mut FilesImage,
    /// The process that opens the current file.
    creator: Serial,
    first_slot: u64,
    next_slot: u64,
    /// The slots of the inherited streams, until a file takes them.
    streams: [Option<u64>; 3],
    /// The slots of both ends of each pipe and socket pair, by inode, until a file takes them.
    channels: BTreeMap<u64, [Option<u64>; 2]>,
}

impl DescriptorsImage {
    pub(super) fn capture(
        table: &Table,
        origins: &Origins<'_>,
        files: &mut FilesImage,
    ) -> Result<Self, Obstacle> {
        let first_slot = table.descriptors.iter().map(|one| one.number + 1).fold(3, u64::max);
        let (image, creator, streams, channels) = Default::default();
        let mut builder = Builder {
            image,
            origins,
            files,
            creator,
            first_slot,
            next_slot: first_slot,
            streams,
            channels,
        };
        builder.streams = [0, 1, 2].map(|number| Some(builder.park(number)));
        // The supervisor has yet to notice those that the program has closed.
        builder.image.stand_ins = origins.stand_ins.iter().map(|_| builder.socket_pair()).collect();
        let slots = table.files.iter().map(|open| builder.open(open));
        let (slots, mut image) = (slots.collect::<Result<Vec<_>, _>>()?, builder.image);
        for process in origins.processes.values() {
            let mut batch = Batch::default();
            for one in table.descriptors.iter().filter(|one| one.process == *process) {
                let flags = if one.closes_on_exec { libc::O_CLOEXEC } else { 0 };
                batch.push(libc::SYS_dup3, &[slots[one.index], one.number, flags as u64]);
            }
            batch.push(libc::SYS_close_range, &[first_slot, u32::MAX.into()]);
            image.place.push((*process, batch));
        }
        image.place.extend(table.control_interests(libc::EPOLL_CTL_ADD)?);
        Ok(image)
    }

    /// Completes the files in the slots. Returns both ends of each stand-in.
    pub(super) fn fill<'a>(
        &self,
        process: impl Fn(Serial) -> &'a Process,
        inodes: &mut Translation,
    ) -> Result<Vec<[OwnedFd; 2]>, Obstacle> {
        for (creator, slot, old) in &self.inodes {
            let new = fstat(process(*creator).borrow(*slot)?)?;
            inodes.insert(*old, (new.st_dev, new.st_ino));
        }
        let root = process(0);
        for (slot, content) in &self.unnamed {
            let file = root.borrow(*slot)?;
            content.write(&link_to(&file))?;
        }
        let pairs = self.stand_ins.iter();
        pairs.map(|[one, other]| Ok([root.borrow(*one)?, root.borrow(*other)?])).collect()
    }
}

impl Builder<'_> {
    fn batch(&mut self) -> &mut Batch {
        self.image.open.entry(self.creator).or_default()
    }

    /// Adds the calls that create an open file. Returns the slot that then has it.
    fn open(&mut self, open: &OpenFile) -> Result<u64, Obstacle> {
        let (path, flags) = (path_of(&open.file)?, open.flags() & !libc::O_CLOEXEC);
        let (name, kind) = (path.to_string_lossy(), open.status.st_mode & libc::S_IFMT);
        if open.is_locked {
            return refuse(format!("it holds a lock on `{name}`"));
        }
        self.creator = 0;
        let slot = if flags & (libc::O_ASYNC | libc::O_PATH) != 0 {
            None
        } else if name.starts_with("pipe:") {
            match self.origins.streams.iter().position(|stream| *stream == open.inode()) {
                Some(stream) => Some(self.stream(stream, flags)),
                None => self.pipe_end(open)?,
            }
        } else if kind == libc::S_IFSOCK {
            self.socket(open)?
        } else if name == "anon_inode:[eventpoll]" {
            self.batch().push(libc::SYS_epoll_create1, &[0]);
            Some(self.park(0))
        } else if let Some(count @ ..=0xffff_ffff) = open.field("eventfd-count:", 16) {
            self.batch().push(libc::SYS_eventfd2, &[count, 0]);
            Some(self.park(0))
        } else if [libc::S_IFREG, libc::S_IFCHR, libc::S_IFDIR].contains(&kind)
            && path.is_absolute()
        {
            self.file(open, &path, flags)?
        } else {
            None
        };
        let Some(slot) = slot else { return refuse(format!("it has `{name}` open")) };
        self.batch().push(libc::SYS_fcntl, &[slot, libc::F_SETFL as u64, flags as u64]);
        self.image.inodes.push((self.creator, slot, open.inode()));
        Ok(slot)
    }

    /// Moves a new descriptor to the next slot.
    fn park(&mut self, number: u64) -> u64 {
        let slot = self.next_slot;
        self.next_slot += 1;
        self.batch().push(libc::SYS_dup3, &[number, slot]);
        self.batch().push(libc::SYS_close, &[number]);
        slot
    }

    fn stream(&mut self, stream: usize, flags: i32) -> u64 {
        self.streams[stream].take().unwrap_or_else(|| {
            let link = format!("/proc/self/fd/{}", self.first_slot + stream as u64);
            self.batch().push_open(link.as_ref(), flags);
            self.park(0)
        })
    }

    /// Returns `None` for a directory that is being listed.
    fn file(&mut self, open: &OpenFile, path: &Path, flags: i32) -> Result<Option<u64>, Obstacle> {
        let (file, position) = (File::from(open.file.try_clone()?), open.field("pos:", 10));
        let real = file.metadata()?;
        let path = match path.to_str().and_then(|name| name.strip_suffix(DELETED)).map(Path::new) {
            Some(former)
                if flags & libc::O_TMPFILE == libc::O_TMPFILE && open.status.st_nlink == 0 =>
            {
                self.image.unnamed.push((self.next_slot, self.files.read(&link_to(&file), &real)?));
                former.parent().unwrap_or(former)
            }
            Some(former) => self.files.add_unlinked(former, &file).map(|()| former)?,
            None => path,
        };
        self.batch().push_open(path, flags);
        match position {
            Some(1..) if real.is_dir() => return Ok(None),
            Some(position @ 1..) => {
                self.batch().push(libc::SYS_lseek, &[0, position, libc::SEEK_SET as u64]);
            }
            _ => {}
        }
        Ok(Some(self.park(0)))
    }

    /// Returns `None` for an end that was opened twice.
    fn pipe_end(&mut self, end: &OpenFile) -> Result<Option<u64>, Obstacle> {
        let inode = end.status.st_ino;
        if !self.channels.contains_key(&inode) {
            let capacity = fcntl(&end.file, FcntlArg::F_GETPIPE_SZ)? as u64;
            self.batch().push_with(libc::SYS_pipe2, &[], 0, &[0; 8]);
            self.batch().push(libc::SYS_fcntl, &[0, libc::F_SETPIPE_SZ as u64, capacity]);
            let slots = [0, 1].map(|number| Some(self.park(number)));
            self.channels.insert(inode, slots);
        }
        let side = (end.flags() & libc::O_ACCMODE) as usize;
        if let (0, [Some(reader), _]) = (side, self.channels[&inode]) {
            let content = peek(&end.file)?;
            let arguments = [reader + 1, 0, content.len() as u64];
            self.batch().push_with(libc::SYS_write, &arguments, 1, &content);
        }
        Ok(self.channels.get_mut(&inode).and_then(|slots| slots.get_mut(side)?.take()))
    }

    fn socket_pair(&mut self) -> [u64; 2] {
        self.batch().push_with(libc::SYS_socketpair, &STREAM_PAIR, 3, &[0; 8]);
        [0, 1].map(|number| self.park(number))
    }

    /// Returns `None` unless the socket is a stand-in, or a listener or one of a pair without input.
    fn socket(&mut self, end: &OpenFile) -> Result<Option<u64>, Obstacle> {
        let (Origins { log, stand_ins, processes, .. }, inode) = (self.origins, end.status.st_ino);
        if let Some(index) = stand_ins.iter().position(|own| *own == inode) {
            return Ok(Some(self.image.stand_ins[index][0]));
        }
        // A peer can ask which process has made the socket.
        let creator = processes.get(&getsockopt(&end.file, sockopt::PeerCredentials)?.pid());
        let is_quiet = poll_now([&(end.file.try_clone()?, PollFlags::POLLIN)])[0] == 0;
        let Some(creator) = creator.filter(|_| is_quiet) else { return Ok(None) };
        self.creator = *creator;
        let address = getsockname::<UnixAddr>(end.file.as_raw_fd())?;
        if let Some((backlog, path)) = log.backlogs.get(&inode).zip(address.path()) {
            let kind = getsockopt(&end.file, sockopt::SockType)? as u64;
            let name = [&(libc::AF_UNIX as u16).to_ne_bytes(), bytes(path)].concat();
            self.batch().push(libc::SYS_socket, &[libc::AF_UNIX as u64, kind]);
            self.batch().push_with(libc::SYS_bind, &[0, 0, name.len() as u64], 1, &name);
            self.batch().push(libc::SYS_listen, &[0, *backlog]);
            return Ok(self.files.creates(path).then(|| self.park(0)));
        }
        let pair = log.socket_pairs.iter().find(|pair| pair.contains(&inode));
        let Some(pair) = pair.filter(|_| address.is_unnamed()) else { return Ok(None) };
        if !self.channels.contains_key(&pair[0]) {
            let slots = self.socket_pair().map(Some);
            self.channels.insert(pair[0], slots);
        }
        let side = usize::from(inode == pair[1]);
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
