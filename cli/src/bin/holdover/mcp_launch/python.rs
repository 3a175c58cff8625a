//! Finds the installed executable that `uvx`, `uv run` or `pipx run` would run.

use std::env;
use std::path::{Path, PathBuf};

use super::package::{
    Candidate, Installed, Options, Request, Search, entries, quoted, relative, user_directory,
};

const OPTIONS_WITH_VALUE: [&str; 26] = [
    "--cache-dir",
    "--color",
    "--config-file",
    "--constraints",
    "--default-index",
    "--directory",
    "--env-file",
    "--exclude-newer",
    "--extra-index-url",
    "--find-links",
    "--from",
    "--index",
    "--index-strategy",
    "--index-url",
    "--pip-args",
    "--prerelease",
    "--project",
    "--python",
    "--refresh-package",
    "--spec",
    "--with",
    "--with-requirements",
    "-c",
    "-i",
    "-p",
    "-w",
];

/// `installer` is the command that has an `install` subcommand. Returns `None` without an operand.
pub(super) fn resolve(
    words: &[&str],
    installer: &str,
    search: &Search,
) -> Result<Option<Installed>, String> {
    let Some(options) = Options::parse(words, &OPTIONS_WITH_VALUE) else { return Ok(None) };
    if let Some(option) =
        ["--directory", "--env-file"].iter().find(|name| !options.values(&[name]).is_empty())
    {
        return Err(format!(
            "cannot apply the runner's option {option} to an installed package; use `cwd` or `envFile` in the configuration"
        ));
    }
    let executable = split(options.operand).0;
    let specifier = options.values(&["--from", "--spec"]).pop().unwrap_or(options.operand);
    // The package in a directory or a repository has no known name.
    let is_located = specifier.contains('/') || specifier.starts_with('.');
    let (package, version) = if is_located { (executable, None) } else { split(specifier) };
    let in_environments =
        environments(search).into_iter().map(|root| root.join("bin").join(executable));
    let files = in_environments.chain(search.executables(executable)).chain(cached(executable));
    let candidates = files.filter(|file| file.is_file()).map(|file| Candidate {
        interpreter: None,
        version: installed_version(&file, package),
        name: executable.into(),
        executable: file,
    });
    let requirement = match specifier.split_once('@') {
        Some((name, "latest")) if !is_located => name.into(),
        Some((name, version)) if !is_located => format!("{name}=={version}"),
        _ => without_credentials(specifier),
    };
    let mut remedy = vec![format!("{installer} install")];
    remedy.extend(
        options
            .values(&["--with", "-w"])
            .into_iter()
            .map(|extra| format!("--with {}", quoted(extra))),
    );
    remedy.push(quoted(&requirement));
    let request =
        Request { package, version, arguments: options.arguments, remedy: remedy.join(" ") };
    request.choose(candidates, search).map(Some)
}

/// Resolves the words after `uv`, if they run something in a project's existing environment. Also
/// returns the working directory. `uv` itself handles the other forms, if it needs no download.
pub(super) fn resolve_in_project(words: &[&str], search: &Search) -> Option<(Installed, PathBuf)> {
    const WITH_VALUE: [&str; 2] = ["--directory", "--project"];
    const FLAGS: [&str; 7] =
        ["--frozen", "--locked", "--no-dev", "--no-sync", "--offline", "--quiet", "-q"];
    let global = Options::parse(words, &WITH_VALUE).filter(|options| options.operand == "run")?;
    let run = Options::parse(global.arguments, &WITH_VALUE)?;
    let is_known = |word: &&str| {
        let name = word.split('=').next().unwrap_or_default();
        !name.starts_with('-') || WITH_VALUE.contains(&name) || FLAGS.contains(&name)
    };
    if !words[..words.len() - run.arguments.len()].iter().all(is_known) {
        return None;
    }
    let option = |name| run.values(&[name]).pop().or(global.values(&[name]).pop()).unwrap_or(".");
    let directory = search.directory.join(option("--directory")).canonicalize().ok()?;
    let project = directory.join(option("--project")).canonicalize().ok()?;
    let project = project.ancestors().find(|path| path.join("pyproject.toml").is_file())?;
    let script = std::fs::read_to_string(directory.join(run.operand)).ok();
    let script =
        script.filter(|_| Path::new(run.operand).extension().is_some_and(|end| end == "py"));
    // A script with inline metadata has an environment of its own.
    if script.as_ref().is_some_and(|text| text.contains("# /// script")) {
        return None;
    }
    let name = if script.is_some() { "python" } else { run.operand };
    let executable = Some(project.join(".venv/bin").join(name)).filter(|file| file.is_file())?;
    let file = relative(&executable, &directory);
    let operands = script.iter().map(|_| run.operand).chain(run.arguments.iter().copied());
    let command = std::iter::once(&*file).chain(operands).map(str::to_owned).collect();
    let name = project.file_name()?.to_string_lossy().into_owned();
    Some((Installed { command, name, description: file }, directory))
}

