//! A run together with its whole history, for callers that judge it themselves.

use std::time::Duration;

use holdover_history::History;

use super::history::{self, Sights, is_own_call};
use super::{Activity, Run, watchdog};
use crate::evidence::Secrets;
use crate::plan::{Plan, PlanError};
use crate::policy::Policy;
use crate::system::AnySystem;
use crate::system::webhooks::WebhookSources;
use crate::wire::{Call, Capture};
use crate::world::World;

pub(crate) struct Witnessed {
    pub(crate) run: Run,
    /// It has the writes to all stand-ins, with or without rules. It is empty if the run hung.
    pub(crate) history: History,
    /// The call of each operation.
    pub(crate) calls: Vec<Call>,
    pub(crate) secrets: Secrets,
    pub(crate) activity: Activity,
    /// `None` if the run hung.
    pub(crate) policy: Option<Policy>,
}

impl Witnessed {
    pub(crate) fn of(
        system: &AnySystem,
        plan: &Plan,
        hang_after: Duration,
    ) -> Result<Self, PlanError> {
        let mut stand_ins = system.stand_ins();
        for stand_in in &mut stand_ins {
            stand_in.has_rules = true;
        }
        let sources = WebhookSources::of(system);
        let (run, seen) =
            watchdog::observe_with_activity(system, plan, hang_after, move |world| {
                let capture = Capture::default();
                capture.attach_at_both_ends(world);
                let sights = Sights::watch(world);
                move |world: &mut World, _: &Run| {
                    let mut calls = capture.unlabelled_calls();
                    let history = history::of(
                        world,
                        &calls,
                        &sights.borrow(),
                        &stand_ins,
                        &sources,
                        Vec::new(),
                        world.has_failed_client(),
                    );
                    calls.retain(is_own_call);
                    (history, calls, capture.secrets(), Some(Policy::of(world)))
                }
            })?;
        let (activity, (history, calls, secrets, policy)) = seen.unwrap_or_default();
        Ok(Self { run, history, calls, secrets, activity, policy })
    }
}
