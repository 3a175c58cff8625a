//! The sorting of a run's violations: which request is behind each, and whether it is a known failure.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use holdover_history::check::Complaint;
use serde_json::Value;

use super::Run;
use super::failure_site::FailureSite;
use super::finding::Finding;
use super::impact::Impact;
use super::missing_work::MissingWork;
use super::staged::is_takeover;
use crate::plan::Plan;
use crate::rule::{
    Absence, AddClient, Broken, Circumstances, Claim, Demand, Inspection, Judge, KnownFailure,
    ResultCommand, Rules, Subscription, Term,
};
use crate::system::AnySystem;
use crate::wire::{Anchors, Call, Capture};
use crate::world::{Record, World};

pub(super) struct Triage {
    known: Vec<KnownFailure>,
    /// The traffic of a run with programs or stand-ins.
    capture: Option<Capture>,
    missing_work: MissingWork,
    /// The indices of the known failures that have occurred, with the sites at which they did.
    pub(super) matched: RefCell<BTreeMap<usize, BTreeSet<FailureSite>>>,
    /// The latest impact that the check loop has found for each rule and site.
    pub(super) impacts: RefCell<BTreeMap<(String, Option<FailureSite>), Impact>>,
}

impl Triage {
    /// `has_data` says whether a store or a read-back is compared.
    pub(super) fn attach(
        system: &AnySystem,
        plan: &Plan,
        world: &mut World,
        has_data: bool,
        reference_wait: Duration,
    ) -> Rc<Self> {
        let has_sites = system.records_calls()
            || is_takeover(plan)
            || !world.programs().is_empty()
            || !system.stand_ins().is_empty()
            || has_data;
        let capture = has_sites.then(Capture::default);
        if let Some(capture) = &capture {
            capture.attach_at_both_ends(world);
        }
        let known = system.known_failures();
        let missing_work = MissingWork::new(system, plan, world, reference_wait);
        let triage = Rc::new(Self {
            known,
            capture,
            missing_work,
            matched: RefCell::default(),
            impacts: RefCell::default(),
        });
        if !triage.known.is_empty() {
            let triage = Rc::clone(&triage);
            world.accept_assertions(move |name| triage.accepts(name, None));
        }
        triage
    }

    /// The site of a run's failure, if events are its evidence.
    pub(super) fn failure_site(
        &self,
        run: &Run,
        system: &AnySystem,
        work: &Value,
    ) -> Option<FailureSite> {
        self.capture.as_ref()?;
        let last = *run.evidence(system, work).last()?;
        self.site_at_end(run.finding.as_ref()?.class(), &run.records[..=last])
    }

    /// The site of a violation whose evidence ends with this event.
    pub(super) fn site_of(&self, event: &Record) -> Option<FailureSite> {
        Some(FailureSite::of(event, self.capture.as_ref()?))
    }

    /// Like [`site_of`](Self::site_of), for the last of `records`, which may have opened a liveness goal.
    fn site_at_end(&self, rule: &str, records: &[Record]) -> Option<FailureSite> {
        let site = self.site_of(records.last()?)?;
        Some(match self.missing_work.site(rule, records) {
            Some(missing) => missing.missing_after(site),
            None => site,
        })
    }

    /// See [`FailureSite::coarse`].
    pub(super) fn coarse_site_of(&self, event: &Record) -> Option<FailureSite> {
        Some(FailureSite::coarse(event, self.capture.as_ref()?))
    }

    pub(super) fn calls(&self) -> Vec<Call> {
        self.capture.iter().flat_map(Capture::unlabelled_calls).collect()
    }

    /// Like [`calls`](Self::calls), with the operations that the whole run shows. Their labels may differ in another run.
    pub(super) fn labelled_calls(&self) -> Vec<Call> {
        self.capture.iter().flat_map(|capture| capture.calls(&capture.labels())).collect()
    }

    pub(super) fn anchors(&self) -> Anchors {
        self.capture.as_ref().map_or_default(Capture::anchors)
    }

    pub(super) fn has_entry(&self, rule: &str) -> bool {
        self.known.iter().any(|known| known.rule == rule)
    }

    /// Whether a violation is known. `event` is the last of its evidence.
    pub(super) fn accepts(&self, rule: &str, event: Option<&Record>) -> bool {
        let event = event.filter(|_| self.has_entry(rule));
        self.accepts_at(rule, event.and_then(|event| self.site_of(event)).as_ref())
    }

