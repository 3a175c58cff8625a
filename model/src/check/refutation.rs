//! Generalization of a counterexample to the other designs that it refutes.
//!
//! A counterexample is a schedule of deliveries, timers and crashes, which can be replayed under
//! another design. If it still violates an invariant, it refutes every design that agrees on the
//! settings read during the replay.
//!
//! A replay can also leave settings *free*, to take any of several values. Their effect must stay
//! inside a role: every value must produce the same messages and events. The replay then tracks a
//! set of states for each role.
//!
//! Claims affect only the invariants, so a violation persists while the claims that it needs
//! remain.

use std::mem::discriminant;

use crate::check::bounds::{Bounds, Budget, Budgets};
use crate::check::component::{Component, Input, Step};
use crate::check::in_flight::Happening;
use crate::check::moment::Moment;
use crate::check::rule_set::RuleSet;
use crate::check::system::{Leave, System};
use crate::design::Design;
use crate::design::change::{Change, SettingValue};
use crate::design::guarantee::{FencedFrom, Guarantee};
use crate::design::setting::{SettingId, SettingSet};
use crate::event::Event;
use crate::invariant::Monitor;
use crate::role::{Actor, Message, Signal};

/// The maximum number of states tracked for one role.
const STATES_MAX: usize = 24;

/// The maximum number of combinations of free settings for one step.
const COMBINATIONS_MAX: usize = 100;

/// A schedule that breaks an invariant.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Refutation {
    design: Design,
    bounds: Bounds,
    /// The actor and action of each step.
    schedule: Vec<(Option<Actor>, Happening)>,
    /// For a deadlock, the settings read while proving it.
    deadlock_settings: Option<SettingSet>,
    /// The invariants that the search checked.
    pub(crate) watched: RuleSet,
}

impl Refutation {
    pub(crate) fn new(
        system: &System,
        steps: &[Moment],
        deadlock_settings: Option<SettingSet>,
    ) -> Self {
        let actor = |step: &Moment| {
            let mut actors = system.actors().iter();
            actors.find(|actor| actor.name() == step.actor).cloned()
        };
        let schedule = steps.iter().map(|step| (actor(step), step.happening.clone())).collect();
        let (design, bounds) = (system.design().clone(), system.bounds().clone());
        Self { design, bounds, schedule, deadlock_settings, watched: system.watched }
    }

    /// The settings and claims on which this schedule's violation of `design` depends. It refutes
    /// every design that agrees on them. Returns `None` if the schedule does not refute `design`.
    pub(crate) fn depends_on(&self, design: &Design) -> Option<SettingSet> {
        self.depends_on_with_free(design, &[])
    }

    /// Like [`depends_on`](Self::depends_on), but the violation must occur for every combination of
    /// the `free` values. Those settings are excluded from the result.
    pub(crate) fn depends_on_with_free(
        &self,
        design: &Design,
        free: &[(SettingId, &[SettingValue])],
    ) -> Option<SettingSet> {
        if let Some(asked) = self.deadlock_settings {
            // The livelock search stops at safety violations, so it depends on the claims.
            let claims = SettingId::all().filter(|id| id.is_claim());
            let depends_on = claims.fold(asked, SettingSet::with);
            return (!design.differing(&self.design).meets(depends_on)).then_some(depends_on);
        }
        let mut replay = Replay::new(design, &self.bounds, free)?;
        for (actor, happening) in &self.schedule {
            if replay.is_broken {
                break;
            }
            replay.act(actor.as_ref(), happening)?;
        }
        let asked = free.iter().fold(replay.asked, |asked, (setting, _)| asked.without(*setting));
        replay.is_broken.then(|| asked.or(claims_needed(design.guarantee, &replay.events)))
    }
}

/// A message in flight, identified in a way that is stable across designs.
struct Letter {
    from: Actor,
    to: usize,
    message: Message,
    /// Its position among this sender's messages of the same kind, starting at 1.
    nth: u64,
}

