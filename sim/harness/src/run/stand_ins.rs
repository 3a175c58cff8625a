//! The check of the stand-ins' default rules, apart from `work-finishes`.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use holdover_history::rules::{self, Violation, data, keys, once, stale};
use holdover_history::{Alignment, Baseline, History};

use super::Execution;
use super::failure_site::FailureSite;
use super::finding::Finding;
use super::reference_plan::{ReferencePlan, WAIT};
use super::references::References;
use crate::plan::Plan;
use crate::rule::Broken;
use crate::stand_in::facts::{Fact, FactWatch, Facts};
use crate::stand_in::question::Question;
use crate::stand_in::rules::evidence;
use crate::stand_in::wording::Wording;
use crate::stand_in::{DefaultRule, StandIn, Write};
use crate::system::AnySystem;
use crate::world::World;

/// The stand-ins of a run.
pub(super) struct StandIns {
    pub(super) all: Vec<StandIn>,
    facts: Rc<RefCell<FactWatch>>,
    /// The facts of the latest comparison of the writes. A later write may undo them.
    of_writes: RefCell<Facts>,
    /// Likewise, for the work that had not finished.
    pub(super) of_work: RefCell<Facts>,
    /// Whether some work had not finished at the latest check.
    pub(super) has_open_work: Cell<bool>,
}

impl StandIns {
    pub(super) fn attach(system: &AnySystem, world: &mut World) -> Option<Rc<Self>> {
        let all = Some(system.stand_ins()).filter(|all| !all.is_empty())?;
        Some(Rc::new(Self {
            facts: FactWatch::attach(&all, world),
            all,
            of_writes: RefCell::default(),
            of_work: RefCell::default(),
            has_open_work: Cell::new(false),
        }))
    }

    /// Whether a rule judges the writes to a host.
    pub(super) fn checks(&self, rule: DefaultRule, host: &str) -> bool {
        self.all.iter().any(|stand_in| stand_in.name == host && stand_in.has_rule(rule))
    }

    pub(super) fn has_rule(&self, rule: DefaultRule) -> bool {
        self.all.iter().any(|stand_in| stand_in.has_rule(rule))
    }

    pub(super) fn facts(&self, world: &World, finding: Option<&Finding>) -> Facts {
        let mut facts = self.facts.borrow_mut();
        let records = world.records();
        let mut repeated_ns = 0..0;
        if let Some(Finding::Broken(broken)) = finding
            && let Some(&[first, second]) = evidence(broken, &records).as_deref()
        {
            if broken.rule == DefaultRule::EffectOnce.name() {
                repeated_ns = records[first].at_ns..records[second].at_ns;
            }
        } else if let Some(finding) = finding
            && world.faults_fired().is_empty()
        {
            // No program has failed if a rule rejects what it did.
            if finding.host().is_some() || finding.is_saved_as(super::EVERYTHING_SETTLES) {
                facts.blame_latest_guess(finding.host(), world);
            }
        } else if finding.is_none() && !world.faults_fired().is_empty() {
            facts.excuse_effects();
        }
        // A run that fails has not shown how its work ends.
        if finding.is_none() {
            for (host, operation, fact) in
                self.of_writes.take().into_iter().chain(self.of_work.take())
            {
                facts.add(&host, &operation, fact);
            }
        }
        facts.finish(world, &repeated_ns)
    }
}

/// What a comparison has found.
#[derive(Default)]
struct Findings<'a> {
    violations: Vec<Violation<'a>>,
    facts: Facts,
    has_compared_data: bool,
}

impl Execution {
    /// A refund or a newer write may still follow, so a violation has to last.
    pub(super) fn check_stand_ins(
        &mut self,
        system: &AnySystem,
        plan: &Plan,
    ) -> Result<(), Finding> {
        let mut waits = [self.settles_within / 5, self.settles_within * 4 / 5].into_iter();
        while let Some(broken) = self.stand_in_violations(system, plan).into_iter().next() {
            let wait = waits.next().filter(|_| broken.rule != DefaultRule::OneIntentPerKey.name());
            if wait.is_none_or(|wait| self.advance(|world| world.wait_for(wait)).is_err()) {
                return Err(Finding::Broken(broken));
            }
        }
        Ok(())
    }

    /// A client that fails or hangs after a rejected key is only the symptom.
    pub(super) fn root_cause(
        &mut self,
        finding: Finding,
        system: &AnySystem,
        plan: &Plan,
    ) -> Finding {
        let is_symptom = finding.aborts_run() || finding.is_saved_as(super::EVERYTHING_SETTLES);
        if !is_symptom || self.stand_ins.is_none() || keys::reuses(&self.history()).next().is_none()
        {
            return finding;
        }
        let mut all = self.stand_in_violations(system, plan).into_iter();
        all.find(|one| one.rule == DefaultRule::OneIntentPerKey.name())
            .map_or(finding, Finding::Broken)
    }

