//! Lists: the newest object first, selected by the request's parameters, a page at a time.

use serde_json::{Value, json};

use super::catalog::Kind;
use super::parameters::{integer, text};
use super::refusal::{Refusable, Refusal};
use super::work::Work;
use crate::words::{self, is_among};

const PAGE_ITEMS: i64 = 10;
const PAGE_ITEMS_MAX: i64 = 100;

/// A list with all its items.
pub(super) fn whole(url: &str, items: &[Value]) -> Value {
    json!({ "object": "list", "data": items, "has_more": false, "url": url })
}

pub(super) fn list(work: &Work<'_>, name: &str, parameters: &Value) -> Refusable {
    let kind = work.kind(name);
    let all = work.ledger.all(&work.account, name);
    page(work, &kind.path, &all, parameters, |object| is_selected(kind, object, parameters))
}

/// The page that `limit`, `starting_after` and `ending_before` ask for. The object of a cursor need not be selected
/// any more, because a client may change each object while it reads the list.
pub(super) fn page(
    work: &Work<'_>,
    url: &str,
    all: &[&Value],
    parameters: &Value,
    is_selected: impl Fn(&Value) -> bool,
) -> Refusable {
    let limit = parameters["limit"].as_i64().unwrap_or(PAGE_ITEMS).clamp(1, PAGE_ITEMS_MAX);
    let limit = usize::try_from(limit).unwrap_or(1);
    // The number of items before a cursor, and up to it.
    let bounds = |id: &Value| {
        if let Some(place) = all.iter().position(|object| object["id"] == *id) {
            return Ok((place, place + 1));
        }
        let deleted = work.get(id)["_order"].as_u64();
        let order = deleted.ok_or_else(|| Refusal::no_such("object", text(id)))?;
        let place = all.partition_point(|object| object["_order"].as_u64() > Some(order));
        Ok((place, place))
    };
    let is_backwards = !parameters["ending_before"].is_null();
    let mut rest = if is_backwards {
        all[..bounds(&parameters["ending_before"])?.0].iter().rev().copied().collect()
    } else if parameters["starting_after"].is_null() {
        all.to_vec()
    } else {
        all[bounds(&parameters["starting_after"])?.1..].to_vec()
    };
    rest.retain(|object| is_selected(object));
    let mut items: Vec<_> = rest.iter().take(limit).map(|item| work.catalog.view(item)).collect();
    if is_backwards {
        items.reverse();
    }
    let mut page = whole(url, &items);
    page["has_more"] = (rest.len() > limit).into();
    Ok(page)
}

pub(super) fn is_selected(kind: &Kind, object: &Value, parameters: &Value) -> bool {
    if parameters["status"].is_null() && is_among(text(&object["status"]), &kind.unlisted) {
        return false;
    }
    words::children(parameters).all(|(name, wanted)| {
        let path = kind.filters.get(&name).unwrap_or(&name);
        // `*` stands for any item of a list.
        let fields: Vec<_> = match path.split_once(".*.") {
            Some((list, rest)) => {
                let items = words::lookup(object, list).into_iter().flat_map(words::children);
                items.filter_map(|(_, item)| words::lookup(item, rest)).collect()
            }
            None => words::lookup(object, path).into_iter().collect(),
        };
        match (&*name, text(wanted)) {
            ("status", "all") => true,
            ("status", "ended") => is_among(text(&object["status"]), &kind.unlisted),
            // A parameter that is no field, such as `limit`, is not a filter.
            _ => fields.is_empty() || fields.iter().any(|field| matches(field, wanted)),
        }
    })
}

fn matches(field: &Value, wanted: &Value) -> bool {
    match wanted {
        Value::Null => true,
        Value::Array(alternatives) => alternatives.iter().any(|wanted| matches(field, wanted)),
        Value::Object(parts) => parts.iter().all(|(name, part)| match &**name {
            "gt" => integer(field) > integer(part),
            "gte" => integer(field) >= integer(part),
            "lt" => integer(field) < integer(part),
            "lte" => integer(field) <= integer(part),
            _ => matches(&field[name], part),
        }),
        _ => match text(wanted).strip_suffix('*') {
            Some(start) => text(field).starts_with(start),
            None => words::text(field) == words::text(wanted),
        },
    }
}
