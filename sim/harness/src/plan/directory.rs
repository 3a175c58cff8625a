//! The directory of saved plans, which must not be a project's own `seeds`.
//!
//! Knex, dbt and others keep data in a directory of that name. New plans then go to `holdover-seeds` beside it.
//! Earlier releases saved plans among such data, so a corpus named `seeds` consists of the plans in both.

use std::fs;
use std::path::{Path, PathBuf};

use toml::de::DeTable;

use super::{PlanError, file};

/// The directory of a command without `--save`.
pub const DEFAULT: &str = "seeds";

/// The directory that takes the place of a project's own [`DEFAULT`].
const SUBSTITUTE: &str = "holdover-seeds";

/// The subdirectory for the plans of outcomes, which are no part of the corpus.
pub(crate) const EXAMPLES: &str = "outcome-plans";

/// Releases up to 0.1.6 have left such plans here.
const QUESTIONS: &str = "questions";

/// The subdirectory for the files of a [review](crate::review).
pub const OUTCOMES: &str = "outcomes";

const SUBDIRECTORIES: [&str; 3] = [EXAMPLES, QUESTIONS, OUTCOMES];

/// What a directory entry says about the directory's owner.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Entry {
    Plan,
    /// One of holdover's own, without any data.
    Subdirectory,
    /// A `.toml` file without a readable key. It is a damaged plan, unless there is data beside it.
    Unreadable,
    /// A hidden file or a README, which either owner may have.
    Neutral,
    Data,
}

/// Returns the directory in which to save plans, if the user has asked for `named`.
///
/// Call this before the first run. From then on, programs do not see the directory unless it has other files than plans.
pub fn choose(named: Option<&Path>) -> PathBuf {
    let directory = resolve(named.unwrap_or(Path::new(DEFAULT)), named.is_some());
    #[cfg(all(
        target_os = "linux",
        target_env = "gnu",
        any(target_arch = "x86_64", target_arch = "aarch64")
    ))]
    for reserved in
        [directory.clone()].into_iter().chain(SUBDIRECTORIES.map(|name| directory.join(name)))
    {
        holdover_process::reserve_for_plans(&reserved);
    }
    directory
}

/// The directory of the corpus to which a saved plan belongs.
pub fn of_plan(file: &Path) -> PathBuf {
    let folder = file.parent().unwrap_or(Path::new(""));
    if folder.ends_with(EXAMPLES) || folder.ends_with(QUESTIONS) {
        folder.parent().unwrap_or(folder).into()
    } else {
        folder.into()
    }
}

/// Explains why [`choose`] has returned `chosen`, if that is not what the user expects.
pub fn note(named: Option<&Path>, chosen: &Path) -> Option<String> {
    let named = named.unwrap_or(Path::new(DEFAULT));
    (named != chosen).then(|| {
        format!(
            "note: plans are saved in {}, to leave {} to the project",
            chosen.display(),
            named.display()
        )
    })
}

fn resolve(directory: &Path, is_named: bool) -> PathBuf {
    let Some(substitute) = substitute_of(directory) else { return directory.into() };
    // Saving reports a directory that cannot be read.
    let paths = list(directory).unwrap_or_default();
    let entries: Vec<_> = paths.iter().map(|path| Entry::of(path)).collect();
    let has_plans = entries
        .iter()
        .any(|entry| matches!(entry, Entry::Plan | Entry::Subdirectory | Entry::Unreadable));
    let is_left_alone = if directory.is_file() || entries.contains(&Entry::Data) {
        true
    } else if has_plans {
        false
    } else if substitute.is_dir() || !entries.is_empty() {
        true
    } else {
        // A user who names an empty directory may have made or mounted it for the plans.
        directory.exists() && !is_named
    };
    if is_left_alone { substitute } else { directory.into() }
}

/// Lists the plans of the corpus `directory`, including damaged ones. A missing directory has none.
pub(crate) fn plan_files(directory: &Path) -> Result<Vec<PathBuf>, PlanError> {
    let Some(substitute) = substitute_of(directory) else {
        return Ok(list(directory)?.into_iter().filter(|path| is_toml_file(path)).collect());
    };
    let paths = if directory.is_file() { Vec::new() } else { list(directory)? };
    let entries: Vec<_> = paths.iter().map(|path| Entry::of(path)).collect();
    let has_data = entries.contains(&Entry::Data);
    let is_plan = |entry: Entry| entry == Entry::Plan || (entry == Entry::Unreadable && !has_data);
    let own = paths.into_iter().zip(entries).filter(|(_, entry)| is_plan(*entry));
    Ok(own.map(|(path, _)| path).chain(plan_files(&substitute)?).collect())
}

fn substitute_of(directory: &Path) -> Option<PathBuf> {
    (directory.file_name()? == DEFAULT).then(|| directory.with_file_name(SUBSTITUTE))
}

/// The sorted entries of a directory.
pub(crate) fn list(directory: &Path) -> Result<Vec<PathBuf>, PlanError> {
    let failed = |error| PlanError::File { file: directory.display().to_string(), error };
    let mut paths = Vec::new();
    if directory.try_exists().map_err(failed)? {
        for entry in fs::read_dir(directory).map_err(failed)? {
            paths.push(entry.map_err(failed)?.path());
        }
    }
    paths.sort();
    Ok(paths)
}

pub(crate) fn is_toml_file(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    // macOS metadata and Emacs locks take the name of the file that they belong to.
    let is_sidecar = name.starts_with("._") || name.starts_with(".#");
    !is_sidecar && path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("toml"))
}

