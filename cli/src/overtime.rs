//! The time that a sweep takes beyond its `--duration`.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use holdover::shrink::Effort;
use holdover::sweep::Outcome;

/// All failures together are shrunk for this share of the duration, or for the minimum.
const SHRINK_SHARE: u32 = 4;
const SHRINK_TIME_MIN: Duration = Duration::from_secs(10);

/// Less overtime needs no explanation.
const NOTICED_SHARE: u32 = 5;
const NOTICED_MIN: Duration = Duration::from_secs(5);

/// The effort for each failure of a sweep of programs.
pub(crate) fn shrink_effort(duration: Duration, outcome: &Outcome) -> Effort {
    let kinds: BTreeSet<_> =
        outcome.failures.iter().map(|one| (one.finding.class(), outcome.site_of(one))).collect();
    let count = u32::try_from(kinds.len()).unwrap_or(u32::MAX).max(1);
    Effort { runs_max: u64::MAX, within: (duration / SHRINK_SHARE).max(SHRINK_TIME_MIN) / count }
}

/// Explains a command that took noticeably longer than `duration`. `moments` are its start, the start and
/// the end of its search, and its end.
pub(crate) fn note(duration: Duration, moments: [Instant; 4]) -> Option<String> {
    let overtime = (moments[3] - moments[0]).saturating_sub(duration);
    let [before, search, after] = [0, 1, 2].map(|at| (moments[at + 1] - moments[at]).as_secs());
    (overtime > (duration / NOTICED_SHARE).max(NOTICED_MIN)).then(|| {
        format!(
            "note: --duration limits the search, which took {search} s. Preparing and replaying saved \
             plans took {before} s, and shrinking and explaining failures {after} s"
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_noticeable_overtime_is_explained() {
        let start = Instant::now();
        let explained = |seconds: [u64; 4]| {
            note(Duration::from_secs(100), seconds.map(|at| start + Duration::from_secs(at)))
        };
        assert_eq!(explained([0, 10, 112, 115]), None);
        let line = explained([0, 30, 134, 180]).unwrap();
        assert!(
            ["took 104 s", "plans took 30 s", "failures 46 s"].iter().all(|it| line.contains(it))
        );
    }
}
