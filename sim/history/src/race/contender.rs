//! The units of work of a run: its clients' requests, and its workers' jobs.

use holdover_wire::Change;

use super::touch::Touch;
use crate::cause::{Rhythm, Step};
use crate::history::History;
use crate::operation::{HostKind, Kind, Operation};
use crate::text::request_line;

/// A worker takes at most this many further steps while it does one job.
const JOB_STEPS_MAX: usize = 500;

/// The call at which a job is held back until its turn.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum JobStart {
    /// Its first statement to a database. A job without one is left out.
    Statement,
    /// Its first call to any store, server or stand-in, apart from a wait for work.
    AnyCall,
}

/// A client's HTTP/1 request, or a job.
#[derive(Clone)]
pub struct Contender<'a> {
    /// The run that it is from.
    pub history: &'a History,
    /// The index of the request, or of the job's [start](JobStart).
    pub first: usize,
    /// Whether it is a job.
    pub is_job: bool,
    /// The indices of the calls that servers make for it, in order.
    pub calls: Vec<usize>,
}

impl<'a> Contender<'a> {
    /// The request, or the job's [start](JobStart).
    pub fn start(&self) -> &'a Operation {
        &self.history.operations[self.first]
    }

    /// Whether it is a client's request that is meant to change nothing.
    pub fn is_read(&self) -> bool {
        !self.is_job && !self.start().writes
    }

    /// Whether a call is the client's request itself.
    pub fn is_request(&self, call: usize) -> bool {
        !self.is_job && call == self.first
    }

    /// Whether a race can hold one of its calls: a write, a commit, or a read at a stand-in.
    pub fn can_hold(&self, index: usize) -> bool {
        let call = &self.history.operations[index];
        if index <= self.first && !call.goes_to(HostKind::StandIn) {
            return self.is_request(index) && call.writes;
        }
        if self.calls.contains(&index) {
            return index >= self.first && (call.writes || call.goes_to(HostKind::StandIn));
        }
        self.calls.iter().any(|write| self.commit_of(*write) == index)
    }

    /// The call with which a write takes effect: the end of its transaction, or else itself.
    pub(super) fn commit_of(&self, write: usize) -> usize {
        let operations = &self.history.operations;
        let connection = operations[write].delivery.connection;
        let end = operations[write..].iter().position(|call| {
            call.delivery.connection == connection && !call.delivery.is_uncommitted
        });
        write + end.unwrap_or(0)
    }

    /// Its first call after another that changes data. Only a statement's empty result shows that it has not.
    pub(super) fn write_after(&self, read: usize) -> Option<usize> {
        self.calls.iter().copied().find(|index| {
            let call = &self.history.operations[*index];
            let is_void = call.change() == Change::Read || call.is_idle && is_statement(call);
            *index > read && call.kind == Kind::Call && call.writes && !is_void
        })
    }

    /// What it reads and changes from its start on, in order.
    pub(super) fn touches(&self) -> Vec<Touch> {
        let calls = self.calls.iter().filter(|call| **call >= self.first);
        calls.flat_map(|call| Touch::of(self.history, *call)).collect()
    }

    /// Whether a call has given a worker this job.
    pub(super) fn is_claim(&self, call: usize) -> bool {
        self.is_job && self.calls.first() == Some(&call)
    }

    /// The time from its start to its last response.
    pub fn length_ns(&self) -> u64 {
        let ends_ns = self.calls.iter().map(|call| self.history.operations[*call].end_ns());
        ends_ns.fold(self.start().end_ns(), u64::max) - self.start().at_ns
    }

    /// The time of one of its writes. For the request itself, that is its server's first write to a file.
    pub fn write_ns(&self, call: usize) -> u64 {
        let at_ns = self.history.operations[call].at_ns;
        let start = self.start();
        let mut writes = self.history.row_writes.iter().filter(|write| {
            self.is_request(call)
                && write.call.is_none()
                && start.peer_name() == Some(&write.writer.name)
        });
        let write = writes.find(|write| (at_ns..=start.end_ns()).contains(&write.at_ns));
        write.map_or(at_ns, |write| write.at_ns)
    }

    /// Its last statement or call to the same server before a write. One that names the same table is preferred.
    pub(super) fn read_before(&self, call: usize) -> Option<usize> {
        let operations = &self.history.operations;
        let earlier = self.calls.iter().copied().filter(|other| *other < call);
        let reads = earlier.filter(|other| {
            is_statement(&operations[*other])
                || operations[*other].peer_name() == operations[call].peer_name()
        });
        reads.max_by_key(|other| operations[*other].shares_target(&operations[call]))
    }

    /// The number of writes on the link of one of its calls, from its start up to that call.
    pub fn write_count(&self, call: usize) -> u64 {
        let last = &self.history.operations[call];
        let writes = self.history.operations[self.first..=call].iter().filter(|other| {
            other.host.name == last.host.name
                && other.peer_name() == last.peer_name()
                && other.kind == Kind::Call
                && other.writes
        });
        writes.count() as u64
    }
}

