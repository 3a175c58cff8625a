//! One run as data: what is asked of the system, how the network is, what goes wrong when.
//!
//! A plan says everything that a run depends on. So it outlives the seed from which it was drawn, can
//! be read, shrunk and edited by hand, and replays after the generator has changed.
//!
//! ```
//! use std::time::Duration;
//!
//! use holdover::fault::{Fault, PlannedFault, Trigger};
//! use holdover::{run::run, search::quiet, system::AnySystem, world::since_start};
//!
//! let shop = AnySystem::from(holdover::system("shop", |world| {
//!     world.client("buyer", || async {
//!         holdover::time::sleep(Duration::from_millis(10)).await;
//!         holdover::ensure!("quick", since_start() < Some(Duration::from_millis(50)), "it took long");
//!     });
//! }));
//! let mut plan = quiet(shop.simplest());
//! assert_eq!(run(&shop, &plan)?.finding, None);
//!
//! let fault = Fault::Freeze { host: "buyer".into(), for_us: 90_000 };
//! plan.faults.push(PlannedFault { trigger: Trigger::At { at_us: 5_000 }, fault });
//! assert_eq!(run(&shop, &plan)?.finding.unwrap().class(), "quick");
//! # Ok::<(), holdover::plan::PlanError>(())
//! ```

mod class;
pub(crate) mod data;
pub(crate) mod misfit;
mod saved;

use std::fs;
use std::path::Path;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use class::{Class, role_of};
pub use data::as_data;
pub use misfit::Misfit;
pub use saved::{Expected, NOTHING, SavedPlan};

use crate::fault::PlannedFault;
use crate::random::Seed;
use crate::world::{LinkProfile, Order, UnknownHost};

/// Everything that a run depends on.
///
/// What is asked of the system, its *work*, is of a type that the system has chosen. What deals with
/// any system has it as plain data: that is what `Plan` means without a type.
///
/// ```
/// use holdover::plan::Plan;
/// use holdover::random::Seed;
/// use holdover::run::run;
///
/// # let shop = holdover::system("shop", |world| {
/// #     world.client("buyer", || holdover::time::sleep(std::time::Duration::from_millis(10)));
/// # });
/// # let shop = holdover::system::AnySystem::from(shop);
/// # let sweep = holdover::sweep::Sweep::new(shop.clone());
/// let drawn = sweep.plan(Seed(9));
/// assert!(!drawn.faults.is_empty());
///
/// // The same day, but nothing goes wrong.
/// let calm = Plan { faults: Vec::new(), ..drawn };
/// assert!(run(&shop, &calm)?.faults_fired.is_empty());
/// # Ok::<(), holdover::plan::PlanError>(())
/// ```
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Plan<W = Value> {
    /// What the run's remaining randomness grows from: latencies and ids.
    pub seed: Seed,
    /// From when on nothing goes wrong any more.
    pub heal_at_us: u64,
    /// How the order of packets is drawn that could arrive in any.
    #[serde(default, skip_serializing_if = "Order::is_uniform")]
    pub order: Order,
    /// How long packets travel.
    pub link: LinkProfile,
    /// What is asked of the system.
    pub work: W,
    /// What goes wrong.
    #[serde(default = "Vec::new")]
    pub faults: Vec<PlannedFault>,
}

/// Why a plan cannot be run, read or written.
///
/// ```
/// use holdover::fault::{Fault, PlannedFault, Trigger};
/// use holdover::plan::PlanError;
/// # use holdover::{run::run, search::quiet, system::AnySystem};
/// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
/// # let shop = AnySystem::from(shop);
/// # let mut plan = quiet(shop.simplest());
///
/// let fault = Fault::Freeze { host: "bayer".into(), for_us: 90_000 };
/// plan.faults.push(PlannedFault { trigger: Trigger::At { at_us: 0 }, fault });
/// let error = run(&shop, &plan).unwrap_err();
/// assert!(matches!(error, PlanError::UnknownHost(_)), "{error}");
/// ```
#[derive(Debug, thiserror::Error)]
pub enum PlanError {
    /// It names a host that is not there.
    #[error(transparent)]
    UnknownHost(#[from] UnknownHost),
    /// Its work is not one that the system can do.
    #[error("not a work of `{system}`: {problem}")]
    Work {
        /// The system.
        system: String,
        /// What is wrong with it.
        problem: Misfit,
    },
    /// It has a fault that the environment is promised not to have.
    #[error("{fault}: {promise}")]
    Promised {
        /// The fault.
        fault: String,
        /// What was promised.
        promise: String,
    },
    /// Nobody would ever ask anything of the system.
    #[error(
        "nobody asks anything of `{system}`, so nothing could be found: add a client \
         (`world.client(..)`)"
    )]
    NoClient {
        /// The system.
        system: String,
    },
    /// The network is impossible.
    #[error("the smallest latency, {latency_us_min} us, exceeds the largest, {latency_us_max} us")]
    Latency {
        /// The smallest latency.
        latency_us_min: u64,
        /// The largest latency.
        latency_us_max: u64,
    },
    /// A time is longer than any run.
    #[error("`{field}` is {us} us: no more than {DAY_US} are accepted, which is a day")]
    TooLong {
        /// Which field of the plan.
        field: &'static str,
        /// What it says.
        us: u64,
    },
    /// The plan that stands in a file cannot be run.
    #[error("{file}:{} {error}", line.map(|line| format!("{line}:")).unwrap_or_default())]
    InFile {
        /// Which file.
        file: String,
        /// In which line it is wrong, where that can be said.
        line: Option<usize>,
        /// What is wrong.
        error: Box<PlanError>,
    },
    /// The text is not a plan.
    #[error("{file}: not a saved plan: {problem}")]
    Malformed {
        /// Where the text came from.
        file: String,
        /// What is wrong, on one line.
        problem: String,
    },
    /// The text is a plan, but not the one that was saved.
    #[error(
        "{file}: not the plan that was saved; to replay it as it is, remove the line `plan_sha256`"
    )]
    Altered {
        /// Where the text came from.
        file: String,
    },
    /// The plan is one of another system.
    #[error("{file}: a plan of the system `{saved}`, and not of `{asked}`")]
    OtherSystem {
        /// Where the text came from.
        file: String,
        /// Whose plan it is.
        saved: String,
        /// For whom it was read.
        asked: String,
    },
    /// The file cannot be read or written.
    #[error("{file}: {error}")]
    File {
        /// Which file.
        file: String,
        /// What the system said.
        error: std::io::Error,
    },
}

