//! Runs a script through libc, and records every result and the state of every socket.
//!
//! On the real kernel, a socket binds only to loopback, and connects or sends only to an address
//! that another socket of the run still holds.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt::Write as _;
use std::io;
use std::mem::MaybeUninit;
use std::net::{Shutdown, SocketAddr};
use std::os::fd::{AsRawFd, FromRawFd, IntoRawFd, OwnedFd};
use std::time::Duration;

use libc::{EPOLLERR, EPOLLHUP, EPOLLIN, EPOLLOUT, EPOLLRDHUP, MSG_NOSIGNAL, MSG_PEEK, c_int};
use socket2::{SockAddr, Socket};

use super::differences::Attempt;
use super::script::{Call, Protocol, Script, Step};
use crate::checked;

/// The interests of the two epoll instances of each side.
const INTERESTS: [c_int; 2] = [EPOLLIN | EPOLLRDHUP, EPOLLOUT];

/// Decides which calls are left out.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Setting {
    /// The real kernel is compared with in-process hosts.
    InProcess,
    /// The real kernel is compared with a supervised program.
    Program,
    /// The run is only simulated, so every call is made.
    Faults,
}

/// An open socket.
pub(super) struct Slot {
    /// Never empty. Calls use the newest descriptor, and `Close` closes the oldest.
    descriptors: VecDeque<Socket>,
    side: usize,
    /// The index in `Run::names` of the address that it, or its listener, was bound to.
    name: Option<usize>,
    /// The local address that it holds. An accepted socket has none of its own.
    address: Option<SockAddr>,
    pub(super) has_listened: bool,
    pub(super) has_connected: bool,
    pub(super) was_established: bool,
    /// The latest result of `poll`.
    events: c_int,
}

impl Slot {
    fn socket(&self) -> &Socket {
        self.descriptors.back().unwrap()
    }

    /// Whether it is a TCP socket that neither listens nor has a connection, even a failed one.
    pub(super) fn is_idle(&self) -> bool {
        self.events == EPOLLOUT | EPOLLHUP
    }

    pub(super) fn is_listening(&self) -> bool {
        self.events & EPOLLOUT == 0
    }

    pub(super) fn has_hung_up(&self) -> bool {
        self.events & EPOLLHUP != 0
    }
}

/// The sockets of a script. Each belongs to one of two sides, which may be different hosts.
pub(super) struct Run {
    protocol: Protocol,
    setting: Setting,
    has_two_hosts: bool,
    slots: BTreeMap<usize, Slot>,
    opened: usize,
    names: Vec<SockAddr>,
    /// The names at which a connection has ended.
    lingering: BTreeSet<usize>,
    epolls: [Vec<OwnedFd>; 2],
    /// For each step, the call with its result, and the state of each socket afterwards.
    records: Vec<(String, BTreeMap<usize, String>)>,
}

impl Run {
    pub(super) fn new(script: &Script, setting: Setting, has_two_hosts: bool) -> Self {
        Self {
            protocol: script.protocol,
            setting,
            has_two_hosts,
            slots: BTreeMap::new(),
            opened: 0,
            names: Vec::new(),
            lingering: BTreeSet::new(),
            epolls: Default::default(),
            records: vec![Default::default(); script.steps.len()],
        }
    }

    /// Starts a side, or starts it again after a crash has closed its descriptors.
    pub(super) fn start(&mut self, side: usize) {
        for slot in self.take_slots(side) {
            slot.descriptors.into_iter().for_each(|socket| _ = socket.into_raw_fd());
        }
        self.epolls[side].drain(..).for_each(|epoll| _ = epoll.into_raw_fd());
        for _ in INTERESTS {
            // SAFETY: the call takes no pointer.
            let epoll = unsafe { libc::epoll_create1(libc::EPOLL_CLOEXEC) };
            checked(epoll).unwrap();
            // SAFETY: the descriptor is new.
            self.epolls[side].push(unsafe { OwnedFd::from_raw_fd(epoll) });
        }
    }

    /// Closes the descriptors of a side. Resets leave no ports in `TIME_WAIT`.
    pub(super) fn finish(&mut self, side: usize) {
        for slot in self.take_slots(side) {
            slot.socket().set_linger(Some(Duration::ZERO)).unwrap();
        }
        self.epolls[side].clear();
    }

    fn take_slots(&mut self, side: usize) -> impl Iterator<Item = Slot> + use<> {
        let (taken, kept): (BTreeMap<_, _>, _) =
            std::mem::take(&mut self.slots).into_iter().partition(|(_, slot)| slot.side == side);
        self.slots = kept;
        taken.into_values()
    }

