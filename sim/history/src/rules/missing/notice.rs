//! The signs that some work will not finish.

use std::sync::Arc;

use super::item::{Item, Place};
use crate::baseline::Baseline;
use crate::history::History;
use crate::rows::{RowDifference, TableDifference};
use crate::work::{Owner, Works};

/// A sign that one work has failed, waits for a person or was cancelled. It can excuse only that work.
#[derive(Clone, Default, Debug)]
pub struct Notice {
    /// The model of the run to which `owner` refers.
    pub(super) works: Arc<Works>,
    pub(super) owner: Owner,
    /// What says so. Two notices in one place are about two works.
    pub(super) sign: Option<Item>,
    /// The item of the reference in whose place it stands, as `failed` does for `paid`.
    pub(super) replaces: Option<Item>,
    /// Whether it only describes an attempt, as the text of an error does. It then raises a doubt.
    pub(crate) is_unclear: bool,
    /// Whether no fact ties it to any work, so that it may be housekeeping. What only it covers stays in doubt.
    pub(super) is_guess: bool,
}

/// Several checks may see the same sign.
impl PartialEq for Notice {
    fn eq(&self, other: &Self) -> bool {
        self.sign == other.sign && self.is_unclear == other.is_unclear
    }
}

impl Notice {
    pub(super) fn place(&self) -> Option<&Place> {
        self.sign.as_ref().map(|sign| &sign.place)
    }

    pub(crate) fn of_item(
        item: &Item,
        replaces: Option<Item>,
        run: &History,
        baseline: &Baseline,
    ) -> Self {
        let sign = Some(item.clone());
        Self {
            works: Arc::clone(run.works()),
            owner: item.owner(run, baseline),
            sign,
            replaces,
            is_unclear: false,
            is_guess: false,
        }
    }

    /// `None` if the run lacks the row.
    pub(crate) fn of_row(
        table: &TableDifference,
        row: &RowDifference,
        run: &History,
        baseline: &Baseline,
    ) -> Option<Self> {
        let replaces = row.usual.as_ref().map(|usual| Item::row(table, usual));
        let item = Item::row(table, row.own.as_ref()?);
        let mut notice = Self::of_item(&item, replaces, run, baseline);
        // Another work may have written to the row since, as by adding to an amount.
        let states = row.columns.iter().filter(|column| !row.differs_in_number(column));
        let setters = states.filter_map(|column| item.setters(column, run).pop());
        if let Some(last) = setters.max_by_key(|act| run.acts()[*act].at_ns)
            && let owner @ Owner::Known(_) = &run.works().owners[last]
        {
            notice.owner = owner.clone();
        }
        Some(notice)
    }

    /// That of the operation with this index.
    pub(crate) fn of_call(call: usize, run: &History) -> Self {
        let works = Arc::clone(run.works());
        let sign = Some(Item::call(call, run));
        Self { owner: works.owners[call].clone(), works, sign, ..Self::default() }
    }

    /// Its work in a reference. A run that stops in a request's first job does not show that there are several.
    pub(super) fn owner_in(&self, reference: &History, baseline: &Baseline) -> Owner {
        let works = reference.works();
        let owner = works.counterpart(&self.owner, &self.works);
        let Some(usual) = self.replaces.as_ref().map(|item| item.owner(reference, baseline)) else {
            return owner;
        };
        let parent = usual.known().and_then(|jobs| works.all[*jobs.first()?].parent);
        if parent.is_some_and(|parent| owner == Owner::Known([parent].into())) {
            usual
        } else {
            owner
        }
    }

    pub(crate) fn into_unclear(self) -> Self {
        Self { is_unclear: true, ..self }
    }

    pub(crate) fn into_guess(self) -> Self {
        Self { is_guess: true, ..self }
    }

    pub(crate) fn owner(&self) -> &Owner {
        &self.owner
    }
}
