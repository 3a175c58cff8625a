//! Replaces `${NAME}` in a Compose file. A credential is replaced by a placeholder, not its value.

use std::collections::{BTreeMap, BTreeSet};

use holdover::evidence::Secrets;
use serde_json::Value;

/// Surrounds the index of a secret in interpolated text. No input may contain it.
const PLACEHOLDER: char = '\0';

const DEPTH_MAX: usize = 32;

/// Bounds the work on variables, `include` and `extends`, each of which can multiply text.
const WORK_BYTES_MAX: usize = 16 << 20;

/// A value from outside the Compose files.
#[derive(Clone, PartialEq)]
pub(super) struct Variable {
    pub(super) name: String,
    pub(super) value: String,
    /// The file that sets it, unless the shell does.
    pub(super) file: Option<String>,
}

pub(super) type Scope = BTreeMap<String, Variable>;

pub(super) enum Part<'a> {
    Text(&'a str),
    Secret(&'a Variable),
}

#[derive(Default)]
pub(super) struct Interpolator {
    /// The variables that are used as credentials somewhere.
    pub(super) credentials: BTreeSet<String>,
    /// The variables that were needed, but have no value.
    pub(super) unset: BTreeSet<String>,
    /// A fresh checkout lacks its dotenv files, so their examples are read instead.
    pub(super) is_for_checkout: bool,
    secrets: Vec<Variable>,
    work_bytes: usize,
}

/// The surroundings of a reference, which can show that it is a credential.
#[derive(Clone, Copy)]
struct Context<'a> {
    scopes: &'a [&'a Scope],
    key: &'a str,
    after: &'a str,
    depth: usize,
}

impl Interpolator {
    pub(super) fn for_checkout() -> Self {
        Self { is_for_checkout: true, ..Self::default() }
    }

    /// Starts again, and hides each credential even before the use that revealed it as one.
    pub(super) fn restart(self) -> Self {
        Self {
            credentials: self.credentials,
            is_for_checkout: self.is_for_checkout,
            ..Self::default()
        }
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
                let mut flag = String::new();
                for item in items {
                    self.tree(item, (path, &flag), scope)?;
                    let word = item.as_str().filter(|word| !word.contains('='));
                    flag = word.filter(|word| word.starts_with('-')).unwrap_or_default().into();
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
        self.append(&mut result, text, Context { scopes, key, after: "", depth: 0 })?;
        Ok(result)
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
            self.charge(result.len() + rest.len() + context.after.len())?;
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
            let after = if context.depth == 0 { rest } else { context.after };
            let context = Context { after, depth: context.depth + 1, ..context };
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
            (Some('?'), None) => {
                let hint = argument.as_str();
                let colon = if hint.is_empty() { "" } else { ": " };
                return Err(format!(
                    "set the variable {name} in the shell or in .env{colon}{hint}"
                ));
            }
            (None, None) => drop(self.unset.insert(name.into())),
            (_, None) => {}
            (_, Some(variable)) => {
                if is_credential(context.key) || expects_credential(result, context.after) {
                    self.credentials.insert(name.into());
                }
                result.push_str(&self.value(variable));
            }
        }
        Ok(())
    }

    /// Returns a variable's value, or a placeholder if it looks like a credential.
    pub(super) fn value(&mut self, variable: &Variable) -> String {
        let Variable { name, value, .. } = variable;
        let is_secret =
            self.credentials.contains(name) || is_credential(name) || contains_credential(value);
        let is_hidden = value.split(PLACEHOLDER).step_by(2).all(str::is_empty);
        if is_hidden || !is_secret {
            return value.clone();
        }
        let secret = Variable { value: self.reveal(value), ..variable.clone() };
        let index = self.secrets.iter().position(|known| *known == secret).unwrap_or_else(|| {
            self.secrets.push(secret);
            self.secrets.len() - 1
        });
        format!("{PLACEHOLDER}{index}{PLACEHOLDER}")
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

    pub(super) fn has_secret(&self, text: &str) -> bool {
        self.parts(text).iter().any(|part| matches!(part, Part::Secret(_)))
    }

    /// Replaces placeholders with their values, for text such as a path, which is no credential.
    pub(super) fn reveal(&self, text: &str) -> String {
        let pieces = self.parts(text).into_iter().map(|part| match part {
            Part::Text(text) => text,
            Part::Secret(secret) => &secret.value,
        });
        pieces.collect()
    }
}

fn split_name(text: &str) -> (&str, &str) {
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

/// Wider than the test for masking, because a needless reference costs little.
fn is_credential(name: &str) -> bool {
    let word = name.rsplit(['_', '-', '.']).next().unwrap_or_default().to_ascii_uppercase();
    let has_suffix = ["DSN", "PASS", "PW", "SALT"].iter().any(|suffix| word.ends_with(suffix));
    name != "PWD" && (has_suffix || name.ends_with("WEBHOOK_URL") || Secrets::is_credential(name))
}

/// Recognises a URL with a password, a private key, and settings such as `user=a password=b`.
fn contains_credential(value: &str) -> bool {
    let mut settings =
        value.split([' ', ';', '&', '?', ',']).filter_map(|word| word.split_once('='));
    Secrets::password_in(value).is_some()
        || value.contains("PRIVATE KEY")
        || settings.any(|(name, _)| is_credential(name))
}

/// Recognises the place after `PASSWORD=` or `--token `, and that of a URL's password.
fn expects_credential(before: &str, after: &str) -> bool {
    let is_name = |letter: char| letter.is_ascii_alphanumeric() || "_-.".contains(letter);
    let label = before.trim_end_matches(['=', ':', ' ', '"', '\'']);
    let last_word = label.rsplit(|letter| !is_name(letter)).next().unwrap_or_default();
    let assigned = before.split_once('=').filter(|(name, _)| name.chars().all(is_name));
    let url = before.rsplit_once("://").map(|(_, start)| format!("://{start}\n{after}"));
    is_credential(last_word)
        || assigned.is_some_and(|(name, _)| is_credential(name))
        || url.as_deref().and_then(Secrets::password_in).is_some_and(|text| text.contains('\n'))
}
