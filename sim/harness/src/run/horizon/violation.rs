//! The violations that a run finds while it looks ahead, each with its [`Symptom`].

use std::collections::BTreeSet;

use holdover_history::check::Evidence;
use holdover_history::comparison::{Difference, replace_words};
use holdover_history::rules::late::Repetition;
use holdover_standin::Write;

use crate::rule::Broken;
use crate::run::diagnosis::Diagnosis;
use crate::run::execution::Execution;
use crate::run::trial::Failure;
use crate::system::horizon::Symptom;
use crate::wire::role_of;
use crate::world::HostFacts;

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
    pub(super) diagnosis: Option<Box<Diagnosis>>,
}

impl Violation {
    fn new(broken: Broken, source: Source, details: BTreeSet<String>) -> Self {
        let symptom = Symptom { details, ..Symptom::of_rule(&broken.rule) };
        Self { broken, source, symptom, diagnosis: None }
    }

    /// A command or an inspection reports only its first complaint, so its violations are all alike.
    pub(super) fn of_state(broken: Broken) -> Self {
        Self::new(broken, Source::State, BTreeSet::new())
    }

    /// A failure that the driver has found. The run had `workload_records` before its first skip.
    pub(super) fn of(failure: Failure, execution: &Execution<'_>, workload_records: usize) -> Self {
        let Failure { evidence, broken, diagnosis } = failure;
        let mut violation = Self::of_state(broken);
        let symptom = &mut violation.symptom;
        match &evidence {
            Evidence::Write(_) | Evidence::Writes { .. } => {
                violation.source = Source::Writes;
                add_writes(symptom, evidence.records(), execution, workload_records);
            }
            // The rows of the reference are the same in every run.
            Evidence::Output(Difference { missing, added, .. }) => {
                let hosts = execution.world.hosts();
                symptom.details.extend(missing.iter().map(|row| format!("-{row}")));
                symptom
                    .details
                    .extend(added.iter().map(|row| format!("+{}", outline(row, &hosts))));
            }
            Evidence::Missing { .. }
            | Evidence::Rows { .. }
            | Evidence::Race { .. }
            | Evidence::Takeover(_)
            | Evidence::Ids(_)
            | Evidence::State { .. } => {
                symptom.site = diagnosis.as_ref().map(|diagnosis| diagnosis.site.to_string());
            }
            Evidence::Inspection { .. }
            | Evidence::InspectedWrite { .. }
            | Evidence::InspectedRead { .. } => {}
        }
        Self { diagnosis, ..violation }
    }

    /// The detail is the explanation, which names the key. The site of an event is only a guess, and would
    /// differ between runs.
    pub(super) fn of_event(broken: Broken, hosts: &[HostFacts]) -> Self {
        let details = BTreeSet::from([outline(&broken.explanation.to_string(), hosts)]);
        Self::new(broken, Source::Event, details)
    }
}

/// The site is that of the last of the `writes`, which are indices of records. Their values are the details.
fn add_writes(
    symptom: &mut Symptom,
    mut writes: Vec<usize>,
    execution: &Execution<'_>,
    workload_records: usize,
) {
    let Execution { world, triage, .. } = execution;
    let records = world.records();
    writes.sort_unstable();
    writes.dedup();
    let site = writes.last().and_then(|last| triage.coarse_site_of(&records[*last]));
    symptom.site = site.map(|site| site.to_string());
    if let [first, second] = writes[..]
        && first < workload_records
    {
        symptom.retried = Repetition::of_retry(&execution.history(), [first, second]);
    }
    // A periodic job may send other values after faults, so only those of the workload are compared.
    if !world.faults_fired().is_empty() {
        writes.retain(|index| *index < workload_records);
    }
    let hosts = world.hosts();
    for write in writes.iter().filter_map(|index| records[*index].event.get::<Write>()) {
        let values: Vec<_> =
            write.parameters.values().map(|value| outline(value, &hosts)).collect();
        symptom.details.insert(values.join("\0"));
    }
}

/// A text without what faults may change in a correct system: numbers, ids, times and the choice of a replica.
fn outline(text: &str, hosts: &[HostFacts]) -> String {
    let by_role = hosts
        .iter()
        .fold(text.to_owned(), |text, host| text.replace(&host.name, role_of(&host.name)));
    replace_words(&by_role, |word| word.contains(char::is_numeric))
}
