//! Plans on disk: TOML that a person can read and edit. A comment at its head says what it shows.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use serde_json::Value;
use sha2::{Digest, Sha256};

use crate::fault::FaultKind;
use crate::plan::{Class, Plan, PlanError};

/// What is saved as the finding of a run in which nothing was found.
///
/// ```
/// use holdover::plan::NOTHING;
/// use holdover::random::Seed;
/// use holdover::sweep::Shown;
///
/// # let sweep = holdover::system("shop", |world| world.client("buyer", || async {})).sweep();
/// let shown = Shown::of_seed(&sweep, Seed(7));
/// assert_eq!(shown.saved.expected.finding, NOTHING, "all is well with this seed");
/// ```
pub const NOTHING: &str = "none";

/// The edition of the format that this version writes and reads.
const FORMAT: u32 = 2;

/// Before a work that is written as JSON, because TOML has no words for it.
const AS_JSON: &str = "json:";

/// A plan and what it showed when it was saved.
///
/// ```
/// use holdover::plan::SavedPlan;
/// use holdover::random::Seed;
/// use holdover::sweep::{Shown, replay};
///
/// # let shop = holdover::system("shop", |world| {
/// #     world.client("buyer", || async { holdover::ensure!("cheap", 3 > 5, "it costs 3") });
/// # });
/// # let shop = holdover::system::AnySystem::from(shop);
/// # let sweep = holdover::sweep::Sweep::new(shop.clone());
/// let text = Shown::of_seed(&sweep, Seed(7)).saved.to_toml();
///
/// // A year later, on another machine:
/// let replayed = replay(&shop, SavedPlan::from_toml("shop.toml", &text)?)?;
/// assert!(replayed.has_same_digest(), "it is the same run, to the last packet");
/// assert_eq!(replayed.found(), "cheap");
/// # Ok::<(), holdover::plan::PlanError>(())
/// ```
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SavedPlan {
    /// What a reader wants to know first: the comment at the head of the file.
    #[serde(skip)]
    pub told: String,
    /// The edition of the format.
    pub format: u32,
    /// The name of the system.
    pub system: String,
    /// The plan.
    pub plan: Plan,
    /// What it showed. It stands last, so a file that was cut short lacks it.
    pub expected: Expected,
}

/// What a plan showed when it was saved.
///
/// ```
/// # use holdover::{random::Seed, sweep::Shown};
/// # let shop = holdover::system("shop", |world| {
/// #     world.client("buyer", || async { holdover::ensure!("cheap", 3 > 5, "it costs 3") });
/// # });
/// let expected = Shown::of_seed(&shop.sweep(), Seed(7)).saved.expected;
/// assert_eq!(expected.finding, "cheap");
/// assert_eq!(expected.explanation, "on buyer: it costs 3");
/// ```
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Expected {
    /// What was found: an invariant's name, or what else it was.
    pub finding: String,
    /// Under which kinds of faults.
    #[serde(default)]
    pub fault_kinds: BTreeSet<FaultKind>,
    /// On which roles.
    #[serde(default)]
    pub roles: BTreeSet<String>,
    /// What had happened, in one sentence.
    pub explanation: String,
    /// The version that ran it.
    pub version: String,
    /// The hash of the plan, so that a damaged file is noticed. Without it, an edited plan
    /// is replayed as it is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plan_sha256: Option<String>,
    /// The digest of the run. It stands last: a file cut short anywhere is noticed.
    pub digest: String,
}

impl SavedPlan {
    /// Puts a plan of a system together with what it showed. `told` is the plan in words.
    ///
    /// ```
    /// use holdover::plan::SavedPlan;
    /// # let plan = holdover::search::quiet(().into());
    /// # let digest = [0; 32];
    ///
    /// let told = "one buyer, and nothing goes wrong";
    /// let saved = SavedPlan::new("shop", told, plan, "cheap", "it costs 3".into(), digest);
    /// assert!(saved.to_toml().starts_with("# cheap without any fault in shop\n# it costs 3\n"));
    /// ```
    pub fn new(
        system: &str,
        told: &str,
        plan: Plan,
        finding: &str,
        explanation: String,
        digest: [u8; 32],
    ) -> Self {
        let Class { finding, faults: fault_kinds, roles } = Class::new(finding, &plan);
        let expected = Expected {
            finding,
            fault_kinds,
            roles,
            explanation,
            version: env!("CARGO_PKG_VERSION").into(),
            plan_sha256: Some(plan_hash(&plan)),
            digest: hex::encode(digest),
        };
        let explained = match &*expected.explanation {
            "" => String::new(),
            explanation => format!("{explanation}\n"),
        };
        let told = format!("{} in {system}\n{explained}\n{told}", expected.class());
        // A comment may have no control characters in it; a panic's message may.
        let lines =
            told.lines().map(|line| line.replace(char::is_control, " ").trim_end().to_owned());
        let told = lines.collect::<Vec<_>>().join("\n");
        Self { told, format: FORMAT, system: system.into(), plan, expected }
    }

