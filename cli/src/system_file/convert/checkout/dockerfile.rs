//! What a stage of a Dockerfile starts. The settings of a base image from elsewhere are unknown.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use regex::{Captures, Regex};

use super::super::service::Build;
use super::source_code::pattern;

/// Variables that repeat each other could otherwise grow exponentially.
const VALUE_BYTES_MAX: usize = 1_024;

static REFERENCE: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"(?-u:\$(\w+)|\$\{(\w+))(?:(?::-([^}]*))?\})?"));

#[derive(Clone, Default)]
pub(super) struct Stage {
    name: Option<String>,
    pub(super) entrypoint: Vec<String>,
    /// Whether the entrypoint has the shell form, which ignores any command.
    pub(super) ignores_command: bool,
    pub(super) command: Vec<String>,
    has_own_command: bool,
    pub(super) port: Option<u16>,
    pub(super) variables: BTreeMap<String, String>,
}

impl Stage {
    /// Returns the build's target, or else the last. A missing one starts nothing.
    pub(super) fn parse(text: &str, build: &Build) -> Self {
        let lines = text.lines().map(str::trim_end);
        let lines: Vec<_> = lines.filter(|line| !line.trim_start().starts_with('#')).collect();
        let mut earlier: Vec<Self> = Vec::new();
        let mut stage = Self::default();
        let mut arguments = BTreeMap::new();
        for line in lines.join("\n").replace("\\\n", " ").lines() {
            let (instruction, rest) = line.trim().split_once([' ', '\t']).unwrap_or_default();
            let rest = rest.trim();
            match &*instruction.to_ascii_uppercase() {
                _ if rest.contains('\0') => {}
                "FROM" => {
                    let words: Vec<_> =
                        rest.split_whitespace().filter(|word| !word.starts_with("--")).collect();
                    let (base, name) = match words[..] {
                        [base] => (base, None),
                        [base, word, name] if word.eq_ignore_ascii_case("as") => {
                            (base, Some(name.into()))
                        }
                        // It is a line of Python in a here-document.
                        _ => continue,
                    };
                    earlier.push(stage);
                    let base = earlier.iter().find(|known| known.is_named(base));
                    stage =
                        Self { name, has_own_command: false, ..base.cloned().unwrap_or_default() };
                }
                "CMD" => {
                    stage.command = words(rest);
                    stage.has_own_command = true;
                }
                "ENTRYPOINT" => {
                    stage.entrypoint = words(rest);
                    stage.ignores_command = !rest.starts_with('[');
                    if !stage.has_own_command {
                        stage.command.clear();
                    }
                }
                "EXPOSE" => {
                    let ports = stage.expand(rest, &arguments).unwrap_or_default();
                    stage.port = ports.split([' ', '/']).next().and_then(|port| port.parse().ok());
                }
                "ARG" => {
                    arguments.extend(stage.assignments(rest, &arguments));
                    arguments.extend(build.arguments.clone());
                }
                "ENV" => stage.variables.extend(stage.assignments(rest, &arguments)),
                _ => {}
            }
        }
        match build.target.as_deref() {
            Some(name) if !stage.is_named(name) => {
                earlier.into_iter().find(|known| known.is_named(name)).unwrap_or_default()
            }
            _ => stage,
        }
    }

    /// Drops the commands and variables.
    pub(super) fn only_port(self) -> Self {
        Self { port: self.port, ..Self::default() }
    }

    fn is_named(&self, name: &str) -> bool {
        self.name.as_ref().is_some_and(|own| own.eq_ignore_ascii_case(name))
    }

    /// Reads `A=1 B=2`, or the older form `A 1`.
    fn assignments(
        &self,
        text: &str,
        arguments: &BTreeMap<String, String>,
    ) -> Vec<(String, String)> {
        let mut words = shlex::split(text).unwrap_or_default();
        if let [name, values @ ..] = &words[..]
            && !name.contains('=')
            && !values.is_empty()
        {
            words = vec![format!("{name}={}", values.join(" "))];
        }
        let pairs = words.iter().filter_map(|word| word.split_once('='));
        pairs
            .filter_map(|(name, value)| Some((name.into(), self.expand(value, arguments)?)))
            .collect()
    }

    /// `None` if the text needs a variable of the base image or of the build.
    fn expand(&self, text: &str, arguments: &BTreeMap<String, String>) -> Option<String> {
        let mut is_known = true;
        let expanded = REFERENCE.replace_all(text, |found: &Captures<'_>| {
            let name = found.get(1).or(found.get(2)).map_or("", |name| name.as_str());
            let value = self.variables.get(name).or(arguments.get(name)).map(String::as_str);
            let value = value.or(found.get(3).map(|default| default.as_str()));
            is_known &= value.is_some();
            value.unwrap_or_default().to_owned()
        });
        (is_known && expanded.len() <= VALUE_BYTES_MAX).then(|| expanded.into())
    }
}

/// Whether a line for the shell refers to a variable.
pub(super) fn refers_to(line: &str, name: &str) -> bool {
    let mut names = REFERENCE.captures_iter(line).filter_map(|found| found.get(1).or(found.get(2)));
    names.any(|found| found.as_str() == name)
}

fn words(text: &str) -> Vec<String> {
    match serde_json::from_str::<Vec<String>>(text) {
        // A NUL would be taken for the placeholder of a secret.
        Ok(words) if words.iter().any(|word| word.contains('\0')) => Vec::new(),
        Ok(words) => words,
        Err(_) => vec!["sh".into(), "-c".into(), text.into()],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stage_inherits_only_from_its_base() {
        let text = "ARG N=1\nFROM python AS Base\nENV A=1 \\\n# b\n B=\"$N x\" C=$PATH\nCMD [\"a\"]\n\
                    FROM base AS web\nENV PORT ${N}\nEXPOSE $PORT/tcp\n\
                    FROM base AS tool\nENTRYPOINT [\"b\"]\nFROM nginx";
        let parse = |target: Option<&str>| {
            let arguments = BTreeMap::from([("N".into(), "80".into())]);
            Stage::parse(
                text,
                &Build { target: target.map(String::from), arguments, ..Build::default() },
            )
        };
        let web = parse(Some("web"));
        assert_eq!((web.command, web.port), (vec!["a".into()], Some(80)));
        assert_eq!(web.variables.values().collect::<Vec<_>>(), ["1", "80 x", "80"]);
        for target in [Some("tool"), Some("missing"), None] {
            let stage = parse(target);
            assert_eq!((stage.command, stage.port), (Vec::new(), None));
        }
    }
}
