//! The state machine: a request goes in, and a response and its events come out.

mod call;
mod enforcement;
#[cfg(test)]
mod enforcement_tests;
#[cfg(test)]
mod limit_tests;
mod provided;
mod s3;
#[cfg(test)]
mod standard_tests;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use serde_json::{Map, Value, json};

use crate::body::{Format, Input};
use crate::idempotency::{Idempotency, Keys, WRITE_TIME};
use crate::message::{Request, Response};
use crate::notice::{List, Notice, NoticeKind, Omission};
pub use crate::now::Now;
use crate::openapi::OpenApi;
use crate::operation::{self, Action, Style};
use crate::precondition::Unmet;
use crate::provider::{self, Service};
use crate::route::Route;
use crate::store::{self, Object, Store};
use crate::webhook::{WebhookEvent, Webhooks};
use crate::words;
use crate::write::{Answered, Basis, Fate, Role, Write};
use call::{Call, Reply};

/// The API whose objects and rules a stand-in knows without routes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[doc(hidden)]
pub enum Provider {
    #[default]
    Generic,
    Stripe,
}

#[derive(Clone, Debug, Default)]
#[doc(hidden)]
pub struct Definition {
    pub provider: Provider,
    pub webhooks: Option<Webhooks>,
    pub routes: Vec<Route>,
    pub idempotency: Option<Idempotency>,
    pub description: Option<OpenApi>,
}

impl Definition {
    /// The request of each route, as it was written.
    pub fn requests(&self) -> impl Iterator<Item = &str> {
        self.routes.iter().map(|route| &*route.request)
    }

    /// What a report may have to say of the endpoint's settings.
    fn notices(&self) -> Vec<Notice> {
        let Some(endpoint) = &self.webhooks else { return Vec::new() };
        let subscriptions = endpoint.subscriptions().map(|name| {
            if self.provider == Provider::Stripe
                && provider::stripe_event_types().all(|known| known != name)
                && !self.has_route_for_event(name)
            {
                NoticeKind::BlindSpot(Omission::Event).about(name)
            } else {
                NoticeKind::Listed(List::Events).about(name)
            }
        });
        let overrides =
            endpoint.ignored_overrides().map(|name| NoticeKind::IgnoredOverride.about(name));
        subscriptions.chain(overrides).collect()
    }

    /// Whether a route's webhook may have this type. A placeholder may stand for any.
    fn has_route_for_event(&self, name: &str) -> bool {
        self.routes.iter().flat_map(|route| &route.webhooks).any(|body| {
            let event = WebhookEvent::of_route(0, body.clone());
            event.types().any(|own| own == name || own.contains("${"))
        })
    }

    /// Whether the route with this index says that its requests may be repeated.
    pub fn declares_harmless(&self, index: usize) -> bool {
        self.routes[index].role.is_some_and(|role| role != Role::Effect)
    }
}

#[doc(hidden)]
pub struct Answer {
    pub response: Response,
    /// The time until the response is sent.
    pub delay: Duration,
    /// The id of an event whose delivery the response waits for.
    pub awaited_event: Option<String>,
    pub answered: Answered,
    pub write: Option<Write>,
    /// The name and the fields of the route's event.
    pub event: Option<(String, Map<String, Value>)>,
}

#[doc(hidden)]
pub struct Api {
    definition: Arc<Definition>,
    store: Store,
    keys: Keys,
    /// The highest epoch of each fenced resource.
    epochs: BTreeMap<String, i128>,
    requests: u32,
    /// The events that have not been taken yet.
    events: Vec<WebhookEvent>,
    pub(crate) notices: Vec<Notice>,
    service: Option<Service>,
    /// The clients whose next write gets a 500.
    failing: BTreeSet<IpAddr>,
}

impl Api {
    pub fn new(name: &str, definition: Arc<Definition>) -> Self {
        Self {
            service: match definition.provider {
                Provider::Generic => None,
                Provider::Stripe => Some(provider::stripe()),
            },
            failing: BTreeSet::new(),
            notices: definition.notices(),
            definition,
            store: Store::new(name),
            keys: Keys::default(),
            epochs: BTreeMap::new(),
            requests: 0,
            events: Vec::new(),
        }
    }

    /// The events since the last call that the endpoint subscribes to, in order.
    pub fn take_events(&mut self) -> Vec<WebhookEvent> {
        let mut events = std::mem::take(&mut self.events);
        let Some(endpoint) = &self.definition.webhooks else { return Vec::new() };
        if endpoint.subscriptions().next().is_some() {
            let names = events.iter().flat_map(WebhookEvent::types);
            self.notices.extend(names.map(|name| NoticeKind::Seen(List::Events).about(name)));
        }
        events.retain(|event| endpoint.subscribes_to(event));
        events
    }

    /// The notices since the last call.
    pub fn take_notices(&mut self) -> Vec<Notice> {
        std::mem::take(&mut self.notices)
    }

    /// The paths of the objects on whose pages a buyer has paid since the last call.
    pub fn take_payments(&mut self) -> Vec<String> {
        self.service.as_mut().map_or_default(Service::take_payments)
    }