    /// Whether the run is compared with references. Otherwise it is as one of them, which define what is right.
    pub(super) fn is_compared(&self) -> bool {
        !self.world.faults_fired().is_empty() || self.is_looking_ahead()
    }

    pub(super) fn is_looking_ahead(&self) -> bool {
        self.runner.muted.borrow().is_some()
    }

    /// The violations so far, apart from known ones.
    pub(super) fn stand_in_violations(&mut self, system: &AnySystem, plan: &Plan) -> Vec<Broken> {
        let Some(stand_ins) = self.stand_ins.clone() else { return Vec::new() };
        let has_write =
            self.world.records().iter().any(|record| record.event.get::<Write>().is_some());
        let may_have_write = has_write || self.sights.borrow().has_unwatched_request();
        if system.skips_verdict() || !stand_ins.has_rule(DefaultRule::EffectOnce) || !may_have_write
        {
            return Vec::new();
        }
        let history = self.history();
        let references = self.references(system, plan);
        // A short run does not show whether a write is periodic.
        let needs_baseline = self.is_compared()
            || once::has_repetition(&history)
            || self.world.now() < WAIT
            || stand_ins.has_rule(DefaultRule::SameData);
        let baseline = needs_baseline.then(|| references.baseline());
        let is_usable = baseline.as_ref().is_none_or(|baseline| !baseline.runs.is_empty());
        let baseline = baseline.unwrap_or_default();
        // Without faults, there is no retry that could explain another nonce.
        let literal = Baseline::default();
        let mut violations =
            keys::violations(&history, if self.is_compared() { &baseline } else { &literal });
        let mut facts = stand_ins.facts.borrow_mut();
        for (effect, gap) in once::gaps(&baseline) {
            facts.add(&effect.host, &effect.write.operation, gap.into());
        }
        for [_, retry] in keys::reuses(&history).filter(|_| violations.is_empty()) {
            facts.add(&retry.host, &retry.write.operation, Fact::RetryDiffers);
        }
        if let Some(last) = history.writes.last().filter(|_| !is_usable) {
            facts.add(&last.host, "", Fact::NoReference);
        }
        drop(facts);
        let mut findings = Findings { has_compared_data: true, ..Findings::default() };
        if is_usable && self.is_compared() {
            findings = self.confirmed_findings(&stand_ins, &history, &references, &baseline);
        }
        let has_data =
            data::applies(&baseline, |host| stand_ins.checks(DefaultRule::SameData, host));
        if has_data {
            self.judged.entry(DefaultRule::SameData.name().into()).or_default();
        }
        for (rule, applies) in [
            (DefaultRule::EffectOnce, is_usable && once::applies(&history, &baseline)),
            (DefaultRule::OneIntentPerKey, keys::applies(&history)),
            (DefaultRule::NoStaleOverwrite, stale::applies(&baseline)),
            (DefaultRule::SameData, has_data && findings.has_compared_data),
        ] {
            if applies {
                self.count_as_judged(rule);
            }
        }
        violations.append(&mut findings.violations);
        self.sort_out(&stand_ins, system, &violations, findings.facts)
    }

    pub(super) fn count_as_judged(&mut self, rule: DefaultRule) {
        self.compared.insert(rule.subscription());
        self.judged.insert(rule.name().into(), true);
    }

