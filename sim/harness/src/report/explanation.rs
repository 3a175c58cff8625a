//! Why a run failed, in a few sentences that are made from its evidence: what was wanted, what struck
//! and when, which events the broken rule rests on, what it demands, and what would have helped.
//!
//! ```
//! use holdover::report::explanation;
//! use holdover::rule::{Rule, holds};
//! use holdover::{random::Seed, sweep::Shown};
//!
//! #[derive(Debug, serde::Serialize)]
//! struct Paid { cents: u64 }
//!
//! let shop = holdover::system("shop", |world| {
//!     world.client("anna", || async { holdover::emit(Paid { cents: 300 }) });
//! });
//! let cheap = || {
//!     Rule::new("cheap", "Nothing costs more than 2.00.", ())
//!         .on(|(), paid: &Paid| holds(paid.cents <= 200, || format!("{} were paid", paid.cents)))
//! };
//! let sweep = shop.rule(cheap).sweep();
//! let shown = Shown::of_seed(&sweep, Seed(7));
//! let told = explanation::of(&sweep.system, &shown);
//! assert_eq!(told[0], "At 0 ms anna reported Paid { cents: 300 }.");
//! assert_eq!(told[1], "Nothing has to go wrong for that: it fails as it stands.");
//! assert_eq!(told[2], "That breaks `cheap`: 300 were paid. It demands: Nothing costs more than 2.00.");
//! ```

use std::collections::BTreeSet;
use std::time::Duration;

use holdover_events::event::Event;
use holdover_events::resource::ResourceId;

use super::{past, timeline};
use crate::fault::{Fault, GoneFault, Trigger};
use crate::plan::{Plan, PlanError};
use crate::run::{Finding, Run, watchdog};
use crate::sweep::{Shown, Sweep};
use crate::system::{AnySystem, Safeguard};
use crate::trace::Trace;
use crate::world::{FiredFault, Record};

/// How many events are told of at most: the first, and the last ones.
const EVENTS_MAX: usize = 5;

/// How many faults are told of at most.
const FAULTS_MAX: usize = 3;

/// How long a run with one more safeguard may hang before it is given up.
const HANG_AFTER: Duration = Duration::from_secs(5);

/// Why a run failed, a sentence each. Of a run in which all held there is nothing to say.
///
/// ```
/// use holdover::report::explanation;
/// # use holdover::{random::Seed, sweep::Shown};
///
/// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
/// let sweep = shop.sweep();
/// assert!(explanation::of(&sweep.system, &Shown::of_seed(&sweep, Seed(7))).is_empty());
/// ```
pub fn of(system: &AnySystem, shown: &Shown) -> Vec<String> {
    with_grounds(system, shown).1
}

/// Reruns a plan with the sweep's hosts to record a trace with an explanation.
pub(crate) fn trace(sweep: &Sweep, shown: &Shown) -> Result<Trace, PlanError> {
    let (hosts, plan) = (sweep.hosts, shown.saved.plan.clone());
    let trace =
        Trace::prepared(&sweep.system, &shown.saved.plan, sweep.hang_after, move |world| {
            hosts(world, &plan)
        })?;
    Ok(Trace { explanation: of(&sweep.system, shown), ..trace })
}

/// The same, and before it the [grounds].
pub(super) fn with_grounds(system: &AnySystem, shown: &Shown) -> (Vec<usize>, Vec<String>) {
    let grounds = grounds(system, shown);
    let told = Story::new(system, shown, &grounds).map_or_else(Vec::new, |story| story.told());
    (grounds, told)
}

/// The places of the events that what was found rests on, among the records of its run.
///
/// ```
/// use holdover::report::explanation;
/// # use holdover::rule::{Rule, Rules};
/// # use holdover::{random::Seed, sweep::Shown};
///
/// let shop = holdover::system("shop", |world| {
///     world.client("anna", || async { ["hello", "stop thief", "bye"].map(holdover::emit); });
/// });
/// let honest = || Rule::new("honest", "Nobody steals.", ()).on(|(), said: &&str| {
///     if said.contains("thief") { Err("something was stolen".into()) } else { Ok(()) }
/// });
/// let sweep = shop.rule(honest).sweep();
/// assert_eq!(explanation::grounds(&sweep.system, &Shown::of_seed(&sweep, Seed(7))), [1]);
/// ```
pub fn grounds(system: &AnySystem, shown: &Shown) -> Vec<usize> {
    shown.run.grounds(system, &shown.saved.plan.work)
}

