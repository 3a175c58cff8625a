//! The data of a visit.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

/// A moment of a run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum At {
    /// The injection of a fault, counted from 1.
    Fault(usize),
    /// A time since the start, after everything that happens at it.
    Time(Duration),
    /// The finding, or the end of a run that has none.
    End,
}

/// The next thing that a command needs in order to continue.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Need {
    /// It has exited with this status.
    Nothing(i32),
    /// Its host must run, because its standard streams have changed.
    Turn,
    /// It works or sleeps.
    Time,
    /// It waits for its standard input.
    Input,
    /// It waits for anything else, without a timeout.
    Response,
}

/// The state of a host during a visit.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Stance {
    /// Its processes do not run.
    Paused,
    /// It is paused until a packet is sent to a port on which it listens.
    Answering,
    /// It has no process, and refuses connections.
    Down,
}

/// A visit in progress.
#[derive(Default)]
pub(in crate::world) struct Visit {
    pub(super) host: usize,
    /// The hosts that are still paused, with the ports on which they answer.
    pub(super) paused: BTreeMap<usize, BTreeSet<u16>>,
    /// The source and target of each stream that has lost data, and so can carry no more.
    pub(super) gaps: BTreeSet<(SocketAddr, SocketAddr)>,
    /// The time until which the visited host may get a response to its last packet.
    pub(super) exchanges_until_ns: u64,
}

impl Visit {
    pub(in crate::world) fn pauses(&self, host: usize) -> bool {
        self.paused.contains_key(&host)
    }
}
