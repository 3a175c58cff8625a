//! The built-in invariants over the events that programs print.
//!
//! Programs print only some of the built-in events and fields. The audit knows which invariants
//! such a log can decide, so it checks each run when the run ends.

use holdover::events::design::guarantee::Guarantee;
use holdover::events::event::EventKind;
use holdover::events::event::line::{Field, Fields};
use holdover::events::invariant::{InvariantId, Monitor};
use holdover::rule::{Broken, Demand, Judge};
use holdover::world::Record;
use holdover_audit::{Audit, Next, RuleResult, RuleStatus, Source, Step, Verdict};
use holdover_model::design::Design;

pub(super) struct AuditedInvariants {
    guarantee: Guarantee,
    records: Vec<Record>,
    /// Tracks open operations, so that the run waits for them.
    monitor: Monitor,
    prints_outcomes: bool,
    results: Vec<RuleResult>,
}

impl AuditedInvariants {
    pub(super) fn new(guarantee: Guarantee) -> Self {
        let monitor = Monitor::new(guarantee);
        Self {
            guarantee,
            records: Vec::new(),
            monitor,
            prints_outcomes: false,
            results: Vec::new(),
        }
    }
}

impl Judge for AuditedInvariants {
    fn sees(&mut self, record: &Record) -> Result<(), Broken> {
        if let Some(event) = record.event.known() {
            self.monitor.observe_each(event);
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
        let findings = conclusion.report.findings.into_iter();
        let first = findings.min_by_key(|finding| {
            (finding.verdict != Verdict::Broken, finding.rests_on.last().map(|line| line.place))
        });
        first.map_or(Ok(()), |finding| {
            let doubt = if finding.verdict == Verdict::Broken {
                ""
            } else {
                ", or an event was not printed"
            };
            Err(Broken {
                rule: finding.invariant.as_str().into(),
                host: None,
                explanation: finding.explanation + doubt,
                subject: Box::new(finding.subject),
            })
        })
    }

    fn is_settled(&self) -> Option<bool> {
        self.prints_outcomes.then(|| self.monitor.is_settled())
    }

    fn heard(&self) -> Vec<(String, bool)> {
        let of_rule = |result: &RuleResult| {
            let (name, is_checked) = (result.invariant, result.status() != RuleStatus::NotChecked);
            let could_fail = is_checked || result.could_fail;
            let in_part = could_fail.then(|| (format!("{name} (in part)"), is_checked));
            in_part.into_iter().chain([(name.to_string(), could_fail)])
        };
        self.results.iter().flat_map(of_rule).collect()
    }

    /// None: reports would list an invariant as passed even if no program prints its events.
    fn demands(&self) -> Vec<Demand> {
        Vec::new()
    }

    fn can_break(&mut self, rule: &str) -> bool {
        InvariantId::ALL.iter().any(|invariant| invariant.as_str() == rule)
    }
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
