//! The switches that select a version of the service.

use serde::Deserialize;

/// A safeguard to leave out.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Bug {
    /// The fixed service.
    None,
    /// Only the worker checks the lease. The destination applies every `PUT`.
    AdapterCheck,
    /// The destination learns epochs only from writes.
    HighestSeen,
    /// The authority forgets its epochs in a restart.
    MemoryEpoch,
    /// An operation's id is the run and the millisecond.
    TimestampIds,
    /// Each attempt after the first has a new id.
    NewIdOnRetry,
    /// No worker resumes a dispatched operation.
    LostJob,
    /// Each delivery of a webhook adds a row.
    HookTwice,
}

/// The settings of every host. The default is the fixed service, with receipts.
#[derive(Clone, Copy, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each is a switch")]
pub struct Config {
    /// The safeguard to leave out.
    pub bug: Bug,
    /// Whether the hosts log receipts.
    pub receipts: bool,
    /// Whether the receipts include `status-changed`.
    pub statuses: bool,
    /// Whether a server logs its latest receipts again after a restart. Only tests turn it off.
    pub recovers_receipts: bool,
    /// The name of a further receipt to leave out. Only tests set it.
    pub omitted_receipt: Option<&'static str>,
    /// The timeout of a write to the destination.
    pub write_timeout_s: u64,
    /// Whether an agent polls until its operation is committed.
    pub waits: bool,
    /// How much later the second agent starts.
    pub stagger_ms: u64,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            bug: Bug::None,
            receipts: true,
            statuses: true,
            recovers_receipts: true,
            omitted_receipt: None,
            write_timeout_s: 2,
            waits: true,
            stagger_ms: 0,
        }
    }
}

impl Config {
    pub(crate) fn logs(&self, receipt: &str) -> bool {
        self.receipts && self.omitted_receipt != Some(receipt)
    }

    /// Reads each setting from the variable of its name, as in `BUG=highest-seen WAITS=0`.
    /// Receipts need `RECEIPTS=1`.
    ///
    /// # Panics
    ///
    /// Panics on an unknown bug or a malformed number.
    pub fn from_env() -> Self {
        let number = |name, default| {
            var(name, default).parse().unwrap_or_else(|error| panic!("{name}: {error}"))
        };
        Self {
            bug: Bug::from_env(),
            receipts: var("RECEIPTS", "0") == "1",
            statuses: var("STATUSES", "1") == "1",
            recovers_receipts: true,
            omitted_receipt: None,
            write_timeout_s: number("WRITE_TIMEOUT_S", "2"),
            waits: var("WAITS", "1") == "1",
            stagger_ms: number("STAGGER_MS", "0"),
        }
    }
}

impl Bug {
    /// Reads the variable `BUG`, as in `BUG=highest-seen`.
    ///
    /// # Panics
    ///
    /// Panics with the list of bugs if the name is unknown.
    pub fn from_env() -> Self {
        let name = var("BUG", "none");
        serde_json::from_value(name.into()).unwrap_or_else(|error| panic!("BUG: {error}"))
    }
}

/// An environment variable, or its default.
pub fn var(name: &str, default: &str) -> String {
    std::env::var(name).unwrap_or_else(|_| default.into())
}
