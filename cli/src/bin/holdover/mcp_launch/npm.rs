//! Finds the installed executable that `npx` would run.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;

use super::package::{
    Candidate, Installed, Options, Request, Search, entries, quoted, user_directory,
};

const OPTIONS_WITH_VALUE: [&str; 12] = [
    "--cache",
    "--call",
    "--loglevel",
    "--node-options",
    "--package",
    "--prefix",
    "--registry",
    "--userconfig",
    "--workspace",
    "-c",
    "-p",
    "-w",
];

/// Packages that only relay to a server at a URL.
const PROXIES: [&str; 1] = ["mcp-remote"];

/// Returns `None` for a form that `npx` has to interpret itself.
pub(super) fn resolve(words: &[&str], search: &Search) -> Result<Option<Installed>, String> {
    let Some(options) = Options::parse(words, &OPTIONS_WITH_VALUE) else { return Ok(None) };
    let packages = options.values(&["--package", "-p"]);
    let specifiers = if packages.is_empty() { &[options.operand][..] } else { &packages };
    let is_located = |specifier: &&str| {
        specifier.contains(':')
            || specifier.contains('/') && !specifier.starts_with('@')
            || specifier.starts_with('.')
    };
    let changes_context = ["--call", "--node-options", "--prefix", "--workspace", "-c", "-w"];
    if specifiers.iter().any(is_located) || !options.values(&changes_context).is_empty() {
        return Ok(None);
    }
    let executable = (!packages.is_empty()).then_some(options.operand);
    let roots = roots(search);
    let quoted: Vec<_> = specifiers.iter().map(|specifier| quoted(specifier)).collect();
    let choose = |specifier: &&str| {
        let (package, version) = split(specifier);
        if PROXIES.contains(&package) {
            return Err(format!(
                "{package} connects to a remote server, but holdover must start a server itself to inject faults; run `holdover mcp --port PORT -- COMMAND` with the command that starts it"
            ));
        }
        let installed = roots.iter().map(|root| root.join(package));
        // A project can run its own executables.
        let directories = search.directory.ancestors().map(Path::to_owned).chain(installed);
        let of_packages =
            directories.filter_map(|directory| candidate(&directory, package, executable));
        // Without a package of that name, `npx` takes the operand as the name of an executable.
        let linked = search
            .directory
            .ancestors()
            .map(|directory| directory.join("node_modules/.bin").join(options.operand));
        let by_name =
            linked.filter(|file| file.is_file()).chain(search.executables(options.operand));
        let by_name = by_name.filter(|_| executable.is_none()).map(|executable| Candidate {
            interpreter: None,
            executable,
            name: options.operand.into(),
            version: None,
        });
        let remedy = format!("npm install --no-save {}", quoted.join(" "));
        Request { package, version, arguments: options.arguments, remedy }
            .choose(of_packages.chain(by_name), search)
    };
    let results = specifiers.iter().map(choose);
    results.reduce(Result::or).transpose()
}

/// Splits `name@version`, and drops a tag or a range.
fn split(specifier: &str) -> (&str, Option<&str>) {
    let Some((name, version)) = specifier.rsplit_once('@').filter(|(name, _)| !name.is_empty())
    else {
        return (specifier, None);
    };
    let version =
        version.trim_start_matches(['=', 'v']).trim_end_matches(".x").trim_end_matches(".*");
    let is_exact = version.starts_with(|letter: char| letter.is_ascii_digit())
        && !version.contains([' ', '|']);
    (name, is_exact.then_some(version))
}

/// The `node_modules` of the project, of global installations and of the cache of `npx`.
fn roots(search: &Search) -> Vec<PathBuf> {
    let local = search.directory.ancestors().map(|directory| directory.join("node_modules"));
    let configured =
        ["npm_config_prefix", "NPM_CONFIG_PREFIX"].map(|name| user_directory(name, ".npm-global"));
    let of_node = search
        .executables("node")
        .filter_map(|node| Some(node.canonicalize().ok()?.parent()?.parent()?.to_owned()));
    let of_path = search.path.iter().filter_map(|entry| Some(entry.parent()?.to_owned()));
    let global = configured.into_iter().flatten().chain(of_node).chain(of_path);
    let stores = ["npm_config_cache", "NPM_CONFIG_CACHE"].map(|name| user_directory(name, ".npm"));
    let mut cached: Vec<_> =
        stores.iter().flatten().flat_map(|cache| entries(&cache.join("_npx"))).collect();
    cached.sort_by_cached_key(|directory| {
        std::cmp::Reverse(fs::metadata(directory).and_then(|it| it.modified()).ok())
    });
    local
        .chain(global.map(|prefix| prefix.join("lib/node_modules")))
        .chain(cached.iter().map(|directory| directory.join("node_modules")))
        .collect()
}

/// The executable with this name, or else the default one, if `directory` holds the package.
fn candidate(directory: &Path, package: &str, executable: Option<&str>) -> Option<Candidate> {
    let manifest = fs::read_to_string(directory.join("package.json")).ok()?;
    let manifest: Value = serde_json::from_str(manifest.trim_start_matches('\u{feff}')).ok()?;
    if manifest["name"] != package {
        return None;
    }
    let unscoped = package.rsplit('/').next()?;
    let (name, script) = match &manifest["bin"] {
        Value::Object(scripts) => {
            let first = scripts.iter().next().filter(|(_, first)| {
                executable.is_none() && scripts.values().all(|script| script == *first)
            });
            let (name, script) = scripts.get_key_value(executable.unwrap_or(unscoped)).or(first)?;
            (&**name, script)
        }
        script if executable.is_none_or(|name| name == unscoped) => (unscoped, script),
        _ => return None,
    };
    let script = directory.join(script.as_str()?.trim_start_matches("./"));
    let real = script.canonicalize().ok()?;
    // npm makes a script executable when it links it.
    let root = directory.ancestors().find(|path| path.ends_with("node_modules"));
    let links = root.into_iter().flat_map(|root| {
        [Some(root.join(".bin")), root.ancestors().nth(2).map(|prefix| prefix.join("bin"))]
    });
    let link = links
        .flatten()
        .map(|links| links.join(name))
        .find(|link| link.canonicalize().is_ok_and(|target| target == real));
    Some(Candidate {
        interpreter: link.is_none().then_some("node"),
        executable: link.unwrap_or(script),
        name: name.into(),
        version: manifest["version"].as_str().map(str::to_owned),
    })
}
