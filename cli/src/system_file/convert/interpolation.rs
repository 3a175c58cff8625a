//! Replaces `${NAME}` in a Compose file. A secret is replaced by a placeholder, not its value.
//!
//! Every value of an env-file, of a file that Git ignores or of the shell is a secret.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::super::schema::{Reference, ValuePart};
use super::value_part;

/// Surrounds the index of a secret in interpolated text. No input may contain it.
const PLACEHOLDER: char = '\0';

const DEPTH_MAX: usize = 32;

/// Bounds the work on variables, `include` and `extends`, each of which can multiply text.
const WORK_BYTES_MAX: usize = 16 << 20;

/// A value from outside the committed Compose files.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Variable {
    pub(super) name: String,
    pub(super) value: String,
    /// Where it is set, if that is private. The path starts at the current directory.
    pub(super) source: Option<Reference>,
}

impl Variable {
    pub(super) fn plain(name: &str, value: &str) -> Self {
        Self { name: name.into(), value: value.into(), source: None }
    }

    pub(super) fn of_shell(name: &str, value: &str) -> Self {
        let source = Reference { name: name.into(), ..Reference::default() };
        Self { source: Some(source), ..Self::plain(name, value) }
    }

    pub(super) fn origin(&self) -> &str {
        self.source.as_ref().and_then(|source| source.file.as_deref()).unwrap_or("this shell")
    }
}

pub(super) type Scope = BTreeMap<String, Variable>;

pub(super) fn shell() -> Scope {
    let variables = std::env::vars_os()
        .filter_map(|(name, value)| Some(Variable::of_shell(name.to_str()?, value.to_str()?)));
    variables.map(|variable| (variable.name.clone(), variable)).collect()
}

pub(super) enum Part<'a> {
    Text(&'a str),
    Secret(&'a Variable),
}

#[derive(Default)]
pub(super) struct Interpolator {
    /// The variables that were needed, but have no value.
    pub(super) unset: BTreeSet<String>,
    /// A fresh checkout lacks its dotenv files, so their examples are read instead.
    pub(super) is_for_checkout: bool,
    /// The private file that is being read. A word after a `$` may be a part of a key there, so no message has it.
    pub(super) private_file: Option<String>,
    /// The private values that have lost such a word, each as "NAME in FILE".
    pub(super) incomplete: BTreeSet<String>,
    /// What was taken from secrets and private files for keys that cannot have references.
    pub(super) copied: RefCell<BTreeSet<String>>,
    secrets: Vec<Variable>,
    indices: BTreeMap<Variable, usize>,
    work_bytes: usize,
}

/// The place of a reference.
#[derive(Clone, Copy)]
struct Context<'a> {
    scopes: &'a [&'a Scope],
    key: &'a str,
    depth: usize,
}

impl Interpolator {
    pub(super) fn for_checkout() -> Self {
        Self { is_for_checkout: true, ..Self::default() }
    }

    pub(super) fn charge(&mut self, bytes: usize) -> Result<(), String> {
        self.work_bytes += bytes;
        if self.work_bytes > WORK_BYTES_MAX {
            return Err(format!("the project expands to more than {} MiB", WORK_BYTES_MAX >> 20));
        }
        Ok(())
    }

