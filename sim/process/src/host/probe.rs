//! Asks a program whether it is ready, by an HTTP request or a command.
//!
//! Both stay within the host, so the search sees no packet. They end with the first success,
//! because only the first start has dependents.

use std::io::{IoSlice, IoSliceMut};
use std::net::SocketAddr;

use holdover_engine::world::guest::Kernel;
use holdover_engine::world::syscall::{self, Address, Family, Kind};
use nix::errno::Errno;

use crate::machine::clock::SECOND_NS;
use crate::machine::engine::ask;
use crate::program::Readiness;
use crate::supervisor::{Supervisor, exit_code};

/// A command first runs when the program opens a port, or else after this time. Running it sooner
/// would cut the start-up short, and prevent a boot image.
const FIRST_COMMAND_NS: u64 = SECOND_NS;

const TIMEOUT_NS: u64 = 10 * SECOND_NS;

const PAUSE_NS_MIN: u64 = 50_000_000;
const PAUSE_NS_MAX: u64 = 2 * SECOND_NS;

/// The shortest time between two looks at a request's socket.
const POLL_NS_MIN: u64 = 1_000_000;

/// The length of `HTTP/1.1 200`.
const STATUS_BYTES: usize = 12;

/// The attempts during one start of a program.
pub(super) struct Probe {
    started_ns: u64,
    has_port: bool,
    state: State,
    /// The result of the last attempt, as a suffix for a finding.
    pub(super) last_result: String,
}

enum State {
    /// Until this time, or until the port opens.
    Waiting(Option<u64>),
    Requesting {
        since_ns: u64,
        request: Request,
    },
    Running {
        since_ns: u64,
    },
}

struct Request {
    socket: i32,
    unsent: Vec<u8>,
    status: Vec<u8>,
}

impl Probe {
    pub(super) fn new(readiness: &Readiness, now_ns: u64) -> Option<Self> {
        let first_ns = match readiness {
            Readiness::Http(..) => None,
            Readiness::Command(_) => Some(now_ns + FIRST_COMMAND_NS),
            _ => return None,
        };
        let state = State::Waiting(first_ns);
        Some(Self { started_ns: now_ns, has_port: false, state, last_result: String::new() })
    }

    /// The monotonic time of the next step.
    pub(super) fn wake_at_ns(&self, now_ns: u64) -> Option<u64> {
        match self.state {
            State::Waiting(until_ns) => until_ns,
            State::Requesting { since_ns, .. } => {
                Some(now_ns + POLL_NS_MIN.max((now_ns - since_ns) / 4))
            }
            // The new process has yet to be scheduled.
            State::Running { since_ns } if since_ns == now_ns => Some(now_ns + 1),
            State::Running { since_ns } => Some(since_ns + TIMEOUT_NS),
        }
    }

    /// Takes the next step, if one is due. Returns whether the program is ready.
    pub(super) fn advance(
        &mut self,
        kernel: &Kernel,
        supervisor: &mut Supervisor,
        readiness: &Readiness,
    ) -> bool {
        let now_ns = kernel.clocks().monotonic_ns;
        let is_awaited = |port| !matches!(readiness, Readiness::Http(own, _) if own != port);
        if !self.has_port && supervisor.machine.opened_ports.iter().any(is_awaited) {
            self.has_port = true;
            if let State::Waiting(until_ns) = &mut self.state {
                *until_ns = Some(now_ns + POLL_NS_MIN);
            }
        }
        if supervisor.exit.is_some() || supervisor.machine.failure.is_some() || !kernel.can_run() {
            return false;
        }
        let result = match &mut self.state {
            State::Waiting(Some(until_ns)) if *until_ns <= now_ns => {
                let started = match readiness {
                    Readiness::Http(port, path) => Request::start(kernel, *port, path)
                        .map(|request| State::Requesting { since_ns: now_ns, request }),
                    _ => {
                        supervisor.start_probe(kernel).map(|()| State::Running { since_ns: now_ns })
                    }
                };
                started.map(|state| self.state = state).err().map(|errno| Err(errno.desc().into()))
            }
            State::Waiting(_) => None,
            State::Requesting { since_ns, request } => {
                request.advance(kernel, now_ns >= *since_ns + TIMEOUT_NS)
            }
            State::Running { since_ns } => match supervisor.probe_exit.take() {
                Some(status) if status.success() => Some(Ok(())),
                Some(status) => Some(Err(format!("exit status {}", exit_code(status)))),
                None if now_ns >= *since_ns + TIMEOUT_NS => {
                    supervisor.kill_probe();
                    Some(Err("a timeout".into()))
                }
                None => None,
            },
        };
        if let Some(Err(reason)) = &result {
            self.last_result = format!("; the last attempt ended with: {reason}");
            let pause_ns = ((now_ns - self.started_ns) / 2).clamp(PAUSE_NS_MIN, PAUSE_NS_MAX);
            self.state = State::Waiting(Some(now_ns + pause_ns));
        }
        result == Some(Ok(()))
    }
}

impl Request {
    /// Connects to the host's own address, because other hosts cannot reach a loopback listener.
    fn start(kernel: &Kernel, port: u16, path: &str) -> nix::Result<Self> {
        let address = SocketAddr::new(kernel.address(), port);
        let family = if address.is_ipv4() { Family::V4 } else { Family::V6 };
        let socket = ask(kernel, || syscall::socket(Kind::Stream, family, true))?;
        // The first send reports a failure.
        let _ = ask(kernel, || syscall::connect(socket, &Address::Network(address)));
        let host = kernel.host_name();
        let text =
            format!("GET {path} HTTP/1.1\r\nHost: {host}:{port}\r\nConnection: close\r\n\r\n");
        Ok(Self { socket, unsent: text.into(), status: Vec::new() })
    }

    fn advance(&mut self, kernel: &Kernel, is_late: bool) -> Option<Result<(), String>> {
        let reason = match self.transfer(kernel) {
            Err(Errno::EAGAIN) if !is_late => return None,
            Err(Errno::EAGAIN) => "a timeout",
            Err(errno) => errno.desc(),
            Ok(()) => "no HTTP response",
        };
        let _ = ask(kernel, || syscall::close(self.socket));
        let line = str::from_utf8(&self.status).ok().filter(|line| line.starts_with("HTTP/1."));
        Some(match line.and_then(|line| line.split_once(' ')?.1.parse::<u16>().ok()) {
            Some(200..400) => Ok(()),
            Some(status) => Err(format!("status {status}")),
            None => Err(reason.into()),
        })
    }

    /// Reads the whole response, because an early close would make the server's writes fail.
    fn transfer(&mut self, kernel: &Kernel) -> nix::Result<()> {
        while !self.unsent.is_empty() {
            let send = || syscall::send(self.socket, &[IoSlice::new(&self.unsent)], None);
            let length = ask(kernel, send)?;
            self.unsent.drain(..length);
        }
        let mut buffer = [0; 4096];
        loop {
            let receive =
                || syscall::receive(self.socket, &mut [IoSliceMut::new(&mut buffer)], false);
            let length @ 1.. = ask(kernel, receive)?.length else { return Ok(()) };
            self.status.extend(buffer[..length].iter().take(STATUS_BYTES - self.status.len()));
        }
    }
}