/// What is known of a failure.
struct Story<'a> {
    system: &'a AnySystem,
    plan: &'a Plan,
    run: &'a Run,
    finding: &'a Finding,
    /// The events that it rests on, or else the last that its host has said.
    events: Vec<&'a Record>,
}

impl<'a> Story<'a> {
    fn new(system: &'a AnySystem, shown: &'a Shown, grounds: &[usize]) -> Option<Self> {
        let (plan, run) = (&shown.saved.plan, &shown.run);
        let finding = run.finding.as_ref()?;
        let events = if grounds.is_empty() {
            let by_host =
                |record: &&Record| finding.host().is_none_or(|host| *record.host == *host);
            run.records.iter().rfind(by_host).into_iter().collect()
        } else {
            let mut places = grounds.to_vec();
            places.extend(grounds.iter().filter_map(|place| grant_before(&run.records, *place)));
            places.sort_unstable();
            places.dedup();
            places.into_iter().map(|place| &run.records[place]).collect()
        };
        Some(Self { system, plan, run, finding, events })
    }

    /// The one resource that everything is about, where that is so.
    fn about(&self) -> Option<&str> {
        let subject = self.finding.subject()?;
        let of_events = || {
            let events = self.events.iter().filter_map(|record| record.event.known()?.resource());
            events.map(ResourceId::as_str).collect::<BTreeSet<_>>()
        };
        match &subject.resource {
            Some(resource) => Some(resource.as_str()),
            None => of_events().pop_first().filter(|_| of_events().len() == 1),
        }
    }

    fn told(&self) -> Vec<String> {
        let mut told: Vec<_> = self.wanted().into_iter().collect();
        told.extend(self.course());
        told.push(self.demanded());
        told.extend(self.would_help());
        told
    }

    /// Who wanted what, where events of the vocabulary say so.
    fn wanted(&self) -> Option<String> {
        let (subject, about) = (self.finding.subject()?, self.about());
        let (mut who, mut what) = (BTreeSet::new(), BTreeSet::new());
        for record in &self.run.records {
            if let Some(event @ Event::IntentRequested { resource, .. }) = record.event.known()
                && (subject.concerns(event) || about == Some(resource.as_str()))
            {
                who.insert(&*record.host);
                what.insert(resource.as_str());
            }
        }
        (!who.is_empty()).then(|| format!("{} wanted to change {}.", list(who), list(what)))
    }

    /// What happened, in its order: faults, and the events that count.
    fn course(&self) -> Vec<String> {
        let left_out = self.events.len().saturating_sub(EVENTS_MAX);
        let is_told = |place: usize| place == 0 || place > left_out;
        let events = self.events.iter().enumerate().filter(|(place, _)| is_told(*place));
        let events =
            events.map(|(place, record)| (record.at_ns, record.sequence, Ok((place, *record))));
        let fired = &self.run.faults_fired;
        let faults = fired.iter().take(FAULTS_MAX);
        let faults = faults.map(|fired| (fired.at_ns, fired.after_events, Err(fired)));
        // Sorting is stable: a fault stays before the event that was next.
        let mut course: Vec<_> = faults.chain(events).collect();
        course.sort_by_key(|(at_ns, sequence, _)| (*at_ns, *sequence));

        let (mut told, mut before, mut last_ns) = (Vec::new(), None, None);
        for (at_ns, _, what) in course {
            let what = match what {
                Ok((place, record)) => {
                    let said = past::said(record, self.about());
                    before = Some(record.sequence);
                    let is_first_of_many = place == 0 && left_out > 0;
                    let more = format!(", and {left_out} more such events followed");
                    if is_first_of_many { said + &more } else { said }
                }
                Err(fired) => fired.fault.past() + &self.when(fired, before),
            };
            let when = match last_ns.replace(at_ns) {
                Some(last_ns) if last_ns == at_ns => "Then".to_owned(),
                _ => format!("At {}", milliseconds(at_ns)),
            };
            told.push(sentence(&format!("{when} {what}")));
        }
        if fired.is_empty() {
            told.push("Nothing has to go wrong for that: it fails as it stands.".into());
        } else if let more @ 1.. = fired.len().saturating_sub(FAULTS_MAX) {
            told.push(format!("{more} more faults struck."));
        }
        told
    }