pub(super) fn is_statement(call: &Operation) -> bool {
    call.access.is_some()
}

/// The requests of a run that may write and were answered, in order.
pub fn requests(history: &History) -> Vec<Contender<'_>> {
    requests_with(history, &["POST", "PUT", "PATCH", "DELETE"])
}

/// Whether these are the bytes of one of the [`reads`].
pub fn is_get(request: &[u8]) -> bool {
    request.starts_with(b"GET ")
}

/// The `GET` requests of a run that were answered, in order.
pub fn reads(history: &History) -> Vec<Contender<'_>> {
    requests_with(history, &["GET"])
}

fn requests_with<'a>(history: &'a History, methods: &[&str]) -> Vec<Contender<'a>> {
    let steps = history.steps();
    let is_request = |index: &usize| {
        let step = &steps[*index];
        step.host.kind == HostKind::Client
            && step.goes_to(HostKind::Server)
            && step.answered_ns.is_some()
            && request_line(&step.sent).is_some_and(|(method, _)| methods.contains(&method))
    };
    let request = |first: usize| {
        let mut calls = Vec::new();
        let during = (first + 1..steps.len())
            .take_while(|index| steps[*index].at_ns <= steps[first].end_ns());
        for index in during {
            let step = &steps[index];
            // A gateway passes the request on to another server.
            let is_own = step.parent.is_some_and(|one| one == first || calls.contains(&one));
            if is_own && step.is_work && step.rhythm != Rhythm::Periodic {
                calls.push(index);
            }
        }
        Contender { history, first, is_job: false, calls }
    };
    (0..steps.len()).filter(is_request).map(request).collect()
}

/// The jobs of a run, in the order of their claims.
pub fn jobs(history: &History, start: JobStart) -> Vec<Contender<'_>> {
    let steps = history.steps();
    let is_claim = |index: &usize| {
        steps[*index].rhythm == Rhythm::Claim && steps[*index].host.kind == HostKind::Server
    };
    let job = |claim: usize| {
        let calls = job_calls(&steps, claim);
        let first = calls.iter().copied().find(|index| match start {
            JobStart::Statement => is_statement(&steps[*index]),
            JobStart::AnyCall => {
                !steps[*index].request.as_ref().is_some_and(|request| request.blocks)
                    && !Touch::of(history, *index).is_empty()
            }
        })?;
        Some(Contender { history, first, is_job: true, calls })
    };
    (0..steps.len()).filter(is_claim).filter_map(job).collect()
}

/// A job lasts until its worker polls again. After that, only the steps that name it are its own.
fn job_calls(steps: &[Step<'_>], claim: usize) -> Vec<usize> {
    let claimed = &steps[claim];
    let later = steps.iter().enumerate().skip(claim + 1).filter(|(_, step)| {
        step.host.name == claimed.host.name && step.parent.is_none() && step.is_work
    });
    let mut calls = vec![claim];
    let mut has_polled = false;
    for (index, step) in later.take(JOB_STEPS_MAX) {
        has_polled |= step.site == claimed.site;
        if step.rhythm == Rhythm::Occasional && (!has_polled || step.shares_value(claimed)) {
            calls.push(index);
        }
    }
    calls
}
