//! The timetables of a race and of its two serial orders.
//!
//! The held write lands at about the same time in all three, so that other work sees as little change as possible.

use holdover_history::check::JobOrder;
use holdover_history::race::{self, Contender, Disorder, JobStart};

use super::stage::Scene;
use crate::fault::RACE_HOLD_US;
use crate::run::timetable::{Start, Timetable};
use crate::world::RecordedRequest;

const HOLD_NS: u64 = RACE_HOLD_US * 1_000;

/// It covers the differences in latency between two runs.
const MARGIN_NS: u64 = 50_000_000;

/// A job may take another path than in its fault-free run, which lasts longer.
const JOB_MARGIN_NS: u64 = 400_000_000;

/// The time after the second contender at which all three runs start to wait for jobs.
const TAIL_NS: u64 = 5_000_000_000;

/// A job that is held for longer could lose its lease.
const JOB_DELAY_NS_MAX: u64 = 3_000_000_000;

#[derive(Clone)]
enum Entry {
    Request(RecordedRequest),
    /// The link and the usual time of its start.
    Job {
        from: String,
        to: String,
        usual_ns: u64,
        start: JobStart,
    },
}

pub(super) struct Arrangement {
    /// The held contender and its rival.
    entries: [Entry; 2],
    lengths_ns: [u64; 2],
    /// The requests that lead up to a job which follows its rival.
    prelude: Vec<Start>,
    /// The time at which the clients stop.
    stop_ns: u64,
    /// The earliest time at which both could start.
    start_ns: u64,
    /// The time from the start of the held contender to that of its rival.
    lead_ns: u64,
}

impl Arrangement {
    /// `call` is the index of the held write, or that of a request which writes a file.
    pub(super) fn of(sides: [(&Scene, &Contender<'_>); 2], call: usize) -> Option<Self> {
        let [(_, held), (_, rival)] = sides;
        let entry = |index: usize| {
            let (scene, own) = sides[index];
            let start = own.start();
            if own.is_job {
                let from = start.host.name.to_string();
                return Some(Entry::Job {
                    from,
                    to: start.peer_name()?.into(),
                    usual_ns: start.at_ns,
                    start: if start.access.is_some() {
                        JobStart::Statement
                    } else {
                        JobStart::AnyCall
                    },
                });
            }
            // A provider knows the ids of its own objects, and a signature covers the whole body.
            let bytes = if Disorder::of(held, call, rival).is_some() && start.webhook.is_some() {
                scene.recorded(own.first).bytes
            } else {
                race::bytes_beside(own, sides[1 - index].1)?
            };
            // A server with one worker would only queue the rival. A file is on one replica, and so may a cache be.
            let prefers_replica = index == 1
                && call != held.first
                && !race::is_get(&bytes)
                && start.peer_name() == held.start().peer_name();
            Some(Entry::Request(RecordedRequest {
                bytes,
                prefers_replica,
                ..scene.recorded(own.first)
            }))
        };
        let usual_ns = [held, rival].map(|one| one.start().at_ns);
        let stop_ns = usual_ns[0].min(usual_ns[1]);
        let jobs = [held, rival].into_iter().filter(|one| one.is_job);
        let start_ns = jobs.map(|job| job.start().at_ns).fold(stop_ns, u64::max);
        if held.is_job && rival.is_job && start_ns - stop_ns > JOB_DELAY_NS_MAX {
            return None;
        }
        // A job's start cannot wait both for its turn and for its rival.
        if held.is_job && call == held.first && usual_ns[0] < start_ns {
            return None;
        }
        let timetables = sides.iter().filter_map(|(scene, _)| scene.recipe.timetable.as_ref());
        let mut prelude: Vec<_> = timetables.flat_map(|one| one.starts.clone()).collect();
        prelude.retain(|start| matches!(start, Start::Request(_, at_ns) if *at_ns < start_ns));
        Some(Self {
            prelude,
            entries: [entry(0)?, entry(1)?],
            lengths_ns: [held, rival]
                .map(|one| one.length_ns() + if one.is_job { JOB_MARGIN_NS } else { MARGIN_NS }),
            stop_ns,
            start_ns,
            lead_ns: held.write_ns(call).checked_sub(usual_ns[0])? + MARGIN_NS,
        })
    }

    pub(super) fn held_from_ns(&self) -> u64 {
        self.start_ns
    }

    /// The times between which the race takes place.
    pub(super) fn span_ns(&self) -> [u64; 2] {
        let length_ns = self.lead_ns + HOLD_NS + self.lengths_ns.iter().sum::<u64>();
        [self.start_ns, self.start_ns + length_ns]
    }

    pub(super) fn requests(&self) -> [Option<&RecordedRequest>; 2] {
        self.entries.each_ref().map(|entry| match entry {
            Entry::Request(request) => Some(request),
            Entry::Job { .. } => None,
        })
    }

    pub(super) fn interleaved(&self) -> Timetable {
        self.timetable([(0, 0), (1, self.lead_ns)], Start::Request)
    }

    /// The order that starts with the contender with the index `first`. Everything starts `shift_ns` later.
    pub(super) fn serial(&self, first: usize, shift_ns: u64) -> Timetable {
        let offsets_ns = self.offsets_ns(first).map(|(index, ns)| (index, ns + shift_ns));
        self.timetable(offsets_ns, Start::NextRequest)
    }

    /// The run without the other contender, which must be a request.
    pub(super) fn alone(&self, index: usize) -> Timetable {
        let mut timetable = self.serial(index, 0);
        timetable.starts.pop();
        timetable
    }

    /// The index of each contender in turn, with the time of its start.
    fn offsets_ns(&self, first: usize) -> [(usize, u64); 2] {
        let [held_ns, rival_ns] = self.lengths_ns;
        if first == 0 {
            [(0, HOLD_NS), (1, HOLD_NS + held_ns)]
        } else {
            [(1, self.lead_ns), (0, HOLD_NS.max(self.lead_ns + rival_ns))]
        }
    }

    /// The condition under which a reference has its order, if that ends with a job.
    pub(super) fn job_order(&self, first: usize) -> Option<JobOrder> {
        let [_, (second, second_ns)] = self.offsets_ns(first);
        let Entry::Job { start, .. } = self.entries[second] else { return None };
        Some(JobOrder {
            start,
            early_ns: self.start_ns..self.start_ns + second_ns - MARGIN_NS,
            early_jobs_max: matches!(self.entries[first], Entry::Job { .. }).into(),
        })
    }

    fn timetable(
        &self,
        offsets_ns: [(usize, u64); 2],
        send: fn(RecordedRequest, u64) -> Start,
    ) -> Timetable {
        let starts = offsets_ns.map(|(index, offset_ns)| {
            let at_ns = self.start_ns + offset_ns;
            match self.entries[index].clone() {
                Entry::Request(request) => send(request, at_ns),
                Entry::Job { from, to, usual_ns, .. } => {
                    Start::Job { from, to, usual_ns, start_ns: at_ns }
                }
            }
        });
        let end_ns = Some(self.span_ns()[1] + TAIL_NS);
        Timetable { stop_ns: self.stop_ns, starts: [&self.prelude[..], &starts].concat(), end_ns }
    }
}