fn without_credentials(url: &str) -> String {
    let password =
        holdover_engine::evidence::Secrets::password_in(url).filter(|text| !text.is_empty());
    password.map_or_else(|| url.into(), |password| url.replace(password, "PASSWORD"))
}

/// Splits `name[extra]==version` or `name@version`, and drops extras, `latest` and ranges.
fn split(specifier: &str) -> (&str, Option<&str>) {
    let name = specifier.split(['[', '@', '=', '<', '>', '~', '!', ' ']).next().unwrap_or_default();
    let version = specifier.split_once("==").or(specifier.split_once('@'));
    let version = version.map(|(_, version)| version.trim().trim_end_matches(".*"));
    (name, version.filter(|version| version.starts_with(|letter: char| letter.is_ascii_digit())))
}

/// The active virtual environment, those of the project, and those of installed tools.
fn environments(search: &Search) -> Vec<PathBuf> {
    let active = env::var_os("VIRTUAL_ENV").map(PathBuf::from);
    let local =
        search.directory.ancestors().flat_map(|path| [path.join(".venv"), path.join("venv")]);
    let data = user_directory("XDG_DATA_HOME", ".local/share");
    let tools = [
        env::var_os("UV_TOOL_DIR").map(PathBuf::from),
        data.as_ref().map(|data| data.join("uv/tools")),
        user_directory("PIPX_HOME", ".local/pipx").map(|home| home.join("venvs")),
        data.as_ref().map(|data| data.join("pipx/venvs")),
    ];
    active
        .into_iter()
        .chain(local)
        .chain(tools.iter().flatten().flat_map(|tools| entries(tools)))
        .collect()
}

/// The executable's paths in the environments that earlier runs of `uvx` have left in its cache.
fn cached(executable: &str) -> impl Iterator<Item = PathBuf> {
    let default = || Some(user_directory("XDG_CACHE_HOME", ".cache")?.join("uv"));
    let cache = env::var_os("UV_CACHE_DIR").map(PathBuf::from).or_else(default);
    let archives = cache.into_iter().flat_map(|cache| entries(&cache.join("archive-v0")));
    archives
        .filter(|root| root.join("pyvenv.cfg").is_file())
        .map(move |root| root.join("bin").join(executable))
}

/// Reads the version from the name of a `.dist-info` directory in the executable's environment.
fn installed_version(executable: &Path, package: &str) -> Option<String> {
    let normalized = |name: &str| name.to_lowercase().replace(['-', '.'], "_");
    let libraries = entries(&executable.canonicalize().ok()?.parent()?.parent()?.join("lib"));
    let sites = libraries
        .iter()
        .flat_map(|library| ["site-packages", "dist-packages"].map(|name| library.join(name)));
    sites.flat_map(|site| entries(&site)).find_map(|entry| {
        let (name, version) =
            entry.file_name()?.to_str()?.strip_suffix(".dist-info")?.rsplit_once('-')?;
        (normalized(name) == normalized(package)).then(|| version.to_owned())
    })
}