    /// The baseline has other seeds, so what it finds must also differ from this run without its faults.
    fn confirmed_findings<'a>(
        &self,
        stand_ins: &StandIns,
        history: &'a History,
        references: &References<'_>,
        baseline: &Baseline,
    ) -> Findings<'a> {
        let compare = |baseline: &Baseline, whole: &ReferencePlan| {
            let mut findings = compare(stand_ins, history, references, baseline, whole);
            // Time alone may cause a write that the references are too short to show.
            if self.is_looking_ahead() {
                findings.violations.retain(|violation| violation.doubt.is_none());
            }
            findings
        };
        let suspected = compare(baseline, &references.timed(0));
        if suspected.violations.is_empty() {
            return suspected;
        }
        let last_ns = suspected.violations.iter().map(|one| one.pair[1].at_ns);
        let last_ns =
            last_ns.chain(history.writes.last().map(|write| write.at_ns)).max().unwrap_or(0);
        let twin =
            references.twin(self.twin_length(references.plan, Duration::from_nanos(last_ns)));
        let runs = baseline.runs.iter().cloned().chain(references.observe(&twin).history.clone());
        compare(&Baseline::learn(runs.collect()), &twin)
    }

    /// The time for which a twin must last to show what happens by the time `last`.
    pub(super) fn twin_length(&self, plan: &Plan, last: Duration) -> Duration {
        // Skipped time has a control of its own.
        let longest = Duration::from_micros(plan.heal_at_us) + 2 * self.settles_within;
        // Rounding lets the candidates of a shrinking share the run.
        Duration::from_secs((last.min(longest) + WAIT).as_secs().next_power_of_two())
    }

    /// Drops the known violations, and keeps the doubtful ones as questions.
    fn sort_out(
        &self,
        stand_ins: &StandIns,
        system: &AnySystem,
        violations: &[Violation<'_>],
        mut facts: Facts,
    ) -> Vec<Broken> {
        let wording = Wording { stand_ins: &stand_ins.all, interface: system.interface() };
        let records = self.world.records();
        let mut broken = Vec::new();
        for violation in violations {
            let rule = DefaultRule::of(&violation.breach);
            let second = violation.pair[1];
            let site = || self.site_of_write(second);
            if self.triage.has_entry(rule.name())
                && self.triage.accepts_at(rule.name(), site().as_ref())
            {
                continue;
            }
            match violation.doubt {
                None => broken.push(wording.broken(violation, &records)),
                Some(doubt) => {
                    let question = Question {
                        doubt,
                        rule: rule.name().into(),
                        site: site().map(|site| site.entry(&std::collections::BTreeSet::new())),
                        route: second.write.route.clone(),
                        faults: self.faults_in_words(),
                        evidence: Wording::evidence(violation),
                    };
                    facts.insert((
                        second.host.to_string(),
                        second.write.operation.clone(),
                        Fact::Question(Box::new(question)),
                    ));
                }
            }
        }
        if !self.is_looking_ahead() {
            stand_ins.of_writes.replace(facts);
        }
        broken
    }

    fn site_of_write(&self, write: &holdover_history::OutsideWrite) -> Option<FailureSite> {
        if let Some(record) = write.record {
            return self.triage.site_of(&self.world.records()[record]);
        }
        let mut calls = self.triage.labelled_calls();
        calls.retain(super::history::is_own_call);
        Some(FailureSite::of_call(&calls[write.call?], &calls))
    }

    pub(super) fn faults_in_words(&self) -> Vec<String> {
        self.world.faults_fired().iter().map(|fired| fired.fault.past()).collect()
    }
}

fn compare<'a>(
    stand_ins: &StandIns,
    history: &'a History,
    references: &References<'_>,
    baseline: &Baseline,
    whole: &ReferencePlan,
) -> Findings<'a> {
    let mut violations = once::violations(history, baseline);
    violations.extend(stale::violations(history, baseline));
    let mut further = rules::repeated_by_request(history, baseline, |exceeds| {
        references.both(whole, history, baseline, exceeds)
    });
    further.extend(rules::undeclared_repeats(history, baseline));
    let mut findings = Findings::default();
    let is_checked = |host: &str| stand_ins.checks(DefaultRule::SameData, host);
    if data::applies(baseline, is_checked) && !data::has_second_request(history) {
        let is_exact =
            |host: &str| stand_ins.all.iter().any(|one| one.has_exact_data && one.name == host);
        let differences =
            |references: &[&History]| data::differences(history, references, baseline, &is_exact);
        let differs = |reference: &History| !differences(&[reference]).is_empty();
        let matched = references.both(whole, history, baseline, &differs);
        let usual: Vec<_> = matched.iter().map(|one| &*one.history).collect();
        // With several uncertain requests, any subset of them gives a right value.
        findings.has_compared_data = usual.first().is_some_and(|most| {
            let uncertain_count = Alignment::of(history, most, baseline).uncertain_count();
            !differs(most) || uncertain_count == 0 || uncertain_count == 1 && usual.len() == 2
        });
        if findings.has_compared_data {
            let differences = differences(&usual);
            further.extend(
                differences.violations.into_iter().filter(|one| is_checked(&one.pair[1].host)),
            );
            for write in differences.recorded.into_iter().filter(|write| is_checked(&write.host)) {
                findings.facts.insert((
                    write.host.to_string(),
                    write.write.operation.clone(),
                    Fact::RecordedState,
                ));
            }
        }
    }
    // One route has one verdict.
    for violation in further {
        let route = |one: &Violation<'a>| (&one.pair[1].host, &one.pair[1].write.operation);
        if violations.iter().all(|other| {
            route(other) != route(&violation) || other.doubt.is_some() && violation.doubt.is_none()
        }) {
            violations.push(violation);
        }
    }
    Findings { violations, ..findings }
}
