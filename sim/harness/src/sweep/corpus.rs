//! Plans that failed once, kept in a folder: they are run again before anything new is tried.
//!
//! Plans outlive seeds. The code that generates plans changes, and a seed then means another
//! run; a saved plan means the same one for as long as it can be read. What its run looks like to
//! the last packet may still change with the code: then its digest is *stale*, which is
//! said, and its verdict is what counts.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::{Install, Shown, replay_with, save};
use crate::plan::{PlanError, SavedPlan};
use crate::run::watchdog;
use crate::system::AnySystem;

/// Tells which system a saved plan is run on.
///
/// ```
/// # use holdover::random::Seed;
/// # use holdover::sweep::{Corpus, Shown, SystemOf};
/// # let shop = holdover::system("shop", |world| world.client("buyer", || async { Err("no money") }));
/// # let (sweep, folder) = (shop.sweep(), tempfile::tempdir()?);
/// # Shown::of_seed(&sweep, Seed(7)).saved.save(folder.path())?;
/// # let shop = sweep.system;
/// let only_shops: SystemOf<'_> = &|saved| shop.is_of("seeds", saved).map(|()| shop.clone());
/// assert_eq!(Corpus::load(folder.path())?.replay(only_shops)?.len(), 1);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub type SystemOf<'a> = &'a dyn Fn(&SavedPlan) -> Result<AnySystem, PlanError>;

/// The saved plans of a folder, in the order of their files' names.
///
/// ```
/// # use holdover::random::Seed;
/// # use holdover::sweep::Shown;
/// use holdover::sweep::Corpus;
///
/// let shop = holdover::system("shop", |world| world.client("buyer", || async { Err("no money") }));
/// # let (sweep, folder) = (shop.sweep(), tempfile::tempdir()?);
/// # let folder = folder.path();
/// Shown::of_seed(&sweep, Seed(7)).saved.save(folder)?;
/// for replayed in Corpus::load(folder)?.replay(&|_| Ok(sweep.system.clone()))? {
///     assert_eq!(replayed.standing().as_str(), "same");
/// }
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, PartialEq, Debug)]
pub struct Corpus {
    plans: Vec<(PathBuf, SavedPlan)>,
}

/// A saved plan that was run again.
///
/// ```
/// # use holdover::random::Seed;
/// # use holdover::sweep::{Corpus, Shown};
/// # let shop = holdover::system("shop", |world| world.client("buyer", || async { Err("no money") }));
/// # let (sweep, folder) = (shop.sweep(), tempfile::tempdir()?);
/// let file = Shown::of_seed(&sweep, Seed(7)).saved.save(folder.path())?;
/// let replayed = Corpus::load(folder.path())?.replay(&|_| Ok(sweep.system.clone()))?;
/// assert_eq!(replayed[0].file, file);
/// assert_eq!(replayed[0].shown.found(), "client-succeeds");
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, Debug)]
pub struct Replayed {
    /// Its file.
    pub file: PathBuf,
    /// The run, and what was saved.
    pub shown: Shown,
}

/// What a replay says about what was saved.
///
/// ```
/// # use holdover::random::Seed;
/// # use holdover::sweep::{Corpus, Shown, Standing};
/// # use holdover::system::AnySystem;
/// # let shop = holdover::system("shop", |world| world.client("buyer", || async { Err("no money") }));
/// # let folder = tempfile::tempdir()?;
/// # Shown::of_seed(&shop.sweep(), Seed(7)).saved.save(folder.path())?;
/// // A plan was saved when the buyer had no money.
/// let repaired = holdover::system("shop", |world| world.client("buyer", || async {}));
/// let repaired = AnySystem::from(repaired);
/// let replayed = Corpus::load(folder.path())?.replay(&|_| Ok(repaired.clone()))?;
/// assert_eq!(replayed[0].standing(), Standing::HoldsNow);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Standing {
    /// The same run, to the last packet.
    Same,
    /// The same finding in another run: the code has moved since.
    StaleDigest,
    /// Nothing is found any more.
    HoldsNow,
    /// Another finding.
    OtherVerdict,
    /// Two runs of the plan are not the same.
    Diverges,
}

