//! The check of the rows that a test's [clean-up](crate::rules::cleanup) has removed.
//!
//! It costs a run, so it is made only if the run's writes differ from those of its references.

use super::look::{Check, Look};
use super::matched::Matched;
use super::outcome::{Halt, Outcome, Remark};
use super::references::{References, Seed};
use super::rows::Rows;
use crate::rules::cleanup::{self, Cleanup};

pub(super) struct BeforeCleanup;

impl Check for BeforeCleanup {
    fn judge(&mut self, look: &Look<'_>, references: &dyn References) -> Result<Outcome, Halt> {
        let applies = look.status.has_rows && look.status.has_faults && !look.moment.follows_skip();
        let Some(cleanup) = applies.then(|| hiding(look, references)).flatten() else {
            return Ok(Outcome::default());
        };
        let Some((earlier, references)) = look.before(&cleanup, &[]) else {
            let remarks = vec![unjudged(&cleanup)];
            return Ok(Outcome { remarks, ..Outcome::default() });
        };
        let mut outcome = Rows::default().judge(&earlier, &*references)?;
        // `Rows` says whether the rules are on, and which tables are compared.
        let is_judged = outcome.rules.drain(..).all(|(_, result)| result.is_ok());
        outcome.remarks.retain(|remark| *remark != Remark::Tables);
        if !is_judged {
            outcome.remarks.push(unjudged(&cleanup));
        }
        for anomaly in &mut outcome.anomalies {
            anomaly.cleanup = Some(cleanup.label().into());
        }
        Ok(outcome)
    }
}

fn hiding(look: &Look<'_>, references: &dyn References) -> Option<Cleanup> {
    let baseline = &references.baseline();
    if !cleanup::exists(baseline) {
        return None;
    }
    let run = &look.run.history();
    let Matched { most, least, .. } =
        Matched::of(run, Seed::Shared, baseline, references, |_| true)?;
    cleanup::hiding(run, [least.ok()?.as_ref().unwrap_or(&most), &most], baseline)
}

pub(super) fn unjudged(cleanup: &Cleanup) -> Remark {
    Remark::UnjudgedCleanup { client: cleanup.client(), request: cleanup.label().into() }
}
