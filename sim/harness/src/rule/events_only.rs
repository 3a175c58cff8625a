//! A judge without its goals, inspections, commands and final check.

use super::{Absence, Broken, Claim, Demand, Judge, Subscription, Term};
use crate::world::Record;

pub(super) struct EventsOnly(pub(super) Box<dyn Judge>);

impl Judge for EventsOnly {
    fn sees(&mut self, record: &Record) -> Result<(), Broken> {
        self.0.sees(record)
    }

    fn heard(&self) -> Vec<(Subscription, bool)> {
        self.0.heard()
    }

    fn absence(&self) -> Absence {
        self.0.absence()
    }

    fn claims(&self) -> Vec<(&'static str, Claim)> {
        self.0.claims()
    }

    fn terms(&self, records: &[Record]) -> Vec<Term> {
        self.0.terms(records)
    }

    fn demands(&self) -> Vec<Demand> {
        self.0.demands()
    }

    fn can_break(&mut self, rule: &str) -> bool {
        self.0.can_break(rule)
    }
}