    /// The file's text.
    ///
    /// ```
    /// # use holdover::plan::SavedPlan;
    /// # let plan = holdover::search::quiet(serde_json::json!({ "buyers": 2 }));
    /// # let saved = SavedPlan::new("shop", "", plan, "cheap", "it costs 3".into(), [0; 32]);
    /// let text = saved.to_toml();
    /// assert!(text.contains("[plan.work]\nbuyers = 2\n"), "a person can read and edit it");
    /// ```
    pub fn to_toml(&self) -> String {
        let told = self.told.lines().map(|line| format!("# {line}").trim_end().to_owned() + "\n");
        // The writer has many kinds of serializers. So this type is compiled for one of them only.
        let write = |saved: &Self| toml::to_string(saved as &dyn erased_serde::Serialize);
        let text = write(self).unwrap_or_else(|_| {
            let mut saved = self.clone();
            saved.plan.work = format!("{AS_JSON}{}", self.plan.work).into();
            write(&saved).expect("but for its work, a plan is plain data")
        });
        told.chain(["\n".into(), text]).collect()
    }

    /// Reads a file's text. `file` is only used in errors.
    ///
    /// ```
    /// use holdover::plan::{PlanError, SavedPlan};
    ///
    /// # let plan = holdover::search::quiet(serde_json::json!({ "buyers": 2 }));
    /// # let saved = SavedPlan::new("shop", "", plan, "cheap", "it costs 3".into(), [0; 32]);
    /// let text = saved.to_toml();
    /// assert_eq!(SavedPlan::from_toml("shop.toml", &text)?.plan, saved.plan);
    ///
    /// let edited = text.replace("buyers = 2", "buyers = 5");
    /// let error = SavedPlan::from_toml("shop.toml", &edited).unwrap_err();
    /// assert!(matches!(error, PlanError::Altered { .. }), "it says how to replay it all the same");
    /// # Ok::<(), PlanError>(())
    /// ```
    ///
    /// # Errors
    ///
    /// When the text is not a plan, or not the one that was saved. Whether a system can run it is for
    /// the system to say.
    pub fn from_toml(file: &str, text: &str) -> Result<Self, PlanError> {
        let malformed = |problem: String| PlanError::Malformed { file: file.into(), problem };
        if let Some(format) = format_of(text)
            && format != FORMAT
        {
            return Err(malformed(format!(
                "it is of format {format}, this version reads format {FORMAT}: sweep again to have the \
                 failure in a plan of today"
            )));
        }
        let mut saved: Self = toml::from_str(text).map_err(|error| {
            let line = error.span().map_or(1, |span| 1 + text[..span.start].matches('\n').count());
            malformed(format!("line {line}: {}", error.message().replace('\n', "; ")))
        })?;
        if let Some(json) = saved.plan.work.as_str().and_then(|text| text.strip_prefix(AS_JSON)) {
            let work = serde_json::from_str(json);
            saved.plan.work = work.map_err(|error| malformed(format!("its work: {error}")))?;
        }
        let comment = text.lines().map_while(|line| line.strip_prefix('#'));
        saved.told = comment.map(str::trim_start).collect::<Vec<_>>().join("\n");
        if hex::decode(&saved.expected.digest).is_ok_and(|digest| digest.len() != 32) {
            return Err(malformed("its digest was cut short".into()));
        }
        let hash = &saved.expected.plan_sha256;
        if hash.as_ref().is_some_and(|hash| *hash != plan_hash(&saved.plan)) {
            return Err(PlanError::Altered { file: file.into() });
        }
        Ok(saved)
    }

    /// Reads a file.
    ///
    /// ```
    /// # use holdover::plan::SavedPlan;
    /// # let plan = holdover::search::quiet(().into());
    /// # let saved = SavedPlan::new("shop", "", plan, "cheap", "it costs 3".into(), [0; 32]);
    /// # let folder = tempfile::tempdir().unwrap();
    /// let file = saved.save(folder.path())?;
    /// assert_eq!(SavedPlan::load(&file)?.expected, saved.expected);
    /// assert!(SavedPlan::load(&folder.path().join("another.toml")).is_err());
    /// # Ok::<(), holdover::plan::PlanError>(())
    /// ```
    ///
    /// # Errors
    ///
    /// When it cannot be read, is not a plan, or not the one that was saved.
    pub fn load(path: &Path) -> Result<Self, PlanError> {
        let file = path.display().to_string();
        match fs::read_to_string(path) {
            Ok(text) => Self::from_toml(&file, &text),
            Err(error) => Err(PlanError::File { file, error }),
        }
    }

