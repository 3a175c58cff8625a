//! The command and the variables with which a program starts, for settings that follow from them.

use std::collections::BTreeMap;
use std::ffi::OsString;

use crate::program::Program;

/// It has no `Debug`, because a variable may be a secret.
#[doc(hidden)]
#[derive(Default)]
#[non_exhaustive]
pub struct Invocation {
    /// An image's entrypoint comes first.
    pub words: Vec<String>,
    pub variables: BTreeMap<String, String>,
}

impl Program {
    /// Applies the program's references and its loaded image. `None` if it could not start on `host`.
    #[doc(hidden)]
    pub fn invocation(&self, host: &str) -> Option<Invocation> {
        let mut program = self.clone().expanded(host).ok()?;
        program.apply_image().ok()?;
        let text = |word: &OsString| word.to_string_lossy().into_owned();
        let variables = program.environment.iter().map(|(name, value)| (text(name), text(value)));
        Some(Invocation {
            words: program.arguments.iter().map(text).collect(),
            variables: variables.collect(),
        })
    }
}