    /// The time since the start at which an object changes without a request, as when a buyer pays.
    pub fn next_change(&self) -> Option<Duration> {
        self.service.as_ref()?.next_change()
    }

    /// Makes the changes that are due, but a buyer pays only once the id of the session `has_reached_client`.
    pub fn advance(&mut self, now: Now, has_reached_client: &dyn Fn(&str) -> bool) {
        if let Some(service) = &mut self.service {
            let routes = &self.definition.routes;
            self.events.extend(service.advance(&mut self.store, routes, now, has_reached_client));
        }
    }

    /// Answers the client's next write that is carried out with a 500, and saves that under the write's key.
    pub fn fail_next_write(&mut self, client: IpAddr) {
        self.failing.insert(client);
    }

    fn fail_if_due(&mut self, write: &Write, response: &mut Response) {
        if write.has_landed() && self.failing.remove(&write.peer.ip()) {
            *response = Response::saved_failure();
            if self.definition.provider == Provider::Stripe {
                response.set_header("Stripe-Should-Retry", "false");
            }
        }
    }

    /// Carries out a request at once.
    ///
    /// # Errors
    ///
    /// Fails with the response if its body cannot be read.
    pub fn handle(
        &mut self,
        request: &Request,
        peer: SocketAddr,
        now: Now,
    ) -> Result<Answer, Response> {
        let Definition { routes, idempotency, description, .. } = &*Arc::clone(&self.definition);
        let input = Input::read(request)?;
        let call = Call::new(input, routes, description.as_ref(), &self.store, now.unix_s);
        self.requests += 1;
        let mut write = call.write(self.requests, peer, idempotency.as_ref());
        if let Some(endpoint) = self.endpoint_for(&call) {
            return Ok(self.provide(endpoint, &call, write, now));
        }
        self.describe_unknown(&call, &mut write);
        let settled = self.settle(&call, &mut write, now);
        let (mut delay, mut event) = (Duration::ZERO, None);
        let reply = if let Some((fate, response)) = settled {
            write.fate = fate;
            Reply::certain(response)
        } else {
            let reply = if call.route.is_some_and(|route| route.status >= Some(400)) {
                write.fate = Fate::Refused;
                call.reply(None, &[])
            } else if call.operation.action.writes() {
                delay = WRITE_TIME;
                let mut reply = self.change(&call, &mut write, now);
                self.fail_if_due(&write, &mut reply.response);
                reply
            } else if matches!(call.operation.action, Action::Completion | Action::Token)
                && call.route.is_some_and(Route::shows_id)
            {
                call.reply(Some(&self.store.transient()), &[])
            } else {
                self.read(&call)
            };
            self.keys.save(&call.input, &write, now.since_start, &reply.response);
            event = call.event(&write, &reply);
            reply
        };
        self.advance_fence(&write);
        let Reply { mut response, guess, .. } = reply;
        s3::translate(&self.store, &call, &mut response);
        let (operation, role, status) = (write.operation.clone(), write.role, response.status);
        let is_unwatched = !write.is_watched() && write.basis == Basis::Guessed;
        let unwatched = is_unwatched.then(|| Box::new(write.clone()));
        let route = call.route_index;
        let is_fallback = self.service.is_some() && route.is_none();
        let answered = Answered { operation, role, status, route, guess, unwatched, is_fallback };
        let write = write.is_watched().then_some(write);
        Ok(Answer { response, delay, awaited_event: None, answered, write, event })
    }

    /// The response to a write that is not carried out. A refusal is not stored under its key.
    fn settle(&self, call: &Call<'_>, write: &mut Write, now: Now) -> Option<(Fate, Response)> {
        // A former holder must learn that it is stale, even if its successor has used the same key.
        let mut unmet = self.unmet_fence(call, write);
        if unmet.is_none() {
            let recall = |keys| self.keys.recall(keys, &call.input, write, now.since_start);
            if let Some(recalled) = self.definition.idempotency.as_ref().and_then(recall) {
                return Some(recalled);
            }
            unmet = self.unmet_tag(call);
        }
        if unmet.is_none() && self.is_gone(call) {
            return Some((Fate::Refused, not_found()));
        }
        let unmet = unmet
            .or_else(|| self.unmet_version(call, write))
            .or_else(|| self.unmet_uniqueness(call))?;
        let response = unmet.response();
        write.preconditions.unmet = Some(unmet);
        Some((Fate::Refused, response))
    }

    fn unmet_tag(&self, call: &Call<'_>) -> Option<Unmet> {
        let request = call.input.request;
        let path = call.path.as_ref().filter(|_| call.operation.action.writes())?;
        let needs_object = request.header("If-Match") == Some("*") || call.input.is_for_s3();
        let version = match self.store.get(path) {
            Some(object) => (!object.is_deleted).then_some(object.version),
            None if needs_object && !self.may_have_shown(call) => None,
            // A route may have shown the object, with this version.
            None => request.header("If-Match").map(|_| 0),
        };
        (!store::meets_conditions(request, version)).then_some(Unmet::Tag)
    }

