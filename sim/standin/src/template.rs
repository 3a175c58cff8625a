//! Responses with placeholders such as `${body.amount}`.

use serde_json::Value;

use crate::error::DefinitionError;
use crate::size::Budget;
use crate::words::{self, is_among};

const DEPTH_MAX: usize = 64;

/// The memory of the values in the placeholders of one response.
pub(crate) const FILLED_BYTES_MAX: usize = 64 << 20;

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
    check_part(template, &mut vec![place.into()], parameters).map_err(DefinitionError)
}

fn check_part(part: &Value, place: &mut Vec<String>, parameters: &[&str]) -> Result<(), String> {
    if place.len() > DEPTH_MAX + 1 {
        return Err(format!("`{}` has more than {DEPTH_MAX} levels", place[0]));
    }
    if let Value::String(text) = part {
        return check_text(text, parameters)
            .map_err(|problem| format!("`{}`: {problem}", place.join(".")));
    }
    for (key, child) in words::children(part) {
        place.push(key);
        check_part(child, place, parameters)?;
        place.pop();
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

/// The names of a template's placeholders, as often as they occur.
pub(crate) fn placeholders(template: &Value) -> Vec<&str> {
    let Value::String(text) = template else {
        return words::children(template).flat_map(|(_, child)| placeholders(child)).collect();
    };
    let names = pieces(text).into_iter().flatten().filter_map(|piece| match piece {
        Piece::Placeholder(name) => Some(name),
        Piece::Text(_) => None,
    });
    names.collect()
}

/// Whether the placeholders stay within [`FILLED_BYTES_MAX`]. A response becomes part of its object, so one with
/// `${object}` can grow with each request.
pub(crate) fn fit<'a>(templates: impl IntoIterator<Item = &'a Value>, variables: &Value) -> bool {
    let mut budget = Budget::of_bytes(FILLED_BYTES_MAX);
    let names = templates.into_iter().flat_map(placeholders);
    names.filter_map(|name| variable(name, variables)).all(|value| budget.spend_on(value).is_some())
}

fn variable<'a>(name: &str, variables: &'a Value) -> Option<&'a Value> {
    let found = match name.split_once('.') {
        Some(("header", name)) => variables["header"].get(name.to_ascii_lowercase()),
        Some((source, path)) => words::lookup(&variables[source], path),
        None => variables.get(name),
    };
    found.filter(|value| !value.is_null())
}

/// Fills a valid template, or returns null if it does not [`fit`].
pub(crate) fn render(template: &Value, variables: &Value) -> Value {
    if fit([template], variables) { fill(template, variables) } else { Value::Null }
}

/// A string that is only a placeholder takes the type of its value.
fn fill(template: &Value, variables: &Value) -> Value {
    let value = |name: &str| variable(name, variables);
    match template {
        Value::String(text) => match &pieces(text).unwrap_or_default()[..] {
            [Piece::Text(""), Piece::Placeholder(name), Piece::Text("")] => {
                value(name).cloned().unwrap_or_default()
            }
            pieces => {
                let texts = pieces.iter().map(|piece| match piece {
                    Piece::Text(text) => (*text).into(),
                    Piece::Placeholder(name) => value(name).map_or_default(words::text),
                });
                texts.collect::<String>().into()
            }
        },
        Value::Array(items) => items.iter().map(|item| fill(item, variables)).collect(),
        Value::Object(fields) => {
            fields.iter().map(|(key, field)| (key, fill(field, variables))).collect()
        }
        other => other.clone(),
    }
}
