//! Faults as spans of time on the affected hosts.

use serde::{Deserialize, Serialize};

use super::Place;
use super::effect::Effect;
use super::journal::Note;
use crate::fault::{Fault, GoneFault};

/// A fault and the period in which it was active.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FaultSpan {
    /// The effect on the hosts.
    pub effect: Effect,
    /// The affected hosts.
    pub hosts: Vec<String>,
    /// The description of the fault.
    pub text: String,
    /// The start.
    pub begins: Place,
    /// The end; `None` if the fault outlasted the run. A fault on a single message ends
    /// immediately.
    pub ends: Option<Place>,
}

/// A span and its fault; `None` if the host is down because of an earlier fault.
pub(super) struct Injection {
    pub(super) fault: Option<Fault>,
    pub(super) span: FaultSpan,
}

impl Injection {
    fn new(fault: &Fault, begins: Place) -> Self {
        let mut hosts: Vec<_> = affected_hosts(fault).into_iter().map(str::to_owned).collect();
        hosts.dedup();
        let effect = Effect::of(fault);
        let ends = (effect == Effect::Message).then_some(begins);
        let span = FaultSpan { effect, hosts, text: fault.to_string(), begins, ends };
        Self { fault: Some(fault.clone()), span }
    }

    fn is_open(&self, effect: Effect, host: &str) -> bool {
        self.span.ends.is_none() && self.span.effect == effect && self.span.hosts == [host]
    }

    /// Whether the fault was active at this time.
    pub(super) fn covers(&self, at: u64) -> bool {
        self.span.begins.at <= at && self.span.ends.is_none_or(|ends| at < ends.at)
    }

    /// Whether the fault blocks traffic in this direction.
    pub(super) fn stops(&self, from: &str, to: &str) -> bool {
        match &self.fault {
            Some(Fault::PartitionOneWay { from: a, to: b, .. }) => {
                (a, b) == (&from.into(), &to.into())
            }
            Some(Fault::Suspend { host, .. }) => host == from || host == to,
            Some(fault) => fault.parts(from, to),
            None => false,
        }
    }
}

/// The hosts to mark: the smaller side of a partition, or the blocked sender.
fn affected_hosts(fault: &Fault) -> Vec<&str> {
    match fault {
        Fault::Partition { a, b, .. } => {
            (if b.len() < a.len() { b } else { a }).iter().map(String::as_str).collect()
        }
        Fault::PartitionOneWay { from, .. } => vec![from],
        Fault::PartitionGroups { groups, .. } => {
            let largest = (0..groups.len()).rev().max_by_key(|index| groups[*index].len());
            let others = groups.iter().enumerate().filter(|(index, _)| Some(*index) != largest);
            others.flat_map(|(_, group)| group).map(String::as_str).collect()
        }
        fault => fault.hosts(),
    }
}

/// Derives the fault spans from a run's notes.
pub(super) fn injections(notes: &[(Place, Note)]) -> Vec<Injection> {
    let mut injections: Vec<Injection> = Vec::new();
    // Stalls whose point no task has reached yet.
    let mut waiting: Vec<&Fault> = Vec::new();
    for (index, (place, note)) in notes.iter().enumerate() {
        let place = *place;
        let mut end = |is_match: &dyn Fn(&Injection) -> bool| {
            if let Some(over) = injections.iter_mut().find(|injection| is_match(injection)) {
                over.span.ends = Some(place);
            }
        };
        match note {
            Note::Injected(
                fault @ (Fault::Stall { .. } | Fault::Gone(GoneFault::Stall { .. })),
            ) => {
                waiting.push(fault);
            }
            Note::Injected(fault) if Effect::of(fault) == Effect::Down => {
                // The host is observed going down before the fault is reported.
                let host = fault.hosts()[0];
                let down = injections
                    .iter_mut()
                    .rev()
                    .find(|injection| injection.is_open(Effect::Down, host));
                if let Some(down) = down {
                    down.span.text = fault.to_string();
                    down.fault = Some(fault.clone());
                } else if let Fault::Terminate { .. }
                | Fault::Upgrade { .. }
                | Fault::Rollback { .. } = fault
                {
                    // The process handles the signal, and goes down later.
                    let mut signal = Injection::new(fault, place);
                    (signal.span.effect, signal.span.ends) = (Effect::Message, Some(place));
                    injections.push(signal);
                }
            }
            Note::Injected(fault) => injections.push(Injection::new(fault, place)),
            Note::Ended(fault) if Effect::of(fault) == Effect::Down => {}
            Note::Ended(fault) => {
                end(&|injection| {
                    injection.span.ends.is_none() && injection.fault.as_ref() == Some(fault)
                });
            }
            Note::Down { host, has_finished } => {
                for injection in &mut injections {
                    if injection.is_open(Effect::Frozen, host)
                        || injection.is_open(Effect::Stalled, host)
                    {
                        injection.span.ends = Some(place);
                    }
                }
                // A client that a fault has terminated may exit by itself too, but it starts again.
                let restarts = |(_, later): &(Place, Note)| matches!(later, Note::Up { host: up } if up == host);
                if *has_finished && !notes[index..].iter().any(restarts) {
                    continue;
                }
                let (effect, hosts, text) =
                    (Effect::Down, vec![host.clone()], format!("{host} is down"));
                let span = FaultSpan { effect, hosts, text, begins: place, ends: None };
                injections.push(Injection { fault: None, span });
            }
            Note::Up { host } => end(&|injection| injection.is_open(Effect::Down, host)),
            Note::Stalls { host, point } => {
                let fault = waiting.iter().position(|fault| match fault {
                    Fault::Stall { host: at, point: by, .. }
                    | Fault::Gone(GoneFault::Stall { host: at, point: by }) => {
                        at == host && by == point
                    }
                    _ => false,
                });
                if let Some(fault) = fault {
                    injections.push(Injection::new(waiting.remove(fault), place));
                }
            }
            Note::Event(_) | Note::Leaves { .. } | Note::Sends { .. } | Note::Log { .. } => {}
        }
    }
    injections
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::fault::{PlannedFault, Trigger};
    use crate::trace::Trace;

    #[test]
    fn a_freeze_spans_its_duration() -> Result<(), crate::plan::PlanError> {
        let shop = crate::system("shop", |world| {
            world.client("buyer", || crate::time::sleep(std::time::Duration::from_millis(10)));
        });
        let mut plan = crate::search::quiet(().into());
        let fault = Fault::Freeze { host: "buyer".into(), for_us: 90_000 };
        plan.faults.push(PlannedFault { trigger: Trigger::At { at_us: 5_000 }, fault });
        let span = &Trace::of(&shop.into(), &plan)?.faults[0];
        assert_eq!((span.effect, span.text.as_str()), (Effect::Frozen, "freeze buyer for 90 ms"));
        assert_eq!((span.begins.at, span.ends.unwrap().at), (5_000_000, 95_000_000));
        Ok(())
    }
}
