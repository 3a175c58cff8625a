//! The fault-free runs from which contenders are taken.
//!
//! A request may keep a job from running, as a cancellation does. So a job that follows its rival is taken from a run
//! without that request. That also leaves out the jobs which the request causes.

use holdover_history::race::{self, Contender, JobStart};

use super::rival::Rival;
use crate::fault::Trigger;
use crate::run::reference_plan::ReferencePlan;
use crate::run::references::{Made, References};
use crate::run::timetable::{self, Start, Timetable};
use crate::wire::{Counted, Site};
use crate::world::RecordedRequest;

/// One fault-free run.
pub(super) type Scene = Made;

impl Scene {
    fn of(references: &References<'_>, timetable: Option<Timetable>) -> Option<Self> {
        references.make(ReferencePlan::without_faults(references.plan, references.wait, timetable))
    }

    /// A client's request, for another run to send.
    pub(super) fn recorded(&self, request: usize) -> RecordedRequest {
        timetable::recorded(&self.observation.calls[request])
    }

    /// The trigger at a call, by its site if it is decoded. `None` if a plan cannot have that site.
    pub(super) fn trigger(&self, call: usize) -> Option<Trigger> {
        let trigger = self.observation.anchors.anchor(&self.packet(call)?);
        let is_decoded = self.history.operations[call].request.is_some();
        (Site::of(&trigger).is_some() || !is_decoded).then_some(trigger)
    }

    /// How to find a contender's call in another run: the packets to count on its link from the contender's start,
    /// and its number among them.
    pub(super) fn position(&self, held: &Contender<'_>, index: usize) -> Option<(Counted, u64)> {
        let operations = &self.history.operations;
        let call = &operations[index];
        // A queue's own writes on the link of such a job vary with the timing.
        let shares_link = held.is_job && held.start().access.is_none();
        if call.request.is_some() && call.writes && !shares_link {
            return Some((Counted::Writes, held.write_count(index)));
        }
        let mut on_link = (held.first..=index).filter(|other| {
            let other = &operations[*other];
            other.host.name == call.host.name && other.peer_name() == call.peer_name()
        });
        let Some((site, _)) = Site::of(&self.trigger(index)?) else {
            let first = operations[on_link.next()?].delivery.packet?;
            return Some((Counted::All, call.delivery.packet?.checked_sub(first)? + 1));
        };
        let sent = on_link.filter_map(|other| self.observation.anchors.site(&self.packet(other)?));
        let count = sent.filter(|sent| site.includes(sent)).count();
        Some((Counted::Site(site), count as u64))
    }

    /// The contender that has the call at a trigger, and the index of that call. A job has the given `start`, unless
    /// that follows the call.
    pub(super) fn contender_at(
        &self,
        trigger: &Trigger,
        start: JobStart,
    ) -> Option<(Contender<'_>, usize)> {
        let call = self.call_at(trigger)?;
        let jobs = [start, JobStart::AnyCall]
            .into_iter()
            .flat_map(|start| race::jobs(&self.history, start));
        let requests =
            [race::requests, race::reads].into_iter().flat_map(|find| find(&self.history));
        Some((requests.chain(jobs).find(|contender| contender.can_hold(call))?, call))
    }
}

/// The whole fault-free run of a plan, and the means to leave a request out.
pub(super) struct Stage<'a> {
    references: &'a References<'a>,
    pub(super) whole: Scene,
    /// The index of each request, by its number less one.
    pub(super) requests: Vec<usize>,
}

impl<'a> Stage<'a> {
    pub(super) fn of(references: &'a References<'a>) -> Option<Self> {
        let whole = Scene::of(references, None)?;
        let requests = race::requests(&whole.history).iter().map(|one| one.first).collect();
        Some(Self { references, whole, requests })
    }

    /// The run without the request with this index. The clients stop there, and the later requests are sent for them.
    pub(super) fn without(&self, request: usize) -> Option<Scene> {
        let at_ns = |call: usize| self.whole.history.operations[call].at_ns;
        let later = self.requests.iter().filter(|other| **other > request);
        let starts = later.map(|other| Start::Request(self.whole.recorded(*other), at_ns(*other)));
        let timetable =
            Timetable { starts: starts.collect(), ..Timetable::ending_before(at_ns(request)) };
        Scene::of(self.references, Some(timetable))
    }

    /// The contender that is a rival. Jobs follow the requests of the whole run.
    pub(super) fn rival<'b>(&self, scene: &'b Scene, rival: Rival) -> Option<Contender<'b>> {
        let mut all = rival.kind.numbered(&scene.history, self.requests.len()).into_iter();
        Some(all.find(|(number, _)| *number == rival.number)?.1)
    }

    /// The runs that have the contender at a trigger, and its rival.
    pub(super) fn scenes(&self, trigger: &Trigger, rival: Rival) -> [Scene; 2] {
        let held = self.whole.contender_at(trigger, rival.job_start()).map(|(held, _)| held);
        let rival = self.rival(&self.whole, rival);
        let scene_of = |job: Option<&Contender<'_>>, request: Option<&Contender<'_>>| {
            let request = request.filter(|request| self.requests.contains(&request.first))?;
            let is_usual = job.is_some_and(|job| !job.is_job || job.first < request.first);
            if is_usual { None } else { self.without(request.first) }
        };
        [scene_of(held.as_ref(), rival.as_ref()), scene_of(rival.as_ref(), held.as_ref())]
            .map(|scene| scene.unwrap_or_else(|| self.whole.clone()))
    }
}
