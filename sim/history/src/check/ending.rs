//! Finds the [outcomes](crate::outcome) of a run that has no failure.
//!
//! The run is compared with each reference that its requests allow, and has no outcome if it ends as any of them. Each
//! costs a run, so the likeliest comes first. Otherwise its state is read again after the look-ahead, and the nearest
//! reference gives the differences. That also happens after [late writes](LateWrites).

use std::collections::BTreeSet;
use std::sync::Arc;

use super::late_writes::LateWrites;
use super::look::{Place, Run};
use super::race::Race;
use super::references::{Reference, Seed, count_once, without};
use super::retry_references::RetryReferences;
use crate::alignment::{Alignment, Bound};
use crate::baseline::Baseline;
use crate::comparison::is_generated;
use crate::history::History;
use crate::outcome::{Client, Comparer, Difference, Found, Kind, Outcome};
use crate::rules::{copies, retries};
use crate::snapshot::{Collection, CollectionKind};

/// A run that has passed its checks.
pub struct Ending<'a> {
    pub run: &'a dyn Run,
    /// The run with the rows and the state that its checks have read last. `None` if it has passed or been retried after skipped time.
    pub settled: Option<Arc<History>>,
    /// Whether it has skipped time since.
    pub has_looked_ahead: bool,
    pub race: Option<&'a Race>,
}

/// A reference with which a run may end.
struct Allowed {
    history: Arc<History>,
    client: Client,
    /// If it carries out a request without a key twice, the reference that has it once.
    once: Option<Arc<History>>,
}

impl Allowed {
    fn new(history: Arc<History>, client: Client) -> Self {
        Self { history, client, once: None }
    }
}

/// Receives each reference, and returns whether the run ends as it.
type Visitor<'a> = &'a mut dyn FnMut(Allowed) -> bool;

