//! The fault-free runs from which contenders are taken.
//!
//! A request may keep a job from running, as a cancellation does. So a job that follows its rival is taken from a run
//! without that request. That also leaves out the jobs which the request causes.

use holdover_history::race::{self, Contender};

use crate::fault::Trigger;
use crate::run::reference_plan::ReferencePlan;
use crate::run::references::{Made, References};
use crate::run::timetable::{self, Start, Timetable};
use crate::wire::Site;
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

    /// The trigger at a call, by its site. `None` if it has none.
    pub(super) fn trigger(&self, call: usize) -> Option<Trigger> {
        let trigger = self.observation.anchors.anchor(&self.packet(call)?);
        Site::of(&trigger).map(|_| trigger)
    }

    /// The trigger at a call, by the number of its packet.
    pub(super) fn packet(&self, call: usize) -> Option<Trigger> {
        let call = &self.history.operations[call];
        Some(Trigger::BeforePacket {
            from: call.host.name.to_string(),
            to: call.peer_name()?.into(),
            nth: call.delivery.packet?,
        })
    }

    /// The contender that has the call at a trigger, and the index of that call.
    pub(super) fn contender_at(&self, trigger: &Trigger) -> Option<(Contender<'_>, usize)> {
        let packet = match Site::of(trigger) {
            Some((site, nth)) => {
                let nth = self.observation.anchors.packet_number(&site, nth)?;
                Trigger::BeforePacket { from: site.from, to: site.to, nth }
            }
            None => trigger.clone(),
        };
        let mut calls = 0..self.history.operations.len();
        let call = calls.find(|call| self.packet(*call).as_ref() == Some(&packet))?;
        let mut all = race::requests(&self.history).into_iter().chain(race::jobs(&self.history));
        let contender = all
            .find(|one| if call == one.first { !one.is_job } else { one.calls.contains(&call) })?;
        self.history.operations[call].writes.then_some((contender, call))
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

    /// The rival with a number. Jobs follow the requests of the whole run.
    pub(super) fn rival<'b>(&self, scene: &'b Scene, number: usize) -> Option<Contender<'b>> {
        match number.checked_sub(self.requests.len() + 1) {
            Some(index) => race::jobs(&scene.history).into_iter().nth(index),
            None => race::requests(&scene.history).into_iter().nth(number.checked_sub(1)?),
        }
    }

    /// The runs that have the contender at a trigger, and the rival with a number.
    pub(super) fn scenes(&self, trigger: &Trigger, number: usize) -> [Scene; 2] {
        let held = self.whole.contender_at(trigger).map(|(held, _)| held);
        let rival = self.rival(&self.whole, number);
        let scene_of = |job: Option<&Contender<'_>>, request: Option<&Contender<'_>>| {
            let request = request.filter(|one| !one.is_job)?;
            let is_usual = job.is_some_and(|job| !job.is_job || job.first < request.first);
            if is_usual { None } else { self.without(request.first) }
        };
        [scene_of(held.as_ref(), rival.as_ref()), scene_of(rival.as_ref(), held.as_ref())]
            .map(|scene| scene.unwrap_or_else(|| self.whole.clone()))
    }
}