/// The longest time that a run may last, and anything in it, in microseconds.
pub const DAY_US: u64 = 24 * 60 * 60 * 1_000_000;

impl PlanError {
    /// The same of the plan that stands in a file: it says in which line.
    ///
    /// ```
    /// # use holdover::plan::SavedPlan;
    /// # use holdover::system::AnySystem;
    /// # let shop = AnySystem::from(holdover::system("shop", |world| world.client("buyer", || async {})));
    /// # let (plan, folder) = (holdover::search::quiet(shop.simplest()), tempfile::tempdir()?);
    /// # let file = holdover::sweep::save(&shop, &plan, None, [0; 32]).save(folder.path())?;
    /// # let text = std::fs::read_to_string(&file)?;
    /// # std::fs::write(&file, text.replace("heal_at_us = ", "heal_at_us = 99999999"))?;
    /// # let text = std::fs::read_to_string(&file)?;
    /// # let plan = SavedPlan::from_toml("", &text.replace("plan_sha256", "# plan_sha256"))?.plan;
    /// // Somebody has leant on a key when editing the file.
    /// let error = shop.admits(&plan).unwrap_err().in_file(&file).to_string();
    /// assert!(error.contains(".toml:11: `heal_at_us` is 99999999"), "{error}");
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn in_file(self, file: &Path) -> Self {
        let name = file.display().to_string();
        let field = match &self {
            Self::OtherSystem { saved, asked, .. } => {
                let (saved, asked) = (saved.clone(), asked.clone());
                return Self::OtherSystem { file: name, saved, asked };
            }
            Self::Malformed { .. }
            | Self::Altered { .. }
            | Self::File { .. }
            | Self::InFile { .. } => return self,
            Self::Work { problem: Misfit { field: Some(field), .. }, .. } => {
                Some(format!("plan.work.{field}"))
            }
            Self::Work { .. } => Some("plan.work".into()),
            Self::Latency { .. } => Some("plan.link.latency_us_min".into()),
            Self::TooLong { field, .. } => Some(format!("plan.{field}")),
            Self::UnknownHost(_) | Self::Promised { .. } | Self::NoClient { .. } => None,
        };
        let text = fs::read_to_string(file).unwrap_or_default();
        let line = field.and_then(|field| misfit::line_of(&text, &field));
        Self::InFile { file: name, line, error: self.into() }
    }
}

impl<W> Plan<W> {
    /// The same with another work.
    ///
    /// ```
    /// use holdover::search::quiet;
    /// use serde_json::json;
    ///
    /// // What went wrong with two buyers is tried with five.
    /// let two = quiet(json!({ "buyers": 2 }));
    /// let five = two.clone().with_work(json!({ "buyers": 5 }));
    /// assert_eq!((five.seed, five.link), (two.seed, two.link));
    /// assert_ne!(five, two);
    /// ```
    pub fn with_work<V>(self, work: V) -> Plan<V> {
        let Self { seed, heal_at_us, order, link, faults, .. } = self;
        Plan { seed, heal_at_us, order, link, work, faults }
    }
}

impl<W: Serialize> Plan<W> {
    /// The same with its work as plain data.
    ///
    /// ```
    /// # use holdover::search::quiet;
    /// #[derive(serde::Serialize)]
    /// struct Shopping { buyers: u32, voucher: Option<String> }
    ///
    /// let plan = quiet(().into()).with_work(Shopping { buyers: 2, voucher: None });
    /// assert_eq!(plan.any().work, serde_json::json!({ "buyers": 2 }));
    /// ```
    ///
    /// # Panics
    ///
    /// When the work is not plain data: see [`as_data`].
    pub fn any(&self) -> Plan {
        let Self { seed, heal_at_us, order, link, ref work, ref faults } = *self;
        let work = as_data(work).unwrap_or_else(|problem| panic!("{problem}"));
        Plan { seed, heal_at_us, order, link, work, faults: faults.clone() }
    }
}

impl Plan {
    /// The same with its work as what a system has it.
    ///
    /// ```
    /// # use holdover::search::quiet;
    /// # use serde_json::json;
    /// #[derive(Debug, serde::Deserialize)]
    /// struct Shopping { buyers: u32 }
    ///
    /// assert_eq!(quiet(json!({ "buyers": 2 })).of::<Shopping>()?.work.buyers, 2);
    /// assert!(quiet(json!({ "buyers": "two" })).of::<Shopping>().is_err());
    /// # Ok::<(), holdover::plan::Misfit>(())
    /// ```
    ///
    /// # Errors
    ///
    /// When it is no such work.
    pub fn of<W: DeserializeOwned>(&self) -> Result<Plan<W>, Misfit> {
        let work = misfit::read(&self.work)?;
        Ok(self.clone().with_work(work))
    }
}
