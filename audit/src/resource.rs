//! The leases and writes of each resource.
//!
//! Only a window of lines is kept per resource. A run of writes or renewals under one epoch is
//! reduced to its first and last line, and old epochs are dropped.

use hashbrown::HashMap;
use holdover_model::design::guarantee::FencedFrom;
use holdover_model::event::line::Field;
use holdover_model::event::{Event, EventKind};
use holdover_model::invariant::{InvariantId, Subject, Violation};
use holdover_model::lease::{Epoch, Holder};
use holdover_model::resource::{ResourceId, ResourceVersion};

use crate::case::{Case, Rest};
use crate::findings::Findings;
use crate::line::Line;
use crate::order::epoch;
use crate::report::Verdict;

/// The invariants about resources.
const ASKED: &[InvariantId] = &[
    InvariantId::EpochMonotonic,
    InvariantId::NoForgedEpoch,
    InvariantId::NoLostUpdate,
    InvariantId::NoStaleEffect,
    InvariantId::RejectionLeavesNoTrace,
    InvariantId::SingleHolder,
];

/// The number of recent lines that survive an eviction, and of new lines between two evictions.
const RECENT_LINES: usize = 16;

#[derive(Debug, Default)]
struct Resource {
    case: Case,
    /// The number of lines that the last eviction kept.
    kept: usize,
    /// The author of the last write, if no lease has changed and no higher epoch has written.
    writer: Option<Holder>,
    /// Writes under lower epochs may be stale, so each one is checked.
    superseded_below: Epoch,
    version: Option<ResourceVersion>,
    /// Whether the case has to be checked again before lines are dropped.
    is_pending: bool,
    /// Whether the case has lines to check now.
    has_news: bool,
    /// The kinds of its lines so far, one bit each.
    kinds: u32,
}

#[derive(Debug, Default)]
pub(crate) struct Resources {
    all: Vec<Resource>,
    places: HashMap<ResourceId, usize>,
    /// The resources that have news.
    changed: Vec<usize>,
    /// Whether a line arrived after the lines that followed it had been dropped.
    is_unsorted: bool,
}

impl Resources {
    pub(crate) fn take(&mut self, line: &Line, rest: Rest, findings: &mut Findings) {
        let Some(id) = line.event.resource().filter(|_| line.has(Field::Resource)) else { return };
        let place = self.places.get(id).copied().unwrap_or_else(|| {
            self.places.insert(id.clone(), self.all.len());
            self.all.push(Resource::default());
            self.all.len() - 1
        });
        let resource = &mut self.all[place];
        resource.kinds |= bit(line.event.kind());
        let is_late =
            resource.case.lines.last().is_some_and(|last| line.is_before(last) == Some(true));
        if is_late && let Some(oldest) = resource.kept.checked_sub(RECENT_LINES) {
            self.is_unsorted |= line.is_before(&resource.case.lines[oldest]) == Some(true);
        }
        match resource.classify(line) {
            Novelty::None => return,
            Novelty::Routine if !is_late => {
                // The order of this line and those of other hosts may be unknown.
                resource.is_pending |= rest == Rest::Open;
                if let [.., first, last] = &mut resource.case.lines[..]
                    && continues(first, last)
                    && continues(last, line)
                {
                    *last = line.clone();
                    return;
                }
            }
            _ => {
                resource.doubt_file_order(line, findings);
                if !std::mem::replace(&mut resource.has_news, true) {
                    self.changed.push(place);
                }
            }
        }
        // Many logs have a resource per job, with few lines each.
        if resource.case.lines.is_empty() {
            resource.case.lines.reserve_exact(1);
        }
        resource.case.lines.push(line.clone());
        if resource.case.lines.len() > resource.kept.max(RECENT_LINES) + RECENT_LINES {
            resource.close(rest, findings);
            resource.evict();
        }
    }

    /// Returns whether lines came too far out of order for the invariant to be checked.
    pub(crate) fn is_unsorted_for(&self, invariant: InvariantId) -> bool {
        self.is_unsorted && ASKED.contains(&invariant)
    }

    /// Returns whether effects and lines of this kind both occur, but never for one resource.
    pub(crate) fn is_apart_from_effects(&self, kind: EventKind) -> bool {
        let has = |kinds: u32| self.all.iter().any(|resource| resource.kinds & kinds == kinds);
        let effects = bit(EventKind::EffectCommitted);
        has(bit(kind)) && has(effects) && !has(bit(kind) | effects)
    }

    /// Checks the resources with news. This is batched, because a takeover has several lines.
    pub(crate) fn judge_news(&mut self, rest: Rest, findings: &mut Findings) {
        for place in self.changed.drain(..) {
            let resource = &mut self.all[place];
            if std::mem::take(&mut resource.has_news) {
                resource.is_pending = resource.case.judge(ASKED, rest, findings);
            }
        }
    }

    pub(crate) fn close(&mut self, rest: Rest, findings: &mut Findings) {
        for resource in &mut self.all {
            resource.close(rest, findings);
        }
    }
}