    /// One line for each call that was made.
    pub(super) fn transcript(&self) -> Vec<String> {
        let made = self.records.iter().filter(|(call, _)| !call.is_empty());
        made.map(|(call, states)| {
            states.iter().fold(format!("{call:40}"), |mut line, (id, state)| {
                write!(line, " #{id}[{state}]").unwrap();
                line
            })
        })
        .collect()
    }

    /// Makes the call of a step, if its socket belongs to `side`.
    pub(super) fn perform(&mut self, index: usize, step: Step, side: usize) {
        if !self.records[index].0.is_empty() {
            return;
        }
        let call = match step.call {
            Call::Socket | Call::SocketPair if step.socket % 2 == side => self.open(step, side),
            Call::Socket | Call::SocketPair => None,
            _ => self.use_socket(step, side),
        };
        self.records[index].0 = call.unwrap_or_default();
    }

    fn open(&mut self, Step { call, other, .. }: Step, side: usize) -> Option<String> {
        let (domain, kind) = (self.protocol.domain(), self.protocol.kind());
        if call == Call::SocketPair {
            if !self.protocol.is_unix() {
                return None;
            }
            let pair = <[Socket; 2]>::from(Socket::pair(domain, kind, None).unwrap());
            return Some(format!("SocketPair = {:?}", pair.map(|socket| self.add(socket, side))));
        }
        let (socket, reuses) = (Socket::new(domain, kind, None).unwrap(), other % 2 == 1);
        socket.set_reuse_address(reuses).unwrap();
        Some(format!("Socket(side {side}, reuse {reuses}) = #{}", self.add(socket, side)))
    }

    fn add(&mut self, socket: Socket, side: usize) -> usize {
        let id = self.opened;
        self.opened += 1;
        socket.set_nonblocking(true).unwrap();
        if self.protocol.is_tcp() {
            // Nagle's algorithm would make a send wait for a delayed acknowledgement.
            socket.set_tcp_nodelay(true).unwrap();
        }
        for (epoll, events) in self.epolls[side].iter().zip(INTERESTS) {
            let mut event = libc::epoll_event { events: events.cast_unsigned(), u64: id as u64 };
            // SAFETY: the event is valid during the call.
            checked(unsafe {
                libc::epoll_ctl(
                    epoll.as_raw_fd(),
                    libc::EPOLL_CTL_ADD,
                    socket.as_raw_fd(),
                    &raw mut event,
                )
            })
            .unwrap();
        }
        let slot = Slot {
            descriptors: [socket].into(),
            side,
            name: None,
            address: None,
            has_listened: false,
            has_connected: false,
            was_established: false,
            events: 0,
        };
        self.slots.insert(id, slot);
        id
    }

    fn use_socket(&mut self, Step { call, socket, other }: Step, side: usize) -> Option<String> {
        let (&id, slot) = self.slots.iter().cycle().nth(socket)?;
        let bound =
            self.slots.values().filter(|slot| slot.name.is_some() && slot.address.is_some());
        let target = bound.cycle().nth(other);
        if slot.side != side || self.setting != Setting::Faults && !self.admits(call, slot, target)
        {
            return None;
        }
        let name = match call {
            Call::BindFree => self.free_name(side),
            Call::BindTaken | Call::Connect | Call::ConnectBlocking | Call::SendTo => {
                target?.name?
            }
            _ => other,
        };
        let result = self.call(call, id, name).unwrap_or_else(|error| {
            error.to_string().split(" (os").next().unwrap_or_default().to_owned()
        });
        Some(match call {
            Call::BindFree
            | Call::BindTaken
            | Call::Connect
            | Call::ConnectBlocking
            | Call::SendTo => {
                format!("{call:?}(#{id}, @{name}) = {result}")
            }
            _ => format!("{call:?}(#{id}) = {result}"),
        })
    }

