//! The calls of one run, and the orders in which they may have taken effect.

use std::collections::BTreeMap;

use holdover::world::Record;
use serde_json::Value;

use super::reference::Step;
use crate::call::{Attempt, Call, ResponseText};
use crate::link::{Exchange, Linked};
use crate::placeholder::CallId;
use crate::response::{Response, describes_failure};
use crate::survey::Survey;

/// Bounds the search for distinct orders.
const VISITS_MAX: usize = 20_000;

pub(super) struct Entry {
    pub(super) exchange: Exchange,
    pub(super) sources: Vec<CallId>,
    /// The time of its first attempt.
    pub(super) started_ns: u64,
    pub(super) attempts: usize,
    /// Whether a response reported success.
    pub(super) is_acknowledged: bool,
    /// Whether an attempt got no response, so that it may take effect at any later time.
    pub(super) has_open_attempt: bool,
    /// The positions of its first and last events.
    first: usize,
    pub(super) last: usize,
}

impl Entry {
    pub(super) fn precedes(&self, other: &Self) -> bool {
        self.last < other.first && (self.is_acknowledged || !self.has_open_attempt)
    }
}

/// The calls in the order of their first attempts.
#[derive(Default)]
pub(super) struct CallLog {
    pub(super) entries: Vec<Entry>,
    events: usize,
    sources: BTreeMap<CallId, Vec<CallId>>,
    texts: BTreeMap<String, String>,
}

impl CallLog {
    pub(super) fn add(&mut self, record: &Record) {
        if let Some(Linked { call, to }) = record.event.get() {
            self.sources.insert(*call, to.clone());
        } else if let Some(ResponseText { call, text }) = record.event.get() {
            self.texts.insert(call.clone(), text.clone());
        } else if let Some(attempt) = record.event.get() {
            self.add_attempt(attempt, record.at_ns);
        }
    }

    fn add_attempt(&mut self, attempt: &Attempt, at_ns: u64) {
        let (Attempt::Sent { call: name, .. }
        | Attempt::Done { call: name, .. }
        | Attempt::Refused { call: name, .. }
        | Attempt::Unanswered { call: name }) = attempt;
        let Some(id) = CallId::mentioned_in(name).pop_first() else { return };
        self.events += 1;
        if let Attempt::Sent { tool, arguments, .. } = attempt
            && self.entries.iter().all(|entry| entry.exchange.id != id)
        {
            let call = Call { tool: tool.clone(), arguments: arguments.clone() };
            self.entries.push(Entry {
                exchange: Exchange { id, call, content: Value::Null },
                sources: self.sources.remove(&id).unwrap_or_default(),
                started_ns: at_ns,
                attempts: 0,
                is_acknowledged: false,
                has_open_attempt: false,
                first: self.events,
                last: self.events,
            });
        }
        let Some(entry) = self.entries.iter_mut().find(|one| one.exchange.id == id) else { return };
        entry.last = self.events;
        match attempt {
            Attempt::Sent { .. } => entry.attempts += 1,
            Attempt::Unanswered { .. } => entry.has_open_attempt = true,
            Attempt::Refused { .. } => {}
            Attempt::Done { answer, .. } => {
                let text = self.texts.remove(name).unwrap_or_default();
                let content = Response { structured: answer.0.clone().into(), text }.content();
                if !describes_failure(&content) {
                    (entry.is_acknowledged, entry.exchange.content) = (true, content);
                }
            }
        }
    }

    /// A call as a reference run makes it. `None` if it only reads, and no other call needs its result.
    pub(super) fn step_of(
        &self,
        entry: &Entry,
        planned: &[Vec<Call>],
        survey: &Survey,
    ) -> Option<Step> {
        let (id, tool) = (entry.exchange.id, &entry.exchange.call.tool);
        let is_source = self.entries.iter().any(|other| other.sources.contains(&id));
        let call = planned.get(id.agent - 1)?.get(id.number - 1)?;
        (is_source || !survey.only_reads(tool)).then(|| Step {
            id,
            call: call.clone(),
            sources: entry.sources.clone(),
        })
    }

    /// Up to `limit` orders of `calls` that respect real time, the likeliest first, and whether
    /// those are all. Orders differ only if the calls that are `relevant` do.
    pub(super) fn orders(
        &self,
        calls: &[usize],
        relevant: &dyn Fn(usize) -> bool,
        limit: usize,
    ) -> (Vec<Vec<usize>>, bool) {
        let (mut orders, mut projections) = (Vec::new(), Vec::new());
        let mut open = vec![Vec::new()];
        for _ in 0..VISITS_MAX {
            let Some(order) = open.pop() else { return (orders, true) };
            let rest: Vec<_> = calls.iter().copied().filter(|call| !order.contains(call)).collect();
            let projection: Vec<_> = order.iter().copied().filter(|call| relevant(*call)).collect();
            if rest.is_empty() && !projections.contains(&projection) {
                if orders.len() == limit {
                    break;
                }
                projections.push(projection);
                orders.push(order);
                continue;
            }
            let is_ready = |call: &&usize| {
                !rest.iter().any(|other| self.entries[*other].precedes(&self.entries[**call]))
            };
            let ready = rest.iter().rev().filter(is_ready);
            open.extend(ready.map(|call| [&order[..], &[*call]].concat()));
        }
        (orders, false)
    }
}
