//! An outcome as data. It has no id, number or time, so many runs share it, and users store it.

use std::collections::BTreeSet;

use holdover_events::event::EventKind;
use serde::{Deserialize, Serialize};

use crate::rules::Doubt;
use crate::snapshot::{Collection, CollectionKind};
use crate::state::Source;

/// All that a run has ended with otherwise than its nearest reference.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Outcome {
    pub client: Client,
    pub differences: BTreeSet<Difference>,
}

/// What has become of the clients' writes, and so which reference the run is compared with.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Client {
    /// None has failed.
    SawSuccess,
    /// One has failed, and has been sent again. The reference carries it out.
    Retried,
    /// One has failed. The reference carries it out.
    FailedButDone,
    /// One has failed. The reference lacks it.
    FailedAndUndone,
    /// A request without a key has been carried out twice. The reference has it once.
    SentTwice,
    /// Two requests have raced. The reference has them in sequence.
    Raced,
    /// Several may or may not have been carried out. The reference has all of those, or none.
    Uncertain,
    /// No fault-free run has their requests, as after a login that only an error causes. The reference is the nearest that
    /// could be made, or else has the whole workload.
    Unmatched,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Difference {
    pub kind: Kind,
    /// The role of the host that has the data.
    pub host: String,
    /// A table, a request, or the name of a key, a file or an object with `*` for its ids.
    pub data: String,
    /// A column or a path. Empty for a whole item.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub field: String,
    pub change: Change,
    /// The field's value in the run, if that is a plain word such as `cancelled`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    /// Likewise in the reference.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub usual: Option<String>,
    #[serde(default, skip_serializing_if = "Times::is_once")]
    pub times: Times,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// A request that has added something to a stand-in.
    Effect,
    /// An object that a stand-in has been told to replace or to delete.
    Object,
    Table,
    Key,
    File,
    Read,
    /// No data, but what a check could not decide.
    Check,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Change {
    /// A further item that equals one of the reference, or a further value of a list that does.
    Duplicate,
    /// Any other further item or value.
    Extra,
    /// An item of a collection that every fault-free run leaves empty.
    New,
    /// An item, or a value of a list.
    Missing,
    /// The field has a value only in the run.
    Set,
    /// It has one only in the reference.
    Unset,
    Higher,
    Lower,
    Replaced,
    /// A check has seen something that is no direct evidence.
    InDoubt(Doubt),
    Unchecked(Gap),
}

/// The reason why a run, or a part of a system, could not be checked.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Gap {
    /// Nothing shows what a replaced worker's late request has changed.
    LateWrite,
    /// No other attempt was seen to claim the job of a stalled worker.
    NoSuccessor,
    /// A run with a stalled worker has failed or met a limit, or its state could not be read.
    FailedTakeover,
    /// The rest are about a whole sweep. No run could have broken a rule.
    NoWitness,
    MissingReceipt(EventKind),
    /// A stand-in has got a request that only a real server can answer.
    NeedsServer,
    /// A stand-in has got none.
    NoRequest,
    /// A `static` outlives its run.
    SurvivingState,
    /// A test fails without faults.
    FailingTest,
    FailedReading,
    /// The workload writes to a store that is never read.
    UnreadStore,
    /// A client does the application's work itself.
    InProcess,
    NoAcceptedWebhook,
    /// A server has handled the two requests of a race in sequence.
    SerialServer,
    UnpaidCheckout,
}

/// The number of items that have a difference.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Times {
    #[default]
    Once,
    Several,
    /// There are more after the look-ahead than before it.
    Growing,
}

impl Kind {
    /// Whether it is about something that a host stores, and that may be its bookkeeping.
    pub fn is_data(self) -> bool {
        !matches!(self, Self::Effect | Self::Check)
    }
}

impl Times {
    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
    fn is_once(&self) -> bool {
        *self == Self::Once
    }
}

impl Outcome {
    /// That of a check which could not decide about some data or some request of a host.
    pub fn of_check(host: &str, subject: &str, change: Change) -> Self {
        Self::of_checks(host, [subject], change)
    }

    pub fn of_checks<'a>(
        host: &str,
        subjects: impl IntoIterator<Item = &'a str>,
        change: Change,
    ) -> Self {
        let of = |subject| Difference::whole(Kind::Check, host, subject, change);
        Self { client: Client::SawSuccess, differences: subjects.into_iter().map(of).collect() }
    }

    /// The same, if each of its differences occurs that often.
    #[must_use]
    pub fn occurring(self, times: Times) -> Self {
        let differences = self.differences.into_iter().map(|one| Difference { times, ..one });
        Self { differences: differences.collect(), ..self }
    }

    pub fn is_in_doubt(&self) -> bool {
        self.differences.iter().any(|one| matches!(one.change, Change::InDoubt(_)))
    }
}

impl Difference {
    pub(super) fn new(collection: &Collection, field: &str, change: Change) -> Self {
        let kind = match collection.kind {
            CollectionKind::Table => Kind::Table,
            CollectionKind::Records(Source::Key) => Kind::Key,
            CollectionKind::Records(Source::File) => Kind::File,
            CollectionKind::Records(Source::Read) => Kind::Read,
            CollectionKind::Objects => Kind::Object,
            CollectionKind::Effects => Kind::Effect,
        };
        Self {
            field: field.into(),
            ..Self::whole(kind, &collection.role, &collection.name, change)
        }
    }

    fn whole(kind: Kind, host: &str, data: &str, change: Change) -> Self {
        let (host, data, field) = (host.into(), data.into(), String::new());
        Self { kind, host, data, field, change, value: None, usual: None, times: Times::Once }
    }

    /// Its data with its field, as in `orders.state`.
    pub fn place(&self) -> String {
        let Self { data, field, .. } = self;
        if field.is_empty() { data.clone() } else { format!("{data}.{field}") }
    }

    /// Whether the run has more than its reference, and has changed nothing that the reference has.
    pub(crate) fn is_addition(&self) -> bool {
        matches!(self.change, Change::Duplicate | Change::Extra | Change::New)
    }
}
