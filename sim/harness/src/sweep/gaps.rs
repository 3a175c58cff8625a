//! The gaps of a sweep: the parts of a system that its runs could not check.
//!
//! Each withholds `HOLDS`. Most are also outcomes, so the sweep passes only once the user has closed or accepted them.

use std::collections::BTreeSet;

use holdover_history::outcome::{Change, Difference, Gap, Outcome};
use holdover_history::rules::Doubt;

use super::results::Results;
use super::review::SeenOutcomes;
use super::verdict::MissingReceipt;
use crate::review::gap_name;
use crate::search::BlindSpot;
use crate::stand_in::facts::{Fact, ServerState};

fn gap(gap: Gap, host: &str, subject: &str) -> Outcome {
    Outcome::of_check(host, subject, Change::Unchecked(gap))
}

impl Results {
    /// The outcomes of its runs, and those that only the whole sweep has.
    pub(super) fn seen_outcomes(&self) -> SeenOutcomes {
        let mut seen = self.counts.observations.outcomes.clone();
        let witnesses = self.lacking_witnesses().filter(|_| !self.may_yet_find_witness());
        for outcome in self.gaps().into_iter().chain(witnesses).chain(self.accepted_changes()) {
            seen.add_of_sweep(outcome);
        }
        seen
    }

    /// Names all that withholds `HOLDS`, apart from untried core faults.
    pub(crate) fn reservations(&self) -> Vec<String> {
        let mut names = self.tolerated_gaps();
        names.extend(self.lacking_witnesses().chain(self.gaps()).filter_map(|one| name(&one)));
        names
    }

    /// Names the reservations that are no outcomes.
    pub(crate) fn unreviewable_gaps(&self) -> Vec<String> {
        let mut names = self.tolerated_gaps();
        if self.may_yet_find_witness() {
            names.extend(self.lacking_witnesses().filter_map(|one| name(&one)));
        }
        names
    }

    /// A client's own `assert!` may be all that a Rust test needs. And the statics that other tests have filled depend on
    /// the order of the tests, which must not change an exit code.
    fn tolerated_gaps(&self) -> Vec<String> {
        let mut names = Vec::from_iter(self.lacks_rule().then(|| "no rule".into()));
        if let Some(spot @ BlindSpot::EarlierStatics) = self.surviving_state() {
            names.push(spot.title());
        }
        names
    }

    /// Faults that were not tried make no sweep undecided.
    fn may_yet_find_witness(&self) -> bool {
        self.untried_in_scope() > 0
    }

    fn lacking_witnesses(&self) -> impl Iterator<Item = Outcome> {
        self.awaited_witnesses().into_iter().map(|rule| gap(Gap::NoWitness, "", rule))
    }

    /// The data that holdover has tried to read, and has not got even without faults.
    pub(crate) fn unread_state(&self) -> impl Iterator<Item = (&str, &str)> {
        let failed = self.stand_in_facts().filter(|(.., fact)| fact.is_failed_reading());
        failed.map(|(host, subject, _)| (host.as_str(), subject.as_str()))
    }

    fn gaps(&self) -> Vec<Outcome> {
        let mut gaps = Vec::new();
        for MissingReceipt { rule, kind, .. } in self.missing_receipts() {
            gaps.push(gap(Gap::MissingReceipt(kind), "", rule));
        }
        for spot in self.late_blind_spots() {
            if let BlindSpot::NeedsServer { stand_in, needs } = &spot {
                gaps.push(gap(Gap::NeedsServer, stand_in, &BlindSpot::need(needs)));
            }
        }
        gaps.extend(self.unreached_stand_ins().iter().map(|host| gap(Gap::NoRequest, host, "")));
        if let Some(BlindSpot::SurvivingState(_)) = self.surviving_state() {
            gaps.push(gap(Gap::SurvivingState, "", ""));
        }
        let tests = self.failing_tests().unwrap_or_default();
        gaps.extend(tests.iter().map(|test| gap(Gap::FailingTest, "", test)));
        gaps.extend(self.unread_state().map(|(host, data)| gap(Gap::FailedReading, host, data)));
        gaps.extend(self.in_process_clients().iter().map(|host| gap(Gap::InProcess, host, "")));
        for (host, _, fact) in self.stand_in_facts() {
            let own = match fact {
                Fact::NoHandledWebhook => Gap::NoAcceptedWebhook,
                Fact::SerialServer => Gap::SerialServer,
                Fact::WaitingBuyer => Gap::UnpaidCheckout,
                Fact::UnreadRows { .. } | Fact::Server(ServerState::RefusesLogin { .. }) => {
                    Gap::FailedReading
                }
                _ => continue,
            };
            gaps.push(gap(own, host, ""));
        }
        gaps.extend(self.unread_stores());
        let mut listed = BTreeSet::new();
        gaps.retain(|gap| listed.insert(gap.clone()));
        gaps
    }

    /// One for each store. It names the requests that write there, so a further one needs another review.
    fn unread_stores(&self) -> Vec<Outcome> {
        let writes: Vec<_> =
            self.stand_in_facts().filter(|(.., fact)| *fact == Fact::UnreadWrite).collect();
        let stores = writes.chunk_by(|one, other| one.0 == other.0).map(|writes| {
            let labels = writes.iter().map(|(_, label, _)| label.as_str());
            Outcome::of_checks(&writes[0].0, labels, Change::Unchecked(Gap::UnreadStore))
        });
        stores.collect()
    }

    /// The requests that succeed with a used id and another payload. The experiment needs no fault.
    fn accepted_changes(&self) -> impl Iterator<Item = Outcome> {
        let accepted = self.stand_in_facts().filter(|(.., fact)| *fact == Fact::AcceptedChange);
        accepted.map(|(host, request, _)| {
            Outcome::of_check(host, request, Change::InDoubt(Doubt::ChangedPayload))
        })
    }
}

fn name(outcome: &Outcome) -> Option<String> {
    let Difference { host, data, change, .. } = outcome.differences.first()?;
    let Change::Unchecked(gap) = change else { return None };
    Some(gap_name(*gap, host, data))
}