impl Entry {
    fn of(path: &Path) -> Self {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        if is_toml_file(path) {
            file::read(path).map_or(Self::Unreadable, |text| Self::of_toml(&text))
        } else if name.starts_with('.') || name.starts_with("README") {
            Self::Neutral
        } else if SUBDIRECTORIES.contains(&&*name)
            && list(path).is_ok_and(|paths| paths.iter().all(|path| Self::of(path) != Self::Data))
        {
            Self::Subdirectory
        } else {
            Self::Data
        }
    }

    /// A plan with a mistake is still a plan, so that loading it reports the mistake.
    fn of_toml(text: &str) -> Self {
        let has_line = |wanted: &str| text.lines().any(|line| line.trim() == wanted);
        // A large corpus is parsed only when it is loaded.
        if has_line("[plan]") && has_line("[expected]") {
            return Self::Plan;
        }
        let Ok(document) = DeTable::parse(text.trim_start_matches('\u{feff}')) else {
            let is_template = ["{{", "{%", "<%", "${"].iter().any(|mark| text.contains(mark));
            let other = if is_template { Self::Data } else { Self::Unreadable };
            return if has_line("[plan]") { Self::Plan } else { other };
        };
        let keys = document.get_ref();
        let plan_keys = ["format", "system", "plan", "expected"];
        let has_faults =
            keys.get("plan").is_some_and(|plan| plan.get_ref().get("faults").is_some());
        if keys.contains_key("outcomes-format") {
            Self::Neutral
        } else if has_faults
            || plan_keys.into_iter().filter(|key| keys.contains_key(*key)).count() >= 2
        {
            Self::Plan
        } else if keys.is_empty() {
            Self::Unreadable
        } else {
            Self::Data
        }
    }
}

/// The shell command that deletes a plan.
pub(crate) fn retire_command(file: &Path) -> String {
    // A leading dash would be an option.
    let file =
        if file.to_string_lossy().starts_with('-') { &Path::new(".").join(file) } else { file };
    format!("rm {}", holdover_events::text::shell_word(&file.to_string_lossy()))
}

#[cfg(test)]
mod tests {
    use super::*;

    const PLAN: &str = "system = 'shop'\n[plan]\nfaults = []\n";

    /// Files and their contents. A name that ends with a slash is a directory.
    type Files<'a> = &'a [(&'a str, &'a str)];

    fn project(files: Files<'_>) -> tempfile::TempDir {
        let project = tempfile::tempdir().unwrap();
        for (name, text) in files {
            let path = project.path().join(name);
            if name.ends_with('/') {
                fs::create_dir_all(path).unwrap();
            } else {
                fs::create_dir_all(path.parent().unwrap()).unwrap();
                fs::write(path, text).unwrap();
            }
        }
        project
    }

    #[test]
    fn plans_go_to_seeds_unless_the_project_uses_it() {
        let cases: [(Files<'_>, &str); 14] = [
            (&[], DEFAULT),
            (&[("seeds/questions/a.toml", PLAN)], DEFAULT),
            (&[("seeds/questions/quiz.js", "")], SUBSTITUTE),
            (&[("seeds/a.toml", PLAN)], DEFAULT),
            (&[("seeds/a.toml", PLAN), ("seeds/.gitkeep", ""), ("seeds/README.md", "")], DEFAULT),
            (&[("seeds/a.toml", PLAN), ("holdover-seeds/b.toml", PLAN)], DEFAULT),
            (&[("holdover-seeds/b.toml", PLAN)], SUBSTITUTE),
            (&[("seeds", "a file")], SUBSTITUTE),
            (&[("seeds/.gitkeep", "")], SUBSTITUTE),
            (&[("seeds/development/", "")], SUBSTITUTE),
            (&[("seeds/users.toml", "name = 'ann'")], SUBSTITUTE),
            (&[("seeds/users.toml", "name = {{ name }}")], SUBSTITUTE),
            (&[("seeds/pricing.toml", "[plan]\nname = 'pro'")], SUBSTITUTE),
            (&[("seeds/a.toml", PLAN), ("seeds/users.js", "")], SUBSTITUTE),
        ];
        for (files, expected) in cases {
            let project = project(files);
            for is_named in [false, true] {
                let chosen = resolve(&project.path().join(DEFAULT), is_named);
                assert_eq!(chosen, project.path().join(expected), "{files:?}");
            }
        }
    }

    #[test]
    fn a_named_directory_is_used_if_it_is_empty_or_has_another_name() {
        let project = project(&[("seeds/", ""), ("plans/users.js", "")]);
        let [seeds, plans] = [DEFAULT, "plans"].map(|name| project.path().join(name));
        assert_eq!(resolve(&seeds, false), project.path().join(SUBSTITUTE));
        assert_eq!(resolve(&seeds, true), seeds);
        assert_eq!(resolve(&plans, true), plans);
    }

    #[test]
    fn a_corpus_has_damaged_plans_but_not_the_projects_data() {
        let listed = |files: Files<'_>| -> Vec<String> {
            let project = project(files);
            let paths = plan_files(&project.path().join(DEFAULT)).unwrap();
            paths.iter().map(|path| path.file_name().unwrap().display().to_string()).collect()
        };
        let mixed = [
            ("seeds/conflict.toml", "<<<<<<< ours\n[plan]\n"),
            ("seeds/misspelt.toml", "sytem = 'shop'\nplan.faults = []"),
            ("seeds/template.toml", "name = {{ name }}"),
            ("seeds/users.toml", "name = 'ann'"),
            ("holdover-seeds/new.toml", PLAN),
        ];
        assert_eq!(listed(&mixed), ["conflict.toml", "misspelt.toml", "new.toml"]);
        assert_eq!(listed(&[("seeds/cut.toml", "# one-charge by")]), ["cut.toml"]);
    }
}
