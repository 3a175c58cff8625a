//! The report of `check --replay-in-world`.

use std::path::{Path, PathBuf};

use holdover_model::design::Design;
use serde::Serialize;

use crate::directed::{Found, NotShown};
use holdover_harness::plan::{Plan, PlanError};
use holdover_harness::report::{Page, terminal};
use holdover_harness::sweep::Shown;
use holdover_harness::system::AnySystem;

/// The result of reproducing a counterexample in simulation.
#[derive(Clone, Debug)]
#[expect(clippy::large_enum_variant, reason = "a command makes only one")]
pub enum InWorld {
    /// A plan reproduces it.
    Shown {
        /// The system under test.
        system: AnySystem,
        /// The replayed run.
        shown: Box<Shown>,
        /// The number of plans run.
        tried: u64,
        /// The plan's file, if it was saved.
        saved: Option<PathBuf>,
    },
    /// No plan reproduces it.
    NotShown(NotShown),
}

/// The serializable form of [`InWorld`].
#[derive(Clone, Debug, Serialize)]
pub struct InWorldReport<'a> {
    /// Whether a plan breaks the invariant that the counterexample breaks.
    pub shown: bool,
    /// The reason if no plan does.
    pub why_not: Option<String>,
    /// The number of plans run.
    pub tried: Option<u64>,
    /// The plan that reproduces the counterexample.
    pub plan: Option<&'a Plan>,
    /// The plan's file, if it was saved.
    pub saved: Option<&'a Path>,
}

impl InWorld {
    /// Replays the plan, if one was found, to record its timeline.
    pub fn new(design: &Design, found: Result<Found, NotShown>) -> Self {
        match found {
            Ok(Found { plan, tried, .. }) => {
                let sweep = crate::sweep(design.clone());
                let shown = Box::new(Shown::of_plan(&sweep, &plan.any()));
                Self::Shown { system: sweep.system, shown, tried, saved: None }
            }
            Err(why_not) => Self::NotShown(why_not),
        }
    }

    /// Saves the plan, if there is one.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be written.
    pub fn save(mut self, directory: &Path) -> Result<Self, PlanError> {
        if let Self::Shown { shown, saved, .. } = &mut self {
            *saved = Some(shown.saved.save(directory)?);
        }
        Ok(self)
    }

    /// Returns the serializable report.
    pub fn data(&self) -> InWorldReport<'_> {
        match self {
            Self::Shown { shown, tried, saved, .. } => InWorldReport {
                shown: true,
                why_not: None,
                tried: Some(*tried),
                plan: Some(&shown.saved.plan),
                saved: saved.as_deref(),
            },
            Self::NotShown(why_not) => InWorldReport {
                shown: false,
                why_not: Some(why_not.to_string()),
                tried: match why_not {
                    NotShown::NotFound { tried, .. } => Some(*tried),
                    NotShown::NoCounterexample | NotShown::NotInTheWorld(_) => None,
                },
                plan: None,
                saved: None,
            },
        }
    }
}

impl InWorld {
    /// Formats the text report.
    pub fn told(&self, page: Page) -> String {
        let (system, shown, tried, saved) = match self {
            Self::Shown { system, shown, tried, saved } => (system, shown, tried, saved),
            Self::NotShown(why_not) => return format!("not reproduced in simulation: {why_not}"),
        };
        let finding = &shown.saved.expected.finding;
        let replay = terminal::replay(system, shown, None, page);
        let saved = saved.as_ref().map_or_else(
            || "use --save DIR to save the plan".to_owned(),
            |path| format!("saved as {0}\nreplay with: holdover replay {0}", path.display()),
        );
        format!(
            "reproduced in simulation: {finding} (plans tried: {tried})\n\n{}\n{saved}",
            replay.trim_end()
        )
    }
}

impl std::fmt::Display for InWorld {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.told(Page::default()))
    }
}
