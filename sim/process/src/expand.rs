//! Replaces `${NAME}` in a program's commands and environment.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};

use crate::container::Overrides;
use crate::program::{Program, Readiness, inherited};

/// Linux's limit for one argument or variable.
const BYTES_MAX: usize = 128 << 10;

const DEPTH_MAX: usize = 32;

/// A reference that cannot be replaced. It never quotes a value, which may be a secret.
#[doc(hidden)]
#[derive(Debug)]
#[non_exhaustive]
pub struct ExpandError {
    /// The key of a system file that contains the reference.
    pub key: &'static str,
    /// The variable whose value contains it, if the key is `env`.
    pub variable: Option<String>,
    pub message: String,
}

impl Program {
    /// Returns the program as it runs on `host`.
    ///
    /// # Errors
    ///
    /// Fails if a reference is malformed, unknown or circular.
    #[doc(hidden)]
    pub fn expanded(self, host: &str) -> Result<Self, ExpandError> {
        if !self.expands {
            return Ok(self);
        }
        let mut program = Self { expands: false, ..self.clone() };
        let mut scope = Scope { program: &self, host, done: BTreeMap::new(), open: Vec::new() };
        for (name, value) in &mut program.environment {
            let Some(name) = name.to_str() else { continue };
            *value = scope.value(name).map_err(|message| {
                let variable = scope.open.pop();
                ExpandError { key: "env", variable, message }
            })?;
        }
        let probe = match &mut program.readiness {
            Readiness::Command(words) => Some(words),
            _ => None,
        };
        for (key, words) in [
            ("command", Some(&mut program.arguments)),
            ("entrypoint", program.overrides.as_mut().and_then(|own| own.entrypoint.as_mut())),
            ("upgrade", program.next_arguments.as_mut()),
            ("setup", program.setup.as_mut()),
            ("ready", probe),
        ] {
            for word in words.into_iter().flatten() {
                *word = scope.replace(word).map_err(|message| ExpandError {
                    key,
                    variable: None,
                    message,
                })?;
            }
        }
        Ok(program)
    }
}

struct Scope<'a> {
    program: &'a Program,
    host: &'a str,
    done: BTreeMap<String, OsString>,
    /// The variables whose values are being expanded, outermost first.
    open: Vec<String>,
}

impl Scope<'_> {
    fn value(&mut self, name: &str) -> Result<OsString, String> {
        if let Some(value) = self.done.get(name) {
            return Ok(value.clone());
        }
        // As in `PATH = "bin:${PATH}"`.
        let is_own = self.open.last().is_some_and(|last| last == name);
        let Some(text) = self.program.environment.get(OsStr::new(name)).filter(|_| !is_own) else {
            let outer = match &self.program.overrides {
                _ if name == "HOSTNAME" => Some(self.host.into()),
                Some(Overrides { image, .. }) => {
                    image.as_ref().and_then(|image| image.variable(name)).map(OsString::from)
                }
                None => inherited(name),
            };
            return outer.ok_or_else(|| {
                format!("the host has no variable {name}; set it, or write `$${{{name}}}` to keep the text")
            });
        };
        if self.open.len() == DEPTH_MAX || self.open.iter().any(|open| open == name) {
            return Err(format!("the references to {name} form a cycle, or are nested too deeply"));
        }
        self.open.push(name.into());
        let value = self.replace(text)?;
        self.open.pop();
        self.done.insert(name.into(), value.clone());
        Ok(value)
    }

    fn replace(&mut self, text: &OsStr) -> Result<OsString, String> {
        let Some(mut rest) = text.to_str() else { return Ok(text.into()) };
        let mut result = OsString::new();
        while let Some((before, after)) = rest.split_once("${") {
            if let Some(before) = before.strip_suffix('$') {
                result.extend([before, "${"].map(OsStr::new));
                rest = after;
                continue;
            }
            let name;
            (name, rest) = after.split_once('}').filter(|(name, _)| is_name(name)).ok_or(
                "expected a variable's name and `}` after `${`; write `$${` to keep the text",
            )?;
            result.extend([before.into(), self.value(name)?]);
            if result.len() > BYTES_MAX {
                return Err(format!("the expanded text exceeds {} KiB", BYTES_MAX >> 10));
            }
        }
        result.push(rest);
        Ok(result)
    }
}

fn is_name(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
}