fn bit(kind: EventKind) -> u32 {
    1 << kind as u32
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Novelty {
    /// No invariant needs the line.
    None,
    /// The line breaks no rule unless an earlier line of its kind does.
    Routine,
    /// The line has to be checked.
    New,
}

impl Resource {
    fn classify(&mut self, line: &Line) -> Novelty {
        match &line.event {
            Event::EffectCommitted { receipt, .. } => {
                self.version = Some(receipt.version_after);
                if self.writer.as_ref() == Some(&receipt.holder) && !is_lost_update(line) {
                    return Novelty::Routine;
                }
                self.superseded_below = self.superseded_below.max(receipt.holder.epoch);
                self.writer =
                    (receipt.holder.epoch == self.superseded_below).then(|| receipt.holder.clone());
            }
            Event::EffectRejected { version, .. } => {
                if !line.has(Field::Version) || self.version.replace(*version) == Some(*version) {
                    return Novelty::None;
                }
            }
            Event::ResourceRecreated { version, .. } => self.version = Some(*version),
            Event::FenceAdvanced { .. } | Event::LeaseRenewed { .. } => return Novelty::Routine,
            event => {
                let has_ended = event.kind() == EventKind::LeaseEnded;
                let bound = epoch(event).unwrap_or_default().0.saturating_add(has_ended.into());
                (self.writer, self.superseded_below) =
                    (None, self.superseded_below.max(Epoch(bound)));
            }
        }
        Novelty::New
    }

    /// Reports a write that only its position in the file puts before its successor's write, while
    /// versions or timestamps put it after. A table exported in key order has such rows.
    fn doubt_file_order(&self, line: &Line, findings: &mut Findings) {
        let Event::EffectCommitted { receipt: new, .. } = &line.event else { return };
        if line.order.get().or(line.number.get()).is_some()
            || findings.claims.guarantee.fenced_from == FencedFrom::Never
        {
            return;
        }
        let earlier = self
            .case
            .lines
            .iter()
            .rev()
            .take_while(|other| other.event.kind() != EventKind::ResourceRecreated);
        for other in earlier.filter(|other| other.is_before(line) == Some(true)) {
            let Event::EffectCommitted { receipt: old, .. } = &other.event else { continue };
            let has_counter = |line: &Line| {
                line.has(Field::VersionAfter) && line.logged.original(Field::VersionAfter).is_none()
            };
            let seems_later = if has_counter(other) && has_counter(line) {
                old.version_after > new.version_after
            } else {
                line.at_ns.get().is_some() && other.at_ns.get() > line.at_ns.get()
            };
            let invariant = InvariantId::NoStaleEffect;
            if old.holder.epoch < new.holder.epoch
                && seems_later
                && findings.count(invariant, false)
            {
                let explanation = format!(
                    "{} changed {} under {}, after the holder of {} had written: its version or time is later, but its line is earlier",
                    old.operation_id, old.resource, old.holder, new.holder.epoch
                );
                let subject =
                    Subject { resource: Some(old.resource.clone()), ..Subject::default() };
                let verdict = Verdict::Undetermined { unordered: Some((line.place, other.place)) };
                return findings.add(
                    Violation { invariant, explanation, subject },
                    verdict,
                    &[line.clone(), other.clone()],
                );
            }
        }
    }

    fn close(&mut self, rest: Rest, findings: &mut Findings) {
        if std::mem::take(&mut self.has_news) | std::mem::take(&mut self.is_pending) {
            self.case.close(ASKED, rest, findings);
        }
    }

    /// Drops old lines, except those that later lines may have to be compared with.
    fn evict(&mut self) {
        use EventKind::{EffectCommitted, EffectRejected, LeaseGranted, TakeoverComplete};
        let keys: Vec<_> =
            self.case.lines.iter().map(|line| (line.event.kind(), epoch(&line.event))).collect();
        let (old, recent) = keys.split_at(keys.len() - RECENT_LINES);
        let highest = |kind| keys.iter().filter(|key| key.0 == kind).filter_map(|key| key.1).max();
        let last_write = old.iter().rfind(|key| key.0 == EffectCommitted).and_then(|key| key.1);
        let anchors = [
            highest(LeaseGranted),
            highest(TakeoverComplete),
            highest(EffectCommitted),
            last_write,
            None,
        ];
        let is_live = |epoch| anchors.contains(&epoch) || recent.iter().any(|key| key.1 == epoch);
        // The last old line of each kind stands for its epoch.
        self.case.retain(|place, _| {
            old.get(place).is_none_or(|key| {
                key.0 != EffectRejected && is_live(key.1) && !old[place + 1..].contains(key)
            })
        });
        self.kept = self.case.lines.len();
    }
}

fn is_lost_update(line: &Line) -> bool {
    matches!(&line.event, Event::EffectCommitted { receipt, expected: Some(expected) }
        if *expected != receipt.version_before && line.has(Field::VersionBefore))
}

/// Returns whether `next` continues the run of `line` and adds nothing else.
fn continues(line: &Line, next: &Line) -> bool {
    let is_alike = match (&line.event, &next.event) {
        (Event::EffectCommitted { receipt, .. }, Event::EffectCommitted { receipt: other, .. }) => {
            receipt.holder == other.holder && !is_lost_update(next)
        }
        (event, other) => event.kind() == other.kind() && epoch(event) == epoch(other),
    };
    is_alike && line.host == next.host && line.is_before(next) == Some(true) && !next.may_be_repeat
}
