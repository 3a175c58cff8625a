//! The check of `same-data` for amounts that a test draws at random. Only the run's own seed has the same ones.

use std::sync::Arc;

use super::anomaly::{Anomaly, Evidence};
use super::look::{Check, Look, Place};
use super::outcome::{Halt, Outcome};
use super::references::{References, Seed};
use super::row_references::RowReferences;
use super::rule::DefaultRule;
use crate::changes::RowVersions;
use crate::rules::rows::amounts;

const RULE: DefaultRule = DefaultRule::SameData;

pub(super) struct DrawnAmounts;

impl Check for DrawnAmounts {
    fn judge(&mut self, look: &Look<'_>, references: &dyn References) -> Result<Outcome, Halt> {
        let applies = look.status.has_rows
            && look.status.has_faults
            && amounts::can_vary(&references.baseline())
            && amounts::may_be_doubled(&look.run.history(), &references.baseline());
        // `Rows` says whether the rule is on, and whether the run has rows and references.
        let anomalies =
            if applies { compare(look, references).unwrap_or_default() } else { Vec::new() };
        Ok(Outcome { anomalies, ..Outcome::default() })
    }
}

fn compare(look: &Look<'_>, references: &dyn References) -> Option<Vec<Anomaly>> {
    let run = &look.rows().ok()?.history;
    let own_seed = RowReferences::of(run, Seed::Own { until: None }, references)?;
    let mut anomalies = Vec::new();
    for violation in amounts::doubled(run, own_seed.bounds().most, &references.baseline()) {
        if look.settings.has_rule(RULE, Place::Table(&violation.table.role, &violation.table.path))
        {
            let (reference, compared) = own_seed.behind(&violation);
            let reference = Arc::clone(reference);
            let versions = RowVersions::of(run, &violation.table);
            let evidence = Evidence::Rows {
                violation: violation.into(),
                reference,
                compared,
                stopped: None,
                versions,
            };
            anomalies.push(Anomaly::new(RULE, evidence, None));
        }
    }
    Some(anomalies)
}
