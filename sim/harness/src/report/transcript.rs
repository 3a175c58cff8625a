//! The packet labels and program output of a run, for text reports. Sweeps record neither, so they
//! come from running the plan again.

use std::cell::RefCell;
use std::rc::Rc;

use crate::fault::Trigger;
use crate::plan::Plan;
use crate::run::{Finding, watchdog};
use crate::sweep::Shown;
use crate::system::AnySystem;
use crate::trace::output::{Output, PrintedLine};
use crate::wire::{Capture, Labels, Site};
use crate::world::FiredFault;

#[derive(Default)]
pub(super) struct Transcript {
    pub(super) labels: Labels,
    pub(super) output: Vec<PrintedLine>,
    /// The labelled position of each planned fault.
    positions: Vec<Option<String>>,
}

impl Transcript {
    /// Empty if the run cannot be reproduced.
    pub(super) fn of(system: &AnySystem, shown: &Shown) -> Self {
        let plan = &shown.saved.plan;
        if shown.divergence.is_some() || matches!(shown.run.finding, Some(Finding::Hang { .. })) {
            return Self::default();
        }
        let has_packet_trigger = plan.faults.iter().any(|one| {
            matches!(one.trigger, Trigger::BeforePacket { .. }) || Site::of(&one.trigger).is_some()
        });
        if has_packet_trigger || system.rehearse(plan).is_ok_and(|world| !world.guests().is_empty())
        {
            return Self::record(system, plan, shown.run.digest).unwrap_or_default();
        }
        Self::default()
    }

    fn record(system: &AnySystem, plan: &Plan, digest: [u8; 32]) -> Option<Self> {
        let faults = plan.faults.clone();
        let observed = watchdog::observe(system, plan, watchdog::HANG_AFTER, move |world| {
            let (capture, output) = (Capture::default(), Rc::new(RefCell::new(Output::default())));
            capture.attach(world);
            let watcher = Rc::clone(&output);
            world.watch(move |sight| watcher.borrow_mut().observe(sight));
            move |_: &mut crate::world::World, _: &crate::run::Run| {
                (capture.labels_for(&faults), output.take().into_lines())
            }
        });
        let (labels, output) = observed.ok().filter(|(run, _)| run.digest == digest)?.1?;
        let positions = plan.faults.iter().map(|planned| labels.position(planned)).collect();
        Some(Self { labels, output, positions })
    }

    /// See [`Labels::position`].
    pub(super) fn position(&self, fired: &FiredFault) -> Option<&str> {
        self.positions.get(fired.plan_index?)?.as_deref()
    }
}
