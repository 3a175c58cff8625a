//! Responses with placeholders such as `${body.amount}`.

use serde_json::Value;

use crate::error::DefinitionError;
use crate::words::{self, is_among};

const DEPTH_MAX: usize = 64;

const ACCEPTED: &str = "expected `id`, `number`, `now`, `time`, `null`, `items`, `body`, `object`, \
    or `body.`, `object.`, `query.`, `path.` or `header.` and a name. `$${` is a literal `${`";

enum Piece<'a> {
    Text(&'a str),
    Placeholder(&'a str),
}

/// Returns `None` if a placeholder is not closed.
fn pieces(mut text: &str) -> Option<Vec<Piece<'_>>> {
    let mut pieces = Vec::new();
    while let Some((before, rest)) = text.split_once("${") {
        pieces.push(Piece::Text(before));
        if before.ends_with('$') {
            pieces.push(Piece::Text("{"));
            text = rest;
        } else {
            let (name, rest) = rest.split_once('}')?;
            pieces.push(Piece::Placeholder(name.trim()));
            text = rest;
        }
    }
    pieces.push(Piece::Text(text));
    Some(pieces)
}

/// Validates the template at `place`, for a route whose path has these `parameters`.
pub(crate) fn check(
    template: &Value,
    place: &str,
    parameters: &[&str],
) -> Result<(), DefinitionError> {
    let mut open = vec![(template, place.to_owned(), 0)];
    while let Some((value, at, depth)) = open.pop() {
        let below = |key: &str, value| (value, format!("{at}.{key}"), depth + 1);
        match value {
            _ if depth > DEPTH_MAX => {
                return Err(DefinitionError(format!("`{place}` has more than {DEPTH_MAX} levels")));
            }
            Value::String(text) => check_text(text, parameters)
                .map_err(|problem| DefinitionError(format!("`{at}`: {problem}")))?,
            Value::Object(fields) => open.extend(fields.iter().map(|(key, one)| below(key, one))),
            Value::Array(items) => {
                open.extend((0_u32..).zip(items).map(|(at, one)| below(&at.to_string(), one)));
            }
            _ => {}
        }
    }
    Ok(())
}

fn check_text(text: &str, parameters: &[&str]) -> Result<(), String> {
    for piece in pieces(text).ok_or("a `${` has no `}`; `$${` is a literal `${`")? {
        let Piece::Placeholder(name) = piece else { continue };
        match name.split_once('.') {
            _ if name.contains('[') => {
                return Err(format!("`${{{name}}}`: expected dots, as in `${{body.items.0.id}}`"));
            }
            Some(("path", parameter)) if !parameters.contains(&parameter) => {
                return Err(format!("`${{{name}}}` needs `{{{parameter}}}` in the route's path"));
            }
            Some(("body" | "object" | "query" | "path" | "header", rest)) if !rest.is_empty() => {}
            None if is_among(name, "id number now time null items body object") => {}
            _ => return Err(format!("unknown placeholder `${{{name}}}`; {ACCEPTED}")),
        }
    }
    Ok(())
}

/// Fills a valid template. A string that is only a placeholder takes the type of its value.
pub(crate) fn render(template: &Value, variables: &Value) -> Value {
    let value = |name: &str| {
        let found = match name.split_once('.') {
            Some(("header", name)) => variables["header"].get(name.to_ascii_lowercase()),
            Some((source, path)) => words::lookup(&variables[source], path),
            None => variables.get(name),
        };
        found.filter(|value| !value.is_null())
    };
    match template {
        Value::String(text) => match &pieces(text).unwrap_or_default()[..] {
            [Piece::Text(""), Piece::Placeholder(name), Piece::Text("")] => {
                value(name).cloned().unwrap_or_default()
            }
            pieces => {
                let texts = pieces.iter().map(|piece| match piece {
                    Piece::Text(text) => (*text).into(),
                    Piece::Placeholder(name) => value(name).map(words::text).unwrap_or_default(),
                });
                texts.collect::<String>().into()
            }
        },
        Value::Array(items) => items.iter().map(|item| render(item, variables)).collect(),
        Value::Object(fields) => {
            fields.iter().map(|(key, field)| (key, render(field, variables))).collect()
        }
        other => other.clone(),
    }
}
