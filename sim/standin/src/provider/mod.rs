//! Providers whose objects and rules a stand-in knows without routes.
//!
//! A provider is a `catalog`: a JSON file with its kinds of objects, their defaults, the types of their fields, and
//! their endpoints. The `verbs` create, update, delete and move objects between states as that file says, and
//! `listing`, `search` and `expansion` read them. An endpoint that does more, such as charging a card, names a
//! *hook*, which is a function of the provider's own module.
//!
//! Each request is one piece of `work` on the `ledger`. It reports whether it has moved money, so the rules need
//! not guess that from its route. `coverage` names the parameters that it has ignored.

mod catalog;
mod coverage;
mod expansion;
mod ledger;
mod listing;
mod parameters;
mod refusal;
mod search;
mod service;
mod stripe;
mod verbs;
mod work;

pub(crate) use catalog::{Class, Endpoint};
pub(crate) use coverage::Stake;
pub(crate) use service::{Outcome, Service};

/// Stripe, without any object.
pub(crate) fn stripe() -> Service {
    Service::new(&stripe::CATALOG, stripe::hook)
}

/// The types of the events that Stripe's stand-in can send.
#[doc(hidden)]
pub fn stripe_event_types() -> impl Iterator<Item = &'static str> {
    stripe::CATALOG.event_types.split_whitespace()
}
