//! Paths in Compose files, in messages and in the system file.

use std::path::{Component, Path, PathBuf};

use serde_json::Value;

use super::interpolation::Interpolator;

/// Resolves the paths of one file.
pub(super) struct Base<'a> {
    pub(super) directory: &'a Path,
    pub(super) interpolator: &'a Interpolator,
}

impl Base<'_> {
    /// Like Compose, it removes `..` without following links.
    pub(super) fn path(&self, text: &str) -> PathBuf {
        let text = self.interpolator.copy(text);
        let in_home = Path::new(&text).strip_prefix("~").ok().zip(std::env::home_dir());
        let joined =
            in_home.map_or_else(|| self.directory.join(&text), |(rest, home)| home.join(rest));
        let mut path = PathBuf::new();
        for part in joined.components() {
            if part == Component::ParentDir {
                path.pop();
            } else {
                path.push(part);
            }
        }
        path
    }

    /// Makes the path under `key` absolute.
    pub(super) fn resolve(&self, table: &mut Value, key: &str) {
        if let Some(Value::String(text)) = table.get_mut(key) {
            *text = self.path(text).to_string_lossy().into();
        }
    }
}

/// Shortens a path under the current directory.
pub(super) fn shown(path: &Path) -> String {
    let here = std::env::current_dir().unwrap_or_default();
    path.strip_prefix(here).unwrap_or(path).display().to_string()
}

/// Returns the way from `directory` to `path`, unless they have only the root in common.
pub(super) fn relative(path: &Path, directory: &Path) -> String {
    let mut shared =
        directory.ancestors().filter(|ancestor| ancestor.parent().is_some()).enumerate();
    let way = shared.find_map(|(steps, ancestor)| {
        Some("../".repeat(steps) + &path.strip_prefix(ancestor).ok()?.to_string_lossy())
    });
    match way {
        Some(way) if way.is_empty() => ".".into(),
        way => way.unwrap_or_else(|| path.to_string_lossy().into()),
    }
}
