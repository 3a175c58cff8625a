//! Compiles Python sources on behalf of programs, and caches the bytecode.
//!
//! A result depends only on the interpreter and the source text. The cache decides how soon it
//! arrives, so a run is the same whether the cache is empty, full, damaged or changing.

mod compiler;
mod store;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use crate::fingerprint::{self, Hash};

/// A module that a program is about to compile.
pub(crate) struct Module<'a> {
    /// A path on the real machine.
    pub(crate) interpreter: &'a Path,
    /// The number of `-O` options.
    pub(crate) optimization: u8,
    pub(crate) source: &'a [u8],
}

/// Returns the contents of a `.pyc` file, or `None` if the program must compile the module itself.
/// `beat` is called regularly during a wait for the compiler.
pub(crate) fn compile(module: &Module<'_>, beat: &dyn Fn()) -> Option<Vec<u8>> {
    let identity = identify(module.interpreter, beat)?;
    let key = fingerprint::of_parts([&identity[..], &[module.optimization], module.source]);
    let bytecode = store::load(&key).or_else(|| {
        let bytecode =
            compiler::ask(module.interpreter, module.optimization, module.source, beat).ok()?;
        store::save(&key, &bytecode);
        Some(bytecode)
    })?;
    (!bytecode.is_empty()).then_some(bytecode)
}

/// The interpreter describes itself, because its executable may only load a shared library.
fn identify(interpreter: &Path, beat: &dyn Fn()) -> Option<Hash> {
    static KNOWN: Mutex<BTreeMap<PathBuf, Option<Hash>>> = Mutex::new(BTreeMap::new());
    let known = || KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(identity) = known().get(interpreter) {
        return *identity;
    }
    let version = compiler::ask(interpreter, compiler::VERSION, &[], beat).ok();
    let identity =
        version.map(|version| fingerprint::of_parts([compiler::SCRIPT.as_bytes(), &version]));
    *known().entry(interpreter.into()).or_insert(identity)
}
