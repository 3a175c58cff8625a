//! The five rule forms that check events.

use std::collections::BTreeMap;
use std::sync::Arc;

use holdover::situation::Situation;
use holdover::world::{Record, Sight};
use holdover_engine::evidence::{EVIDENCE_IS_WHOLE, conceal};
use holdover_harness::rule::{Absence, Broken, Demand, Judge, Rules, Subscription, Term};

use super::selector::{Event, Selector};

pub(super) struct EventRule {
    pub(super) name: String,
    pub(super) events: Selector,
    pub(super) by: Vec<String>,
    pub(super) form: Form,
    pub(super) allows_absent: bool,
}

pub(super) enum Form {
    Unique,
    Never,
    Monotonic { field: String },
    MapsToOne { field: String },
    Eventually { then: Selector },
}

/// The values of the `by` fields.
type Key = Vec<String>;

/// The state of a rule in one run.
struct Checker {
    rule: Arc<EventRule>,
    is_exercised: bool,
    /// The host and field value of each key's last event. For `eventually`, the open keys.
    last: BTreeMap<Key, (Arc<str>, String)>,
    /// For `eventually`, every key so far, with the host of a follow-up that came before any event.
    early: BTreeMap<Key, Option<Arc<str>>>,
}

impl EventRule {
    pub(super) fn checker(self: &Arc<Self>) -> Rules {
        let (last, early) = Default::default();
        Rules::custom(Checker { rule: Arc::clone(self), is_exercised: false, last, early })
    }

    /// The situation that some run must reach for the rule to count as checked.
    pub(super) fn exercised(self: &Arc<Self>) -> Option<Situation> {
        let rule = Arc::clone(self);
        let detector = move |sight: &Sight<'_>| matches!(sight, Sight::Event(record) if rule.is_exercised_by(record));
        let meaning = format!("A program prints the event {}.", self.events.names.join(" or "));
        let is_required = self.needs_event() && !self.allows_absent;
        is_required.then(|| Situation::new(&self.name, &meaning, move || detector.clone()))
    }

    /// A plain `never` rule holds precisely because its event is absent.
    fn needs_event(&self) -> bool {
        !matches!(self.form, Form::Never) || self.events.has_filter()
    }

    fn is_exercised_by(&self, record: &Record) -> bool {
        match self.form {
            Form::Never => self.events.candidate(record).is_some(),
            _ => self.events.select(record).is_some(),
        }
    }

    fn meaning(&self) -> String {
        let events = &self.events;
        let per = if self.by.is_empty() {
            String::new()
        } else {
            format!(" per {}", self.by.join(" and "))
        };
        match &self.form {
            Form::Unique => format!("`{events}` occurs at most once{per}."),
            Form::Never => format!("`{events}` never occurs."),
            Form::Monotonic { field } => format!("In `{events}`, {field} never decreases{per}."),
            Form::MapsToOne { field } => format!("In `{events}`, {field} has one value{per}."),
            Form::Eventually { then } => format!("`{events}` is followed by `{then}`{per}."),
        }
    }

    fn key(&self, event: &Event<'_>) -> Result<Key, String> {
        self.by.iter().map(|path| event.require(path)).collect()
    }

    fn subject(&self, key: &[String]) -> String {
        let pairs: Vec<_> =
            self.by.iter().zip(key).map(|(path, value)| pair(path, value)).collect();
        let separator = if pairs.is_empty() { "" } else { " for " };
        format!("`{}`{separator}{}", self.events, pairs.join(", "))
    }
}

