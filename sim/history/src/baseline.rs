//! What a workload's fault-free runs have in common.
//!
//! The runs have different seeds and timings. What varies among them, such as a nonce or the number of
//! heartbeats, is not compared. An *intent* is an operation and its parameters without those parts.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use holdover_standin::words;

use crate::comparison::{RecordMasks, is_generated, replace_words};
use crate::diff::layout::Layout;
use crate::duplicate;
use crate::history::History;
use crate::operation::SiteName;
use crate::outside::{OutsideWrite, effects, lasting};
use crate::rows::housekeeping;
use crate::rows::kinds::WriteKinds;
use crate::rows::table::{Table, TableId, id_of};
use crate::state::writes::steady_sites;
use crate::text::{common, group};
use crate::workload::Workload;

/// The fault-free runs of one workload.
#[derive(Default)]
pub struct Baseline {
    /// Empty if too few have passed.
    pub runs: Vec<Arc<History>>,
    pub(crate) effects: Classes,
    /// The classes of the requests that only a guess makes repeatable.
    pub(crate) guessed: Classes,
    /// The outlines of the effects that some of the runs duplicate. The classes count each once.
    pub(crate) duplicated: BTreeSet<String>,
    pub(crate) workload: Workload,
    pub(crate) layout: Layout,
    pub(crate) housekeeping: BTreeSet<TableId>,
    pub(crate) write_kinds: WriteKinds,
    pub(crate) steady_sites: BTreeSet<SiteName>,
}

impl Baseline {
    /// Compares the runs with each other.
    pub fn learn(runs: Vec<Arc<History>>) -> Self {
        let duplicated = duplicate::outlines(&runs);
        let writes: Vec<_> =
            runs.iter().map(|run| duplicate::without_copies(run, &duplicated)).collect();
        let writes: Vec<_> = writes.iter().map(Vec::as_slice).collect();
        let guessed: Vec<_> = runs.iter().map(|run| &run.guessed[..]).collect();
        let housekeeping = housekeeping::tables(&runs);
        let mut layout = Layout::learn(&runs);
        layout.retain_fixed_tables(|table| !housekeeping.contains(table));
        Self {
            effects: Classes::learn(&writes),
            guessed: Classes::learn(&guessed),
            duplicated,
            workload: Workload::learn(&runs),
            layout,
            housekeeping,
            write_kinds: WriteKinds::learn(&runs),
            steady_sites: steady_sites(&runs),
            runs,
        }
    }

    /// The columns of a compared table whose values may be in any of its rows.
    pub fn movable_columns(&self, table: &Table) -> Vec<String> {
        self.layout.of_table(&id_of(table)).movable.iter().cloned().collect()
    }

    /// Whether a table is compared only by the rows that all runs have.
    pub fn omits_rows(&self, table: &Table) -> bool {
        self.layout.of_table(&id_of(table)).steady.is_some()
    }

    /// Whether the runs end with such a value in a column. Otherwise they do not show whether it is random.
    pub(crate) fn has_value(
        &self,
        table: &TableId,
        column: &str,
        is_such: impl Fn(&str) -> bool,
    ) -> bool {
        let tables = self.runs.iter().flat_map(|run| run.tables.iter().flatten());
        let own = tables.filter(|own| own.role == table.0 && id_of(own) == *table);
        own.flat_map(|own| own.values_of(column)).any(is_such)
    }
}

/// The fault-free effects that are alike in some way.
#[derive(Clone, Copy)]
pub(crate) struct Class {
    /// The most in one run.
    pub(crate) count: usize,
    /// The most items in one run. See [`OutsideWrite::item_count`].
    pub(crate) items: usize,
    /// The most that one run has not taken back.
    pub(crate) lasting: usize,
    /// The most in one run that differ only in their times.
    pub(crate) equal: usize,
    /// Whether every run has as many.
    pub(crate) is_stable: bool,
    /// Whether most runs have as many, and the others none, as when late clients miss a scheduled job.
    is_all_or_none: bool,
}

