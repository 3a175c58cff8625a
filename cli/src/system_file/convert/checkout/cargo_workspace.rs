//! The binaries of a Cargo package or workspace, and the crates that they use.
//!
//! Features are resolved as by a plain `cargo build`. Only the project's own packages are followed, so the
//! dependencies of a published crate are unknown.

use std::collections::{BTreeMap, BTreeSet};
use std::env;
use std::path::{Path, PathBuf};

use wildmatch::WildMatch;

use super::super::location::{relative, shown};
use super::source_code;
use super::text::{parse_toml, read_text};

/// Enough for `crates/services/api`.
const MEMBER_DEPTH_MAX: usize = 3;

/// The enabled features of each crate, by its published name.
pub(super) type Crates = BTreeMap<String, BTreeSet<String>>;

pub(super) struct Binary {
    pub(super) name: String,
    pub(super) package: String,
    /// Whether `cargo run` starts it, or it is its package's `src/main.rs`.
    pub(super) is_default: bool,
    pub(super) crates: Crates,
}

#[derive(Default)]
pub(super) struct Workspace {
    pub(super) binaries: Vec<Binary>,
    /// The directory that was read, and then those of its other packages.
    pub(super) members: Vec<PathBuf>,
    /// Where `cargo build` puts the binaries, from the directory that was read.
    pub(super) output: String,
}

impl Workspace {
    pub(super) fn read(directory: &Path) -> Result<Self, String> {
        let top = read_package(directory)?;
        let mut members = vec![directory.to_owned()];
        if let Some(workspace) = &top.workspace {
            let below = source_code::directories(directory, MEMBER_DEPTH_MAX).into_iter().skip(1);
            members.extend(below.filter(|inner| is_member(inner, directory, workspace)));
        }
        let mut binaries = Vec::new();
        for member in &members {
            binaries.extend(binaries_of(member)?);
        }
        let output = relative(&target_directory(directory).join("debug"), directory);
        Ok(Self { binaries, members, output })
    }
}

fn parse_manifest(directory: &Path) -> Result<cargo_toml::Manifest, String> {
    let path = directory.join("Cargo.toml");
    parse_toml(&path, &read_text(&path)?)
}

/// The nearest workspace around a package, with its directory.
fn workspace_of(directory: &Path) -> Option<(cargo_toml::Manifest, &Path)> {
    let mut all =
        directory.ancestors().filter_map(|above| Some((parse_manifest(above).ok()?, above)));
    all.find(|(manifest, root)| {
        manifest.workspace.as_ref().is_some_and(|workspace| {
            !workspace.exclude.iter().any(|excluded| directory.starts_with(root.join(excluded)))
        })
    })
}

/// Reads a manifest with its implicit binaries, and with what it inherits.
fn read_package(directory: &Path) -> Result<cargo_toml::Manifest, String> {
    let path = directory.join("Cargo.toml");
    let mut manifest = parse_manifest(directory)?;
    let workspace = workspace_of(directory);
    let workspace = workspace.as_ref().map(|(manifest, root)| (manifest, *root));
    manifest
        .complete_from_path_and_workspace(&path, workspace)
        .map_err(|error| format!("{}: {error}", shown(&path)))?;
    Ok(manifest)
}

fn is_member(directory: &Path, root: &Path, workspace: &cargo_toml::Workspace) -> bool {
    let path = relative(directory, root);
    let matches = |pattern: &String| {
        let pattern = pattern.trim_start_matches("./").trim_end_matches('/');
        pattern.matches('/').count() == path.matches('/').count()
            && WildMatch::new(pattern).matches(&path)
    };
    directory.join("Cargo.toml").is_file()
        && workspace.members.iter().any(matches)
        && !workspace.exclude.iter().any(matches)
}

/// A key of Cargo's `[build]` settings, after the directory from which a path in it starts.
fn build_setting<'a>(directory: &'a Path, key: &str, variable: &str) -> Option<(&'a Path, String)> {
    if let Some(value) = env::var(variable).ok().filter(|value| !value.is_empty()) {
        return Some((directory, value));
    }
    directory.ancestors().find_map(|above| {
        let text = read_text(&above.join(".cargo/config.toml")).ok()?;
        let settings: serde_json::Value = toml::from_str(&text).ok()?;
        // A NUL would be taken for the placeholder of a secret.
        Some((above, settings["build"][key].as_str().filter(|value| !value.contains('\0'))?.into()))
    })
}