impl Ending<'_> {
    pub fn outcomes(&self) -> Vec<Outcome> {
        let baseline = &*self.run.baseline();
        if baseline.runs.is_empty() {
            return Vec::new();
        }
        let Some(first) = self.settled.clone().or_else(|| self.read_again()) else {
            return Vec::new();
        };
        let is_compared = |collection: &Collection, path: &str| self.is_compared(collection, path);
        let comparer = Comparer::new(baseline, &is_compared);
        let compare = |run: &History, allowed: &Allowed, drift: &Found| {
            let experiment = |calls: &[usize]| without(&allowed.history, calls, self.run);
            comparer.compare_beside(run, &allowed.history, drift, &experiment)
        };
        let (mut all, mut latest) = (Vec::new(), None);
        let mut visit = |allowed: Allowed| {
            let found = latest.insert(compare(&first, &allowed, &Found::default()));
            all.push(allowed);
            found.is_empty()
        };
        let is_complete = match self.race {
            Some(race) => self.visit_orders(race, &first, &mut visit),
            None => self.visit_references(&first, baseline, &mut visit),
        };
        if all.is_empty() {
            all.push(Allowed::new(Arc::clone(&baseline.runs[0]), Client::Unmatched));
        }
        let late_writes = self.late_writes(all.last().map(|allowed| allowed.client));
        let nearest = if latest.is_some_and(|found| found.is_final()) && late_writes.is_empty() {
            all.last().map(|equal| (equal, BTreeSet::new()))
        } else {
            let drift = self.drift(&comparer);
            self.nearest(&first, &all, &late_writes, |run, allowed| compare(run, allowed, &drift))
        };
        let Some((allowed, differences)) = nearest else { return Vec::new() };
        let client = match is_complete {
            Some(true) => allowed.client,
            Some(false) => Client::Uncertain,
            None => Client::Unmatched,
        };
        let mut outcomes = vec![Outcome { client, differences }];
        if let Some(once) = &allowed.once {
            let differences = comparer.compare(&allowed.history, once).differences();
            if !only_creates_objects(&differences) {
                outcomes.push(Outcome { client: Client::SentTwice, differences });
            }
        }
        outcomes.retain(|outcome| !outcome.differences.is_empty());
        outcomes
    }

    fn is_compared(&self, collection: &Collection, path: &str) -> bool {
        self.run.settings().compares(match collection.kind {
            CollectionKind::Table => Place::Table(&collection.role, path),
            CollectionKind::Records(_) => Place::Records(&collection.role),
            CollectionKind::Objects | CollectionKind::Effects => Place::StandIn(&collection.role),
        })
    }

    /// A client that has failed may rightly leave a reservation, which then expires.
    fn late_writes(&self, client: Option<Client>) -> LateWrites {
        match (&self.settled, client) {
            (Some(settled), Some(Client::SawSuccess | Client::Retried))
                if self.has_looked_ahead =>
            {
                LateWrites::of(&self.run.history(), settled.end_ns, self.run)
            }
            _ => LateWrites::default(),
        }
    }

    /// The run as it is after the look-ahead.
    fn read_again(&self) -> Option<Arc<History>> {
        if !self.has_looked_ahead {
            return None;
        }
        let rows = if self.run.status().has_rows { self.run.read_rows() } else { None };
        let state = if self.run.may_have_state() { self.run.read_state() } else { None };
        Some(state.or(rows.map(|rows| rows.history)).unwrap_or_else(|| self.run.history()))
    }

    /// What a fault-free run changes if it lasts as long as this one.
    fn drift(&self, comparer: &Comparer<'_>) -> Found {
        let short = self.run.get(Reference::Whole(Seed::Shared));
        let long = self.run.get(Reference::Prolonged);
        long.zip(short).map_or_default(|(long, short)| comparer.compare(&long, &short))
    }

    fn nearest<'a>(
        &self,
        first: &History,
        references: &'a [Allowed],
        late_writes: &LateWrites,
        compare: impl Fn(&History, &Allowed) -> Found,
    ) -> Option<(&'a Allowed, BTreeSet<Difference>)> {
        let early: Vec<_> = references.iter().map(|allowed| compare(first, allowed)).collect();
        let is_open =
            self.settled.is_some() && !early.iter().any(Found::is_final) || !late_writes.is_empty();
        let late = if is_open { self.read_again() } else { None };
        let all = references.iter().zip(early).map(|(allowed, early)| {
            let late = late.as_ref().map(|late| compare(late, allowed));
            (allowed, early.after(late.as_ref(), |collection| late_writes.may_change(collection)))
        });
        all.min_by_key(|(_, differences)| {
            let places: BTreeSet<_> =
                differences.iter().map(|one| (&one.host, &one.data)).collect();
            (places.len(), differences.len())
        })
    }

    /// Returns whether the run must end as one of the references that were visited. `None` if one of them cannot be made.
    fn visit_orders(&self, race: &Race, run: &History, visit: Visitor<'_>) -> Option<bool> {
        let mut references = vec![Reference::Serial { first: 0, shift_ns: 0 }];
        // A webhook is compared only with the test's order.
        if race.disorder.is_none() {
            references.insert(0, Reference::Serial { first: 1, shift_ns: 0 });
        }
        if run.requests.iter().any(|request| !run.outcomes[request.call].is_confirmed) {
            references.extend([0, 1].map(Reference::Alone));
        }
        for reference in references {
            if visit(Allowed::new(self.run.get(reference)?, Client::Raced)) {
                break;
            }
        }
        Some(true)
    }

    /// Like [`visit_orders`](Self::visit_orders). No reference has each result of several uncertain requests.
    fn visit_references(
        &self,
        run: &History,
        baseline: &Baseline,
        visit: Visitor<'_>,
    ) -> Option<bool> {
        let matched =
            |seed, bound| self.run.get(Reference::SameRequests { seed, run, baseline, bound });
        let mut seed = Seed::Shared;
        let mut most = matched(seed, Bound::Most)?;
        if draws_other_values(run, &most) {
            seed = Seed::Own { until: None };
            most = matched(seed, Bound::Most)?;
        }
        let alignment = Alignment::of(run, &most, baseline);
        let uncertain = alignment.failed().map(|(usual, _)| usual).chain(alignment.reworded());
        let uncertain_count = uncertain.filter(|call| most.operations[*call].writes).count();
        let client = match (&run.retries[..], alignment.failed().next()) {
            ([_, ..], _) => Client::Retried,
            ([], Some(_)) if uncertain_count > 0 => Client::FailedButDone,
            ([], _) => Client::SawSuccess,
        };
        if visit(Allowed::new(Arc::clone(&most), client)) {
            return Some(true);
        }
        let seconds = copies::second_requests(run);
        if let [second] = seconds[..]
            && second.is_carried_out
        {
            let request = second.original?;
            let history = self.run.get(Reference::WithCopy { plain: &most, run, request })?;
            let once =
                (!run.operations[request].has_idempotent_method()).then(|| Arc::clone(&most));
            if visit(Allowed { history, client, once }) {
                return Some(true);
            }
        }
        if alignment.uncertain_count() > 0 {
            let least = matched(seed, Bound::Least)?;
            if self.visit_failures(run, &alignment, [&most, &least], visit)? {
                return Some(true);
            }
        }
        // A part of the workload may leave a reservation, which then expires.
        if let Some(aged) = self.run.get(Reference::Aged { plain: &most }) {
            visit(Allowed::new(aged, client));
        }
        Some(uncertain_count + seconds.len() <= 1)
    }

    /// Visits the further references of a run with a failed request. Returns whether it ends as one of them.
    fn visit_failures(
        &self,
        run: &History,
        alignment: &Alignment,
        [most, least]: [&Arc<History>; 2],
        visit: Visitor<'_>,
    ) -> Option<bool> {
        let resent = retries::first_attempts(run);
        let retried = RetryReferences::new(alignment, &resent, most, self.run);
        let has_succeeded = run.retries.iter().any(|retry| run.outcomes[*retry].is_confirmed);
        let is_owed = has_succeeded && alignment.uncertain_count() == retried.calls.len();
        if !is_owed && visit(Allowed::new(Arc::clone(least), Client::FailedAndUndone)) {
            return Some(true);
        }
        if retried.calls.is_empty() {
            return Some(false);
        }
        if visit(Allowed::new(retried.late(least).ok()?, Client::Retried)) {
            return Some(true);
        }
        let twice = retried.twice().ok()?;
        if count_once(run, &retried.calls, [most, &twice], self.run) {
            return Some(false);
        }
        let is_idempotent = |call: &usize| run.operations[*call].has_idempotent_method();
        let once = (!retried.calls.iter().all(is_idempotent)).then(|| Arc::clone(most));
        Some(visit(Allowed { history: twice, client: Client::Retried, once }))
    }
}

/// Whether the clients of a run have sent a value that those of a reference with another seed have not, apart from ids.
fn draws_other_values(run: &History, reference: &History) -> bool {
    let sent = |history: &History| -> BTreeSet<String> {
        let words = history.requests.iter().flat_map(|request| &request.tokens);
        let is_id =
            |word: &str| is_generated(word) || word.bytes().all(|byte| byte.is_ascii_hexdigit());
        words.filter(|word| !is_id(word)).cloned().collect()
    };
    !sent(run).is_subset(&sent(reference))
}

/// Whether a second request has only added items, as a second `POST /notes` rightly does. Reads only show other stores, if
/// those are compared too.
fn only_creates_objects(differences: &BTreeSet<Difference>) -> bool {
    let has_store = differences.iter().any(|difference| difference.kind != Kind::Read);
    differences.iter().all(|difference| match difference.kind {
        Kind::Effect | Kind::Check => false,
        Kind::Read => has_store || difference.is_addition(),
        Kind::Object | Kind::Table | Kind::Key | Kind::File => difference.is_addition(),
    })
}
