//! The private values that a system can read without naming them: those of `.env` files, and of a test's shell.
//!
//! Nothing tells which of them it does read, so all are masked.

use std::path::Path;
use std::{env, fs};

use super::env_file::{self, Assignment, Quoting, Value};
use crate::evidence::Secrets;

/// The starts of the names with which tools describe the machine, the build and the test. Reports quote those values.
const TOOLS: [&str; 8] =
    ["CARGO", "GITHUB_", "HOLDOVER_", "LC_", "NEXTEST", "RUNNER_", "RUSTUP_", "RUST_"];

const SESSION: [&str; 7] = ["HOSTNAME", "LANG", "LOGNAME", "LS_COLORS", "TERM", "TZ", "USER"];

/// The words that mark a committed file, as in `.env.example`.
const EXAMPLES: [&str; 6] = ["example", "sample", "template", "dist", "default", "defaults"];

/// A larger file is no dotenv file.
const FILE_BYTES_MAX: u64 = 1 << 20;

/// The values of this process's environment, and of the `.env` files of its package and workspace.
pub(super) fn of_test() -> Secrets {
    let mut secrets = Secrets::default();
    for (name, value) in env::vars_os() {
        let (name, value) = (name.to_string_lossy(), value.to_string_lossy());
        if SESSION.contains(&&*name) || TOOLS.iter().any(|start| name.starts_with(start)) {
            secrets.add_setting(&name, &value);
        } else {
            secrets.add_private(&name, &value);
        }
    }
    let here = env::current_dir().unwrap_or_default();
    for directory in here.ancestors().filter(|above| above.join("Cargo.toml").is_file()) {
        add_dotenv_files(&mut secrets, directory);
    }
    secrets
}

/// Adds the values of the files in a directory that dotenv libraries load, such as `.env` and `.env.local`.
pub fn add_dotenv_files(secrets: &mut Secrets, directory: &Path) {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let mut paths: Vec<_> =
        entries.map(|entry| entry.path()).filter(|path| is_dotenv(path)).collect();
    paths.sort();
    for path in paths {
        let Ok(text) = fs::read_to_string(&path) else { continue };
        let parse = |text| env_file::parse("", text, Quoting::Node);
        // Libraries skip a malformed line.
        let entries =
            parse(&text).unwrap_or_else(|_| text.lines().flat_map(parse).flatten().collect());
        for Assignment { name, value, .. } in entries {
            add_entry(secrets, &name, &value.map_or_default(Value::into_text));
        }
    }
}

/// Adds one entry of a private file.
pub fn add_entry(secrets: &mut Secrets, name: &str, value: &str) {
    if env_file::is_end_of_key(name, value) {
        secrets.add_private("env-file", name);
    } else {
        secrets.add_private(name, value);
    }
}

fn is_dotenv(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    (name == ".env" || name.starts_with(".env."))
        && !name.split('.').any(|word| EXAMPLES.contains(&word))
        && fs::metadata(path).is_ok_and(|file| file.is_file() && file.len() <= FILE_BYTES_MAX)
}