    /// At which moment of the system a fault struck. `before` is the event that was just told of.
    fn when(&self, fired: &FiredFault, before: Option<u64>) -> String {
        let planned = fired.plan_index.and_then(|index| self.plan.faults.get(index));
        let struck = fired.fault.hosts();
        match planned.map(|planned| &planned.trigger) {
            // A task that is stuck at a point has come to it.
            Some(Trigger::Point { .. })
                if matches!(
                    fired.fault,
                    Fault::Stall { .. } | Fault::Gone(GoneFault::Stall { .. })
                ) =>
            {
                String::new()
            }
            Some(Trigger::Point { host, name, .. }) => {
                // Nearly always it is the one that was struck.
                let who = if struck == [host] { "it" } else { host };
                format!("; {who} had come to `{name}`")
            }
            Some(Trigger::BeforePacket { from, to, .. }) => {
                // Of what is lost between two it need not be said that it was sent.
                let is_said = [from, to].iter().all(|host| struck.contains(&host.as_str()));
                let when = format!("; {from} was about to send something to {to}");
                if is_said { String::new() } else { when }
            }
            Some(Trigger::Event { .. } | Trigger::At { .. } | Trigger::After { .. }) | None => {
                let Some(last) = fired.after_events.checked_sub(1) else {
                    return ", before anything was reported".into();
                };
                let record = usize::try_from(last).ok().and_then(|last| self.run.records.get(last));
                match record {
                    Some(Record { host, event, .. }) if before != Some(last) => {
                        format!(", after `{}` of {host}", event.kind())
                    }
                    _ => String::new(),
                }
            }
        }
    }

    /// What does not hold, and what the rule says.
    fn demanded(&self) -> String {
        let class = self.finding.class();
        let demands = Finding::demanded(self.system, &self.plan.work);
        let demand = demands.into_iter().find(|demand| demand.name == class);
        let what = self.finding.explanation();
        let what =
            self.about().map_or_else(|| what.clone(), |about| timeline::shortened(&what, about));
        let what = what.trim_end_matches('.');
        match demand {
            Some(demand) => {
                format!("That breaks `{class}`: {what}. It demands: {}", demand.meaning)
            }
            None => format!("That breaks `{class}`: {what}."),
        }
    }

    /// The first further safeguard with which the same plan holds.
    fn would_help(&self) -> Option<String> {
        if matches!(self.finding, Finding::Hang { .. }) {
            return None;
        }
        let helps = |safeguard: &Safeguard| {
            let mut plan = self.plan.clone();
            safeguard.system.renew(&mut plan.work);
            let run = watchdog::run(&safeguard.system, &plan, HANG_AFTER, |_| ());
            run.is_ok_and(|run| run.finding.is_none())
        };
        let first = self.system.safeguards().into_iter().find(helps)?;
        Some(format!("With {} the same run holds.", first.name))
    }
}

/// The event by which somebody came to hold what he later writes to. A rule may not ask for it, but
/// whoever reads of the write does.
fn grant_before(records: &[Record], place: usize) -> Option<usize> {
    let Event::EffectCommitted { receipt, .. } = records[place].event.known()? else { return None };
    let is_it = |record: &Record| match record.event.known() {
        Some(Event::LeaseGranted { lease, .. }) => {
            lease.resource == receipt.resource && lease.holder() == receipt.holder
        }
        _ => false,
    };
    records[..place].iter().position(is_it)
}

/// Several things as one part of a sentence.
fn list<'a>(names: impl IntoIterator<Item = &'a str>) -> String {
    let names: Vec<_> = names.into_iter().collect();
    match names.split_last() {
        Some((last, before @ [_, ..])) => format!("{} and {last}", before.join(", ")),
        Some((only, [])) => (*only).to_owned(),
        None => String::new(),
    }
}

/// A clause with a full stop, unless it has one.
fn sentence(clause: &str) -> String {
    if clause.ends_with('.') { clause.to_owned() } else { format!("{clause}.") }
}

/// A time as short as it can be said.
fn milliseconds(at_ns: u64) -> String {
    let (whole, tenths) = (at_ns / 1_000_000, at_ns / 100_000 % 10);
    if tenths == 0 { format!("{whole} ms") } else { format!("{whole}.{tenths} ms") }
}
