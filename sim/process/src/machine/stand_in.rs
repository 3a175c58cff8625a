//! Real descriptors that stand in for simulated sockets and timers.
//!
//! The program holds one end of a Unix socket pair, so `dup`, `fork`, `close` and epoll need no
//! emulation. No payload crosses the pair. The supervisor uses its own end to mirror the readiness of
//! the simulated object, and to notice when the program has closed its last copy.
//!
//! A pair cannot report an error, and cannot take back a hangup. These states make the program's end
//! readable instead, and the supervisor corrects the events that epoll then returns.

pub(crate) mod saved;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::fd::{AsRawFd as _, OwnedFd};

use holdover_engine::world::guest::Kernel;
use holdover_engine::world::syscall::{self, Control, Event};
use nix::poll::PollFlags;
use nix::sys::epoll::{Epoll, EpollCreateFlags, EpollEvent, EpollFlags, EpollTimeout};
use nix::sys::socket::{MsgFlags, Shutdown, recv, send, setsockopt, shutdown, sockopt};
use nix::sys::stat::fstat;

use super::engine::ask_recorded;

pub(crate) const PEER_CLOSED: PollFlags = PollFlags::from_bits_retain(libc::POLLRDHUP);
const QUIETLY: MsgFlags = MsgFlags::MSG_DONTWAIT.union(MsgFlags::MSG_NOSIGNAL);

/// The events that epoll reports whatever the interest.
const EXCEPTIONS: PollFlags = PollFlags::POLLERR.union(PollFlags::POLLHUP);

/// Enough to make a socket with the smallest send buffer unwritable.
const PLUG: [u8; 2000] = [0; 2000];

pub(crate) struct StandIns {
    /// By the order of their creation.
    all: BTreeMap<u64, StandIn>,
    by_inode: BTreeMap<u64, u64>,
    /// The stand-ins that cannot mirror the present state of their sockets.
    inexact: BTreeSet<u64>,
    created: u64,
    /// Watches the supervisor's ends.
    closures: Epoll,
    /// Watches the simulated sockets. It belongs to the simulated process, so each start needs a new one.
    changes: Option<i32>,
}

struct StandIn<E = OwnedFd> {
    /// The simulated descriptor, or `None` for a timer.
    socket: Option<i32>,
    inode: u64,
    own_end: E,
    /// The bytes that make the program's end readable. Each new one is an edge for epoll.
    tokens: usize,
    is_plugged: bool,
    is_hung_up: bool,
    /// The latest readiness of the socket.
    events: PollFlags,
    /// Whether the socket has been usable. Until then a hangup can end, with another `connect`.
    was_connected: bool,
}

pub(crate) fn readiness(kernel: &Kernel, socket: i32) -> PollFlags {
    PollFlags::from_bits_retain(
        ask_recorded(kernel, move || syscall::events_of(socket)).unwrap_or(0) as i16,
    )
}

/// A descriptor that an epoll instance watches.
pub(crate) struct Interest {
    pub(crate) number: u64,
    pub(crate) events: u32,
    pub(crate) data: u64,
    pub(crate) inode: u64,
}

/// Reads the interest list from lines such as `tfd: 5 events: 19 data: 5 pos:0 ino:61af sdev:7`.
pub(crate) fn interests(instance: &OwnedFd) -> Vec<Interest> {
    let path = format!("/proc/thread-self/fdinfo/{}", instance.as_raw_fd());
    let parse = |line: &str| {
        let field = |name| {
            u64::from_str_radix(line.split_once(name)?.1.split_whitespace().next()?, 16).ok()
        };
        Some(Interest {
            number: line.strip_prefix("tfd:")?.split_whitespace().next()?.parse().ok()?,
            events: field("events:")? as u32,
            data: field("data:")?,
            inode: field("ino:")?,
        })
    };
    fs::read_to_string(path).unwrap_or_default().lines().filter_map(parse).collect()
}

impl StandIns {
    pub(crate) fn new() -> nix::Result<Self> {
        let closures = Epoll::new(EpollCreateFlags::empty())?;
        Ok(Self {
            all: BTreeMap::new(),
            by_inode: BTreeMap::new(),
            inexact: BTreeSet::new(),
            created: 0,
            closures,
            changes: None,
        })
    }

    pub(crate) fn add(
        &mut self,
        kernel: &Kernel,
        socket: Option<i32>,
        program_end: &OwnedFd,
        own_end: OwnedFd,
    ) -> nix::Result<u64> {
        self.created += 1;
        let (id, inode) = (self.created, fstat(program_end)?.st_ino);
        setsockopt(program_end, sockopt::SndBuf, &0)?;
        self.closures.add(&own_end, EpollEvent::new(EpollFlags::EPOLLET, id))?;
        self.by_inode.insert(inode, id);
        self.all.insert(
            id,
            StandIn {
                socket: None,
                inode,
                own_end,
                tokens: 0,
                is_plugged: false,
                is_hung_up: false,
                events: PollFlags::empty(),
                was_connected: false,
            },
        );
        socket.map_or(Ok(()), |socket| self.attach(kernel, id, socket))?;
        Ok(id)
    }

    /// Makes a stand-in mirror a simulated socket.
    pub(crate) fn attach(&mut self, kernel: &Kernel, id: u64, socket: i32) -> nix::Result<()> {
        let changes =
            self.changes.map_or_else(|| ask_recorded(kernel, syscall::poll_instance), Ok)?;
        self.changes = Some(changes);
        let events = (libc::EPOLLIN | libc::EPOLLOUT | libc::EPOLLRDHUP | libc::EPOLLET) as u32;
        ask_recorded(kernel, move || {
            syscall::control_poll(changes, socket, Control::Add(Event { events, data: id }))
        })?;
        self.all.entry(id).and_modify(|stand_in| stand_in.socket = Some(socket));
        Ok(())
    }

