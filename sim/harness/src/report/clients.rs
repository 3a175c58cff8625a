//! The parts of a report on clients that fail under faults.

use super::detail::Detail;
use crate::count::counted;
use crate::interface::Setting;
use crate::run::Run;
use crate::sweep::Results;
use crate::system::AnySystem;

/// A line for the runs in which a client's failure was tolerated, and one for those that it ended.
pub(super) fn counts(results: &Results, detail: Detail) -> Vec<String> {
    let (tolerated, aborted) = results.client_failures();
    let (runs, mut lines) = (counted(results.counts.runs, "run"), Vec::new());
    if tolerated > 0 && detail == Detail::Full {
        let key = results.definition.interface.name_of(Setting::MayFail);
        lines.push(format!("a client failed or hung in {tolerated} of {runs}, as {key} allows"));
    }
    if aborted > 0 && !results.own_rules().is_empty() {
        lines.push(format!(
            "a client's failure ended {aborted} of {runs} early; those are no evidence for any rule"
        ));
    }
    lines
}

/// The number of runs with faults that each rule could compare with a reference.
pub(super) fn judged_runs(results: &Results) -> Option<String> {
    let rules = results.own_rules().into_iter();
    let counts = rules.filter_map(|rule| Some(format!("{rule} {}", results.judged_runs(rule)?)));
    let counts = counts.collect::<Vec<_>>().join(", ");
    let runs = counted(results.counts.runs_with_faults, "run");
    (!counts.is_empty()).then(|| format!("of {runs} with faults, each rule could judge: {counts}"))
}

/// The remedy for a client that is not meant to survive faults, if one has failed.
pub(super) fn advice(system: &AnySystem, run: &Run) -> Option<String> {
    (run.finding.as_ref()?.aborts_run() && !run.faults_fired.is_empty()).then(|| {
        format!(
            "A client must retry without a limit. If it is an ordinary test, use {} for it, so \
             that the rules decide.",
            system.interface().name_of(Setting::MayFail)
        )
    })
}
