//! System files on platforms that cannot run programs as hosts.

use std::path::{Path, PathBuf};

use holdover::system::AnySystem;
use holdover_cli::{Problem, Verdict};

const UNSUPPORTED: &str = "system files and `holdover mcp` need x86-64 Linux with glibc";

pub(crate) fn json_schema() -> Result<String, Problem> {
    Err(UNSUPPORTED.into())
}

pub(crate) fn from_compose(
    _: &[PathBuf],
    _: &[String],
    _: &Path,
    _: &str,
) -> Result<(String, String), Problem> {
    Err(UNSUPPORTED.into())
}

pub(crate) fn conceal(_: &mut serde_json::Value, _: &[(String, String)]) {}

pub(crate) fn load(_: &Path, _: &[(String, String)]) -> Result<AnySystem, Problem> {
    Err(UNSUPPORTED.into())
}

pub(crate) fn load_inline(_: &str, _: &[(String, String)]) -> Result<AnySystem, Problem> {
    Err(UNSUPPORTED.into())
}

pub(crate) fn read_calls(_: &Path) -> Result<serde_json::Map<String, serde_json::Value>, Problem> {
    Err(UNSUPPORTED.into())
}

pub(crate) fn load_for_one_run(_: &Path, _: &[(String, String)]) -> Result<AnySystem, Problem> {
    Err(UNSUPPORTED.into())
}

pub(crate) fn generated_text(
    _: &serde_json::Value,
    _: &[(String, String)],
    _: Option<&[PathBuf]>,
) -> Result<String, Problem> {
    Err(UNSUPPORTED.into())
}

pub(crate) fn sweep_generated(
    _: &serde_json::Value,
    _: &[(String, String)],
    _: Option<&[PathBuf]>,
    _: holdover_cli::sweep::Arguments,
) -> Result<Verdict, Problem> {
    Err(UNSUPPORTED.into())
}

pub(crate) fn sweep(_: &Path, _: holdover_cli::sweep::Arguments) -> Result<Verdict, Problem> {
    Err(UNSUPPORTED.into())
}

pub(crate) fn accept(_: &Path, _: holdover_cli::accept::Arguments) -> Result<Verdict, Problem> {
    Err(UNSUPPORTED.into())
}

pub(crate) fn sites(_: &Path, _: &holdover_cli::sites::Arguments) -> Result<Verdict, Problem> {
    Err(UNSUPPORTED.into())
}