    /// Interpolates every value under `key`, whose full path is `path`.
    pub(super) fn tree(
        &mut self,
        value: &mut Value,
        (path, key): (&str, &str),
        scope: &Scope,
    ) -> Result<(), String> {
        self.charge(path.len()).map_err(|error| format!("{key}: {error}"))?;
        match value {
            Value::String(text) => {
                *text =
                    self.text(text, key, &[scope]).map_err(|error| format!("{path}: {error}"))?;
            }
            Value::Array(items) => {
                for item in items {
                    self.tree(item, (path, ""), scope)?;
                }
            }
            Value::Object(table) => {
                for (key, value) in table {
                    let dot = if path.is_empty() { "" } else { "." };
                    self.tree(value, (&format!("{path}{dot}{key}"), key), scope)?;
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Interpolates the value of `key`. The first scope with a variable takes precedence.
    pub(super) fn text(
        &mut self,
        text: &str,
        key: &str,
        scopes: &[&Scope],
    ) -> Result<String, String> {
        let mut result = String::new();
        self.append(&mut result, text, Context { scopes, key, depth: 0 })?;
        Ok(result)
    }

    /// Returns the real value of the variable `name` in a private file.
    pub(super) fn private_text(
        &mut self,
        text: &str,
        (file, name): (&str, &str),
        scopes: &[&Scope],
    ) -> Result<String, String> {
        let outer = self.private_file.replace(file.into());
        let result = self.text(text, name, scopes);
        self.private_file = outer;
        Ok(self.reveal(&result?))
    }

    fn append(
        &mut self,
        result: &mut String,
        mut rest: &str,
        context: Context<'_>,
    ) -> Result<(), String> {
        if context.depth > DEPTH_MAX {
            return Err(format!("variables are nested more than {DEPTH_MAX} deep"));
        }
        while let Some((before, after)) = rest.split_once('$') {
            self.charge(result.len() + rest.len())?;
            result.push_str(before);
            let (name, modifier);
            if let Some(inside) = after.strip_prefix('{') {
                let end =
                    closing_brace(inside).ok_or("`${` lacks its `}`; write `$$` for a `$`")?;
                (name, modifier) = split_name(&inside[..end]);
                rest = &inside[end + 1..];
            } else {
                ((name, rest), modifier) = (split_name(after), "");
                if name.is_empty() {
                    result.push('$');
                    rest = after.strip_prefix('$').unwrap_or(after);
                    continue;
                }
            }
            let context = Context { depth: context.depth + 1, ..context };
            self.substitute(result, name, modifier, context)?;
        }
        result.push_str(rest);
        self.charge(result.len())
    }

    fn substitute(
        &mut self,
        result: &mut String,
        name: &str,
        modifier: &str,
        context: Context<'_>,
    ) -> Result<(), String> {
        let variable = context.scopes.iter().find_map(|scope| scope.get(name));
        let variable =
            variable.filter(|variable| !(modifier.starts_with(':') && variable.value.is_empty()));
        let mut argument = modifier.strip_prefix(':').unwrap_or(modifier).chars();
        let operator = argument.next();
        if name.is_empty() || !(modifier.is_empty() || matches!(operator, Some('-' | '+' | '?'))) {
            return Err("expected `${NAME}`, optionally with `:-`, `:+` or `:?` and a text after the name; write `$$` for a `$`".into());
        }
        match (operator, variable) {
            (Some('-'), None) | (Some('+'), Some(_)) => {
                self.append(result, argument.as_str(), context)?;
            }
            (Some('?'), None) if self.private_file.is_some() => {
                return Err("it requires a variable that is not set; write `$$` for a `$`".into());
            }
            (Some('?'), None) => {
                let hint = argument.as_str();
                let colon = if hint.is_empty() { "" } else { ": " };
                return Err(format!(
                    "set the variable {name} in the shell or in .env{colon}{hint}"
                ));
            }
            (None, None) => match &self.private_file {
                Some(file) => {
                    let key = if context.key.is_empty() { "a list" } else { context.key };
                    self.incomplete.insert(format!("{key} in {file}"));
                }
                None => _ = self.unset.insert(name.into()),
            },
            (_, None) => {}
            (_, Some(variable)) => {
                self.charge(variable.value.len())?;
                result.push_str(&self.value(variable));
            }
        }
        Ok(())
    }

    /// Returns a variable's value, or a placeholder if it is a secret.
    pub(super) fn value(&mut self, variable: &Variable) -> String {
        let is_hidden = variable.value.split(PLACEHOLDER).step_by(2).all(str::is_empty);
        if is_hidden || variable.source.is_none() {
            return variable.value.clone();
        }
        let secret = Variable { value: self.reveal(&variable.value), ..variable.clone() };
        let index = self.indices.entry(secret.clone()).or_insert_with(|| {
            self.secrets.push(secret);
            self.secrets.len() - 1
        });
        format!("{PLACEHOLDER}{index}{PLACEHOLDER}")
    }

    /// Returns a part of a URL, with a placeholder for whatever comes from a secret.
    pub(super) fn url_part(&mut self, url: &str, part: &ValuePart) -> Option<String> {
        let value = value_part::of(&self.reveal(url), part)?;
        let direct = value_part::of(url, part).filter(|text| self.reveal(text) == value);
        if direct.is_some() {
            return direct;
        }
        let whole = self
            .secrets_in(url)
            .find(|secret| value_part::of(&secret.value, part).as_ref() == Some(&value))
            .cloned();
        match whole {
            Some(whole) => Some(self.value(&part_of(&whole, part, value))),
            // As in `${SERVER_URL}/shop`.
            None => {
                value_part::of(&format!("://{url}"), part).filter(|text| self.reveal(text) == value)
            }
        }
    }

    /// Splits a word that is only a secret, such as `$FLAGS`, as Compose would.
    pub(super) fn split(&mut self, word: &str) -> Option<Vec<String>> {
        let whole = self.only_secret(word)?.clone();
        let (words, _) = super::words::split(&whole.value)?;
        let hide = |(index, value)| self.value(&part_of(&whole, &ValuePart::Word(index), value));
        Some(words.into_iter().enumerate().map(hide).collect())
    }

    pub(super) fn parts<'a>(&'a self, text: &'a str) -> Vec<Part<'a>> {
        let part = |(position, piece): (usize, &'a str)| {
            let index = piece.parse::<usize>().ok().filter(|_| position % 2 == 1);
            index.and_then(|index| self.secrets.get(index)).map_or(Part::Text(piece), Part::Secret)
        };
        text.split(PLACEHOLDER)
            .enumerate()
            .filter(|(_, piece)| !piece.is_empty())
            .map(part)
            .collect()
    }

    fn secrets_in<'a>(&'a self, text: &'a str) -> impl Iterator<Item = &'a Variable> {
        self.parts(text).into_iter().filter_map(|part| match part {
            Part::Secret(secret) => Some(secret),
            Part::Text(_) => None,
        })
    }

    pub(super) fn has_secret(&self, text: &str) -> bool {
        self.secrets_in(text).next().is_some()
    }

    /// The secret that is the whole of a text.
    pub(super) fn only_secret<'a>(&'a self, text: &'a str) -> Option<&'a Variable> {
        if let [Part::Secret(secret)] = self.parts(text)[..] { Some(secret) } else { None }
    }

    /// Replaces placeholders with `${NAME}`, for a message.
    pub(super) fn shown(&self, text: &str) -> String {
        let pieces = self.parts(text).into_iter().map(|part| match part {
            Part::Text(text) => text.into(),
            Part::Secret(secret) => format!("${{{}}}", secret.name),
        });
        pieces.collect()
    }

    /// Reveals a port, a path or a name that the system file needs itself, and lists its secrets for the user.
    pub(super) fn copy(&self, text: &str) -> String {
        let names =
            self.secrets_in(text).map(|secret| format!("{} in {}", secret.name, secret.origin()));
        self.copied.borrow_mut().extend(names);
        self.reveal(text)
    }

    /// Reveals the secrets whose values are public.
    pub(super) fn reveal_if(&self, text: &str, is_public: impl Fn(&str) -> bool) -> String {
        let pieces = self.parts(text).into_iter().map(|part| match part {
            Part::Text(text) => text.into(),
            Part::Secret(secret) if is_public(&secret.value) => secret.value.clone(),
            Part::Secret(secret) => format!("{PLACEHOLDER}{}{PLACEHOLDER}", self.indices[secret]),
        });
        pieces.collect()
    }

    /// Replaces placeholders with their values, for a decision. The result must not be written or printed.
    pub(super) fn reveal(&self, text: &str) -> String {
        let pieces = self.parts(text).into_iter().map(|part| match part {
            Part::Text(text) => text,
            Part::Secret(secret) => &secret.value,
        });
        pieces.collect()
    }
}

fn part_of(whole: &Variable, part: &ValuePart, value: String) -> Variable {
    Variable {
        name: format!("{}_{}", whole.name, value_part::suffix(part)),
        value,
        source: whole.source.clone().map(|source| Reference { part: Some(part.clone()), ..source }),
    }
}

pub(super) fn split_name(text: &str) -> (&str, &str) {
    if text.starts_with(|first: char| first.is_ascii_digit()) {
        return ("", text);
    }
    let end = text.find(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
    text.split_at(end.unwrap_or(text.len()))
}

fn closing_brace(text: &str) -> Option<usize> {
    let mut depth = 1;
    let balanced = text.find(|letter| {
        depth += i32::from(letter == '{') - i32::from(letter == '}');
        depth == 0
    });
    balanced.or_else(|| text.rfind('}'))
}
