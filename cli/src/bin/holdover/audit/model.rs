//! `--against-model`: validation of the logs against the design's model.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use holdover_audit::{Next, Place, Source, read_event};
use holdover_model::design::Design;
use holdover_model::event::line::{Field, Fields, Value};
use holdover_model::validate::{Role, Validation, WrongStep};

/// The state of the validation.
#[derive(Debug)]
pub(super) struct Model {
    validation: Validation,
    /// The latest `number` of each host.
    numbers: BTreeMap<String, u64>,
    /// The number of lines that came out of order.
    late: u64,
    /// Hosts that are no longer compared, because one of their events lacks exact values.
    inexact: BTreeSet<String>,
    /// The first event that the design does not allow, with its location.
    pub(super) wrong: Option<(Place, Box<WrongStep>)>,
}

impl Model {
    pub(super) fn new(design: &Design) -> Self {
        let validation = Validation::of_log(design);
        Self {
            validation,
            numbers: BTreeMap::new(),
            late: 0,
            inexact: BTreeSet::new(),
            wrong: None,
        }
    }

    fn record_line(&mut self, place: Place, fields: &Fields<'_>) {
        // Later mismatches would only follow from the first.
        if self.wrong.is_some() {
            return;
        }
        let host = match fields.get(Field::Host) {
            Some(Value::Text(name)) => name.to_string(),
            _ => format!("the host of log {}", place.source + 1),
        };
        if let Some(number) = fields.get(Field::Number).and_then(Value::number) {
            match self.numbers.get(&host) {
                // A redelivery.
                Some(latest) if number == *latest => return,
                Some(latest) if number < *latest => return self.late += 1,
                _ => self.numbers.insert(host.clone(), number),
            };
        }
        let Some(read) = fields.read().ok().filter(|_| !self.inexact.contains(&host)) else {
            // The audit reports invalid lines. The model cannot step over a placeholder.
            self.inexact.extend(read_event(fields).is_ok().then_some(host));
            return;
        };
        if let Err(wrong) = self.validation.takes(&host, &read.event) {
            self.wrong = Some((place, wrong));
        }
    }

    /// Lists the input that was not compared with the design.
    pub(super) fn unjudged(&self) -> Vec<String> {
        let unheard = self.validation.unheard().into_iter();
        let mut lines: Vec<_> =
            unheard.map(|role: Role| format!("no events from the {role}")).collect();
        if self.validation.unjudged() > 0 {
            lines.push(format!("{} events lack `attempt_id`", self.validation.unjudged()));
        }
        lines.extend(
            self.validation.missing().map(|kind| format!("a step that lacks its {kind} receipt")),
        );
        if self.late > 0 {
            lines.push(format!("{} lines are out of order", self.late));
        }
        lines.extend(
            self.inexact
                .iter()
                .map(|host| format!("{host}: its events are not in the strict receipt format")),
        );
        lines
    }
}

/// A log whose events also go to the model, if there is one.
pub(super) struct Held<S> {
    pub(super) log: S,
    /// The index of the log.
    pub(super) number: usize,
    pub(super) model: Option<Rc<RefCell<Model>>>,
}

impl<S: Source> Source for Held<S> {
    fn next(&mut self) -> Next<'_> {
        let next = self.log.next();
        if let (Next::Line(line, fields), Some(model)) = (&next, &self.model) {
            model.borrow_mut().record_line(Place { source: self.number, line: *line }, fields);
        }
        next
    }
}
