//! What went wrong, and for how long: the faults of the plan as spans of time on the hosts that they strike.

use serde::{Deserialize, Serialize};

use super::Place;
use super::journal::Note;
use crate::fault::{DiskFault, Fault, GoneFault};

/// One fault, from when to when it was on.
///
/// ```
/// use holdover::fault::{Fault, PlannedFault, Trigger};
/// use holdover::trace::{Effect, Trace};
///
/// # let shop = holdover::system("shop", |world| {
/// #     world.client("buyer", || holdover::time::sleep(std::time::Duration::from_millis(10)));
/// # });
/// # let mut plan = holdover::search::quiet(().into());
/// let fault = Fault::Freeze { host: "buyer".into(), for_us: 90_000 };
/// plan.faults.push(PlannedFault { trigger: Trigger::At { at_us: 5_000 }, fault });
/// let span = &Trace::of(&shop.into(), &plan)?.faults[0];
/// assert_eq!((span.effect, span.text.as_str()), (Effect::Frozen, "freeze buyer for 90 ms"));
/// assert_eq!((span.begins.at, span.ends.unwrap().at), (5_000_000, 95_000_000));
/// # Ok::<(), holdover::plan::PlanError>(())
/// ```
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FaultSpan {
    /// What it does to whom it strikes.
    pub effect: Effect,
    /// Whom it strikes.
    pub hosts: Vec<String>,
    /// The fault in words.
    pub text: String,
    /// From when on.
    pub begins: Place,
    /// Until when; `None` if it was on to the end of the run. What strikes one message only is over at once.
    pub ends: Option<Place>,
}

/// What a fault does to a host.
///
/// ```
/// assert_eq!(serde_json::to_value(holdover::trace::Effect::CutOff).unwrap(), "cut-off");
/// ```
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Effect {
    /// Its process stands still.
    Frozen,
    /// One of its tasks stands still.
    Stalled,
    /// Its process has to wait for the processor.
    Throttled,
    /// It is without power.
    Down,
    /// Some or all others cannot hear it, or it cannot hear them.
    CutOff,
    /// Its clock is wrong.
    ClockOff,
    /// Its disk fails, is full or slow.
    DiskFailing,
    /// What it sends or receives is slow, lost, doubled or out of order.
    BadLink,
    /// One message, or one connection, is struck.
    Message,
}

impl Effect {
    fn of(fault: &Fault) -> Self {
        match fault {
            Fault::Freeze { .. } | Fault::Gone(GoneFault::Freeze { .. }) => Self::Frozen,
            Fault::Stall { .. } | Fault::Gone(GoneFault::Stall { .. }) => Self::Stalled,
            Fault::Throttle { .. } => Self::Throttled,
            Fault::Crash { .. }
            | Fault::CrashLoop { .. }
            | Fault::Gone(GoneFault::Crash { .. })
            | Fault::Disk(DiskFault::Tear { .. } | DiskFault::Restore { .. }) => Self::Down,
            Fault::Partition { .. }
            | Fault::PartitionOneWay { .. }
            | Fault::PartitionGroups { .. }
            | Fault::Gone(GoneFault::CutOff { .. }) => Self::CutOff,
            Fault::ClockStep { .. } | Fault::ClockDrift { .. } => Self::ClockOff,
            Fault::Disk(
                DiskFault::Fail { .. } | DiskFault::Slow { .. } | DiskFault::Fill { .. },
            ) => Self::DiskFailing,
            Fault::Delay { .. }
            | Fault::SlowLink { .. }
            | Fault::LoseDatagrams { .. }
            | Fault::DuplicateDatagrams { .. }
            | Fault::ReorderDatagrams { .. } => Self::BadLink,
            Fault::LoseRequest { .. }
            | Fault::LoseResponse { .. }
            | Fault::Late { .. }
            | Fault::Reset { .. }
            | Fault::LoseMessage { .. }
            | Fault::Redeliver { .. } => Self::Message,
        }
    }
}

