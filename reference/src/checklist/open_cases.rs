//! The open and decided cases of one row in one run.

use std::collections::BTreeSet;

use holdover_harness::row::Verdict;

/// The cases of one row in one run, which can exercise the row more than once.
#[derive(Debug)]
pub(super) struct OpenCases<K> {
    open: BTreeSet<K>,
    passed: usize,
    failure: Option<String>,
}

impl<K> Default for OpenCases<K> {
    fn default() -> Self {
        Self { open: BTreeSet::new(), passed: 0, failure: None }
    }
}

impl<K: Ord + Clone> OpenCases<K> {
    /// Records that the run exercises the row.
    pub(super) fn open(&mut self, case: K) {
        self.open.insert(case);
    }

    /// Closes a case without a verdict.
    pub(super) fn discard(&mut self, case: &K) {
        self.open.remove(case);
    }

    pub(super) fn discard_if(&mut self, predicate: impl Fn(&K) -> bool) {
        self.open.retain(|case| !predicate(case));
    }

    /// Closes a case as passed, if it is open.
    pub(super) fn pass(&mut self, case: &K) {
        self.passed += usize::from(self.open.remove(case));
    }

    /// Closes a case as failed, if it is open. The first failure is kept.
    pub(super) fn fail(&mut self, case: &K, explanation: impl FnOnce() -> String) {
        if self.open.remove(case) {
            self.failure.get_or_insert_with(explanation);
        }
    }

    pub(super) fn verdict(&self) -> Verdict {
        match &self.failure {
            Some(explanation) => Verdict::Wrong(explanation.clone()),
            None if !self.open.is_empty() => Verdict::Open,
            None if self.passed > 0 => Verdict::Right,
            None => Verdict::NotExercised,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_open_case_does_not_pass() {
        let mut cases = OpenCases::default();
        assert_eq!(cases.verdict(), Verdict::NotExercised);
        cases.open(1);
        cases.open(2);
        cases.pass(&1);
        assert_eq!(cases.verdict(), Verdict::Open, "one case is still open");
        cases.pass(&2);
        assert_eq!(cases.verdict(), Verdict::Right);
        cases.pass(&3);
        cases.fail(&3, || "never opened".into());
        assert_eq!(cases.verdict(), Verdict::Right);
        cases.open(3);
        cases.fail(&3, || "wrong".into());
        cases.open(4);
        cases.pass(&4);
        assert_eq!(cases.verdict(), Verdict::Wrong("wrong".into()), "a failure is final");
    }

    #[test]
    fn a_discarded_case_does_not_exercise_the_row() {
        let mut cases = OpenCases::default();
        cases.open(1);
        cases.discard(&1);
        cases.pass(&1);
        assert_eq!(cases.verdict(), Verdict::NotExercised);
        cases.open(2);
        cases.discard_if(|_| true);
        assert_eq!(cases.verdict(), Verdict::NotExercised);
    }
}
