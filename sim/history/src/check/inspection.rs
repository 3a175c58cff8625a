//! The check of the rules that read the state through their own workload, as those of MCP agents do.

use super::anomaly::{Anomaly, Evidence};
use super::look::{Check, Complaint, Inspected, Look};
use super::outcome::{Halt, Outcome};
use super::references::References;
use super::rule::RuleId;
use crate::rules::is_declared_effect;

pub(super) struct Inspection;

impl Check for Inspection {
    fn judge(&mut self, look: &Look<'_>, _: &dyn References) -> Result<Outcome, Halt> {
        let mut complaints = look.run.inspect()?;
        // A doubt describes a run with faults.
        complaints.retain(|complaint| complaint.guess.is_none() || look.is_compared());
        let anomalies = complaints.into_iter().map(|complaint| anomaly(complaint, look)).collect();
        Ok(Outcome { anomalies, ..Outcome::default() })
    }
}

fn anomaly(
    Complaint { rule, explanation, remedies, guess }: Complaint,
    look: &Look<'_>,
) -> Anomaly {
    let (evidence, doubt) = match guess {
        None => (Evidence::Inspection { explanation, remedies }, None),
        Some((doubt, Inspected::Read { server, tool })) => {
            (Evidence::InspectedRead { server, tool, explanation }, Some(doubt))
        }
        Some((doubt, Inspected::Write(write))) => {
            // Only the user's own route settles the doubt. A built-in provider declares its effects too.
            let is_denied = is_declared_effect(&write) && write.write.route.is_some();
            (
                Evidence::InspectedWrite { write, explanation, remedies },
                (!is_denied).then_some(doubt),
            )
        }
    };
    Anomaly {
        // A job may need a lease to expire after the faults have healed.
        may_be_mended: look.status.has_jobs && look.status.has_faults,
        ..Anomaly::new(RuleId::Named(rule), evidence, doubt)
    }
}