    /// Whether a write goes to an object that was deleted.
    fn is_gone(&self, call: &Call<'_>) -> bool {
        let action = call.operation.action;
        let stored = call.path.as_ref().and_then(|path| self.store.get(path));
        stored.is_some_and(|object| object.is_deleted)
            && action.writes()
            && action != Action::Replace
            && !(action == Action::Delete && call.input.is_for_s3())
            && call.operation.style == Style::Rest
            && call.route.is_none_or(|route| route.status.is_none())
    }

    fn change(&mut self, call: &Call<'_>, write: &mut Write, now: Now) -> Reply {
        let (action, input) = (call.operation.action, &call.input);
        let stored = call.path.as_ref().and_then(|path| self.store.get(path));
        let stored = stored.filter(|_| action != Action::Create);
        let is_new = stored.is_none_or(|object| object.is_deleted);
        let former_upload = stored.filter(|_| input.is_for_s3()).and_then(|it| it.upload.clone());
        let mut object = stored.cloned().unwrap_or_else(|| call.blank(self.store.next_number()));
        if action == Action::Replace {
            object = Object { version: object.version, ..call.blank(object.number) };
        }
        object.version += 1;
        object.is_deleted = action == Action::Delete;
        object.upload = (action == Action::Replace).then(|| {
            let content_type = input.request.header("Content-Type");
            (content_type.unwrap_or("application/octet-stream").into(), input.bytes.clone())
        });
        // An object that a `POST` has created keeps its id, whereas a file keeps its bytes.
        let has_id = self.store.path_of_id(input.segment_from_end(0)).is_some();
        object
            .upload
            .take_if(|_| input.format == Format::Form || input.format == Format::Json && has_id);
        if action == Action::Replace && input.is_for_s3() {
            s3::keep_upload(call, &mut object, former_upload);
        }
        store::merge(&mut object.fields, &call.arguments);
        if action != Action::Create {
            store::merge(&mut object.updates, &call.arguments);
        }
        let version = self.next_version(call, write);
        enforcement::store_version(&mut object, version.as_ref());
        let mut reply = call.reply(Some(&object), &[]);
        if reply.content.is_object() {
            store::merge(&mut object.fields, &reply.content);
            // A constant in the response must not turn the version back.
            enforcement::store_version(&mut object, version.as_ref().filter(|_| !is_new));
        }
        if action == Action::Create {
            // The client or a route may have chosen the id. A repeated one still makes another object.
            let parent = self.store.path(&input.segments);
            let chosen = format!("{parent}/{}", words::text(&object.fields["id"]));
            let is_free = self.store.get(&chosen).is_none();
            let path = if is_free { chosen } else { format!("{parent}/{}", object.number) };
            if reply.response.status == 201 && !reply.has_header("Location") {
                reply.response.set_header("Location", &path);
            }
            write.object = Some(path);
        }
        for body in call.webhooks(&object) {
            let mut event = WebhookEvent::of_route(self.store.transient().number, body);
            event.stamp(now.unix_s, now.since_start);
            self.events.push(event);
        }
        if let Some(path) = &write.object {
            write.issued = (is_new && call.creates(write.role)).then_some(object.number);
            self.store.put(path, object);
        }
        if operation::sends_items_to_collection(input) {
            // Each request has other objects, so none overwrites the next.
            write.object = None;
            write.issued = None;
        }
        reply
    }

    fn read(&self, call: &Call<'_>) -> Reply {
        let Call { input, operation, .. } = call;
        if operation.action != Action::Read {
            let named = operation.own_name().is_none() && !input.segments.is_empty();
            let parent = &input.segments[..input.segments.len() - usize::from(named)];
            let items = self.store.select(&self.store.path(parent), true, input);
            return call.reply(None, &items);
        }
        if let Some(reply) = s3::read(&self.store, call) {
            return reply;
        }
        let path = self.store.path(&input.segments);
        let [last, parent] = [0, 1].map(|places| input.segment_from_end(places));
        let is_collection =
            words::is_plural(last) || self.store.below(&path, false).next().is_some();
        match self.store.get(&path) {
            Some(object) if object.is_deleted => Reply::certain(not_found()),
            Some(object) if !store::meets_conditions(input.request, Some(object.version)) => {
                if !store::meets_if_match(input.request, Some(object.version)) {
                    return Reply::certain(Response::of(412, &json!({})));
                }
                let mut response = Response::of(304, &json!({}));
                response.set_header("ETag", &store::etag(object.version));
                Reply::certain(response)
            }
            Some(object) => call.reply(Some(object), &[]),
            None if parent == "search" => call.reply(None, &self.store.select("", true, input)),
            None if is_collection => call.reply(None, &self.store.select(&path, false, input)),
            None if call.presumes_object() => call.reply(Some(&call.blank(0)), &[]),
            None if words::is_id(last) || words::is_plural(parent) || call.names_file() => {
                Reply { guess: Some(String::new()), ..Reply::certain(not_found()) }
            }
            None => call.reply(None, &[]),
        }
    }
}

fn not_found() -> Response {
    Response::error(404, "resource_missing", "The stand-in has no such object.")
}