fn target_directory(directory: &Path) -> PathBuf {
    let mut path = match build_setting(directory, "target-dir", "CARGO_TARGET_DIR") {
        Some((base, path)) => base.join(path),
        None => workspace_of(directory).map_or(directory, |(_, root)| root).join("target"),
    };
    path.extend(
        build_setting(directory, "target", "CARGO_BUILD_TARGET").map(|(_, platform)| platform),
    );
    path
}

fn binaries_of(directory: &Path) -> Result<Vec<Binary>, String> {
    let manifest = read_package(directory)?;
    let Some(package) = &manifest.package else { return Ok(Vec::new()) };
    let features = enabled_features(&manifest, BTreeSet::from(["default".into()]));
    let mut binaries = Vec::new();
    for product in &manifest.bin {
        // The name becomes a part of a command.
        if let Some(name) = &product.name
            && name.chars().all(|letter| letter.is_alphanumeric() || "-_".contains(letter))
            && product.required_features.iter().all(|feature| features.contains(feature))
        {
            let is_default = match &package.default_run {
                Some(default) => default == name,
                None => product.path.as_deref() == Some("src/main.rs") || manifest.bin.len() == 1,
            };
            binaries.push(Binary {
                name: name.clone(),
                package: package.name.clone(),
                is_default,
                crates: crates_of(directory)?,
            });
        }
    }
    Ok(binaries)
}

/// Adds all that the features imply, including entries such as `dep:redis` and `sqlx/postgres`.
fn enabled_features(manifest: &cargo_toml::Manifest, asked: BTreeSet<String>) -> BTreeSet<String> {
    let mut enabled = BTreeSet::new();
    let mut waiting = Vec::from_iter(asked);
    while let Some(feature) = waiting.pop() {
        if enabled.insert(feature.clone()) {
            waiting.extend(manifest.features.get(&feature).into_iter().flatten().cloned());
        }
    }
    enabled
}

fn crates_of(directory: &Path) -> Result<Crates, String> {
    let mut crates = Crates::new();
    let mut seen = BTreeSet::new();
    let mut waiting = vec![(directory.to_owned(), BTreeSet::from(["default".to_owned()]))];
    while let Some((directory, asked)) = waiting.pop() {
        if !seen.insert((directory.clone(), asked.clone())) {
            continue;
        }
        let manifest = read_package(&directory)?;
        let enabled = enabled_features(&manifest, asked);
        let of_targets = manifest.target.values().flat_map(|target| &target.dependencies);
        for (key, dependency) in manifest.dependencies.iter().chain(of_targets) {
            let Some(features) = features_of(key, dependency, &enabled) else { continue };
            let path = dependency.detail().and_then(|detail| detail.path.as_ref());
            let own = path.and_then(|path| directory.join(path).canonicalize().ok());
            // A submodule may not be checked out.
            if let Some(own) = own.filter(|own| own.join("Cargo.toml").is_file()) {
                waiting.push((own, features));
            } else {
                let name = dependency.package().unwrap_or(key).replace('_', "-");
                crates.entry(name).or_default().extend(features);
            }
        }
    }
    Ok(crates)
}

/// The features of a dependency, unless it is optional and its package's features leave it out.
fn features_of(
    key: &str,
    dependency: &cargo_toml::Dependency,
    enabled: &BTreeSet<String>,
) -> Option<BTreeSet<String>> {
    let turns_it_on =
        |entry: &String| entry.trim_start_matches("dep:").split('/').next() == Some(key);
    if dependency.optional() && !enabled.iter().any(turns_it_on) {
        return None;
    }
    let mut features = BTreeSet::from_iter(dependency.req_features().to_vec());
    if dependency.detail().is_none_or(|detail| detail.default_features) {
        features.insert("default".into());
    }
    for (name, feature) in enabled.iter().filter_map(|entry| entry.split_once('/')) {
        if name.trim_end_matches('?') == key {
            features.insert(feature.into());
        }
    }
    Some(features)
}
