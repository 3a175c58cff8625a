//! The endpoints that a catalog describes in full.

use serde_json::{Value, json};

use super::catalog::Endpoint;
use super::parameters::{items, text};
use super::refusal::{Refusable, Refusal};
use super::work::Work;
use super::{expansion, listing, search};
use crate::template;
use crate::words::is_among;

/// Returns `None` if the endpoint names a hook.
pub(super) fn run(
    work: &mut Work<'_>,
    endpoint: &Endpoint,
    parameters: &Value,
) -> Option<Refusable> {
    let kind = &*endpoint.kind;
    Some(match &*endpoint.does {
        "create" => create(work, kind, parameters),
        "retrieve" => retrieve(work, kind),
        "update" => update(work, kind, parameters),
        "delete" => delete(work, kind),
        "list" => listing::list(work, kind, parameters),
        "search" => search::search(work, kind, parameters),
        "move" => move_on(work, endpoint, parameters),
        "part" => part(work, endpoint, parameters),
        _ => return None,
    })
}

/// Refuses a request whose object has the wrong status, or whose parameters name an object that does not exist.
pub(super) fn check(work: &mut Work<'_>, endpoint: &Endpoint, parameters: &Value) -> Refusable<()> {
    for (name, kind) in &work.catalog.references {
        if !parameters[name].is_null() {
            work.find(kind, &parameters[name])?;
        }
    }
    if endpoint.from.is_empty() {
        return Ok(());
    }
    let kind = &endpoint.kind;
    let object = work.find_target(kind)?;
    let status = text(&object["status"]);
    if is_among(status, &endpoint.from) {
        return Ok(());
    }
    let allowed = endpoint.from.replace(' ', ", ");
    let message =
        format!("This {kind} has a status of {status}. The request needs one of: {allowed}.");
    let mut refusal = Refusal::rejected(&endpoint.error, &message);
    // An error that is named after a kind carries its object.
    if endpoint.error.starts_with(&format!("{kind}_unexpected")) {
        refusal.error[kind] = work.catalog.view(&object);
    }
    Err(refusal)
}

pub(super) fn create(work: &mut Work<'_>, name: &str, parameters: &Value) -> Refusable {
    let fields = work.initial_fields(name, parameters)?;
    insert(work, name, &fields)
}

/// Makes an object with its event. `fields` may have its id.
pub(super) fn insert(work: &mut Work<'_>, name: &str, fields: &Value) -> Refusable {
    let kind = work.kind(name);
    let unique = &fields[&kind.unique];
    let is_taken = !unique.is_null() && !work.having(name, &kind.unique, unique).is_empty();
    if is_taken || !work.get(&fields["id"]).is_null() {
        let field = if is_taken { &kind.unique } else { "id" };
        let message = format!("A {name} with this {field} already exists.");
        return Err(Refusal::rejected("resource_already_exists", &message));
    }
    let id = fields["id"].as_str().map_or_else(|| work.new_id(name), Into::into);
    let mut fields = fields.clone();
    fields["id"] = id.clone().into();
    let object = work.create_as(name, &id, &fields);
    work.progress.is_effect |= kind.is_effect;
    if !kind.events.is_empty() {
        work.emit(&format!("{}.created", kind.events), &object);
    }
    Ok(object)
}

fn retrieve(work: &mut Work<'_>, kind: &str) -> Refusable {
    let stored = work.get(&work.target.clone().into());
    // The kinds that can be presumed are also those whose deletion a client can see.
    if stored["object"] == kind && work.kind(kind).presumed.is_some() {
        return Ok(stored);
    }
    work.find_target(kind)
}

pub(super) fn update(work: &mut Work<'_>, kind: &str, parameters: &Value) -> Refusable {
    let object = work.find_target(kind)?;
    let fields = work.changed_fields(kind, parameters)?;
    Ok(work.update(&object, &fields))
}

pub(super) fn delete(work: &mut Work<'_>, name: &str) -> Refusable {
    let kind = work.kind(name);
    let object = work.find_target(name)?;
    let remains =
        json!({ "id": object["id"], "object": name, "deleted": true, "_order": object["_order"] });
    work.put(&remains);
    work.progress.reverses = kind.is_effect;
    if !kind.events.is_empty() {
        work.emit(&format!("{}.deleted", kind.events), &object);
    }
    Ok(remains)
}

fn move_on(work: &mut Work<'_>, endpoint: &Endpoint, parameters: &Value) -> Refusable {
    let object = work.find_target(&endpoint.kind)?;
    let variables = json!({ "now": work.now.unix_s, "body": parameters });
    Ok(work.announce(&endpoint.event, &object, &template::render(&endpoint.sets, &variables)))
}

fn part(work: &mut Work<'_>, endpoint: &Endpoint, parameters: &Value) -> Refusable {
    let object = work.find_target(&endpoint.kind)?;
    let included = expansion::included(work, &object, &endpoint.part);
    let list = included.as_ref().unwrap_or(&object[&endpoint.part]);
    let all: Vec<_> = items(&list["data"]).iter().collect();
    listing::page(work, text(&list["url"]), &all, parameters, |_| true)
}
