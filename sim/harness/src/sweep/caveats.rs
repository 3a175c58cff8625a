//! Limits of the simulation that a verdict has to disclose.

use std::collections::BTreeSet;
use std::time::Duration;

use super::Outcome;
use crate::interface::Setting;
use crate::search::quiet;
use crate::system::AnySystem;
use crate::system::isolation::TrialResult;
use crate::world::machine;

impl Outcome {
    /// The limits that may have hidden a bug from this sweep or caused a failure. Reports print them with the verdict.
    pub fn caveats(&self) -> Vec<String> {
        let is_in_process = has_in_process_hosts(&self.sweep.system);
        let mut caveats = system_caveats(&self.sweep.system);
        let design = self.sweep.system.caches.design_verdict.get();
        caveats.extend(design.into_iter().flat_map(|verdict| verdict.notes.clone()));
        let survey = self.sweep.guide.survey();
        let spots = survey.into_iter().flat_map(|survey| &survey.blind_spots);
        caveats.extend(spots.map(|spot| spot.note(self.sweep.system.interface())));
        if self.found_nothing()
            && survey.is_none_or(|survey| survey.may_miss_timeout)
            && (machine::is_interposed() || !is_in_process || self.sweep.policy().assumes_lease)
        {
            let setting = self.sweep.system.interface().name_of(Setting::LongestFault);
            caveats.push(format!(
                "random faults lasted at most {:?}. A longer lease or timeout was not tested; shorten it, or \
                 raise the limit with {setting}.",
                Duration::from_micros(self.sweep.profile.fault_us_max)
            ));
        }
        if is_in_process && !self.divergences.is_empty() {
            caveats.push(
                "runs of one seed differ if a `static` carries state between them, such as a counter. \
                 `.isolated()` gives each host its own statics."
                    .into(),
            );
            if !cfg!(tokio_unstable) {
                caveats.push(
                    "`tokio::select!` without `biased;` is seeded only with `.isolated()` or RUSTFLAGS=\"--cfg tokio_unstable\"."
                        .into(),
                );
            }
        }
        caveats
    }
}

fn has_in_process_hosts(system: &AnySystem) -> bool {
    let world = || system.rehearse(&quiet(system.simplest())).ok();
    !system.interface().is_file() && world().is_none_or(|world| world.has_in_process_hosts())
}

/// The caveats that apply to every run of `system`.
pub(crate) fn system_caveats(system: &AnySystem) -> Vec<String> {
    let trial = system.caches.isolation_trial.get().filter(|_| system.has_statics());
    let is_shared =
        has_in_process_hosts(system) && !trial.is_some_and(TrialResult::covers_all_hosts);
    let mut caveats = if is_shared { process_caveats() } else { Vec::new() };
    let listed =
        |hosts: &BTreeSet<String>| Vec::from_iter(hosts.iter().map(String::as_str)).join(", ");
    if let Some(TrialResult { passed, refused, .. }) = trial {
        if !passed.is_empty() {
            caveats.push(format!(
                "state in a `static` outlives a run, so these hosts were isolated: {}. If they share a `static` \
                 with the test on purpose, add `.without_isolation()` to the system.",
                listed(passed)
            ));
        }
        if !refused.is_empty() {
            caveats.push(format!(
                "these hosts could not be isolated: {}. The usual cause is a captured `Arc`; see \"Automatic \
                 isolation\" in the manual.",
                listed(refused)
            ));
        }
    }
    caveats.extend(system.comparison_notes());
    caveats
}

/// The caveats that apply to in-process hosts.
pub(crate) fn process_caveats() -> Vec<String> {
    let mut caveats = vec![
        "Rust hosts share one process unless the system is `.isolated()`. Their statics, thread-locals and \
         environment variables then survive crashes, so bugs in such state are not checked."
            .to_owned(),
    ];
    if machine::lacks_backstop() {
        caveats.push(
            "raw system calls were neither simulated nor blocked: that needs Linux 5.11 or later, \
             without HOLDOVER_TRAPS=off."
                .into(),
        );
    }
    if machine::misses_sigterm_handler() {
        caveats.push(
            "a SIGTERM handler from `tokio::signal`, `sigaction` or `signalfd` was not tested, because \
             in-process hosts share it. Use `holdover::world::sigterm()` as the shutdown signal, or `.isolated()`."
                .into(),
        );
    }
    if let Some(waker) = machine::orphan_waker() {
        caveats.push(format!(
            "{waker} tried to wake a thread of a host that had ended. A global thread pool, such as \
             rayon's, ends with the first host that uses it; give each host its own pool, or use `.isolated()`."
        ));
    }
    caveats
}