/// The replay of a schedule under one design.
struct Replay<'a> {
    system: System,
    free: &'a [(SettingId, &'a [SettingValue])],
    /// The possible states of each slot.
    components: Vec<Vec<Component>>,
    letters: Vec<Letter>,
    /// The sender and kind of each message so far.
    sent: Vec<(Actor, &'static str)>,
    backups: Vec<Component>,
    left: Budgets,
    tick: u8,
    monitor: Monitor,
    events: Vec<Event>,
    asked: SettingSet,
    is_broken: bool,
}

impl<'a> Replay<'a> {
    fn new(
        design: &Design,
        bounds: &Bounds,
        free: &'a [(SettingId, &'a [SettingValue])],
    ) -> Option<Self> {
        let system = System::new(design, bounds);
        let slots = system.actors().len();
        let mut replay = Self {
            free,
            components: (0..slots).map(|slot| vec![system.fresh(slot)]).collect(),
            letters: Vec::new(),
            sent: Vec::new(),
            backups: Vec::new(),
            left: bounds.budgets,
            tick: 0,
            monitor: system.monitor(),
            events: Vec::new(),
            asked: system.asked(),
            is_broken: false,
            system,
        };
        for slot in 0..slots {
            replay.step(slot, &[Input::Start])?;
        }
        let authority = replay.system.slot(&Actor::Authority).expect("the authority has a slot");
        replay.back_up(authority);
        // The set of participants must not depend on a free setting.
        let is_decided =
            replay.free.iter().all(|(setting, _)| !replay.system.asked().contains(*setting));
        is_decided.then_some(replay)
    }

    /// Applies one step of the schedule, or returns `None` if it is not enabled.
    fn act(&mut self, actor: Option<&Actor>, happening: &Happening) -> Option<()> {
        let slot = |replay: &Self| replay.system.slot(actor?);
        match happening {
            Happening::Delivery { post, is_doubled } => {
                let to = self.system.slot(&post.to)?;
                let index = self.letters.iter().position(|letter| {
                    letter.to == to
                        && letter.from == post.from
                        && letter.nth == post.nth
                        && letter.message.kind() == post.kind
                })?;
                let message = if *is_doubled {
                    self.left = self.left.spend(Budget::Duplications)?;
                    self.letters[index].message.clone()
                } else {
                    self.letters.remove(index).message
                };
                self.step(to, &[Input::Message { from: post.from.clone(), message }])?;
            }
            // A lost message is equivalent to an undelivered one.
            Happening::Loss(_) => {}
            Happening::Signal(signal) => {
                let slot = slot(self)?;
                let signal = self.matching_signal(slot, signal)?;
                self.step(slot, &[Input::Signal(signal)])?;
            }
            Happening::Crash => {
                let slot = slot(self)?;
                self.left = self.left.spend(self.system.crash_budget(slot))?;
                self.step(slot, &[Input::Start])?;
            }
            Happening::Term => {
                self.left = self.left.spend(Budget::Expiries)?;
                self.tick += 1;
            }
            Happening::BackUp => self.back_up(slot(self)?),
            Happening::Restore => {
                self.left = self.left.spend(Budget::Restores)?;
                let restored =
                    self.backups.iter().cloned().map(|backup| Input::Restore(backup.into()));
                self.step(slot(self)?, &restored.collect::<Vec<_>>())?;
            }
        }
        Some(())
    }

    /// Finds the enabled signal that corresponds to one in the schedule. Its ids and epochs can
    /// differ between designs.
    fn matching_signal(&mut self, slot: usize, signal: &Signal) -> Option<Signal> {
        let stimuli = self.system.stimuli();
        if let Some((.., budget)) = stimuli.iter().find(|(to, is, _)| *to == slot && is == signal) {
            self.left = self.left.spend(*budget)?;
            return Some(signal.clone());
        }
        let first = self.components[slot].first()?;
        let like = |(armed, _): &(&Signal, _)| discriminant(*armed) == discriminant(signal);
        let mut same = first.armed().filter(|(armed, _)| *armed == signal);
        let (matching_signal, pace) = same.next().or_else(|| first.armed().find(like))?;
        let is_armed =
            |component: &Component| component.armed().any(|armed| armed == (matching_signal, pace));
        if !self.components[slot].iter().all(is_armed) {
            return None;
        }
        let matching_signal = matching_signal.clone();
        if let Leave::Spends(budget) = System::leave(pace) {
            self.left = self.left.spend(budget)?;
        }
        Some(matching_signal)
    }

    fn back_up(&mut self, authority: usize) {
        self.backups = self.components[authority].iter().map(Component::backup).collect();
    }

    /// Steps a role from each of its possible states, with each input and each combination of free
    /// settings. Returns `None` unless all produce the same messages and events.
    fn step(&mut self, slot: usize, inputs: &[Input]) -> Option<()> {
        let mut after: Vec<Component> = Vec::new();
        let mut expected = None;
        for before in &self.components[slot] {
            for input in inputs {
                for step in self.variants(slot, before, input)? {
                    let Step { component, sends, events, asked, .. } = step;
                    self.asked = self.asked.or(asked);
                    if !after.contains(&component) {
                        after.push(component);
                    }
                    let output = (sends, events);
                    if *expected.get_or_insert_with(|| output.clone()) != output {
                        return None;
                    }
                }
            }
        }
        if after.len() > STATES_MAX {
            return None;
        }
        self.components[slot] = after;
        let (sends, events) = expected?;
        for (to, message) in sends {
            let Some(to) = self.system.slot(&to) else { continue };
            let (from, kind) = (self.system.speaker(slot, &message), message.kind());
            let is_same_kind = |(by, is): &&(Actor, &str)| *by == from && *is == kind;
            let before = self.sent.iter().filter(is_same_kind).count();
            self.sent.push((from.clone(), kind));
            let nth = before as u64 + 1;
            self.letters.push(Letter { from, to, message, nth });
        }
        for event in events {
            self.is_broken |= self.monitor.observe(&event).is_err();
            self.events.push(event);
        }
        Some(())
    }

    /// The distinct results of a step over all combinations of the free settings that it reads.
    /// Returns `None` if there are too many.
    fn variants(&self, slot: usize, component: &Component, input: &Input) -> Option<Vec<Step>> {
        let mut designs = vec![self.system.design().clone()];
        let mut variants: Vec<Step> = Vec::new();
        let mut next = 0;
        while let Some(design) = designs.get(next) {
            next += 1;
            let step = self.system.step_under(design, slot, component, self.tick, input);
            let design = design.clone();
            for (setting, values) in self.free.iter().filter(|(id, _)| step.asked.contains(*id)) {
                for to in *values {
                    let other = design.with(Change { setting: *setting, to: *to });
                    if !designs.contains(&other) {
                        designs.push(other);
                    }
                }
            }
            if designs.len() > COMBINATIONS_MAX {
                return None;
            }
            if !variants.contains(&step) {
                variants.push(step);
            }
        }
        Some(variants)
    }
}

/// Removes one claim.
type DropClaim = fn(&mut Guarantee);

/// A minimal set of claims under which these events violate an invariant.
fn claims_needed(guarantee: Guarantee, events: &[Event]) -> SettingSet {
    let breaks = |guarantee| {
        let mut monitor = Monitor::new(guarantee);
        events.iter().any(|event| monitor.observe(event).is_err())
    };
    let claims: [(&str, DropClaim); 6] = [
        ("rejects-invented-epochs", |claims| claims.rejects_invented_epochs = false),
        ("definite-outcomes", |claims| claims.definite_outcomes = false),
        ("stable-identity", |claims| claims.stable_identity = false),
        ("revocation", |claims| claims.revocation = false),
        ("expiry", |claims| claims.expiry = false),
        ("fenced-from", |claims| claims.fenced_from = FencedFrom::Never),
    ];
    let mut left = guarantee;
    let mut needed = SettingSet::default();
    for (name, drop_claim) in claims {
        let mut without = left;
        drop_claim(&mut without);
        if breaks(without) {
            left = without;
        } else {
            needed = needed.with(SettingId::of(Guarantee::SECTION.name, name));
        }
    }
    needed
}
