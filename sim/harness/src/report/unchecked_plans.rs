//! The saved plans that no longer test anything, with the commands that mend or retire them.

use std::path::Path;

use holdover_events::text::one_line;

use crate::plan::directory::retire_command;
use crate::sweep::Results;
use crate::sweep::records::RenamedPlan;

pub(super) fn lines(results: &Results) -> Vec<String> {
    let mut lines = Vec::new();
    for (file, reason) in results.stale_plans() {
        lines.push(format!("saved plan {} is stale: {reason}", file.display()));
        lines.push(retirement(file));
    }
    for plan in &results.renamed_plans {
        lines.push(format!(
            "saved plan {} was not replayed: {}",
            plan.file.display(),
            reason(plan)
        ));
        lines.push(mending(plan));
        lines.push(retirement(&plan.file));
    }
    lines.iter().map(|line| one_line(line)).collect()
}

pub(super) fn reason(plan: &RenamedPlan) -> String {
    format!("it was saved for `{}`, which seems to be an earlier name of this system", plan.system)
}

pub(super) fn mending(plan: &RenamedPlan) -> String {
    format!("  mend with: {}", plan.mend_command)
}

pub(super) fn retirement(file: &Path) -> String {
    format!("  retire with: {}", retire_command(file))
}