impl Corpus {
    /// Reads every file of a folder whose name ends in `.toml`. A folder that is not there is
    /// empty.
    ///
    /// ```
    /// # use holdover::sweep::Corpus;
    /// # let folder = tempfile::tempdir()?;
    /// # let folder = folder.path();
    /// assert!(Corpus::load(&folder.join("not-there"))?.plans().is_empty());
    /// std::fs::write(folder.join("notes.toml"), "buy = 'milk'")?;
    /// assert!(Corpus::load(folder).is_err(), "that is no plan");
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    ///
    /// When a file cannot be read or is not a saved plan: a plan that is skipped is one that is
    /// not refound.
    pub fn load(folder: &Path) -> Result<Self, PlanError> {
        let failed = |error| PlanError::File { file: folder.display().to_string(), error };
        let mut files = Vec::new();
        if folder.exists() {
            for entry in fs::read_dir(folder).map_err(failed)? {
                files.push(entry.map_err(failed)?.path());
            }
        }
        files.retain(|file| file.extension().is_some_and(|extension| extension == "toml"));
        files.sort();
        let load = |file: PathBuf| SavedPlan::load(&file).map(|saved| (file, saved));
        Ok(Self { plans: files.into_iter().map(load).collect::<Result<_, _>>()? })
    }

    /// The plans that were saved of a system of this name, with what is fixed in a work as the system
    /// has it now: what a system broke on once, its repaired version is tried on.
    ///
    /// ```
    /// # use holdover::random::Seed;
    /// # use holdover::sweep::{Corpus, Shown};
    /// # use holdover::system::AnySystem;
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async { Err("no money") }));
    /// # let (sweep, folder) = (shop.sweep(), tempfile::tempdir()?);
    /// # Shown::of_seed(&sweep, Seed(7)).saved.save(folder.path())?;
    /// let corpus = Corpus::load(folder.path())?;
    /// let bank = AnySystem::from(holdover::system("bank", |_| ()));
    /// assert_eq!(corpus.clone().of(&sweep.system).plans().len(), 1);
    /// assert_eq!(corpus.of(&bank).plans().len(), 0);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn of(mut self, system: &AnySystem) -> Self {
        self.plans.retain(|(_, saved)| saved.system == system.name());
        for (_, saved) in &mut self.plans {
            system.renew(&mut saved.plan.work);
        }
        self
    }

    /// The plans, each with its file.
    ///
    /// ```
    /// # use holdover::random::Seed;
    /// # use holdover::sweep::{Corpus, Shown};
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async { Err("no money") }));
    /// # let folder = tempfile::tempdir()?;
    /// # Shown::of_seed(&shop.sweep(), Seed(7)).saved.save(folder.path())?;
    /// let corpus = Corpus::load(folder.path())?;
    /// let (_file, saved) = &corpus.plans()[0];
    /// assert_eq!(saved.expected.finding, "client-succeeds");
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn plans(&self) -> &[(PathBuf, SavedPlan)] {
        &self.plans
    }

    /// Each plan as a corpus of its own, for those who want to see how far they are.
    ///
    /// ```
    /// # use std::path::Path;
    /// # use holdover::sweep::Corpus;
    /// let corpus = Corpus::load(Path::new("there/is/no/such/folder"))?;
    /// assert_eq!(corpus.one_by_one().count(), 0);
    /// # Ok::<(), holdover::plan::PlanError>(())
    /// ```
    pub fn one_by_one(self) -> impl Iterator<Item = Self> {
        self.plans.into_iter().map(|plan| Self { plans: vec![plan] })
    }

    /// Runs every plan again, each on the system that it is of.
    ///
    /// ```
    /// # use holdover::random::Seed;
    /// # use holdover::sweep::{Corpus, Shown};
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async { Err("no money") }));
    /// # let (sweep, folder) = (shop.sweep(), tempfile::tempdir()?);
    /// # Shown::of_seed(&sweep, Seed(7)).saved.save(folder.path())?;
    /// let replayed = Corpus::load(folder.path())?.replay(&|_| Ok(sweep.system.clone()))?;
    /// assert!(replayed[0].standing().is_refound());
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    ///
    /// When a plan names a host that does not exist.
    pub fn replay(self, system: SystemOf<'_>) -> Result<Vec<Replayed>, PlanError> {
        self.replay_with(system, |_, _| (), watchdog::HANG_AFTER)
    }

    /// The same in worlds with more hosts, and with another patience for code that never awaits.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::random::Seed;
    /// # use holdover::sweep::{Corpus, Install, Shown};
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async { Err("no money") }));
    /// # let (sweep, folder) = (shop.sweep(), tempfile::tempdir()?);
    /// # Shown::of_seed(&sweep, Seed(7)).saved.save(folder.path())?;
    /// let (shop, guard): (_, Install) = (sweep.system, |world, _| world.host("guard", || async {}));
    /// let corpus = Corpus::load(folder.path())?;
    /// let replayed = corpus.replay_with(&|_| Ok(shop.clone()), guard, Duration::from_secs(120))?;
    /// assert_eq!(replayed[0].shown.run.hosts.len(), 2);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    ///
    /// When a plan names a host that does not exist.
    pub fn replay_with(
        self,
        system: SystemOf<'_>,
        hosts: Install,
        hang_after: Duration,
    ) -> Result<Vec<Replayed>, PlanError> {
        let replay = |(file, saved): (PathBuf, SavedPlan)| {
            let shown =
                system(&saved).and_then(|system| replay_with(&system, saved, hosts, hang_after));
            match shown {
                Ok(shown) => Ok(Replayed { file, shown }),
                Err(error) => Err(error.in_file(&file)),
            }
        };
        self.plans.into_iter().map(replay).collect()
    }
}

