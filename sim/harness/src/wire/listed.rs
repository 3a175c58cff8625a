//! The labels that only `holdover sites` has, and the moments of a run that they name.
//!
//! The search tells apart more than a request's own label does, such as commits by their writes. It also has
//! sites that are no decoded requests.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use holdover_wire::SHAPE_MARK;

use super::{Exchange, Label, Names, Request, site_role};
use crate::fault::Trigger;
use crate::world::{SYNC, Sight, Tapped, World};

/// The label of every request that sets up a connection or a schema.
pub(crate) const SETUP: &str = "set-up of a connection or schema";

/// The start of an event's label.
pub(crate) const EVENT: &str = "event ";

/// The requests of an undecoded connection from this position on are one site.
pub(crate) const POSITION_MAX: usize = 16;

/// A server's syncs further than this before its response are one site.
pub(crate) const COMMITS_MAX: usize = 6;

/// The names that a listing may give a request, from its label to one that no other operation has.
pub(crate) fn names_of(request: &Request) -> Vec<String> {
    let mut names = labels_of(request);
    // The first and the last name are stored, and an action says more than the fields or a hash.
    let longer = names.split_off(1);
    names.extend(request.with_actions().iter().flat_map(labels_of));
    names.extend(longer);
    names
}

fn labels_of(request: &Request) -> Vec<String> {
    let hashed = format!("{}{SHAPE_MARK}{}", request.longer_texts[0], request.shape_hash());
    let mut names = vec![request.text.clone()];
    names.extend(request.longer_texts.iter().cloned().chain([hashed]));
    names.dedup();
    names
}

/// The label of a request that commits these earlier writes, if any.
pub(crate) fn request(request: &Request, commits: &[Arc<Request>], names: &Names) -> String {
    match commits {
        [] => names.get(request).into(),
        [only] => commit_of(request, names.get(only)),
        [first, rest @ ..] => {
            commit_of(request, &format!("{} and {} more", first.text, rest.len()))
        }
    }
}

fn commit_of(commit: &Request, writes: &str) -> String {
    format!("{} of {writes}", commit.text)
}

/// The label of the request after `position` others on an undecoded connection.
pub(crate) fn undecoded(position: usize) -> String {
    format!("undecoded request {}", position.min(POSITION_MAX) + 1)
}

/// The label of a sync that is the `count`th last before a response.
pub(crate) fn sync_before_response(count: usize) -> String {
    format!("{SYNC} {} before a response", count.min(COMMITS_MAX))
}

/// The labels of an exchange, the usual one first. The search's runs may have other requests than this one, and
/// therefore other names for a write.
pub(super) fn of_exchange(
    exchange: &Exchange,
    label: Option<&Label>,
    names: &Names,
) -> Vec<String> {
    let Some(Label { request: own, .. }) = label else { return vec![undecoded(exchange.position)] };
    match &exchange.commits[..] {
        _ if own.is_setup => vec![SETUP.into()],
        [] => Vec::new(),
        [only] => {
            let others = names_of(only).into_iter().map(|name| commit_of(own, &name));
            [request(own, &exchange.commits, names)].into_iter().chain(others).collect()
        }
        several => vec![request(own, several, names)],
    }
}

/// A moment at which a host sends nothing.
pub(super) struct LocalStep {
    pub(super) host: String,
    pub(super) labels: Vec<String>,
    pub(super) trigger: Trigger,
    /// Whether the host has sent or received anything before, and so is past its start-up.
    is_at_work: bool,
}

/// The events, syncs and failpoints of a run.
#[derive(Clone, Default)]
pub(crate) struct LocalSteps(Arc<Mutex<Recording>>);

#[derive(Default)]
struct Recording {
    steps: Vec<LocalStep>,
    /// The occurrences so far, by host and label.
    counts: BTreeMap<(String, String), u64>,
    hosts_at_work: BTreeSet<Arc<str>>,
    /// The indices of each host's syncs since its last response.
    pending_syncs: BTreeMap<String, Vec<usize>>,
}

impl LocalSteps {
    pub(crate) fn attach(&self, world: &mut World) {
        let steps = self.clone();
        world.watch(move |sight| steps.recording().sees(sight));
        let steps = self.clone();
        world.tap(move |tapped| {
            if let Tapped::Packet(packet) = tapped {
                let mut recording = steps.recording();
                recording.hosts_at_work.extend([&packet.from, &packet.to].map(Arc::clone));
                if !packet.is_from_client {
                    recording.responds(&packet.from);
                }
            }
        });
    }

    fn recording(&self) -> MutexGuard<'_, Recording> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The steps in order. A host's syncs during its start-up are left out if it has later ones.
    pub(super) fn take(&self) -> Vec<LocalStep> {
        let mut steps = std::mem::take(&mut self.recording().steps);
        let is_sync = |step: &LocalStep| step.labels[0] == SYNC;
        let later = steps.iter().filter(|step| is_sync(step) && step.is_at_work);
        let syncing: BTreeSet<_> = later.map(|step| step.host.clone()).collect();
        steps.retain(|step| step.is_at_work || !is_sync(step) || !syncing.contains(&step.host));
        steps
    }
}

impl Recording {
    fn sees(&mut self, sight: &Sight<'_>) {
        let point = |host: &str, name: &str, nth| Trigger::Point {
            host: host.into(),
            name: name.into(),
            nth,
        };
        match *sight {
            Sight::Event(record) => {
                let kind = record.event.kind();
                let host = Some(record.host.to_string());
                self.add(&record.host, vec![format!("{EVENT}{kind}")], |nth| Trigger::Event {
                    kind,
                    nth,
                    host,
                });
            }
            Sight::Syncs { host, .. } => {
                self.pending_syncs.entry(host.into()).or_default().push(self.steps.len());
                self.add(host, vec![SYNC.into()], |nth| point(host, SYNC, nth));
            }
            Sight::Point { host, name, .. } => {
                // The site of a message is the failpoint before it.
                let labels = [name].into_iter().chain(name.strip_prefix("before-"));
                self.add(host, labels.map(Into::into).collect(), |nth| point(host, name, nth));
            }
            _ => {}
        }
    }

    fn add(&mut self, host: &str, labels: Vec<String>, trigger: impl FnOnce(u64) -> Trigger) {
        let count = self.counts.entry((host.into(), labels[0].clone())).or_default();
        *count += 1;
        let is_at_work = self.hosts_at_work.contains(host);
        self.steps.push(LocalStep {
            host: host.into(),
            labels,
            trigger: trigger(*count),
            is_at_work,
        });
    }

    fn responds(&mut self, host: &str) {
        let syncs = self.pending_syncs.remove(host).unwrap_or_default();
        for (count, index) in (1..).zip(syncs.into_iter().rev()) {
            self.steps[index].labels.push(sync_before_response(count));
        }
    }
}

/// Whether a word is a host's name, or the role under which it is listed.
pub(super) fn is_called(host: &str, word: &str) -> bool {
    host == word || site_role(host) == word
}
