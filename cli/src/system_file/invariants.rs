//! The built-in invariants over the events that programs print.
//!
//! Programs print only some of the built-in events and fields. The audit knows which invariants
//! such a log can decide, so it checks each run when the run ends. A finding that only a missing receipt
//! supports is then dropped, as it is for a system in Rust.

use std::collections::BTreeSet;

use holdover::events::design::guarantee::Guarantee;
use holdover::events::event::EventKind;
use holdover::world::Record;
use holdover_audit::{Audit, Finding, Next, RuleResult, RuleStatus, Source, Step, Verdict};
use holdover_events::event::line::{Field, Fields};
use holdover_events::invariant::{Doubt, InvariantId, PartialMonitor};
use holdover_harness::rule::{Broken, Circumstances, Claim, Demand, Judge, Subscription};
use holdover_model::design::Design;

pub(super) struct AuditedInvariants {
    guarantee: Guarantee,
    /// Whether the file has a `[guarantee]`.
    is_stated: bool,
    records: Vec<Record>,
    /// Tracks open operations, so that the run waits for them, and missing receipts.
    monitor: PartialMonitor,
    /// The invariants with a violation that no missing receipt explains.
    certain: BTreeSet<InvariantId>,
    /// The dropped findings, each with its doubt.
    excused: Vec<(Doubt, Broken)>,
    prints_outcomes: bool,
    results: Vec<RuleResult>,
}

impl AuditedInvariants {
    pub(super) fn new(stated: Option<Guarantee>) -> Self {
        let guarantee = stated.unwrap_or_default();
        let monitor = PartialMonitor::new(guarantee);
        Self {
            guarantee,
            is_stated: stated.is_some(),
            records: Vec::new(),
            monitor,
            certain: BTreeSet::new(),
            excused: Vec::new(),
            prints_outcomes: false,
            results: Vec::new(),
        }
    }
}

impl Judge for AuditedInvariants {
    fn sees(&mut self, record: &Record) -> Result<(), Broken> {
        if let Some(event) = record.event.known() {
            let violations = self.monitor.observe(record.sequence, event);
            self.certain.extend(violations.iter().map(|violation| violation.invariant));
            self.prints_outcomes |=
                matches!(event.kind(), EventKind::StatusChanged | EventKind::IntentAnswered);
            self.records.push(record.clone());
        }
        Ok(())
    }

    fn ends(&mut self) -> Result<(), Broken> {
        if self.records.is_empty() {
            return Ok(());
        }
        let design = Design { guarantee: self.guarantee, ..Design::default() };
        let mut audit = Audit::new(&design, vec![Records(self.records.iter())]);
        if self.prints_outcomes {
            audit = audit.ending_at_rest();
        }
        while !matches!(audit.step(), Step::Done) {}
        let conclusion = audit.conclude();
        self.results = conclusion.rules;
        let mut findings = conclusion.report.findings;
        findings.sort_by_key(|finding| {
            (finding.verdict != Verdict::Broken, finding.rests_on.last().map(|line| line.place))
        });
        let doubts = self.monitor.doubts();
        self.excused.clear();
        for finding in &findings {
            let own: Vec<_> = doubts.iter().filter(|doubt| is_about(doubt, finding)).collect();
            let is_excused =
                !own.is_empty() && own.iter().all(|doubt| Circumstances::UNKNOWN.excuses(doubt));
            if !is_excused || self.certain.contains(&finding.invariant) {
                return Err(broken(finding));
            }
            self.excused.extend(own.into_iter().map(|doubt| (doubt.clone(), broken(finding))));
        }
        Ok(())
    }

    fn check_absences(&self, circumstances: &Circumstances<'_>) -> Result<(), Broken> {
        let unexplained = self.excused.iter().find(|(doubt, _)| !circumstances.excuses(doubt));
        unexplained.map_or(Ok(()), |(_, broken)| Err(broken.clone()))
    }

    fn is_settled(&self) -> Option<bool> {
        self.prints_outcomes.then(|| self.monitor.complete().is_settled())
    }

    fn heard(&self) -> Vec<(Subscription, bool)> {
        let open = self.excused.iter().filter(|(doubt, _)| !doubt.is_settled);
        let of_rule = |result: &RuleResult| {
            let (name, is_checked) = (result.invariant, result.status() != RuleStatus::NotChecked);
            let is_in_doubt = open.clone().any(|(doubt, _)| doubt.violation.invariant == name);
            let could_fail = (is_checked || result.could_fail) && !is_in_doubt;
            let in_part =
                could_fail.then(|| (Subscription::part(name.as_str(), "in part"), is_checked));
            in_part
                .into_iter()
                .chain([(Subscription::Invariant { rule: name.to_string() }, could_fail)])
        };
        let missing = open.clone().map(|(doubt, broken)| {
            (Subscription::missing_receipt(&broken.rule, doubt.missing), false)
        });
        let undecided = self.monitor.undecided().into_iter();
        let undecided = undecided.map(|rule| {
            (Subscription::missing_receipt(rule.as_str(), EventKind::EffectCommitted), false)
        });
        self.results.iter().flat_map(of_rule).chain(missing).chain(undecided).collect()
    }

    fn claims(&self) -> Vec<(&'static str, Claim)> {
        if self.records.is_empty() {
            return Vec::new();
        }
        // A system that logs takeovers means them to be checked.
        let mut events = self.records.iter().filter_map(|record| record.event.known());
        let is_meant =
            self.is_stated || events.any(|event| event.kind() == EventKind::TakeoverComplete);
        let claim = |invariant: &InvariantId| {
            let claim = Claim::of(*invariant, self.guarantee);
            (invariant.as_str(), if is_meant { claim } else { claim.unstated() })
        };
        InvariantId::ALL.iter().map(claim).collect()
    }

    fn guarantee(&self) -> Option<Guarantee> {
        self.is_stated.then_some(self.guarantee)
    }

    /// None: reports would list an invariant as passed even if no program prints its events.
    fn demands(&self) -> Vec<Demand> {
        Vec::new()
    }

    fn can_break(&mut self, rule: &str) -> bool {
        InvariantId::ALL.iter().any(|invariant| invariant.as_str() == rule)
    }
}

fn is_about(doubt: &Doubt, finding: &Finding) -> bool {
    doubt.violation.invariant == finding.invariant
        && finding.rests_on.iter().any(|line| doubt.violation.subject.concerns(&line.event))
}

fn broken(finding: &Finding) -> Broken {
    let doubt =
        if finding.verdict == Verdict::Broken { "" } else { ", or an event was not printed" };
    let explanation = format!("{}{doubt}", finding.explanation);
    let subject = Box::new(finding.subject.clone());
    Broken { subject, ..Broken::new(finding.invariant.as_str(), explanation) }
}

/// Built-in events as log lines in one global order.
struct Records<'a>(std::slice::Iter<'a, Record>);

impl Source for Records<'_> {
    fn next(&mut self) -> Next<'_> {
        let Some((record, event)) = self.0.find_map(|record| Some((record, record.event.known()?)))
        else {
            return Next::End;
        };
        let placeholders = record.unsaid.as_ref().map_or(&[][..], |unsaid| &unsaid.fields);
        let mut fields = Fields::default();
        for (field, value) in
            Fields::from(event).iter().filter(|(field, _)| !placeholders.contains(field))
        {
            fields.set(field, value.clone());
        }
        fields.set(Field::Host, &*record.host);
        fields.set(Field::Order, record.sequence);
        Next::Line(record.sequence + 1, fields)
    }
}
