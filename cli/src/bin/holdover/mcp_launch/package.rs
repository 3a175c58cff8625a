//! The parts that the searches for npm and Python packages share.

use std::path::{Path, PathBuf};
use std::{env, fs};

/// The places from which a package runner would start its search.
pub(super) struct Search {
    /// The server's working directory, which is absolute.
    pub(super) directory: PathBuf,
    /// The directories of the server's `PATH`.
    pub(super) path: Vec<PathBuf>,
}

impl Search {
    pub(super) fn new(directory: PathBuf, path: &str) -> Self {
        Self {
            path: env::split_paths(path).map(|entry| directory.join(entry)).collect(),
            directory,
        }
    }

    /// The files with this name in `PATH`.
    pub(super) fn executables(&self, name: &str) -> impl Iterator<Item = PathBuf> {
        self.path.iter().map(move |entry| entry.join(name)).filter(|file| file.is_file())
    }
}

/// A command that needs no package runner.
pub(super) struct Installed {
    pub(super) command: Vec<String>,
    /// The name of the script that the command runs, or else of its executable.
    pub(super) name: String,
    /// The package, its version and its location.
    pub(super) description: String,
}

/// An executable of an installed package.
pub(super) struct Candidate {
    /// The program that runs the executable, unless the executable names it itself.
    pub(super) interpreter: Option<&'static str>,
    pub(super) executable: PathBuf,
    pub(super) name: String,
    pub(super) version: Option<String>,
}

/// A package that a command asks for.
pub(super) struct Request<'a> {
    pub(super) package: &'a str,
    /// An exact version, or its first components. Tags and ranges accept any version.
    pub(super) version: Option<&'a str>,
    pub(super) arguments: &'a [&'a str],
    /// The command that installs the package.
    pub(super) remedy: String,
}

impl Request<'_> {
    /// Chooses the first candidate with a suitable version.
    pub(super) fn choose(
        &self,
        candidates: impl Iterator<Item = Candidate>,
        search: &Search,
    ) -> Result<Installed, String> {
        let Self { package, remedy, .. } = self;
        let mut problem = format!("{package} is not installed");
        for Candidate { interpreter, executable, name, version } in candidates {
            let (file, found) =
                (relative(&executable, &search.directory), version.unwrap_or_default());
            if let Some(wanted) = self.version
                && found != wanted
                && !found.starts_with(&format!("{wanted}."))
            {
                let found = if found.is_empty() { "an unknown version" } else { &found };
                problem = format!("the command asks for {package} {wanted}, but {file} is {found}");
                continue;
            }
            let description = format!("{} ({file})", format!("{package} {found}").trim_end());
            let file = if file.contains('/') { file } else { format!("./{file}") };
            // A package such as `tsx` only runs the server.
            let script = self
                .arguments
                .iter()
                .map(|word| search.directory.join(word))
                .find(|word| word.is_file());
            let script = script.and_then(|file| Some(file.file_stem()?.to_str()?.to_owned()));
            let words =
                interpreter.into_iter().chain([&*file]).chain(self.arguments.iter().copied());
            return Ok(Installed {
                command: words.map(str::to_owned).collect(),
                name: script.unwrap_or(name),
                description,
            });
        }
        Err(format!("{problem}, and a simulated host cannot download it; run `{remedy}`"))
    }
}

/// The options of a package runner, which precede its first operand.
pub(super) struct Options<'a> {
    values: Vec<(&'a str, &'a str)>,
    pub(super) operand: &'a str,
    pub(super) arguments: &'a [&'a str],
}

impl<'a> Options<'a> {
    /// `with_value` lists the options that take a value. Returns `None` without an operand.
    pub(super) fn parse(mut words: &'a [&'a str], with_value: &[&str]) -> Option<Self> {
        let mut values = Vec::new();
        loop {
            words = match words {
                [] => return None,
                [option, value, rest @ ..] if with_value.contains(option) => {
                    values.push((*option, *value));
                    rest
                }
                [option, rest @ ..] if option.starts_with('-') => {
                    values.extend(option.split_once('='));
                    rest
                }
                [operand, arguments @ ..] => return Some(Self { values, operand, arguments }),
            };
        }
    }

    /// The values of an option that has these spellings.
    pub(super) fn values(&self, names: &[&str]) -> Vec<&'a str> {
        self.values
            .iter()
            .filter(|(name, _)| names.contains(name))
            .map(|(_, value)| *value)
            .collect()
    }
}

/// The directory in an environment variable, or else the default below the home directory.
pub(super) fn user_directory(variable: &str, default: &str) -> Option<PathBuf> {
    let given = env::var_os(variable).filter(|directory| !directory.is_empty());
    given.map(PathBuf::from).or_else(|| Some(env::home_dir()?.join(default)))
}

/// The entries of a directory, sorted by name.
pub(super) fn entries(directory: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let mut paths: Vec<_> = entries.map(|entry| entry.path()).collect();
    paths.sort();
    paths
}

/// Quotes a word for a command that the user will paste into a shell.
pub(super) fn quoted(word: &str) -> String {
    let is_plain =
        word.chars().all(|letter| letter.is_alphanumeric() || "@/._-=:+".contains(letter));
    if is_plain { word.into() } else { format!("'{}'", word.replace('\'', r"'\''")) }
}

/// A path below `base` is stored without it, so that a plan also works in another checkout.
pub(super) fn relative(path: &Path, base: &Path) -> String {
    path.strip_prefix(base).unwrap_or(path).to_string_lossy().into_owned()
}
