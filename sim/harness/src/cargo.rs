//! The running test's target directory, and the Cargo arguments that select the test.

use std::path::{Path, PathBuf};
use std::{env, fs};

use serde::Deserialize;

/// The target directory of the running test.
pub(crate) fn target_directory() -> PathBuf {
    let executable = env::current_exe().unwrap_or_default();
    if let Some(build) = Build::of(&executable) {
        return build.target_directory.to_owned();
    }
    // Doctests and copied executables run from elsewhere.
    workspace().join(env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into()))
}

fn workspace() -> PathBuf {
    let package = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").unwrap_or_default());
    let workspace = package.ancestors().find(|directory| directory.join("Cargo.lock").is_file());
    workspace.unwrap_or(&package).into()
}

/// The crate of the running executable, its package's library, and the packages that come from no registry or repository,
/// apart from holdover's. `None` unless Cargo's files say so.
pub(crate) fn project_crates() -> Option<Vec<String>> {
    #[derive(Deserialize)]
    struct Lock {
        package: Vec<Locked>,
    }
    #[derive(Deserialize)]
    struct Locked {
        name: String,
        source: Option<String>,
    }
    let lock = fs::read_to_string(workspace().join("Cargo.lock")).ok()?;
    let packages = toml::from_str::<Lock>(&lock).ok()?.package.into_iter();
    let own = packages.filter(|package| package.source.is_none());
    let mut names: Vec<_> = own.map(|package| package.name).collect();
    names.retain(|name| name != "holdover" && !name.starts_with("holdover-"));
    let manifest = Path::new(&env::var_os("CARGO_MANIFEST_DIR")?).join("Cargo.toml");
    let manifest: toml::Table = fs::read_to_string(manifest).ok()?.parse().ok()?;
    names.extend(manifest.get("lib").and_then(|lib| lib.get("name")?.as_str()).map(String::from));
    let executable = env::current_exe().ok()?;
    let stem = executable.file_stem()?.to_str()?;
    // Cargo adds a hash to the name of a test.
    names.push(stem.rsplit_once('-').map_or(stem, |(name, _)| name).into());
    names.push(stem.into());
    Some(names.iter().map(|name| name.replace('-', "_")).collect())
}

/// Whether Cargo runs this program from where it was built, as it does with tests. It links other programs elsewhere.
pub(crate) fn is_test() -> bool {
    env::current_exe().is_ok_and(|executable| Build::of(&executable).is_some())
}

/// The arguments of `cargo test` that build the running executable, as far as they are known.
pub(crate) fn test_arguments() -> Vec<String> {
    let Ok(package) = env::var("CARGO_PKG_NAME") else { return Vec::new() };
    let executable = env::current_exe().unwrap_or_default();
    let arguments = Build::of(&executable).map(|build| build.arguments());
    [vec!["-p".into(), package], arguments.unwrap_or_default()].concat()
}

/// The parts of an executable's path, `TARGET/[TRIPLE/]PROFILE/build/PACKAGE/HASH/out/NAME-HASH`.
///
/// Unlike the environment, this path reflects `--target-dir`, `--target` and Cargo's configuration.
struct Build<'a> {
    target_directory: &'a Path,
    triple: Option<&'a str>,
    profile_directory: &'a Path,
    /// The directory `HASH`.
    unit_directory: &'a Path,
}

/// The features that Cargo records for a build. Each field holds a JSON list.
#[derive(Deserialize)]
struct Fingerprint {
    features: String,
    declared_features: String,
}

impl<'a> Build<'a> {
    fn of(executable: &'a Path) -> Option<Self> {
        let unit_directory = executable.parent().filter(|out| out.ends_with("out"))?.parent()?;
        let packages =
            unit_directory.ancestors().nth(2).filter(|build| build.ends_with("build"))?;
        let profile_directory = packages.parent()?;
        let above = profile_directory.parent()?;
        let is_root = |directory: &Path| directory.join(".rustc_info.json").is_file();
        let (target_directory, triple) = match above.parent() {
            Some(root) if is_root(root) && !is_root(above) => (root, name(above)),
            _ => (above, None),
        };
        Some(Self { target_directory, triple, profile_directory, unit_directory })
    }

