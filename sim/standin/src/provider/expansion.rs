//! `expand[]`, which replaces ids in a response with their objects, and adds includable fields.

use serde_json::Value;

use super::listing;
use super::parameters::{items, text};
use super::refusal::{Refusable, Refusal};
use super::work::Work;
use crate::size::Budget;
use crate::words::is_among;

const LEVELS_MAX: usize = 4;

/// Lists that lead to each other multiply the size of a response.
const ADDED_BYTES_MAX: usize = 64 << 20;

/// Checks the parameter `expand`, and returns its paths.
pub(super) fn paths(parameters: &Value) -> Refusable<Vec<Vec<&str>>> {
    let paths = items(&parameters["expand"]).iter().map(|path| text(path).split('.').collect());
    let paths: Vec<Vec<_>> = paths.collect();
    let is_deep = |path: &Vec<&str>| {
        path.len() > 2 * LEVELS_MAX
            || path.iter().filter(|key| **key != "data").count() > LEVELS_MAX
    };
    if paths.iter().any(is_deep) {
        let message = format!("At most {LEVELS_MAX} levels of a property can be expanded.");
        return Err(Refusal::invalid("", "expand", &message));
    }
    Ok(paths)
}

pub(super) fn expand(
    work: &mut Work<'_>,
    response: &mut Value,
    paths: &[Vec<&str>],
) -> Refusable<()> {
    let mut budget = Budget::of_bytes(ADDED_BYTES_MAX);
    let expanded = paths.iter().try_for_each(|path| follow(work, response, path, &mut budget));
    expanded.ok_or_else(|| Refusal::invalid("", "expand", "The expanded response is too large."))
}

fn follow(
    work: &mut Work<'_>,
    value: &mut Value,
    path: &[&str],
    budget: &mut Budget,
) -> Option<()> {
    let Some((name, rest)) = path.split_first() else { return Some(()) };
    if let Value::Array(items) = value {
        return items.iter_mut().try_for_each(|item| follow(work, item, path, budget));
    }
    if value.get(name).is_none()
        && let Some(included) = included(work, value, name)
    {
        budget.spend_on(&included)?;
        value[name] = included;
    }
    let Some(field) = value.get_mut(name).filter(|_| *name != "id") else { return Some(()) };
    if let Some(id) = field.as_str() {
        let kind = work.catalog.kind_of(id);
        let presumed = kind.and_then(|kind| work.find(kind, field).ok());
        let object = presumed.unwrap_or_else(|| work.get(field));
        if !object.is_null() {
            budget.spend_on(&object)?;
            *field = work.catalog.view(&object);
        }
    }
    follow(work, field, rest, budget)
}

/// An includable field of an object.
pub(super) fn included(work: &Work<'_>, object: &Value, name: &str) -> Option<Value> {
    let kind = work.catalog.kinds.get(text(&object["object"]))?;
    if is_among(name, &kind.includable) {
        return Some(work.get(&object["id"])[name].clone());
    }
    let (item_kind, field) = kind.related.get(name)?;
    let mut all = work.having(item_kind, field, &object["id"]);
    all.retain(|item| listing::is_selected(work.kind(item_kind), item, &Value::Null));
    let views: Vec<_> = all.iter().map(|item| work.catalog.view(item)).collect();
    Some(listing::whole(&format!("{}/{}/{name}", kind.path, text(&object["id"])), &views))
}