    /// Whether a call is safe on the real kernel, and comparable.
    fn admits(&self, call: Call, slot: &Slot, target: Option<&Slot>) -> bool {
        let is_held = |peer| self.slots.values().any(|slot| slot.address.as_ref() == Some(&peer));
        // These calls would bind an unbound socket to every interface.
        let is_exposed = slot.name.is_none()
            && match call {
                Call::Listen => self.protocol.is_tcp(),
                Call::Send | Call::SendTo => {
                    self.protocol == Protocol::Udp && slot.address.is_none()
                }
                _ => false,
            };
        let is_valid = match call {
            Call::Send if !self.protocol.is_unix() => {
                slot.socket().peer_addr().map_or(true, is_held)
            }
            Call::SendTo => self.protocol.kind() == socket2::Type::DGRAM,
            Call::BindTaken => {
                self.protocol.is_unix() || target.is_some_and(|target| target.side == slot.side)
            }
            _ => true,
        };
        let local = if call == Call::BindTaken { target.unwrap_or(slot) } else { slot };
        let mut twins = self.slots.values().filter(|other| !std::ptr::eq(*other, slot));
        let attempt = Attempt {
            protocol: self.protocol,
            setting: self.setting,
            call,
            slot,
            targets_itself: target.is_some_and(|target| target.name == slot.name),
            lingers: local.name.is_some_and(|name| self.lingering.contains(&name)),
            has_connected_twin: slot.name.is_some()
                && twins.any(|other| other.name == slot.name && other.has_connected),
        };
        is_valid && !is_exposed && attempt.known_difference().is_none()
    }

    /// Adds an unused address to `names`.
    fn free_name(&mut self, side: usize) -> usize {
        let domain = self.protocol.domain();
        let address = if self.protocol.is_unix() {
            let thread = std::thread::current().id();
            let name = format!("\0holdover-{}-{thread:?}-{}", std::process::id(), self.names.len());
            SockAddr::unix(name).unwrap()
        } else {
            let address = match (self.protocol, self.has_two_hosts) {
                (Protocol::Tcp6, true) => format!("[fd00::{}]:0", side + 1),
                (Protocol::Tcp6, false) => "[::1]:0".into(),
                (_, true) => format!("192.168.0.{}:0", side + 1),
                (_, false) => "127.0.0.1:0".into(),
            };
            // Linux takes back a port that it has chosen when a connection ends, but not one that was named.
            let probe = Socket::new(domain, self.protocol.kind(), None).unwrap();
            probe.bind(&address.parse::<SocketAddr>().unwrap().into()).unwrap();
            probe.local_addr().unwrap()
        };
        self.names.push(address);
        self.names.len() - 1
    }

    /// `operand` is an index in `names` for a call that takes an address, and otherwise any number.
    fn call(&mut self, call: Call, id: usize, operand: usize) -> io::Result<String> {
        let slot = self.slots.get_mut(&id).unwrap();
        let socket = slot.descriptors.back().unwrap();
        let data = &b"abcdefghijklmnopqrstuvwxyz"[id % 8..][..operand % 7];
        if slot.has_connected
            && matches!(call, Call::ShutdownWrite | Call::ShutdownBoth | Call::Close)
        {
            self.lingering.extend(slot.name);
        }
        match call {
            Call::Socket | Call::SocketPair => unreachable!("they take no socket"),
            Call::BindFree | Call::BindTaken => {
                socket.bind(&self.names[operand])?;
                (slot.name, slot.address) = (Some(operand), Some(self.names[operand].clone()));
            }
            Call::Listen => {
                // With a full backlog, Linux would retransmit the request after the script has ended.
                socket.listen(if self.setting == Setting::Faults {
                    (operand % 2 == 1).into()
                } else {
                    64
                })?;
                slot.has_listened = true;
            }
            Call::Connect | Call::ConnectBlocking => {
                socket.set_nonblocking(call == Call::Connect || self.setting == Setting::Faults)?;
                let result = socket.connect(&self.names[operand]);
                socket.set_nonblocking(true)?;
                if slot.name.is_none() {
                    slot.address = socket.local_addr().ok();
                }
                slot.has_connected |= !slot.has_listened;
                result?;
            }
            Call::Accept => {
                let ((accepted, peer), side, name) = (socket.accept()?, slot.side, slot.name);
                let accepted = self.add(accepted, side);
                let slot = self.slots.get_mut(&accepted).unwrap();
                (slot.name, slot.has_connected) = (name, true);
                return Ok(format!("#{accepted} from {}", self.show(&peer)));
            }
            Call::Send => return Ok(socket.send_with_flags(data, MSG_NOSIGNAL)?.to_string()),
            Call::SendTo => {
                return Ok(socket
                    .send_to_with_flags(data, &self.names[operand], MSG_NOSIGNAL)?
                    .to_string());
            }
            Call::Receive | Call::Peek => {
                let buffer = &mut [MaybeUninit::new(0); 8][..=operand % 8];
                let flags = if call == Call::Peek { MSG_PEEK } else { 0 };
                let (length, source) = socket.recv_from_with_flags(buffer, flags)?;
                // SAFETY: the whole buffer was initialized.
                let bytes = buffer[..length].iter().map(|byte| unsafe { byte.assume_init() });
                let text: String = bytes.map(char::from).collect();
                let is_datagram = self.protocol.kind() == socket2::Type::DGRAM;
                let source = if is_datagram { self.show(&source) } else { "peer".into() };
                return Ok(format!("{text:?} from {source}"));
            }
            Call::ShutdownRead => socket.shutdown(Shutdown::Read)?,
            Call::ShutdownWrite => socket.shutdown(Shutdown::Write)?,
            Call::ShutdownBoth => socket.shutdown(Shutdown::Both)?,
            Call::LingerZero => socket.set_linger(Some(Duration::ZERO))?,
            Call::Duplicate => slot.descriptors.push_back(socket.try_clone()?),
            Call::Close if slot.descriptors.len() > 1 => drop(slot.descriptors.pop_front()),
            Call::Close => drop(self.slots.remove(&id)),
            Call::TakeError => socket.take_error()?.map_or(Ok(()), Err)?,
        }
        Ok("ok".into())
    }