    /// Writes over a file that was saved before.
    ///
    /// ```
    /// # use holdover::plan::SavedPlan;
    /// # let plan = holdover::search::quiet(().into());
    /// # let saved = SavedPlan::new("shop", "", plan, "cheap", "it costs 3".into(), [0; 32]);
    /// # let folder = tempfile::tempdir().unwrap();
    /// let file = saved.save(folder.path())?;
    /// let mut saved = SavedPlan::load(&file)?;
    /// saved.expected.explanation = "it costs 4 by now".into();
    /// saved.save_again(&file)?;
    /// assert_eq!(SavedPlan::load(&file)?.expected.explanation, "it costs 4 by now");
    /// # Ok::<(), holdover::plan::PlanError>(())
    /// ```
    ///
    /// # Errors
    ///
    /// When it cannot be written.
    pub fn save_again(&self, path: &Path) -> Result<(), PlanError> {
        fs::write(path, self.to_toml())
            .map_err(|error| PlanError::File { file: path.display().to_string(), error })
    }

    /// Writes a new file into a folder, which is made if it is not there. An existing file
    /// is never overwritten; one with the same content is taken as it is.
    ///
    /// ```
    /// # use holdover::plan::SavedPlan;
    /// # let plan = holdover::search::quiet(().into());
    /// # let saved = SavedPlan::new("shop", "", plan, "cheap", "it costs 3".into(), [0; 32]);
    /// # let folder = tempfile::tempdir().unwrap();
    /// let file = saved.save(&folder.path().join("seeds"))?;
    /// assert!(file.ends_with("seeds/shop-cheap-0.toml"), "system, finding and seed");
    /// assert_eq!(saved.save(&folder.path().join("seeds"))?, file, "it is there already");
    /// # Ok::<(), holdover::plan::PlanError>(())
    /// ```
    ///
    /// # Errors
    ///
    /// When it cannot be written.
    pub fn save(&self, folder: &Path) -> Result<PathBuf, PlanError> {
        let failed =
            |path: &Path, error| PlanError::File { file: path.display().to_string(), error };
        fs::create_dir_all(folder).map_err(|error| failed(folder, error))?;
        let text = self.to_toml();
        let SavedPlan { system, plan, expected, .. } = self;
        let name = format!("{}-{}-{}", file_name(system), expected.finding, plan.seed);
        let mut number = 1;
        loop {
            let suffix = if number == 1 { String::new() } else { format!("-{number}") };
            let path = folder.join(format!("{name}{suffix}.toml"));
            match fs::OpenOptions::new().write(true).create_new(true).open(&path) {
                Ok(mut file) => {
                    file.write_all(text.as_bytes()).map_err(|error| failed(&path, error))?;
                    return Ok(path);
                }
                Err(error) if error.kind() == ErrorKind::AlreadyExists => {
                    if fs::read_to_string(&path).is_ok_and(|existing| existing == text) {
                        return Ok(path);
                    }
                }
                Err(error) => return Err(failed(&path, error)),
            }
            number += 1;
        }
    }
}

impl Expected {
    /// The class of what it showed.
    ///
    /// ```
    /// # use holdover::plan::SavedPlan;
    /// # let plan = holdover::search::quiet(().into());
    /// # let saved = SavedPlan::new("shop", "", plan, "cheap", "it costs 3".into(), [0; 32]);
    /// assert_eq!(saved.expected.class().to_string(), "cheap without any fault");
    /// ```
    pub fn class(&self) -> Class {
        Class {
            finding: self.finding.clone(),
            faults: self.fault_kinds.clone(),
            roles: self.roles.clone(),
        }
    }
}

/// A system may be called anything; a file may not.
fn file_name(name: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
    let plain: String = name.chars().map(|c| if is_plain(c) { c } else { '-' }).collect();
    if plain.is_empty() { "unnamed".into() } else { plain }
}

/// The edition of the format in which a text is written, if it says so.
fn format_of(text: &str) -> Option<u32> {
    let line = text.lines().find_map(|line| line.strip_prefix("format = "))?;
    line.trim().parse().ok()
}

fn plan_hash(plan: &Plan) -> String {
    let plan = plan.clone();
    let work = in_order(&plan.work);
    let bytes = postcard::to_stdvec(&plan.with_work(work)).expect("a plan is plain data");
    hex::encode(Sha256::digest(bytes))
}

/// The same data as text whose fields are in the order of their names, whatever order they had.
fn in_order(data: &Value) -> String {
    match data {
        Value::Object(fields) => {
            let fields: BTreeMap<_, _> = fields.iter().collect();
            let each =
                fields.into_iter().map(|(name, value)| format!("{name:?}:{}", in_order(value)));
            format!("{{{}}}", each.collect::<Vec<_>>().join(","))
        }
        Value::Array(items) => items.iter().map(|item| in_order(item) + ";").collect(),
        value => value.to_string(),
    }
}
