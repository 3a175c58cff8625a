//! The variables and commands of a Compose file that Git ignores.

use serde_json::Value;

use super::super::schema::Reference;
use super::interpolation::{Interpolator, Scope, Variable};

/// One value of a service.
pub(super) struct Entry<'a> {
    /// That of a variable, or a key such as `command` or `command.2`.
    pub(super) name: String,
    pub(super) text: &'a mut String,
    /// Where the value starts, in an item such as `NAME=VALUE`.
    pub(super) start: usize,
}

pub(super) fn entries(service: &mut Value) -> Vec<Entry<'_>> {
    let mut all = Vec::new();
    for (key, value) in service.as_object_mut().into_iter().flatten() {
        match (key.as_str(), value) {
            ("environment", Value::Object(table)) => {
                all.extend(table.iter_mut().filter_map(|(name, value)| whole(name.clone(), value)));
            }
            ("environment", Value::Array(items)) => {
                all.extend(items.iter_mut().filter_map(|item| {
                    let Value::String(text) = item else { return None };
                    let name = text.split_once('=')?.0.to_owned();
                    Some(Entry { start: name.len() + 1, name, text })
                }));
            }
            ("command" | "entrypoint" | "image" | "user" | "working_dir", value) => {
                all.extend(words(key, value, 0));
            }
            // The first item of a list is `CMD` or the like.
            ("healthcheck", value) => {
                all.extend(value.get_mut("test").into_iter().flat_map(|test| words(key, test, 1)));
            }
            _ => {}
        }
    }
    all
}

fn whole(name: String, value: &mut Value) -> Option<Entry<'_>> {
    let Value::String(text) = value else { return None };
    Some(Entry { name, text, start: 0 })
}

fn words<'a>(key: &str, value: &'a mut Value, skipped: usize) -> Vec<Entry<'a>> {
    let Value::Array(items) = value else { return Vec::from_iter(whole(key.into(), value)) };
    let items = items.iter_mut().enumerate().skip(skipped);
    items.filter_map(|(index, item)| whole(format!("{key}.{index}"), item)).collect()
}

/// Replaces each entry of a document that is not yet interpolated with a placeholder.
pub(super) fn hide(
    document: &mut Value,
    file: &str,
    scope: &Scope,
    interpolator: &mut Interpolator,
) -> Result<(), String> {
    let services = document.get_mut("services").and_then(Value::as_object_mut);
    for (service, keys) in services.into_iter().flatten() {
        let further = ["ports", "volumes", "hostname", "container_name", "networks", "links"];
        let further = further.iter().filter(|key| keys.get(key).is_some());
        interpolator.copied.get_mut().extend(further.map(|key| format!("`{key}` in {file}")));
        for Entry { name, text, start } in entries(keys) {
            let value = interpolator.private_text(&text[start..], (file, &name), &[scope]);
            let value = value.map_err(|error| format!("services.{service}: {name}: {error}"))?;
            let source = Reference {
                file: Some(file.into()),
                name: name.clone(),
                service: Some(service.clone()),
                ..Reference::default()
            };
            text.replace_range(
                start..,
                &interpolator.value(&Variable { name, value, source: Some(source) }),
            );
        }
    }
    Ok(())
}
