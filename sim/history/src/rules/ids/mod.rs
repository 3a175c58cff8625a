//! One id stands for one intent, also between the system's own hosts.
//!
//! | Module | Finds |
//! | --- | --- |
//! | [`shared`] | A server sends two intents with one id. |
//! | [`renewed`] | A server attempts one intent twice, and both attempts take effect, or the second is refused. |
//! | [`changed`], [`probe`] | A server accepts a client's id with another payload. |
//!
//! A stand-in knows which requests it has carried out. Here that follows from a server's responses and writes.

pub(crate) mod changed;
mod links;
pub(crate) mod probe;
pub(crate) mod renewed;
mod request;
pub(crate) mod shared;

pub use links::Answer;
pub(crate) use links::Links;
pub use request::KeyedRequest;
pub(crate) use request::has_key;

use super::Doubt;

/// Two requests to one server that must not both have been as they were.
#[derive(Clone, Debug)]
pub struct IdViolation {
    pub breach: IdBreach,
    /// The second one is the site of the failure.
    pub pair: [KeyedRequest; 2],
    /// The guess that would make the run acceptable, if there is one.
    pub doubt: Option<Doubt>,
}

/// The ways in which ids and intents can disagree.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum IdBreach {
    /// Two intents have one id.
    Shared(Answer),
    /// One intent has two ids. Its receiver has accepted `count` such requests, and `usual` without faults.
    Renewed { count: usize, usual: usize },
    /// A second attempt with the same id has got a new result.
    Unrecognised,
    /// A second attempt with the same id had a new generated value, and has not got the first one's result.
    Redrawn,
    /// A client's id was accepted with another payload. If that `is_probe`, holdover has sent it.
    Changed { answer: Answer, is_probe: bool },
}

impl IdViolation {
    /// It has the `doubt` unless it `is_certain`.
    fn new(breach: IdBreach, pair: [&KeyedRequest; 2], is_certain: bool, doubt: Doubt) -> Self {
        Self { breach, pair: pair.map(Clone::clone), doubt: (!is_certain).then_some(doubt) }
    }
}

/// The first violation of each route. A certain one comes before any doubt.
fn one_per_route(mut violations: Vec<IdViolation>) -> Vec<IdViolation> {
    violations.sort_by_key(|violation| violation.doubt);
    let mut routes = std::collections::BTreeSet::new();
    violations.retain(|violation| routes.insert(violation.pair[1].site.clone()));
    violations
}
