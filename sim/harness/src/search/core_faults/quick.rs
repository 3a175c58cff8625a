//! The core faults of a quick sweep. They are some of those at the effects, or else of the nearest depth that has any.
//!
//! Most bugs show at a *commit point*: a step at which a change becomes durable, such as a `COMMIT`, an HTTP write or
//! a sync. Many faults there have the same [`Outcome`]. For example, a lost request and an outage both leave the step
//! undone. A quick sweep has:
//!
//! * The first plans of each effect, and each fault whose precondition a run has shown, such as a takeover or a race.
//! * One fault for each outcome at each commit point. Any other step is only left undone.
//! * Each fault of a connection, a process or a whole server once for each pair of roles.
//!
//! This assumes that programs branch on the kind of an error, but rarely on the length of a pause.

use std::collections::{BTreeMap, BTreeSet};

use super::Choices;
use super::catalogue::CoreFault;
use super::choice::Choice;
use super::outcome::{Outcome, StepKind};
use super::site::{Entry, SiteKey};
use crate::fault::OutageKind;
use crate::wire::StoreError;

/// A narrow fault model lacks the faults that would stand for the others, so the best of those make up this number.
const FAULTS_MIN: usize = 10;

/// The way in which a kind of fault is chosen.
enum Share {
    Always,
    /// Always, and its site needs no other fault with this outcome.
    InPlaceOf(Outcome),
    /// Of a site's faults with this outcome, the one with the lowest number.
    OnePerSite(Outcome, u8),
    OnePerLink,
    Never,
}

fn share(kind: CoreFault, step: StepKind) -> Share {
    use CoreFault as Kind;
    use Share::{Always, InPlaceOf, Never, OnePerLink, OnePerSite};
    match kind {
        Kind::Outage(OutageKind::Errors) => OnePerSite(Outcome::Undone, 0),
        Kind::LoseRequest => OnePerSite(Outcome::Undone, 1),
        Kind::ErrorBefore(_) => OnePerSite(Outcome::Rejected, 0),
        Kind::LoseResponse => OnePerSite(Outcome::Unanswered, 0),
        Kind::ErrorAfter(_) => OnePerSite(Outcome::Misreported, 0),
        Kind::Outage(OutageKind::ErrorsAfter) => OnePerSite(Outcome::Unconfirmed, 0),
        Kind::Duplicate => OnePerSite(Outcome::Repeated, 0),
        Kind::PowerLoss => OnePerSite(Outcome::Fatal, 0),
        Kind::KillAfter => OnePerSite(Outcome::Fatal, 1),
        Kind::KillBefore => OnePerSite(Outcome::Fatal, 2),
        Kind::StalledWrite => OnePerSite(Outcome::Late, 0),
        Kind::LongDelay if step != StepKind::Commit => OnePerSite(Outcome::Late, 1),
        Kind::LongPause => OnePerSite(Outcome::Late, 2),
        Kind::LongDelay => OnePerSite(Outcome::Late, 3),
        Kind::LateWebhook(_) => InPlaceOf(Outcome::Late),
        Kind::DelayWithinTimeout => OnePerSite(Outcome::Overtaken, 0),
        Kind::ShortDelay => OnePerSite(Outcome::Overtaken, 1),
        Kind::ShortPause => OnePerSite(Outcome::Overtaken, 2),
        Kind::Race(_)
        | Kind::Overlap(_)
        | Kind::EarlyWebhook(_)
        | Kind::TakeoverBeforeWrite
        | Kind::TakeoverAfterWrite
        | Kind::TakeoverDuringWork => InPlaceOf(Outcome::Overtaken),
        Kind::StagedTakeover(_)
        | Kind::TakeoverWithError
        | Kind::RepeatedWebhook(_)
        | Kind::StaleFetch(_)
        | Kind::KilledHandler(_)
        | Kind::OvertakenHandler(_)
        | Kind::KillAndRetry(_)
        | Kind::KillBetweenKeys
        | Kind::PauseAfterCheck
        | Kind::LoseSession
        | Kind::HeldWrite
        | Kind::HeldJob(_)
        | Kind::SavedError
        | Kind::OneInstant
        | Kind::ReplicaLag
        | Kind::QuietPeriod
        | Kind::Shutdown(_)
        | Kind::EndStream(_)
        | Kind::Elsewhere(..)
        | Kind::Refusal(
            StoreError::Deadlock | StoreError::LockTimeout | StoreError::SerializationFailure,
        ) => Always,
        Kind::Forget
        | Kind::Terminate
        | Kind::CutResponse
        | Kind::StorePause(0, _)
        | Kind::Refusal(StoreError::ReadOnly | StoreError::Shutdown | StoreError::Loading) => {
            OnePerLink
        }
        Kind::Outage(_)
        | Kind::ThreadPause
        | Kind::ProcessPause
        | Kind::StorePause(..)
        | Kind::TimeoutPause(_)
        | Kind::ReplicasPause(_)
        | Kind::Isolate => Never,
    }
}

/// The faults of which a quick sweep tries one.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Group<'a> {
    AtSite(&'a SiteKey, Option<&'a Entry>, u64, Outcome),
    OnLink(&'a str, Option<&'a str>, CoreFault),
}

/// The places of the quick faults among the core faults, which are in the order of their ranks.
pub(super) fn choose(ranked: &[Choices]) -> BTreeSet<usize> {
    let all = ranked.iter().map(|(key, options)| (key, &options[0])).enumerate();
    let least_depth = all.clone().map(|(_, (_, choice))| choice.cell.depth).min();
    let nearest = all.filter(|(_, (_, choice))| Some(choice.cell.depth) == least_depth);
    let mut places = BTreeSet::new();
    let mut best = BTreeMap::new();
    for (place, (key, Choice { cell, step, entry, job_us, .. })) in nearest.clone() {
        let share = share(cell.kind, *step);
        if cell.leads || matches!(share, Share::Always | Share::InPlaceOf(_)) {
            places.insert(place);
        }
        let at_site = |outcome| Group::AtSite(key, entry.as_ref(), *job_us, outcome);
        // A test gives up alike after any error, so only a request that still lands shows anything.
        let matters = |outcome| {
            !cell.only_fails_client || matches!(outcome, Outcome::Unanswered | Outcome::Late)
        };
        let (group, preference) = match share {
            Share::InPlaceOf(outcome) => (at_site(outcome), None),
            Share::OnePerSite(outcome, number) if step.has(outcome) && matters(outcome) => {
                (at_site(outcome), Some(number))
            }
            Share::OnePerLink if !cell.only_fails_client => {
                (Group::OnLink(&key.role, key.peer.as_deref(), cell.kind), None)
            }
            Share::Always | Share::Never | Share::OnePerSite(..) | Share::OnePerLink => continue,
        };
        let known = best.entry(group).or_insert((preference, place));
        *known = (preference, place).min(*known);
    }
    places.extend(best.into_values().map(|(_, place)| place));
    for (place, _) in nearest {
        if places.len() < FAULTS_MIN {
            places.insert(place);
        }
    }
    places
}
