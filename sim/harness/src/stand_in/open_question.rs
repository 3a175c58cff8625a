//! Chooses the questions that a report asks, among the facts of its runs.

use holdover_history::rules::Doubt;
use serde::{Deserialize, Serialize};

use super::facts::Fact;
use super::question::Question;

/// A question with what it is about.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct OpenQuestion {
    pub(crate) host: String,
    /// An operation, a table or another collection of the host.
    pub(crate) subject: String,
    pub(crate) question: Question,
}

impl OpenQuestion {
    /// The simplest question of each topic.
    pub(crate) fn among<'a>(
        facts: impl IntoIterator<Item = &'a (String, String, Fact)>,
    ) -> Vec<Self> {
        let mut all = Vec::new();
        for (host, subject, fact) in facts {
            if let Fact::Question(question) = fact {
                let question = (**question).clone();
                all.push(Self { host: host.clone(), subject: subject.clone(), question });
            }
        }
        all.sort_by(|open, other| open.rank().cmp(&other.rank()));
        all.dedup_by(|open, other| open.topic() == other.topic());
        all
    }

    /// Equal for the questions that a sweep asks only once.
    pub(crate) fn topic(&self) -> (&str, &str, Doubt) {
        (&self.host, &self.subject, self.question.doubt)
    }

    /// Within a topic, the run with the fewest faults comes first.
    pub(crate) fn rank(&self) -> impl Ord {
        (self.topic(), self.question.faults.len(), &self.question)
    }
}
