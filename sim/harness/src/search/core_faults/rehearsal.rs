//! The core faults of a [takeover](crate::search::takeover), whose times come from one run with a long pause.

use std::cell::RefCell;
use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::time::Duration;

use super::catalogue::{Catalogue, Cell, CoreFault};
use super::relation::Part;
use super::site::{self, Occurrence, SiteKey};
use super::timing::link;
use super::with_faults;
use crate::fault::PlannedFault;
use crate::plan::Plan;
use crate::search::census;
use crate::search::takeover::{Hold, Takeover, outlast_timeout};
use crate::system::{AnySystem, Depth};

/// Each site takes a run before the sweep starts.
const SITES_MAX: usize = 3;

/// A run ends after this many more steps than without faults, in case the system polls rapidly.
const EXTRA_STEPS: u64 = 40_000;

/// These faults follow the long pause itself, which shows more if nothing is fenced.
const RANK: usize = 1;

pub(in crate::search) struct Rehearser {
    system: AnySystem,
    hang_after: Duration,
    rehearsed: RefCell<BTreeSet<SiteKey>>,
}

impl Rehearser {
    pub(in crate::search) fn new(system: &AnySystem, hang_after: Duration) -> Self {
        Self { system: system.without_verdict(), hang_after, rehearsed: RefCell::default() }
    }

    /// The number of runs so far.
    pub(in crate::search) fn runs(&self) -> u64 {
        self.rehearsed.borrow().len() as u64
    }

