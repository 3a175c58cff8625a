//! How far runs have looked, for the verdict.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::count::counted;

/// The time that a run looks ahead.
pub(super) const HORIZON: Duration = Duration::from_hours(24);

/// The horizon of one or more passing runs.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub(crate) struct Reach {
    /// The runs that looked ahead, and those of them that stopped before the horizon.
    pub(super) runs: u64,
    pub(super) short_runs: u64,
    /// The least time that a run looked ahead.
    pub(super) shortest_s: Option<u64>,
    /// The rules that time alone breaks, and the earliest time at which a run dropped each.
    pub(super) expired_at_s: BTreeMap<String, u64>,
    /// Likewise for the rules, with a site if there is one, whose other violations still counted.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) excused_at_s: BTreeMap<String, u64>,
    /// Likewise for the rules that broke only in skipped time.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) unconfirmed_at_s: BTreeMap<String, u64>,
    /// The rules that were met only after the settle timeout, and the latest time for each.
    pub(super) recovered_at_s: BTreeMap<String, u64>,
}

impl Reach {
    pub(crate) fn is_empty(&self) -> bool {
        self.runs == 0
    }

    pub(crate) fn add(&mut self, other: Self) {
        self.runs += other.runs;
        self.short_runs += other.short_runs;
        self.shortest_s = self.shortest_s.into_iter().chain(other.shortest_s).min();
        for (earliest, others) in [
            (&mut self.expired_at_s, other.expired_at_s),
            (&mut self.excused_at_s, other.excused_at_s),
            (&mut self.unconfirmed_at_s, other.unconfirmed_at_s),
        ] {
            for (rule, at_s) in others {
                earliest.entry(rule).and_modify(|own| *own = at_s.min(*own)).or_insert(at_s);
            }
        }
        for (rule, at_s) in other.recovered_at_s {
            self.recovered_at_s.entry(rule).and_modify(|own| *own = at_s.max(*own)).or_insert(at_s);
        }
    }

    /// The sentence for the verdict.
    pub(crate) fn summary(&self) -> String {
        let ahead = rounded(self.shortest_s.unwrap_or(0));
        let range = if self.short_runs > 0 && self.runs > 1 { "at least " } else { "" };
        let runs = counted(self.runs, "run");
        format!("{runs} with faults looked {range}{ahead} ahead for late retries")
    }

    /// The limits that applied to this system.
    pub(crate) fn warnings(&self) -> Vec<String> {
        let short = (self.short_runs > 0).then(|| {
            format!(
                "{} looked less than {} ahead, because skipping time kept the programs busy or changed \
                 their behavior. A later retry was not tested there; shorten its delay",
                counted(self.short_runs, "run"),
                rounded(HORIZON.as_secs())
            )
        });
        let expired = self.expired_at_s.iter().map(|(rule, at_s)| {
            format!(
                "{rule} breaks even without faults when time skips to {}, as after an expiry or a periodic \
                 job, so it was checked only before that",
                rounded(*at_s)
            )
        });
        let excused = self.excused_at_s.iter().map(|(rule, at_s)| {
            format!(
                "{rule} breaks even without faults when time skips to {}, as after an expiry or a periodic \
                 job. From then on, only violations unlike those counted",
                rounded(*at_s)
            )
        });
        let unconfirmed = self.unconfirmed_at_s.iter().map(|(rule, at_s)| {
            format!(
                "{rule} broke when time skipped to {}, but held in a second run that skipped less. To be \
                 sure, shorten the delay of the work that was due then",
                rounded(*at_s)
            )
        });
        let recovered = self.recovered_at_s.iter().map(|(rule, at_s)| {
            format!(
                "after some faults, {rule} was met only after up to {}. If that is too late, set \
                 `settle-timeout`",
                rounded(*at_s)
            )
        });
        short
            .into_iter()
            .chain(expired)
            .chain(excused)
            .chain(unconfirmed)
            .chain(recovered)
            .collect()
    }
}

/// A time in its largest unit, since a run that skips knows it only roughly.
fn rounded(seconds: u64) -> String {
    match seconds {
        ..120 => format!("{seconds} s"),
        120..7_200 => format!("{} min", seconds / 60),
        _ => format!("{} h", seconds / 3_600),
    }
}

/// The remark on a violation that was found by skipping to this time.
pub(super) fn remark(at: Duration, is_confirmed: bool) -> String {
    let evidence = if is_confirmed {
        "confirmed without skipping"
    } else {
        "too expensive to confirm without skipping"
    };
    format!("to {}, and {evidence}", rounded(at.as_secs()))
}