impl Replayed {
    /// How the replay compares with what was saved.
    ///
    /// ```
    /// # use holdover::random::Seed;
    /// # use holdover::sweep::{Corpus, Shown, Standing};
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async { Err("no money") }));
    /// # let (sweep, folder) = (shop.sweep(), tempfile::tempdir()?);
    /// # Shown::of_seed(&sweep, Seed(7)).saved.save(folder.path())?;
    /// let replayed = Corpus::load(folder.path())?.replay(&|_| Ok(sweep.system.clone()))?;
    /// assert_eq!(replayed[0].standing(), Standing::Same);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn standing(&self) -> Standing {
        match &self.shown {
            shown if shown.divergence.is_some() => Standing::Diverges,
            shown if !shown.has_same_verdict() && shown.run.finding.is_none() => Standing::HoldsNow,
            shown if !shown.has_same_verdict() => Standing::OtherVerdict,
            shown if !shown.has_same_digest() => Standing::StaleDigest,
            _ => Standing::Same,
        }
    }

    /// Whether the run is one that should not be, whatever was saved.
    ///
    /// ```
    /// # use holdover::random::Seed;
    /// # use holdover::sweep::{Corpus, Shown};
    /// # use holdover::system::AnySystem;
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async { Err("no money") }));
    /// # let folder = tempfile::tempdir()?;
    /// # Shown::of_seed(&shop.sweep(), Seed(7)).saved.save(folder.path())?;
    /// # let repaired = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// # let repaired = AnySystem::from(repaired);
    /// let replayed = Corpus::load(folder.path())?.replay(&|_| Ok(repaired.clone()))?;
    /// assert!(!replayed[0].has_failed(), "the buyer has money now");
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn has_failed(&self) -> bool {
        self.shown.run.finding.is_some() || self.shown.divergence.is_some()
    }

    /// Writes the file again with what was found now, if that is the same finding in another
    /// run; says whether it did.
    ///
    /// ```
    /// # use holdover::random::Seed;
    /// # use holdover::sweep::{Corpus, Shown, Standing};
    /// # use holdover::system::AnySystem;
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async { Err("no money") }));
    /// # let folder = tempfile::tempdir()?;
    /// # let folder = folder.path();
    /// # Shown::of_seed(&shop.sweep(), Seed(7)).saved.save(folder)?;
    /// # let polite = holdover::system("shop", |world| {
    /// #     world.client("buyer", || async {
    /// #         holdover::emit("hello");
    /// #         Err("no money")
    /// #     });
    /// # });
    /// # let polite = AnySystem::from(polite);
    /// // The buyer says hello by now, and still has no money.
    /// let replay = || Corpus::load(folder)?.replay(&|_| Ok(polite.clone()));
    /// assert!(replay()?[0].update(&polite)?);
    /// assert_eq!(replay()?[0].standing(), Standing::Same);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    ///
    /// When the file cannot be written.
    pub fn update(&self, system: &AnySystem) -> Result<bool, PlanError> {
        if self.standing() != Standing::StaleDigest {
            return Ok(false);
        }
        let Shown { saved, run, .. } = &self.shown;
        save(system, &saved.plan, run.finding.as_ref(), run.digest).save_again(&self.file)?;
        Ok(true)
    }
}

impl Standing {
    /// Whether what was found once was found again.
    ///
    /// ```
    /// # use holdover::sweep::Standing;
    /// assert!(Standing::StaleDigest.is_refound());
    /// assert!(!Standing::OtherVerdict.is_refound());
    /// ```
    pub fn is_refound(self) -> bool {
        matches!(self, Self::Same | Self::StaleDigest)
    }

    /// What it is, in a table.
    ///
    /// ```
    /// # use holdover::sweep::Standing;
    /// assert_eq!(Standing::HoldsNow.as_str(), "holds now");
    /// ```
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Same => "same",
            Self::StaleDigest => "stale digest",
            Self::HoldsNow => "holds now",
            Self::OtherVerdict => "OTHER VERDICT",
            Self::Diverges => "DIVERGES",
        }
    }
}