/// A span, and the fault that it is of; `None` if a machine is down because of an earlier one.
pub(super) struct Strike {
    pub(super) fault: Option<Fault>,
    pub(super) span: FaultSpan,
}

impl Strike {
    fn new(fault: &Fault, begins: Place) -> Self {
        let mut hosts: Vec<_> = whom(fault).into_iter().map(str::to_owned).collect();
        hosts.dedup();
        let effect = Effect::of(fault);
        let ends = (effect == Effect::Message).then_some(begins);
        let span = FaultSpan { effect, hosts, text: fault.to_string(), begins, ends };
        Self { fault: Some(fault.clone()), span }
    }

    fn is_open(&self, effect: Effect, host: &str) -> bool {
        self.span.ends.is_none() && self.span.effect == effect && self.span.hosts == [host]
    }

    /// Whether it was on then.
    pub(super) fn covers(&self, at: u64) -> bool {
        self.span.begins.at <= at && self.span.ends.is_none_or(|ends| at < ends.at)
    }

    /// Whether it keeps what one host sends from another.
    pub(super) fn stops(&self, from: &str, to: &str) -> bool {
        match &self.fault {
            Some(Fault::PartitionOneWay { from: a, to: b, .. }) => {
                (a, b) == (&from.into(), &to.into())
            }
            Some(fault) => fault.parts(from, to),
            None => false,
        }
    }
}

/// Whom a fault strikes: of a partition the smaller part, or who is not heard, because that is who is cut off.
fn whom(fault: &Fault) -> Vec<&str> {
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

/// The faults of a run, from what was noted of it.
pub(super) fn strikes(notes: &[(Place, Note)]) -> Vec<Strike> {
    let mut strikes: Vec<Strike> = Vec::new();
    // Stalls that wait for a task to come by.
    let mut waiting: Vec<&Fault> = Vec::new();
    for (place, note) in notes {
        let place = *place;
        let mut end = |is_it: &dyn Fn(&Strike) -> bool| {
            if let Some(over) = strikes.iter_mut().find(|strike| is_it(strike)) {
                over.span.ends = Some(place);
            }
        };
        match note {
            Note::Struck(fault) if Effect::of(fault) == Effect::Stalled => waiting.push(fault),
            Note::Struck(fault) if Effect::of(fault) == Effect::Down => {
                // It is seen to go down before it is said why.
                let host = fault.hosts()[0];
                let down =
                    strikes.iter_mut().rev().find(|strike| strike.is_open(Effect::Down, host));
                if let Some(down) = down {
                    down.span.text = fault.to_string();
                    down.fault = Some(fault.clone());
                }
            }
            Note::Struck(fault) => strikes.push(Strike::new(fault, place)),
            Note::Ended(fault) if Effect::of(fault) == Effect::Down => {}
            Note::Ended(fault) => {
                end(&|strike| strike.span.ends.is_none() && strike.fault.as_ref() == Some(fault));
            }
            Note::Down { host } => {
                for strike in &mut strikes {
                    if strike.is_open(Effect::Frozen, host) || strike.is_open(Effect::Stalled, host)
                    {
                        strike.span.ends = Some(place);
                    }
                }
                let (effect, hosts, text) =
                    (Effect::Down, vec![host.clone()], format!("{host} is down"));
                let span = FaultSpan { effect, hosts, text, begins: place, ends: None };
                strikes.push(Strike { fault: None, span });
            }
            Note::Up { host } => end(&|strike| strike.is_open(Effect::Down, host)),
            Note::Stalls { host, point } => {
                let fault = waiting.iter().position(|fault| match fault {
                    Fault::Stall { host: at, point: by, .. }
                    | Fault::Gone(GoneFault::Stall { host: at, point: by }) => {
                        at == host && by == point
                    }
                    _ => false,
                });
                if let Some(fault) = fault {
                    strikes.push(Strike::new(waiting.remove(fault), place));
                }
            }
            Note::Event(_) | Note::Leaves { .. } | Note::Sends { .. } | Note::Log { .. } => {}
        }
    }
    strikes
}