    /// Whether a violation at this site is known.
    pub(super) fn accepts_at(&self, rule: &str, site: Option<&FailureSite>) -> bool {
        // An entry may spell out a private value that the site's label masks.
        let secrets = self.capture.as_ref().map_or_default(Capture::secrets);
        let is_named =
            |words: &String| site.is_some_and(|site| site.is_named(&secrets.mask(words)));
        let mut is_known = false;
        for (index, known) in self.known.iter().enumerate() {
            if known.rule == rule && known.site.as_ref().is_none_or(is_named) {
                self.matched.borrow_mut().entry(index).or_default().extend(site.cloned());
                is_known = true;
            }
        }
        is_known
    }

    /// Drops the known failure of a rule's command.
    pub(super) fn sift(&self, rule: &str, result: Result<(), Finding>) -> Result<(), Finding> {
        match result {
            Err(finding) if finding.class() == rule && self.accepts(rule, None) => Ok(()),
            other => other,
        }
    }

    /// Makes the rules of a workload pass over its known failures.
    pub(super) fn apply(self: &Rc<Self>, rules: Rules, system: &AnySystem, work: &Value) -> Rules {
        if self.known.is_empty() {
            return rules;
        }
        rules.map(|inner| {
            let (system, work) = (system.clone(), work.clone());
            let fresh = Box::new(move || system.rules(&work).unwrap_or_default());
            Box::new(Lenient { inner, triage: Rc::clone(self), fresh, records: Vec::new() })
        })
    }
}

/// A judge that reports only the violations that are not known.
struct Lenient {
    inner: Box<dyn Judge>,
    triage: Rc<Triage>,
    fresh: Box<dyn Fn() -> Rules>,
    records: Vec<Record>,
}

impl Lenient {
    fn sift(&self, broken: Broken, event: Option<&Record>) -> Result<(), Broken> {
        if self.triage.accepts(&broken.rule, event) { Ok(()) } else { Err(broken) }
    }
}

impl Judge for Lenient {
    fn sees(&mut self, record: &Record) -> Result<(), Broken> {
        self.records.push(record.clone());
        self.inner.sees(record).or_else(|broken| self.sift(broken, Some(record)))
    }

    fn ends(&mut self) -> Result<(), Broken> {
        let first = match self.inner.ends() {
            Err(first) if self.triage.has_entry(&first.rule) => first,
            other => return other,
        };
        let mut all = Rules::violations(&self.fresh, &self.records, &first.rule).peekable();
        if all.peek().is_none() {
            return self.sift(first.clone(), None);
        }
        all.try_for_each(|(broken, evidence)| {
            let records = evidence.last().map(|last| &self.records[..=*last]);
            let site = records.and_then(|records| self.triage.site_at_end(&broken.rule, records));
            if self.triage.accepts_at(&broken.rule, site.as_ref()) { Ok(()) } else { Err(broken) }
        })
    }

    fn awaits_receipt(&self) -> bool {
        self.inner.awaits_receipt()
    }

    fn check_absences(&self, circumstances: &Circumstances<'_>) -> Result<(), Broken> {
        self.inner.check_absences(circumstances).or_else(|broken| self.sift(broken, None))
    }

    fn review_all(&mut self, world: &World) -> Vec<Broken> {
        self.inner.review_all(world)
    }

    fn take_doubts(&mut self) -> Vec<Complaint> {
        self.inner.take_doubts()
    }

    fn has_open_job(&self, world: &World) -> Option<bool> {
        self.inner.has_open_job(world)
    }

    fn wants_inspection(&self) -> bool {
        self.inner.wants_inspection()
    }

    fn inspection(&mut self) -> Option<(String, Inspection)> {
        self.inner.inspection()
    }

    fn final_program(&mut self) -> Option<(String, AddClient)> {
        self.inner.final_program()
    }

    fn result_command(&mut self) -> Option<(String, ResultCommand)> {
        self.inner.result_command()
    }

    fn is_settled(&self) -> Option<bool> {
        self.inner.is_settled()
    }

    fn heard(&self) -> Vec<(Subscription, bool)> {
        self.inner.heard()
    }

    fn claims(&self) -> Vec<(&'static str, Claim)> {
        self.inner.claims()
    }

    fn absence(&self) -> Absence {
        self.inner.absence()
    }

    fn terms(&self, records: &[Record]) -> Vec<Term> {
        self.inner.terms(records)
    }

    fn demands(&self) -> Vec<Demand> {
        self.inner.demands()
    }

    fn can_break(&mut self, rule: &str) -> bool {
        self.inner.can_break(rule)
    }
}
