//! A race's rival, as its fault names it.

use holdover_history::race::{JobStart, Rivals};

use crate::fault::ProxyFaultKind;

#[derive(Clone, Copy)]
pub(super) struct Rival {
    pub(super) kind: Rivals,
    pub(super) number: usize,
}

impl Rival {
    /// The rival of a race, in a workload with `request_count` requests that write. `None` for another fault.
    pub(super) fn of(fault: ProxyFaultKind, request_count: usize) -> Option<Self> {
        let (kind, number) = match fault {
            ProxyFaultKind::Race(number) if usize::from(number) <= request_count => {
                (Rivals::Requests, number)
            }
            ProxyFaultKind::Race(number) => (Rivals::Jobs(JobStart::Statement), number),
            ProxyFaultKind::RaceWithRead(number) => (Rivals::Reads, number),
            ProxyFaultKind::RaceWithJob(number) => (Rivals::Jobs(JobStart::AnyCall), number),
            _ => return None,
        };
        Some(Self { kind, number: number.into() })
    }

    /// The inverse of [`of`](Self::of). `None` if a plan cannot have the number.
    pub(super) fn fault(self) -> Option<ProxyFaultKind> {
        let number = self.number.try_into().ok()?;
        Some(match self.kind {
            Rivals::Requests | Rivals::Jobs(JobStart::Statement) => ProxyFaultKind::Race(number),
            Rivals::Reads => ProxyFaultKind::RaceWithRead(number),
            Rivals::Jobs(JobStart::AnyCall) => ProxyFaultKind::RaceWithJob(number),
        })
    }

    /// The start of a held job that has this rival. Two jobs start alike.
    pub(super) fn job_start(self) -> JobStart {
        match self.kind {
            Rivals::Jobs(start) => start,
            Rivals::Requests | Rivals::Reads => JobStart::Statement,
        }
    }
}