impl Checker {
    /// Returns the violation that a record causes, or an error if it lacks a usable field.
    fn check(&mut self, record: &Record) -> Result<Option<String>, String> {
        let (rule, host) = (&*self.rule, &record.host);
        if let Form::Eventually { then } = &rule.form
            && let Some(event) = then.select(record)
        {
            let key = rule.key(&event)?;
            self.last.remove(&key);
            self.early.entry(key).or_insert_with(|| Some(Arc::clone(host)));
        }
        let Some(event) = rule.events.select(record) else { return Ok(None) };
        let key = rule.key(&event)?;
        let mut replace =
            |value: &str| self.last.insert(key.clone(), (Arc::clone(host), value.into()));
        let change = |field: &str, value: &str, (other, before): (Arc<str>, String)| {
            format!(
                "has {} on {host} after {} on {other}",
                pair(field, value),
                pair(field, &before)
            )
        };
        let violation = match &rule.form {
            Form::Never => return Ok(Some(format!("{host} printed {}", record.event))),
            Form::Unique => {
                replace("").map(|(first, _)| format!("occurred on {first} and again on {host}"))
            }
            Form::MapsToOne { field } => {
                let value = event.require(field)?;
                replace(&value)
                    .filter(|last| last.1 != value)
                    .map(|last| change(field, &value, last))
            }
            Form::Monotonic { field } => {
                let value = event.require(field)?;
                if !value.parse().is_ok_and(f64::is_finite) {
                    return Err(format!("{field}={value} of `{}` is not a number", rule.events));
                }
                replace(&value)
                    .filter(|last| is_less(&value, &last.1))
                    .map(|last| change(field, &value, last))
            }
            Form::Eventually { .. } => {
                // A worker can finish a job before the client has printed that it submitted it.
                let early = self.early.insert(key.clone(), None).flatten();
                if early.is_none_or(|other| other == *host) {
                    replace("");
                }
                None
            }
        };
        Ok(violation.map(|violation| format!("{} {violation}", rule.subject(&key))))
    }
}

/// A field with its value. A credential gets quotes if a report could not otherwise tell where it ends.
fn pair(field: &str, value: &str) -> String {
    let plain = format!("{field}={value}");
    let quoted = format!("{field}={}", serde_json::Value::from(value));
    let concealed = conceal(&quoted);
    if concealed == quoted || conceal(&plain) == concealed.replace('"', "") {
        plain
    } else {
        quoted
    }
}

/// Compares integers exactly, because 64-bit tokens do not fit a float.
fn is_less(one: &str, other: &str) -> bool {
    match (one.parse::<i128>(), other.parse::<i128>()) {
        (Ok(one), Ok(other)) => one < other,
        _ => one.parse::<f64>().ok() < other.parse::<f64>().ok(),
    }
}

impl Judge for Checker {
    fn sees(&mut self, record: &Record) -> Result<(), Broken> {
        self.is_exercised = self.is_exercised || self.rule.is_exercised_by(record);
        match self.check(record) {
            Ok(None) => Ok(()),
            Ok(Some(violation)) => Err(Broken::new(&self.rule.name, violation)),
            Err(problem) => Err(Broken::new(
                EVIDENCE_IS_WHOLE,
                format!("cannot check {}: {problem}", self.rule.name),
            )),
        }
    }

    fn ends(&mut self) -> Result<(), Broken> {
        match (&self.rule.form, self.last.keys().next()) {
            (Form::Eventually { then }, Some(key)) => {
                let subject = self.rule.subject(key);
                Err(Broken::new(
                    &self.rule.name,
                    format!("{subject} was never followed by `{then}`"),
                ))
            }
            _ => Ok(()),
        }
    }

    fn is_settled(&self) -> Option<bool> {
        matches!(self.rule.form, Form::Eventually { .. }).then(|| self.last.is_empty())
    }

    fn heard(&self) -> Vec<(Subscription, bool)> {
        let EventRule { name, events, .. } = &*self.rule;
        Vec::from_iter(
            self.rule
                .needs_event()
                .then(|| (Subscription::event(name, events.to_string()), self.is_exercised)),
        )
    }

    fn absence(&self) -> Absence {
        if self.rule.allows_absent { Absence::IsAllowed } else { Absence::Fails }
    }

    fn terms(&self, records: &[Record]) -> Vec<Term> {
        let EventRule { name, events, form, allows_absent, .. } = &*self.rule;
        let term = |field: &str, value: &str| {
            let term = Term::new(name, field, value, *allows_absent);
            if matches!(form, Form::Never) { term.forbidden() } else { term }
        };
        let mut terms = events.terms(records, &term);
        if let Form::Eventually { then } = form {
            terms.extend(then.terms(records, &term));
        }
        terms
    }

    fn demands(&self) -> Vec<Demand> {
        vec![Demand { name: self.rule.name.clone(), meaning: self.rule.meaning() }]
    }

    fn can_break(&mut self, rule: &str) -> bool {
        rule == self.rule.name || rule == EVIDENCE_IS_WHOLE
    }
}
