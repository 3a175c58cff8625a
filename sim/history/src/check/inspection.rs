//! The check of the rules that read the state through their own workload, as those of MCP agents do.

use super::anomaly::{Anomaly, Evidence};
use super::look::{Check, Complaint, Look};
use super::outcome::{Halt, Outcome};
use super::references::References;
use super::rule::RuleId;

pub(super) struct Inspection;

impl Check for Inspection {
    fn judge(&mut self, look: &Look<'_>, _: &dyn References) -> Result<Outcome, Halt> {
        // A job may need a lease to expire after the faults have healed.
        let may_be_mended = look.status.has_jobs && look.status.has_faults;
        let anomaly = |Complaint { rule, explanation }| Anomaly {
            may_be_mended,
            ..Anomaly::new(RuleId::Named(rule), Evidence::Inspection(explanation), None)
        };
        let anomalies = look.run.inspect()?.into_iter().map(anomaly).collect();
        Ok(Outcome { anomalies, ..Outcome::default() })
    }
}
