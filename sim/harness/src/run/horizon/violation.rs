//! The violations that a run finds while it looks ahead, each with its [`Symptom`].

use std::collections::BTreeSet;

use holdover_history::comparison::{changed_rows, replace_words};
use holdover_standin::Write;

use crate::rule::Broken;
use crate::run::stoppage::StoppedWork;
use crate::system::horizon::Symptom;
use crate::wire::role_of;
use crate::world::{HostFacts, Record};

/// The check that has found a violation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Source {
    /// A rule has rejected an event, which no run can overlook.
    Event,
    /// The writes to stand-ins. They never expire, but a later write may repair them.
    Writes,
    /// The state at one moment. It may be different before and after.
    State,
}

pub(super) struct Violation {
    pub(super) broken: Broken,
    pub(super) source: Source,
    pub(super) symptom: Symptom,
    /// Set if it is about rows.
    pub(super) rows: Option<Box<StoppedWork>>,
}

impl Violation {
    fn new(broken: Broken, source: Source, details: BTreeSet<String>) -> Self {
        let symptom = Symptom { details, ..Symptom::of_rule(&broken.rule) };
        Self { broken, source, symptom, rows: None }
    }

    /// A command or an inspection reports only its first complaint, so its violations are all alike.
    pub(super) fn of_state(broken: Broken) -> Self {
        Self::new(broken, Source::State, BTreeSet::new())
    }

    /// The details are the rows that differ. Those of the reference are the same in every run.
    pub(super) fn of_result(broken: Broken, hosts: &[HostFacts]) -> Self {
        let [missing, added] = changed_rows(&broken.explanation).unwrap_or_default();
        let missing = missing.into_iter().map(|row| format!("-{row}"));
        let added = added.into_iter().map(|row| format!("+{}", outline(row, hosts)));
        let details = missing.chain(added).collect();
        Self::new(broken, Source::State, details)
    }

    /// The site is the table.
    pub(super) fn of_rows(rows: StoppedWork) -> Self {
        let mut violation = Self::of_state(rows.broken.clone());
        violation.symptom.site = Some(rows.site.to_string());
        Self { rows: Some(rows.into()), ..violation }
    }

    /// The detail is the explanation, which names the key. The site of an event is only a guess, and would
    /// differ between runs.
    pub(super) fn of_event(broken: Broken, hosts: &[HostFacts]) -> Self {
        let details = BTreeSet::from([outline(&broken.explanation, hosts)]);
        Self::new(broken, Source::Event, details)
    }

    /// `site` is that of the last of the `writes`, and their values are the details.
    pub(super) fn of_writes<'a>(
        broken: Broken,
        site: Option<String>,
        writes: impl Iterator<Item = &'a Record>,
        hosts: &[HostFacts],
    ) -> Self {
        let values = |write: &Write| {
            let values = write.parameters.values().map(|value| outline(value, hosts));
            values.collect::<Vec<_>>().join("\0")
        };
        let details = writes.filter_map(|record| record.event.get()).map(values).collect();
        let mut violation = Self::new(broken, Source::Writes, details);
        violation.symptom.site = site;
        violation
    }
}

/// A text without what faults may change in a correct system: numbers, ids, times and the choice of a replica.
fn outline(text: &str, hosts: &[HostFacts]) -> String {
    let by_role = hosts
        .iter()
        .fold(text.to_owned(), |text, host| text.replace(&host.name, role_of(&host.name)));
    replace_words(&by_role, |word| word.contains(char::is_numeric))
}
