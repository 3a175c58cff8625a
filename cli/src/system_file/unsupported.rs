//! System files on platforms that cannot run programs as hosts.

use std::path::Path;

use holdover::sweep::Sweep;

use crate::Problem;

const UNSUPPORTED: &str = "system files and `holdover mcp` need x86-64 or aarch64 Linux with glibc";

/// Returns the sweep of a system file.
///
/// # Errors
///
/// Always returns an error on this platform.
pub fn sweep(_: impl AsRef<Path>) -> Result<Sweep, Problem> {
    Err(UNSUPPORTED.into())
}

#[doc(hidden)]
pub mod command {
    use std::path::{Path, PathBuf};

    use holdover::system::AnySystem;

    use super::UNSUPPORTED;
    use crate::conversion::{Conversion, Converted};
    use crate::{Problem, Verdict};

    pub fn json_schema() -> Result<String, Problem> {
        Err(UNSUPPORTED.into())
    }

    pub fn convert(_: &Conversion<'_>) -> Result<Converted, Problem> {
        Err(UNSUPPORTED.into())
    }

    pub fn conceal(_: &mut serde_json::Value, _: &[(String, String)]) {}

    pub fn load(_: &Path, _: &[(String, String)]) -> Result<AnySystem, Problem> {
        Err(UNSUPPORTED.into())
    }

    pub fn load_inline(_: &str, _: &[(String, String)]) -> Result<AnySystem, Problem> {
        Err(UNSUPPORTED.into())
    }

    pub fn read_calls(_: &Path) -> Result<serde_json::Map<String, serde_json::Value>, Problem> {
        Err(UNSUPPORTED.into())
    }

    pub fn load_for_one_run(
        _: &Path,
        _: &[(String, String)],
        _: Option<&str>,
    ) -> Result<AnySystem, Problem> {
        Err(UNSUPPORTED.into())
    }

    pub fn generated_text(
        _: &serde_json::Value,
        _: &[(String, String)],
        _: Option<&[PathBuf]>,
    ) -> Result<String, Problem> {
        Err(UNSUPPORTED.into())
    }

    pub fn sweep_generated(
        _: &serde_json::Value,
        _: &[(String, String)],
        _: Option<&[PathBuf]>,
        _: crate::sweep::Arguments,
    ) -> Result<Verdict, Problem> {
        Err(UNSUPPORTED.into())
    }

    pub fn sweep(_: &Path, _: crate::sweep::Arguments) -> Result<Verdict, Problem> {
        Err(UNSUPPORTED.into())
    }

    pub fn observe_design(_: &Path) -> Result<holdover_harness::sweep::ObservedDesign, Problem> {
        Err(UNSUPPORTED.into())
    }

    pub fn accept(_: &Path, _: crate::accept::Arguments) -> Result<Verdict, Problem> {
        Err(UNSUPPORTED.into())
    }

    pub fn sites(_: &Path, _: &crate::sites::Arguments) -> Result<Verdict, Problem> {
        Err(UNSUPPORTED.into())
    }
}
