//! A panic of holdover itself during a run. It becomes a finding, so that the plan is saved.

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

use super::Finding;
use crate::rule::Broken;
use crate::world::own_panic::{self, HOLDOVER_BUG};

/// Runs part of a run. A panic in the user's code outside any host, such as a rule's, continues.
pub(super) fn catch<T>(part: impl FnOnce() -> Result<T, Finding>) -> Result<T, Finding> {
    own_panic::take();
    catch_unwind(AssertUnwindSafe(part)).unwrap_or_else(|payload| {
        let message = match own_panic::take() {
            Some(panic) if !panic.is_own => resume_unwind(payload),
            Some(panic) => panic.message,
            // The panic comes from the thread that traces a program.
            None => own_panic::message(&*payload).to_owned(),
        };
        Err(Finding::Broken(Broken::new(HOLDOVER_BUG, own_panic::explain(&message))))
    })
}