    /// The cells of the effects among `all` the occurrences of a plan, unless an earlier plan has had their sites.
    pub(super) fn cells(
        &self,
        plan: &Plan,
        all: &[Occurrence<'_>],
        catalogue: &Catalogue,
    ) -> Vec<(SiteKey, Cell)> {
        let mut effects: Vec<_> =
            all.iter().filter(|one| may_be_taken_over(one, catalogue)).collect();
        effects.sort_by_key(|one| (one.promise(), one.site.scene));
        let mut cells = Vec::new();
        for effect in effects {
            let has_room = self.rehearsed.borrow().len() < SITES_MAX;
            if has_room && self.rehearsed.borrow_mut().insert(effect.key.clone()) {
                let usual: Vec<_> = all.iter().filter(|one| is_alike(one, effect)).collect();
                let found = self.rehearse(plan, effect, &usual, catalogue).unwrap_or_default();
                cells.extend(found.into_iter().map(|cell| (effect.key.clone(), cell)));
            }
        }
        cells
    }

    fn rehearse(
        &self,
        plan: &Plan,
        effect: &Occurrence<'_>,
        usual: &[&Occurrence<'_>],
        catalogue: &Catalogue,
    ) -> Option<Vec<Cell>> {
        let (worker, destination) = link(effect);
        let environment = &catalogue.environment;
        let fault = Hold::Host.fault(worker, destination, catalogue.pauses.long_us);
        let hold =
            environment.fit(PlannedFault { trigger: effect.site.moment.trigger(), fault })?;
        let held_at_us = effect.site.at_us;
        let paused = with_faults(plan, std::slice::from_ref(&hold), held_at_us);
        let steps_max = effect.census.steps + EXTRA_STEPS;
        let (_, census) =
            census::limited(&self.system, &paused, self.hang_after, steps_max).ok()?;
        let (alike, unlike): (Vec<_>, Vec<_>) =
            site::occurrences(&census).partition(|one| is_alike(one, effect));
        let during_us = held_at_us..held_at_us + catalogue.pauses.long_us;
        let is_rival =
            |one: &&Occurrence<'_>| link(one).0 != worker && during_us.contains(&one.site.at_us);
        // Otherwise the other workers have only done their own jobs.
        let is_repeated =
            alike.iter().filter(|one| one.site.scene != effect.site.scene).count() >= usual.len();
        if !is_repeated {
            return None;
        }
        let others = usual.iter().filter(|one| one.site.scene != effect.site.scene);
        let job = JobWords::new(request_words(effect), others.map(|one| request_words(one)));
        // The pause has not caused a write that occurs at the same time without it.
        let is_new = |write: &&Occurrence<'_>| {
            !usual.iter().any(|one| link(one) == link(write) && one.site.at_us == write.site.at_us)
        };
        let candidates = alike.iter().filter(is_rival).filter(is_new);
        let successor = candidates.min_by_key(|one| Reverse(job.likeness(&request_words(one))))?;
        let stop = Hold::Host.fault(link(successor).0, destination, 0);
        let takeover = Takeover { hold, held_at_us, stop };
        let moments = [
            (CoreFault::TakeoverBeforeWrite, Some(successor.site.timed())),
            (CoreFault::TakeoverAfterWrite, successor.responses.last().cloned()),
        ];
        let releases = moments.into_iter().filter_map(|(kind, moment)| {
            let moment = moment?;
            Some((
                kind,
                moment.at_us,
                takeover.released_at(moment.trigger(), moment.at_us, environment)?,
            ))
        });
        let previous = unlike.iter().rfind(|step| {
            step.site.scene < successor.site.scene
                && step.site.moment.host() == link(successor).0
                && !step.is_idle()
        });
        let during_work = previous.and_then(|step| {
            let hold =
                takeover.released_during(step.end_us()..successor.site.at_us, environment)?;
            Some((CoreFault::TakeoverDuringWork, held_at_us, vec![hold]))
        });
        let cells = releases.chain(during_work).map(|(kind, at_us, mut faults)| {
            // Only this window shows a destination that learns of a new epoch from its first write.
            let is_first = effect.is_to_destination && kind == CoreFault::TakeoverBeforeWrite;
            if effect.is_cancellable {
                outlast_timeout(&mut faults, environment);
            }
            Cell {
                kind,
                rank: if is_first { 0 } else { RANK },
                faults,
                at_us,
                depth: Depth::Effects,
                leads: true,
                only_fails_client: false,
            }
        });
        Some(cells.collect())
    }
}

/// Whether it is the effect of a host that has a rival, and no transaction locks that rival out.
fn may_be_taken_over(occurrence: &Occurrence<'_>, catalogue: &Catalogue) -> bool {
    let relation = &occurrence.relation;
    (relation.depth, relation.hops, relation.part) == (Depth::Effects, 0, Part::Effect)
        && occurrence.exchange.is_some_and(|exchange| !exchange.follows_write)
        && occurrence.writes()
        && !occurrence.is_push()
        && (occurrence.is_to_destination || !occurrence.is_in_handler)
        && catalogue.has_rival(occurrence)
}

fn is_alike(one: &Occurrence<'_>, effect: &Occurrence<'_>) -> bool {
    // The writers of a destination need not be numbered replicas.
    let is_same_write = effect.is_to_destination && one.key.is_same_request(&effect.key);
    (one.key == effect.key || is_same_write) && !one.is_idle()
}

type Words = BTreeSet<Vec<u8>>;

/// The words of a held write, by which another worker's write for the same job is recognised.
struct JobWords {
    all: Words,
    /// Those that no other job's write has, such as its id. Two jobs may share far more, such as a handshake.
    own: Words,
}

impl JobWords {
    fn new(all: Words, other_jobs: impl Iterator<Item = Words>) -> Self {
        Self { own: &all - &other_jobs.flatten().collect::<Words>(), all }
    }

    fn likeness(&self, write: &Words) -> [usize; 2] {
        [&self.own, &self.all].map(|words| words.intersection(write).count())
    }
}

fn request_words(occurrence: &Occurrence<'_>) -> Words {
    let Some(exchange) = occurrence.exchange else { return BTreeSet::new() };
    let request = exchange.data[..exchange.data.len() - exchange.response_nths.len()].concat();
    let words = request.split(|byte| !byte.is_ascii_alphanumeric() && !b"-_".contains(byte));
    words.map(<[u8]>::to_vec).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_jobs_id_outweighs_a_shared_handshake() {
        let words = |text: &str| text.split(' ').map(Vec::from).collect::<Words>();
        let other_job = words("PRI HTTP SM epoch-1 op-8");
        let job = JobWords::new(words("PRI HTTP SM epoch-1 op-7"), [other_job.clone()].into_iter());
        assert!(job.likeness(&words("epoch-2 op-7")) > job.likeness(&other_job));
    }
}
