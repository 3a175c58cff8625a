//! The request behind a violation, which tells apart the bugs under one rule.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::rule::clues::Clues;
use crate::wire::{AFTER_RESPONSE_US, Call, Capture, Handling, ResponseClass, site_role};
use crate::world::Record;

/// The site of a failure.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct Offender {
    /// The label of the request or, if no decoded one is behind the event, `event NAME`.
    pub(crate) label: String,
    /// The role that received the request.
    server: Option<String>,
}

impl Offender {
    /// The request that an event's host was handling, or else its own last write. Later traffic does not
    /// change the result, so a run and its report agree.
    pub(super) fn of(event: &Record, capture: &Capture) -> Self {
        let calls = capture.calls_of(&event.host);
        let clues = Clues::of(std::slice::from_ref(event), &[0]);
        let work = || calls.iter().filter(|call| call.request.is_work());
        let answered_ns = |call: &Call| call.response.as_ref().map_or(u64::MAX, |one| one.at_ns);
        let handled = work().filter(|call| {
            call.server == event.host
                && call.arrived_ns.is_some_and(|at_ns| at_ns <= event.at_ns)
                && answered_ns(call).saturating_add(AFTER_RESPONSE_US * 1_000) >= event.at_ns
        });
        let handled = handled.max_by_key(|call| {
            let evidence = Handling {
                shares_thread: false,
                shares_value: clues.occur_in(&call.data),
                is_pending: answered_ns(call) >= event.at_ns,
                writes: call.request.writes,
            };
            (evidence, call.arrived_ns)
        });
        let sent = work().filter(|call| {
            let mut response = call.received.iter().filter(|one| one.at_ns <= event.at_ns);
            call.client == event.host
                && call.request.writes
                && response.any(|one| one.class != ResponseClass::Empty)
        });
        let handled = crate::stand_in::log::call_of(event, &calls).or(handled);
        let call = handled.or_else(|| sent.max_by_key(|call| clues.occur_in(&call.data)));
        match call.filter(|call| call.protocol.is_some()) {
            Some(call) => Self {
                label: call.request.text.clone(),
                server: Some(site_role(&call.server).into()),
            },
            None => Self { label: format!("event {}", event.event.kind()), server: None },
        }
    }

    /// Whether a user's words name this site, with or without its server.
    pub(super) fn is_named(&self, words: &str) -> bool {
        let rest = words.trim().strip_prefix(&self.label);
        let server = rest.and_then(|rest| rest.strip_prefix(" to "));
        rest == Some("") || (server.is_some() && server == self.server.as_deref())
    }

    /// The words that follow a rule's name in reports, if its failure has a site.
    pub(crate) fn suffix(site: Option<&Self>) -> String {
        site.map(|site| format!(" at {site}")).unwrap_or_default()
    }
}

impl fmt::Display for Offender {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "`{}`", self.label)?;
        self.server.iter().try_for_each(|server| write!(f, " to {server}"))
    }
}
