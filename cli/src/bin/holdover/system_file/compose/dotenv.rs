//! Compose's dialect of `.env` files. Unlike an `env-file`, it allows unquoted spaces and interpolates.

use std::path::Path;

use super::interpolation::{Interpolator, Scope, Variable};
use super::location::shown;

/// Adds a file's variables to `variables`. References look in `outer` first. With `is_raw`, quotes
/// and `$` have no meaning. An error never quotes a value.
pub(super) fn read(
    (path, is_raw): (&Path, bool),
    variables: &mut Scope,
    outer: &Scope,
    interpolator: &mut Interpolator,
) -> Result<(), String> {
    let text = crate::text_file::read(path)?.replace("\r\n", "\n");
    let file = shown(path);
    interpolator.charge(text.len())?;
    if text.contains('\0') {
        return Err(format!("{file}: a variable must not contain NUL"));
    }
    let mut rest = text.trim_start_matches('\u{feff}').trim_start();
    while !rest.is_empty() {
        let start = text.len() - rest.len();
        let locate =
            |problem: &str| format!("{file}:{}: {problem}", text[..start].split('\n').count());
        let line = rest.lines().next().unwrap_or_default();
        let (name, value) = line
            .split_once(['=', ':'])
            .map_or((line, None), |(name, _)| (name, Some(&rest[name.len() + 1..])));
        rest = &rest[line.len()..];
        if !line.starts_with('#') {
            let name = name.strip_prefix("export ").unwrap_or(name).trim();
            let is_name = |letter: char| letter.is_alphanumeric() || "_.-[]".contains(letter);
            if name.is_empty() || !name.chars().all(is_name) {
                return Err(locate("expected NAME=VALUE"));
            }
            let variable = if let Some(value) = value {
                let value = if is_raw {
                    value.lines().next().unwrap_or_default().to_owned()
                } else {
                    let template;
                    (template, rest) =
                        split_value(value).ok_or_else(|| locate("a quote is not closed"))?;
                    let value = interpolator.text(&template, name, &[outer, variables]);
                    value.map_err(|problem| locate(&problem))?
                };
                Some(Variable { name: name.into(), value, file: Some(file.clone()) })
            } else {
                outer.get(name).cloned()
            };
            variables.extend(variable.map(|variable| (name.into(), variable)));
        }
        rest = rest.trim_start();
    }
    Ok(())
}

/// Returns the first value, with each literal `$` doubled, and the text after it.
fn split_value(text: &str) -> Option<(String, &str)> {
    let text = text.trim_start_matches([' ', '\t']);
    let mut letters = text.chars();
    let Some(quote @ ('"' | '\'')) = letters.next() else {
        let (line, rest) = text.split_once('\n').unwrap_or((text, ""));
        return Some((line.split(" #").next()?.trim_end().into(), rest));
    };
    let mut value = String::new();
    loop {
        match letters.next()? {
            letter if letter == quote => break,
            '\\' => match (quote, letters.next()?) {
                (_, letter) if letter == quote => value.push(letter),
                ('"', 'n') => value.push('\n'),
                ('"', 'r') => value.push('\r'),
                ('"', 't') => value.push('\t'),
                ('"', '\\') => value.push('\\'),
                ('"', '$') => value.push_str("$$"),
                (_, letter) => value.extend(['\\', letter]),
            },
            letter => value.push(letter),
        }
    }
    Some((if quote == '"' { value } else { value.replace('$', "$$") }, letters.as_str()))
}
