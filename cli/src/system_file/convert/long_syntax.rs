//! Rewrites a service's short forms as long ones with absolute paths, so that files can be merged.

use std::path::Path;

use serde_json::{Value, json};

use super::location::Base;
use super::yaml::{self, Table};

/// An error starts with the key.
pub(super) fn service(base: &Base<'_>, service: &mut Table) -> Result<(), String> {
    for (key, value) in service {
        if key == "env_file" {
            *value =
                one_or_many(value.take()).into_iter().map(|file| env_file(base, file)).collect();
        }
        if key == "build" {
            if value.is_string() {
                *value = json!({ "context": value });
            }
            base.resolve(value, "context");
        }
        let Value::Array(items) = value else { continue };
        if !["environment", "depends_on", "networks", "volumes", "secrets", "configs"]
            .contains(&key.as_str())
        {
            continue;
        }
        let mut table = Table::new();
        for (index, item) in items.drain(..).enumerate() {
            let locate = |expected| format!("{key}[{index}]: expected {expected}");
            let (name, fields) = entry(base, key, item).map_err(locate)?;
            let name = base.interpolator.copy(&name);
            if matches!(key.as_str(), "volumes" | "secrets" | "configs") {
                yaml::replace(&mut table, &name);
            }
            table.insert(name, fields);
        }
        *value = table.into();
    }
    Ok(())
}

fn env_file(base: &Base<'_>, file: Value) -> Value {
    let mut file = if file.is_string() { json!({ "path": file }) } else { file };
    base.resolve(&mut file, "path");
    file
}

/// Returns a list item with the name by which a later file replaces it.
fn entry(base: &Base<'_>, key: &str, item: Value) -> Result<(String, Value), &'static str> {
    let mut mount = match (key, item) {
        ("environment", Value::String(text)) => {
            let pair = text.split_once('=').map(|(name, value)| (name.into(), value.into()));
            return Ok(pair.unwrap_or((text, Value::Null)));
        }
        ("environment", _) => return Err("NAME=VALUE or NAME, quoted if it contains `: `"),
        ("depends_on", Value::String(name)) => {
            return Ok((name, json!({ "condition": "service_started", "required": "true" })));
        }
        ("networks", Value::String(name)) => return Ok((name, Value::Null)),
        ("depends_on" | "networks", _) => return Err("a name"),
        ("volumes", Value::String(text)) => volume(&base.interpolator.copy(&text))?.into(),
        (_, Value::String(name)) => json!({ "source": name }),
        (_, table @ Value::Object(_)) => table,
        _ => return Err("text or a mapping"),
    };
    if mount["type"] == "bind" {
        base.resolve(&mut mount, "source");
    }
    let target = mount.as_object_mut().and_then(|table| table.remove("target"));
    let target = target.as_ref().or(mount.get("source").filter(|_| key != "volumes"));
    let target = target.and_then(Value::as_str).ok_or("a `source` and a `target`")?;
    let directory = Path::new(if key == "secrets" { "/run/secrets" } else { "/" });
    Ok((Base { directory, ..*base }.path(target).to_string_lossy().into(), mount))
}

pub(super) fn one_or_many(value: Value) -> Vec<Value> {
    match value {
        Value::Null => Vec::new(),
        Value::Array(items) => items,
        one => vec![one],
    }
}

fn volume(text: &str) -> Result<Table, &'static str> {
    let (source, target, options) = match text.split(':').collect::<Vec<_>>()[..] {
        ref parts if parts.contains(&"") => {
            return Err("[SOURCE:]TARGET[:OPTIONS] without an empty part");
        }
        [target] => (None, target, ""),
        [source, target] => (Some(source), target, ""),
        [source, target, options] => (Some(source), target, options),
        _ => return Err("[SOURCE:]TARGET[:OPTIONS]"),
    };
    let is_path = source.is_some_and(|source| source.starts_with(['.', '/', '~']));
    let kind = if is_path { "bind" } else { "volume" };
    let options = options.split(',').filter(|option| !matches!(*option, "" | "rw"));
    let options = options.map(|option| (if option == "ro" { "read_only" } else { option }, "true"));
    let fields = options
        .chain([("type", kind), ("target", target)])
        .chain(source.map(|source| ("source", source)));
    Ok(fields.map(|(key, value)| (key.into(), value.into())).collect())
}
