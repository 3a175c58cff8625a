//! Tells a late retry from a periodic job's write on the same route.
//!
//! A retry has the values of the workload's write, apart from a nonce or a time. A periodic job explains it only if
//! a fault-free run also repeats those fields. For example, an hourly charge of order 2044 does not explain a second
//! charge of order 1017. Fields are compared by name, because the fault-free run has other ids.

use std::collections::BTreeSet;

use crate::comparison::{is_generated, replace_words};
use crate::history::History;
use crate::outside::OutsideWrite;
use crate::text::has_digit;

/// A shorter number may be in two messages by chance.
const ID_CHARS_MIN: usize = 2;

/// The fields in which a write repeats one of the workload's. The first is the path, under the route's name.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Repetition {
    route: String,
    fields: BTreeSet<String>,
}

impl Repetition {
    fn of(first: &OutsideWrite, second: &OutsideWrite) -> Self {
        let shared = first.row.iter().filter(|field| second.row.contains(field));
        Self { route: first.route().into(), fields: shared.map(|(name, _)| name.clone()).collect() }
    }

    /// The repetition, if the second of two events may be a retry of the first.
    ///
    /// A periodic job that restarts may count from the start again. So a write that succeeded counts only if it
    /// has an id from a client.
    pub fn of_retry(history: &History, records: [usize; 2]) -> Option<Self> {
        let write = |record| history.writes.iter().find(|write| write.record == Some(record));
        let first = write(records[0])?;
        let second = write(records[1])?;
        let without_ids = |write: &OutsideWrite| replace_words(&write.timeless, is_generated);
        let is_id = |word: &String| has_digit(word) && word.len() >= ID_CHARS_MIN;
        let is_requested = first.words().intersection(&history.sent_words()).any(is_id);
        let may_be_retried = !first.sending.was_accepted() || is_requested;
        (may_be_retried && without_ids(first) == without_ids(second))
            .then(|| Self::of(first, second))
    }
}

/// The ways in which a fault-free run repeats the writes of its workload.
#[derive(Default)]
pub struct Recurrences(BTreeSet<Repetition>);

impl Recurrences {
    /// The workload has ended before the event with the index `workload_records`.
    pub fn of(history: &History, workload_records: usize) -> Self {
        let mut all = BTreeSet::new();
        for (place, first) in history.writes.iter().enumerate() {
            if first.record.is_some_and(|record| record < workload_records) {
                let later = history.writes[place + 1..].iter();
                let alike = later.filter(|second| second.route() == first.route());
                all.extend(alike.map(|second| Repetition::of(first, second)));
            }
        }
        Self(all)
    }

    /// Whether time alone causes this repetition.
    pub fn explain(&self, retry: &Repetition) -> bool {
        self.0
            .iter()
            .any(|usual| usual.route == retry.route && usual.fields.is_superset(&retry.fields))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::Link::{self, LosesResponse, Works};
    use crate::testing::history;

    /// A run whose workload is the client's `request` and the first charge.
    fn charges(request: &str, link: Link, bodies: &[&str]) -> History {
        let mut run = history(&[], |script| {
            script.request(request, Works, |_| "ok");
            for body in bodies {
                script.call("job", &format!("POST /charges {body}"), link);
            }
        });
        for (record, write) in run.writes.iter_mut().enumerate() {
            write.record = Some(record);
        }
        run
    }

    const FIRST: &str = r#"{"order":1017,"nonce":"3d6f503ca79d34c4"}"#;
    const AGAIN: &str = r#"{"order":1017,"nonce":"f1e1b6db25d16dbe"}"#;
    const HOURLY: &str = r#"{"order":2044,"nonce":"04aeb9bce13ab841"}"#;

    #[test]
    fn only_a_job_that_repeats_the_same_fields_explains_a_retry() {
        let run = charges("POST /pay", LosesResponse, &[FIRST, HOURLY, AGAIN]);
        assert_eq!(Repetition::of_retry(&run, [0, 1]), None);
        let retry = Repetition::of_retry(&run, [0, 2]).unwrap();
        let usual = |bodies| Recurrences::of(&charges("POST /pay", Works, bodies), 1);
        assert!(!usual(&[FIRST, HOURLY, HOURLY]).explain(&retry));
        assert!(usual(&[FIRST, AGAIN]).explain(&retry));
    }

    #[test]
    fn a_write_that_succeeded_is_retried_only_for_a_request() {
        let retry =
            |request| Repetition::of_retry(&charges(request, Works, &[FIRST, AGAIN]), [0, 1]);
        assert!(retry("POST /pay/1017").is_some());
        assert_eq!(retry("POST /pay"), None);
    }
}
