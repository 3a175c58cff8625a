//! Passes a request to the provider that knows its endpoint, and states the result as a [`Write`].
//!
//! A write is an effect if it has moved money or has committed a customer to pay. An object that only prepares a
//! payment, such as a customer or an unconfirmed intent, may be left over without harm, so making one is an update.

use std::time::Duration;

use serde_json::Value;

use super::call::{Call, Reply};
use super::{Answer, Api, Now};
use crate::idempotency::WRITE_TIME;
use crate::message::Response;
use crate::notice::{NoticeKind, Omission};
use crate::provider::{Class, Endpoint, Outcome, Stake};
use crate::store::Object;
use crate::template;
use crate::webhook::WebhookEvent;
use crate::write::{Answered, Basis, Change, Fate, Role, Write};

impl Api {
    /// The provider's endpoint, unless the user's route answers the request or has made its object.
    pub(super) fn endpoint_for(&self, call: &Call<'_>) -> Option<&'static Endpoint> {
        let is_answered = call.route.is_some_and(|route| {
            route.response.is_some()
                || !route.stream.is_empty()
                || route.status >= Some(400)
                || route.has_precondition()
        });
        let service = self.service.as_ref()?;
        let endpoint = service.endpoint(&call.input)?;
        let own_path = self.store.path(&call.input.segments);
        let is_stored = endpoint.request.ends_with("{id}")
            && self.store.get(&own_path).is_some()
            && !service.has_object(call.input.segment_from_end(0));
        (!is_answered && !is_stored).then_some(endpoint)
    }

    /// Takes note of a write that the provider lacks. It is a blind spot unless it has a route.
    pub(super) fn describe_unknown(&mut self, call: &Call<'_>, write: &mut Write) {
        let Some(service) = &self.service else { return };
        if !write.is_watched() || service.endpoint(&call.input).is_some() {
            return;
        }
        if service.is_repeatable(&write.path) && call.route.is_none_or(|route| route.role.is_none())
        {
            write.role = Role::Update;
            write.basis = Basis::Declared;
        }
        if call.route.is_none() {
            self.notices.push(NoticeKind::BlindSpot(Omission::Operation).about(&write.operation));
        }
    }

    pub(super) fn provide(
        &mut self,
        endpoint: &Endpoint,
        call: &Call<'_>,
        mut write: Write,
        now: Now,
    ) -> Answer {
        let definition = std::sync::Arc::clone(&self.definition);
        let keys = definition.idempotency.as_ref();
        let is_write = !matches!(endpoint.class, Class::Read | Class::Page);
        write.key = None;
        if is_write && write.method == "POST" {
            write.key = keys.and_then(|keys| keys.key(&call.input));
        }
        describe(&mut write, endpoint, call);
        let recalled =
            keys.and_then(|keys| self.keys.recall(keys, &call.input, &write, now.since_start));
        let mut delay = Duration::ZERO;
        let mut event = None;
        let mut awaited_event = None;
        let response = if let Some((fate, response)) = recalled {
            write.fate = fate;
            if let Some(role) = self.keys.role(&call.input, &write) {
                write.role = role;
            }
            response
        } else {
            let service = self.service.as_mut().expect("an endpoint has its provider");
            let request = (&call.input, write.key.as_deref());
            let mut outcome =
                service.handle(endpoint, request, &mut self.store, &definition.routes, now);
            self.events.append(&mut outcome.events);
            conclude(&mut write, &outcome, call);
            // With a route, the user has taken charge of what the request does.
            let kind = if endpoint.parameters.stake != Stake::Other && call.route.is_none() {
                NoticeKind::BlindSpot(Omission::Parameter(endpoint.request.clone()))
            } else {
                NoticeKind::IgnoredParameter(endpoint.request.clone())
            };
            self.notices.extend(outcome.ignored.iter().map(|name| kind.clone().about(name)));
            awaited_event = outcome.awaited_event;
            if let Some(object) = outcome.object {
                let id = object["id"].clone();
                self.follow_route(call, object, outcome.number, &mut outcome.response);
                event =
                    call.event(&write, &Reply { id, ..Reply::certain(outcome.response.clone()) });
            }
            if is_write {
                delay = WRITE_TIME;
                self.fail_if_due(&write, &mut outcome.response);
            }
            if outcome.is_saved {
                self.keys.save(&call.input, &write, now.since_start, &outcome.response);
            }
            outcome.response
        };
        // The object may exist at the real provider, so a failure after this response suggests a route.
        let guess = (response.status == 404).then(String::new);
        let answered = Answered {
            operation: write.operation.clone(),
            role: if write.invites_payment { Role::Effect } else { write.role },
            status: response.status,
            route: call.route_index,
            guess,
            unwatched: None,
            is_fallback: false,
        };
        Answer {
            response,
            delay,
            awaited_event,
            answered,
            write: write.is_watched().then_some(write),
            event,
        }
    }

    /// Adds the status, the headers and the webhooks of the user's route.
    fn follow_route(
        &mut self,
        call: &Call<'_>,
        fields: Value,
        number: Option<u32>,
        response: &mut Response,
    ) {
        let Some(route) = call.route else { return };
        let object = Object { number: number.unwrap_or(0), fields, ..Object::default() };
        let mut variables = call.variables(Some(&object), &[]);
        variables["id"] = object.fields["id"].clone();
        route.finish(response, &variables);
        for body in &route.webhooks {
            let body = template::render(body, &variables);
            self.events.push(WebhookEvent::of_route(self.store.transient().number, body));
        }
    }
}

/// Replaces what conventions have guessed about a request.
fn describe(write: &mut Write, endpoint: &Endpoint, call: &Call<'_>) {
    if call.route.and_then(|route| route.pattern.label()).is_none() {
        write.operation.clone_from(&endpoint.request);
    }
    let role = match endpoint.class {
        Class::Read | Class::Page if write.method == "GET" => Role::Read,
        Class::Read | Class::Page => Role::Exempt,
        Class::Pay => Role::Effect,
        Class::Create | Class::Update | Class::Delete => Role::Update,
    };
    write.role = call.route.and_then(|route| route.role).unwrap_or(role);
    write.basis = Basis::Declared;
    write.reverses = false;
    // Only changes of state need the name of their action, to tell which came last.
    if endpoint.class == Class::Pay && call.input.field("action").is_none() {
        write.parameters.remove("action");
    }
    write.change = match endpoint.class {
        Class::Create | Class::Pay => Change::Adds,
        Class::Delete => Change::Deletes,
        Class::Read | Class::Page | Class::Update => Change::Merges,
    };
}

/// Adds what the request has done.
fn conclude(write: &mut Write, outcome: &Outcome, call: &Call<'_>) {
    if outcome.object.is_none() {
        write.fate = Fate::Refused;
        return;
    }
    let is_declared = call.route.is_some_and(|route| route.role.is_some());
    if !is_declared && write.is_watched() {
        write.role = if outcome.is_effect { Role::Effect } else { Role::Update };
        write.invites_payment = outcome.invites_payment;
    }
    write.object.clone_from(&outcome.path);
    write.reverses = outcome.reverses;
    if write.role == Role::Effect {
        write.issued = outcome.number;
    }
    // More full refunds than usual may make up for a duplicate, so they are not certain to be duplicates.
    if write.reverses && write.role == Role::Effect && !is_declared {
        write.basis = Basis::Promised;
    }
}
