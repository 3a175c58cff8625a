//! The failure of a test whose system differs from its design.

use std::path::Path;

use holdover_events::text::one_line;

use super::{instructions, test_command};
use crate::report::Page;
use crate::report::actions::JobReport;
use crate::report::case::{Came, Case};
use crate::rule::AS_DESIGNED;
use crate::sweep::Sweep;
use crate::system::design_verdict::DesignVerdict;

impl Sweep {
    fn compared_design(&self) -> Option<&DesignVerdict> {
        #[cfg(feature = "model")]
        self.compare_with_design();
        self.system.caches.design_verdict.get()
    }

    /// The problems of a system that contradicts its design.
    pub(super) fn design_differences(&self) -> Option<String> {
        let verdict = self.compared_design()?;
        verdict.has_difference.then(|| one_line(&verdict.problems.join(" ")))
    }

    /// Runs the experiments of `as-designed`, and returns their report if the sweep cannot pass.
    pub(super) fn design_failure(&self, plan_directory: &Path) -> Option<String> {
        let verdict = self.compared_design().filter(|verdict| !verdict.problems.is_empty())?;
        let name = self.system.name();
        let case = Case::new(
            &format!("{name}.rules"),
            AS_DESIGNED,
            "",
            Came::failed(verdict.problems.join(" ")),
        );
        self.record(|| vec![case], JobReport::of_cases);
        let mut lines = vec![format!("FAILED {AS_DESIGNED}")];
        lines.extend(verdict.problems.iter().map(|problem| format!("  {}", one_line(problem))));
        if let Some(mut saved) = verdict.failing_plan.clone() {
            saved.record_test(&test_command());
            lines.push(instructions(&saved, saved.save(plan_directory)).1);
        }
        let notes =
            verdict.notes.iter().map(|note| Page::default().lines(&format!("note: {note}")));
        lines.extend(notes.map(|note| note.trim_end().to_owned()));
        lines.push(one_line(&format!(
            "FAILS {name}: {AS_DESIGNED}, in the experiments before the sweep"
        )));
        Some(lines.join("\n"))
    }
}
