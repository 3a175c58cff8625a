//! The effects of a workload's fault-free runs, counted by intent.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::log::{Entry, Log, group};
use crate::rule::comparison::{RecordMasks, is_generated, replace_words};

/// The fault-free effects that are alike in some way.
#[derive(Clone, Copy)]
pub(super) struct Class {
    /// The most in one run.
    pub(super) count: usize,
    /// The most that one run has not taken back.
    pub(super) lasting: usize,
    /// The most in one run that differ only in their times.
    pub(super) equal: usize,
    /// Whether every run has as many.
    pub(super) is_stable: bool,
}

impl Class {
    /// Whether equal requests are normal and have no fixed number, as with a heartbeat.
    pub(super) fn is_erratic(&self) -> bool {
        !self.is_stable && self.equal > 1
    }
}

#[derive(Default)]
pub(crate) struct Reference {
    pub(crate) runs: Vec<Arc<Log>>,
    masks: RecordMasks,
    /// The words that look generated, but occur in every run.
    constants: BTreeSet<String>,
    pub(super) intents: BTreeMap<String, Class>,
    pub(super) outlines: BTreeMap<String, Class>,
    pub(super) operations: BTreeMap<String, Class>,
}

impl Reference {
    pub(crate) fn learn(runs: Vec<Arc<Log>>) -> Self {
        let rows = runs.iter().map(|run| {
            let landed = run.entries.iter().filter(|entry| entry.write.has_landed());
            landed.map(|entry| &entry.row[..]).collect()
        });
        let masks = RecordMasks::learn(rows.collect());
        let words = runs.iter().map(|run| {
            let mut words = BTreeSet::new();
            for (_, value) in run.entries.iter().flat_map(|entry| &entry.row) {
                replace_words(value, |word| {
                    is_generated(word) && !run.is_issued(word) && words.insert(word.to_owned())
                });
            }
            words
        });
        let constants = words.reduce(|one, other| &one & &other).unwrap_or_default();
        let mut reference = Self { runs, masks, constants, ..Self::default() };
        reference.intents = reference.classes(|entry| reference.intent(entry));
        reference.outlines = reference.classes(|entry| entry.outline.clone());
        reference.operations = reference.classes(|entry| entry.operation().into());
        reference
    }

    fn classes(&self, key: impl Fn(&Entry) -> String) -> BTreeMap<String, Class> {
        let groups = self.runs.iter().flat_map(|run| group(run.effects(), |entry| key(entry)));
        let classes = group(groups, |(key, _)| key.clone()).into_iter().map(|(key, runs)| {
            let most = |count: &dyn Fn(&[&Entry]) -> usize| {
                runs.iter().map(|(_, entries)| count(entries)).max().unwrap_or(0)
            };
            let count = most(&|entries| entries.len());
            let equal = most(&|entries| {
                group(entries, |entry| &entry.timeless).values().map(Vec::len).max().unwrap_or(0)
            });
            let is_stable =
                runs.len() == self.runs.len() && runs.iter().all(|(_, all)| all.len() == count);
            (key, Class { count, lasting: most(&lasting), equal, is_stable })
        });
        classes.collect()
    }

    /// The operation and its parameters, without the parts that vary between fault-free runs.
    pub(super) fn intent(&self, entry: &Entry) -> String {
        self.masks.apply(&entry.row).unwrap_or_else(|| entry.timeless.clone())
    }

    pub(super) fn has_generated_id(&self, entry: &Entry) -> bool {
        !entry.ids().is_subset(&self.constants)
    }

    /// A value without its times and ids, unless every run has them.
    pub(super) fn constant_part(&self, value: &str) -> String {
        replace_words(value, |word| is_generated(word) && !self.constants.contains(word))
    }

    /// Whether any count of this effect could be normal.
    pub(super) fn is_erratic(&self, entry: &Entry) -> bool {
        let class = self.outlines.get(&entry.outline);
        class.or(self.operations.get(entry.operation())).is_some_and(Class::is_erratic)
    }
}

pub(super) fn lasting(entries: &[&Entry]) -> usize {
    entries.iter().filter(|entry| !entry.is_cancelled).count()
}