impl Class {
    /// Whether equal requests are normal and have no fixed number, as with a heartbeat.
    pub(crate) fn is_erratic(&self) -> bool {
        !self.is_all_or_none && self.equal > 1
    }
}

/// The effects of the runs, counted in three ways.
#[derive(Default)]
pub(crate) struct Classes {
    masks: RecordMasks,
    /// The words that look generated, but occur in every run.
    constants: BTreeSet<String>,
    pub(crate) intents: BTreeMap<String, Class>,
    pub(crate) outlines: BTreeMap<String, Class>,
    pub(crate) routes: BTreeMap<String, Class>,
}

impl Classes {
    fn learn(runs: &[&[OutsideWrite]]) -> Self {
        let rows = runs.iter().map(|run| {
            let landed = run.iter().filter(|write| write.write.has_landed());
            landed.map(|write| &write.row[..]).collect()
        });
        let masks = RecordMasks::learn(rows.collect());
        let constants = common(runs.iter().map(|run| generated_words(run)));
        let mut classes = Self { masks, constants, ..Self::default() };
        classes.intents = count(runs, |write| classes.intent(write));
        classes.outlines = count(runs, |write| write.outline.clone());
        classes.routes = count(runs, |write| write.route().into());
        classes
    }

    /// The operation and its parameters, without the parts that vary between fault-free runs.
    pub(crate) fn intent(&self, write: &OutsideWrite) -> String {
        self.masks.apply(&write.row).unwrap_or_else(|| write.timeless.clone())
    }

    pub(crate) fn has_generated_id(&self, write: &OutsideWrite) -> bool {
        !write.ids().is_subset(&self.constants)
    }

    /// A value without its times and ids, unless every run has them.
    pub(crate) fn constant_part(&self, value: &str) -> String {
        replace_words(value, |word| is_generated(word) && !self.constants.contains(word))
    }

    /// Whether any count of this effect could be normal.
    pub(crate) fn is_erratic(&self, write: &OutsideWrite) -> bool {
        let class = self.outlines.get(&write.outline);
        class.or(self.routes.get(write.route())).is_some_and(Class::is_erratic)
    }
}

/// The words that look generated, apart from the ids that stand-ins have issued.
fn generated_words(run: &[OutsideWrite]) -> BTreeSet<String> {
    let issued: BTreeSet<_> = effects(run).filter_map(|effect| effect.write.issued).collect();
    let is_issued = |word: &str| words::numbers(word).any(|number| issued.contains(&number));
    let mut found = BTreeSet::new();
    for (_, value) in run.iter().flat_map(|write| &write.row) {
        replace_words(value, |word| {
            is_generated(word) && !is_issued(word) && found.insert(word.to_owned())
        });
    }
    found
}

pub(crate) fn count(
    runs: &[&[OutsideWrite]],
    key: impl Fn(&OutsideWrite) -> String,
) -> BTreeMap<String, Class> {
    let groups = runs.iter().flat_map(|run| group(effects(run), |write| key(write)));
    let classes = group(groups, |(key, _)| key.clone()).into_iter().map(|(key, per_run)| {
        let most = |count: &dyn Fn(&[&OutsideWrite]) -> usize| {
            per_run.iter().map(|(_, writes)| count(writes)).max().unwrap_or(0)
        };
        let count = most(&|writes| writes.len());
        let equal = most(&|writes| {
            group(writes, |write| &write.timeless).values().map(Vec::len).max().unwrap_or(0)
        });
        let is_all_or_none =
            2 * per_run.len() > runs.len() && per_run.iter().all(|(_, all)| all.len() == count);
        let is_stable = is_all_or_none && per_run.len() == runs.len();
        let items = most(&|writes| writes.iter().map(|write| write.item_count()).sum());
        (key, Class { count, items, lasting: most(&lasting), equal, is_stable, is_all_or_none })
    });
    classes.collect()
}
