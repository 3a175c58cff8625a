//! What the runs of a sweep have shown, apart from their findings and situations.

use holdover_history::check::Harm;
use serde::{Deserialize, Serialize};

use super::remarks::Remarks;
use super::review::SeenOutcomes;
use crate::run::impact::Impact;
use crate::run::{Activity, FailureSite};

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Observations {
    /// `None` if it was not recorded, as in a sweep that never started.
    activity: Option<Activity>,
    pub(super) remarks: Remarks,
    #[serde(skip_serializing_if = "SeenOutcomes::is_empty")]
    pub(super) outcomes: SeenOutcomes,
}

impl Observations {
    /// Starts to record activity.
    pub(crate) fn recording() -> Self {
        Self { activity: Some(Activity::default()), ..Self::default() }
    }

    pub(crate) fn add_activity(&mut self, more: Activity) {
        if let Some(activity) = &mut self.activity {
            activity.add(more);
        }
    }

    pub(crate) fn activity(&self) -> Option<&Activity> {
        self.activity.as_ref()
    }

    /// The site of the failure of the run with this index.
    pub(crate) fn failure_site(&self, run: u64) -> Option<&FailureSite> {
        self.activity()?.failure_sites.get(&run)
    }

    pub(crate) fn impact(&self, run: u64) -> Option<&Impact> {
        self.activity()?.impacts.get(&run)
    }

    /// The place of a run's failure in a report. A rule that the user has written is assumed to guard data.
    pub(crate) fn rank(&self, run: u64) -> Harm {
        self.impact(run).map_or(Harm::WrongData, |impact| impact.harm)
    }

    /// The number of independent samples among `random_runs`: those with one boot seed count once.
    pub(crate) fn independent_of(&self, random_runs: u64) -> u64 {
        random_runs.saturating_sub(self.activity().map_or(0, Activity::repeated_boots))
    }

    /// Adds those of another shard.
    pub(super) fn add(&mut self, other: Self) {
        self.add_activity(other.activity.unwrap_or_default());
        self.remarks.add(other.remarks);
        self.outcomes.add(other.outcomes);
    }
}