    /// The stand-in with this inode, and its simulated socket.
    pub(crate) fn find(&self, inode: u64) -> Option<(u64, Option<i32>)> {
        let id = self.by_inode.get(&inode)?;
        Some((*id, self.all.get(id)?.socket))
    }

    /// Whether the program's end reports a hangup permanently.
    pub(crate) fn is_hung_up(&self, id: u64) -> bool {
        self.all.get(&id).is_some_and(|stand_in| stand_in.is_hung_up)
    }

    /// Records the readiness of a stand-in's socket.
    pub(crate) fn record(&mut self, id: u64, events: PollFlags) {
        let Some(stand_in) = self.all.get_mut(&id) else { return };
        stand_in.events = events;
        let is_hung_up = events.contains(PollFlags::POLLHUP);
        stand_in.was_connected |= events.contains(PollFlags::POLLOUT) && !is_hung_up;
        if events.contains(PollFlags::POLLERR) || is_hung_up && !stand_in.was_connected {
            self.inexact.insert(id);
        } else {
            self.inexact.remove(&id);
        }
    }

    /// Replaces the events that an epoll instance has returned for inexact stand-ins.
    pub(crate) fn correct(&self, instance: &OwnedFd, returned: &mut [libc::epoll_event]) {
        if self.inexact.is_empty() || returned.is_empty() {
            return;
        }
        let interests = interests(instance);
        for interest in &interests {
            let id = self.by_inode.get(&interest.inode).filter(|id| self.inexact.contains(id));
            // An event names its descriptor only by the data, which need not be unique.
            if let Some(stand_in) = id.and_then(|id| self.all.get(id))
                && let Some(event) =
                    returned.iter_mut().find(|event| { event.u64 } == interest.data)
                && interests.iter().filter(|other| other.data == interest.data).count() == 1
            {
                // A one-shot interest has been cleared by now.
                let wanted = interest.events | event.events | EXCEPTIONS.bits() as u32;
                event.events = stand_in.events.bits() as u32 & wanted;
            }
        }
    }

    /// Makes the program's end report `events`, and wakes edge-triggered waiters.
    pub(crate) fn raise(&mut self, id: u64, events: PollFlags) {
        let Some(stand_in) = self.all.get_mut(&id) else { return };
        let own_end = stand_in.own_end.as_raw_fd();
        if events.intersects(PollFlags::POLLIN | EXCEPTIONS) {
            stand_in.tokens += send(own_end, &[0], QUIETLY).unwrap_or(0);
        }
        if events.contains(PollFlags::POLLOUT) && std::mem::take(&mut stand_in.is_plugged) {
            let _ = recv(own_end, &mut { PLUG }, QUIETLY);
        }
        if events.contains(PEER_CLOSED) && stand_in.was_connected {
            stand_in.is_hung_up |= events.contains(PollFlags::POLLHUP);
            let _ = shutdown(
                own_end,
                if stand_in.is_hung_up { Shutdown::Both } else { Shutdown::Write },
            );
        }
    }

    /// Makes the program's end stop reporting anything but `events`.
    pub(crate) fn lower(&mut self, id: u64, events: PollFlags, program_end: &OwnedFd) {
        let Some(stand_in) = self.all.get_mut(&id) else { return };
        let kept =
            usize::from(events.intersects(PollFlags::POLLIN | EXCEPTIONS) || stand_in.is_hung_up);
        if stand_in.tokens > kept {
            stand_in.tokens -=
                recv(program_end.as_raw_fd(), &mut vec![0; stand_in.tokens - kept], QUIETLY)
                    .unwrap_or(0);
        }
        if !events.contains(PollFlags::POLLOUT) && !stand_in.is_plugged {
            stand_in.is_plugged = send(program_end.as_raw_fd(), &PLUG, QUIETLY).is_ok();
        }
    }

    /// Mirrors what has happened to the simulated sockets.
    pub(crate) fn refresh(&mut self, kernel: &Kernel) {
        let Some(changes) = self.changes else { return };
        let ready = ask_recorded(kernel, move || {
            let mut ready = Vec::new();
            let taken = syscall::take_events(changes, usize::MAX, |event| ready.push(event))?;
            Some(taken.map(|_| ready))
        });
        for Event { events, data } in ready.unwrap_or_default() {
            let events = PollFlags::from_bits_retain(events as i16);
            self.record(data, events);
            self.raise(data, events);
        }
    }

    /// Closes the simulated sockets that the program has closed. Returns all closed stand-ins.
    pub(crate) fn collect_closed(&mut self, kernel: &Kernel) -> Vec<u64> {
        let (mut closed, mut events) = (Vec::new(), [EpollEvent::empty(); 16]);
        while !self.all.is_empty()
            && let Ok(count @ 1..) = self.closures.wait(&mut events, EpollTimeout::ZERO)
        {
            // After a shutdown of both directions, the unread token turns the close into an error.
            let is_closed = |event: &&EpollEvent| {
                event.events().contains(EpollFlags::EPOLLERR) || !self.is_hung_up(event.data())
            };
            closed.extend(events[..count].iter().filter(is_closed).map(EpollEvent::data));
        }
        closed.sort_unstable();
        for id in &closed {
            self.inexact.remove(id);
        }
        for stand_in in closed.iter().filter_map(|id| self.all.remove(id)) {
            self.by_inode.remove(&stand_in.inode);
            let _ =
                stand_in.socket.map(|socket| ask_recorded(kernel, move || syscall::close(socket)));
        }
        closed
    }
}
