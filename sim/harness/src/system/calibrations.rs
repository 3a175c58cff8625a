//! The results of each workload's fault-free runs, for [`Rule::same_result`](crate::rule::Rule::same_result).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use super::memo::Memo;
use crate::evidence::Secrets;
use crate::rule::Reference;

pub(crate) struct Calibration {
    /// The time that jobs need after the clients have finished.
    pub(crate) wait: Duration,
    /// For each rule, its reference or the reason why there is none.
    pub(crate) rules: BTreeMap<String, Result<Arc<Reference>, String>>,
    /// Those of its runs, whose output a note quotes.
    pub(crate) secrets: Secrets,
}

/// The calibration of each workload.
pub(crate) type Calibrations = Memo<Calibration>;

/// A remark on the comparisons of a rule.
pub(crate) struct Note {
    pub(crate) text: String,
    /// The rule, if the remark says why it was not checked.
    pub(crate) unchecked: Option<String>,
}

impl Calibrations {
    /// Says what each rule ignores in the workload with this key, or else in the first that ran, and
    /// why any workload was not compared.
    pub(crate) fn notes(&self, key: impl FnOnce() -> String) -> Vec<Note> {
        let entries = self.results();
        let Some(first) = entries.first() else { return Vec::new() };
        let key = key();
        let (main, _) = entries.iter().find(|(other, _)| *other == key).unwrap_or(first);
        let (mut notes, mut gaps) = (Vec::new(), BTreeSet::new());
        for (key, calibration) in &entries {
            let is_main = key == main;
            for (rule, reference) in &calibration.rules {
                match (gap(reference), reference) {
                    (Some(gap), _) if is_main => {
                        let gap = calibration.secrets.mask_displayed(gap);
                        let text = format!("{rule} is not checked, because {gap}");
                        notes.push(Note { text, unchecked: Some(rule.clone()) });
                    }
                    (Some(_), _) => drop(gaps.insert(rule.clone())),
                    (None, Ok(reference)) if is_main && !reference.ignored().is_empty() => {
                        let ignored =
                            calibration.secrets.mask_displayed(&reference.ignored().join("; "));
                        let text = format!("{rule} ignores what varies without faults: {ignored}.");
                        notes.push(Note { text, unchecked: None });
                    }
                    (None, _) => {}
                }
            }
        }
        notes.extend(gaps.into_iter().map(|rule| Note {
            text: format!(
                "{rule} is not checked in some workloads, whose output is empty or unstable \
                 without faults."
            ),
            unchecked: Some(rule),
        }));
        notes
    }
}

/// The reason why a rule could not have failed for a changed value, if so.
fn gap(reference: &Result<Arc<Reference>, String>) -> Option<&str> {
    match reference {
        Err(reason) => Some(reason),
        Ok(reference) if reference.is_empty() => Some("its command prints nothing without faults."),
        Ok(reference) if !reference.has_stable_value() => {
            Some("every value that its command prints varies without faults.")
        }
        Ok(_) => None,
    }
}
