//! The state that a host's main task and its renewal task share.

use std::cell::RefCell;
use std::rc::Rc;

use holdover_engine::time::{Instant, unix_now};
use holdover_model::design::Design;
use holdover_model::role::{Context, Delay, Output, Role};
use rand_chacha::ChaCha8Rng;
use rand_core::Rng;

use super::peers::Peers;
use crate::work::Timing;

/// A host's role, with its connections and configuration.
pub(super) struct HostState<R> {
    pub(super) role: RefCell<R>,
    pub(super) peers: Peers,
    pub(super) design: Rc<Design>,
    pub(super) timing: Timing,
    pub(super) entropy: RefCell<ChaCha8Rng>,
}

impl<R: Role> HostState<R> {
    /// Runs one step of the role. It never awaits, so other tasks cannot observe a partial step.
    pub(super) fn step(
        &self,
        act: impl FnOnce(&mut R, Context<'_>, &mut Output<R::Record>),
    ) -> Output<R::Record> {
        let context = Context {
            design: self.design.asked(),
            now: unix_now(),
            lease_term: self.timing.lease_term(),
            entropy: self.entropy.borrow_mut().next_u64().into(),
        };
        let mut output = Output::default();
        act(&mut self.role.borrow_mut(), context, &mut output);
        output
    }

    /// The deadline of a delay that starts now.
    pub(super) fn due(&self, delay: Delay) -> Instant {
        Instant::now() + self.timing.of(delay)
    }
}