    /// An address in a form that is the same on every kernel.
    fn show(&self, address: &SockAddr) -> String {
        let name = self.names.iter().rposition(|name| name == address);
        name.map_or_else(|| "@?".into(), |name| format!("@{name}"))
    }

    /// Records the state of a side's sockets, with calls that do not change it.
    pub(super) fn observe(&mut self, index: usize, side: usize) {
        let epolled: Vec<_> = self.epolls[side].iter().map(epoll_events).collect();
        let ids = self.slots.iter().filter(|(_, slot)| slot.side == side).map(|(id, _)| *id);
        for id in ids.collect::<Vec<_>>() {
            let socket = self.slots[&id].socket();
            let (events, peer) = (poll_events(socket), socket.peer_addr().ok());
            let mut state = describe(events);
            for (ready, interest) in epolled.iter().zip(INTERESTS) {
                let reported = ready.get(&(id as u64)).copied().unwrap_or(0);
                if reported != events & (interest | EPOLLERR | EPOLLHUP) {
                    write!(state, ", but epoll {}", describe(reported)).unwrap();
                }
            }
            write!(state, " {}", self.show(&socket.local_addr().unwrap())).unwrap();
            if let Some(peer) = &peer {
                write!(state, ">{}", self.show(peer)).unwrap();
            }
            if let Ok(length @ 1..) = readable_bytes(socket) {
                write!(state, " {length}B").unwrap();
            }
            self.records[index].1.insert(id, state);
            let slot = self.slots.get_mut(&id).unwrap();
            slot.events = events;
            slot.was_established |= peer.is_some();
        }
    }
}

fn poll_events(socket: &Socket) -> c_int {
    let events = libc::POLLIN | libc::POLLOUT | libc::POLLRDHUP;
    let mut entry = libc::pollfd { fd: socket.as_raw_fd(), events, revents: 0 };
    // SAFETY: there is one entry.
    checked(unsafe { libc::poll(&raw mut entry, 1, 0) }).unwrap();
    entry.revents.into()
}

/// The events of each ready socket, by its id.
fn epoll_events(epoll: &OwnedFd) -> BTreeMap<u64, c_int> {
    let mut events = [libc::epoll_event { events: 0, u64: 0 }; 128];
    // SAFETY: the array has room for that many events.
    let count = unsafe { libc::epoll_wait(epoll.as_raw_fd(), events.as_mut_ptr(), 128, 0) };
    let ready = &events[..usize::try_from(count).unwrap()];
    ready.iter().map(|event| (event.u64, event.events.cast_signed())).collect()
}

fn readable_bytes(socket: &Socket) -> Result<c_int, c_int> {
    let mut length: c_int = 0;
    // SAFETY: the request writes one integer.
    checked(unsafe { libc::ioctl(socket.as_raw_fd(), libc::FIONREAD, &raw mut length) })?;
    Ok(length)
}

fn describe(events: c_int) -> String {
    let names = [
        (EPOLLIN, "IN"),
        (EPOLLOUT, "OUT"),
        (EPOLLRDHUP, "RDHUP"),
        (EPOLLHUP, "HUP"),
        (EPOLLERR, "ERR"),
    ];
    let set = names.into_iter().filter(|(bit, _)| events & bit != 0);
    set.map(|(_, name)| name).collect::<Vec<_>>().join("|")
}