    fn arguments(&self) -> Vec<String> {
        let mut arguments = self.target_and_features().unwrap_or_default();
        match name(self.profile_directory) {
            None | Some("debug") => {}
            Some("release") => arguments.push("--release".into()),
            Some(profile) => arguments.extend(["--profile".into(), profile.into()]),
        }
        if let Some(triple) = self.triple {
            arguments.extend(["--target".into(), triple.into()]);
        }
        arguments
    }

    /// Reads Cargo's fingerprint, the only record of these at run time. Its format is not stable;
    /// without it, the command selects the test by package and name alone.
    fn target_and_features(&self) -> Option<Vec<String>> {
        let directory = self.unit_directory.join("fingerprint");
        let mut files = fs::read_dir(directory).ok()?.flatten().map(|entry| entry.path());
        let file = files.find(|file| file.extension() == Some("json".as_ref()))?;
        let unit = file.file_stem()?.to_str()?.strip_prefix("test-")?;
        let mut arguments = match unit.trim_start_matches("integration-").split_once('-')? {
            ("lib", _) => vec!["--lib".into()],
            (kind @ ("test" | "bin" | "example" | "bench"), target) => {
                vec![format!("--{kind}"), target.into()]
            }
            _ => return None,
        };
        let fingerprint: Fingerprint = serde_json::from_slice(&fs::read(&file).ok()?).ok()?;
        let mut enabled: Vec<&str> = serde_json::from_str(&fingerprint.features).ok()?;
        let declared: Vec<&str> = serde_json::from_str(&fingerprint.declared_features).ok()?;
        if declared.contains(&"default") && !enabled.contains(&"default") {
            arguments.push("--no-default-features".into());
        }
        enabled.retain(|feature| *feature != "default");
        if !enabled.is_empty() {
            arguments.extend(["--features".into(), enabled.join(",")]);
        }
        Some(arguments)
    }
}

fn name(path: &Path) -> Option<&str> {
    path.file_name()?.to_str()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Fails when a new Cargo changes its layout.
    #[test]
    fn this_executable_is_recognised() {
        assert!(is_test());
        assert_eq!(test_arguments()[..3], ["-p", "holdover-harness", "--lib"]);
        assert!(env::current_exe().unwrap().starts_with(target_directory()));
    }

    #[test]
    fn a_cross_build_keeps_its_target_features_and_profile() {
        let root = tempfile::tempdir().unwrap();
        let profile = root.path().join("x86_64-unknown-linux-musl/release");
        let unit = profile.join("build/my-shop/0f/fingerprint");
        fs::create_dir_all(&unit).unwrap();
        fs::write(root.path().join(".rustc_info.json"), "").unwrap();
        let features = r#"{"features":"[\"sim\"]","declared_features":"[\"default\", \"sim\"]"}"#;
        fs::write(unit.join("test-integration-test-two-tills.json"), features).unwrap();

        let executable = profile.join("build/my-shop/0f/out/two_tills-0f");
        let build = Build::of(&executable).unwrap();
        assert_eq!(build.target_directory, root.path());
        assert_eq!(
            build.arguments().join(" "),
            "--test two-tills --no-default-features --features sim --release \
             --target x86_64-unknown-linux-musl"
        );
    }

    #[test]
    fn a_program_that_cargo_has_linked_elsewhere_is_no_test() {
        for program in ["target/debug/shop", "target/debug/examples/shop", "a/b/c/d/e/out/shop"] {
            assert!(Build::of(Path::new(program)).is_none(), "{program}");
        }
    }

    #[test]
    fn a_target_directory_inside_another_is_not_a_triple() {
        let outer = tempfile::tempdir().unwrap();
        let inner = outer.path().join("coverage");
        fs::create_dir(&inner).unwrap();
        for root in [outer.path(), &inner] {
            fs::write(root.join(".rustc_info.json"), "").unwrap();
        }
        let executable = inner.join("debug/build/shop/0f/out/shop-0f");
        let build = Build::of(&executable).unwrap();
        assert_eq!((build.target_directory, build.triple), (&*inner, None));
    }
}
