//! Makes the references of a run whose failed writes were [sent again](super::retry), for every kind of state.
//!
//! Each costs a run, so a check asks for the next only if the earlier ones do not fit.

use std::sync::Arc;

use super::anomaly::Compared;
use super::not_judged::NotJudged;
use super::references::{Reference, References, count_once};
use crate::alignment::Alignment;
use crate::history::History;
use crate::operation::Operation;
use crate::rules::retries::{self, Answer};

pub(super) struct RetryReferences<'a> {
    references: &'a dyn References,
    /// The reference in which the first attempts did everything.
    once: &'a Arc<History>,
    /// The indices of those attempts there.
    pub(super) sources: Vec<usize>,
    /// Their indices in the run.
    pub(super) calls: Vec<usize>,
}

impl<'a> RetryReferences<'a> {
    /// `resent` are the run's calls that holdover has sent again.
    pub(super) fn new(
        alignment: &Alignment,
        resent: &[usize],
        once: &'a Arc<History>,
        references: &'a dyn References,
    ) -> Self {
        let (sources, calls) = alignment.failed().filter(|(_, own)| resent.contains(own)).unzip();
        Self { references, once, sources, calls }
    }

    pub(super) fn twice(&self) -> Result<Arc<History>, NotJudged> {
        self.again(self.once, &self.sources)
    }

    /// `least` is the reference without the failed writes.
    pub(super) fn late(&self, least: &Arc<History>) -> Result<Arc<History>, NotJudged> {
        self.again(least, &self.sources)
    }

    /// The reference `plain`, at whose end some of the `sources` are sent.
    pub(super) fn again(
        &self,
        plain: &Arc<History>,
        requests: &[usize],
    ) -> Result<Arc<History>, NotJudged> {
        let reference = Reference::Retried { plain, source: self.once, requests };
        self.references.get(reference).ok_or(NotJudged::NoReference)
    }

    /// The least favourable answer to any of the retries.
    pub(super) fn answer(&self, retries: &[&Operation], twice: &History, late: &History) -> Answer {
        let firsts: Vec<_> = self.sources.iter().map(|call| &self.once.operations[*call]).collect();
        let copies =
            [twice, late].map(|history| retries::latest(history, &firsts).unwrap_or_default());
        let mut answers = retries.iter().zip(&firsts).enumerate().map(|(index, (retry, first))| {
            Answer::of(retry, first, copies.each_ref().map(|copies| copies.get(index).copied()))
        });
        answers.find(|answer| *answer != Answer::Accepted).unwrap_or(Answer::Accepted)
    }

    /// Those with which the run may end if its work is done, in order of preference.
    pub(super) fn allowed(
        &self,
        twice: &Arc<History>,
        late: &Arc<History>,
        counts_once: bool,
    ) -> Vec<(Arc<History>, Compared)> {
        let mut all = vec![
            (Arc::clone(self.once), Compared::WithFailedRequests),
            (Arc::clone(late), Compared::WithLateRequests),
        ];
        if !counts_once {
            all.push((Arc::clone(twice), Compared::WithRetries));
        }
        all
    }
}

/// The reference in which a run's retries are second requests. `None` if it has no retry that may count twice.
pub(super) fn with_second_requests(
    run: &History,
    once: &Arc<History>,
    references: &dyn References,
) -> Option<Arc<History>> {
    let alignment = Alignment::of(run, once, &references.baseline());
    let retried = RetryReferences::new(&alignment, &retries::first_attempts(run), once, references);
    if retried.calls.is_empty() {
        return None;
    }
    let twice = retried.twice().ok()?;
    (!count_once(run, &retried.calls, [once, &twice], references)).then_some(twice)
}
