//! The HTTP module of the Python fixtures.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::path::Path;

/// Its name and text.
pub(super) const FILE: (&str, &str) = ("light_http.py", include_str!("light_http.py"));

/// Writes a script beside the module that it imports.
pub(super) fn write_script(directory: &Path, name: &str, script: &str) {
    for (name, text) in [(name, script), FILE] {
        fs::write(directory.join(name), text).unwrap();
    }
}
