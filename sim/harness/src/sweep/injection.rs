//! Whether the faults that a user asked for took effect. A run without them proves nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::fault::{
    Fault, GoneFault, Microseconds, PlannedFault, ProxyFault, ProxyFaultKind, Trigger,
};
use crate::plan::Plan;
use crate::run::{Finding, Run};
use crate::wire::{Capture, KnownSites, RequestFault, Site};
use crate::world::SightKind::{Leaves, Point, Sends, Shown, Struck, Syncs};
use crate::world::{FiredFault, Record, SYNC, Sight, UnusedFault, Watches, World};

/// The observations of one run.
#[derive(Clone, Default)]
pub(super) struct Injections {
    pub(super) capture: Capture,
    seen: Arc<Mutex<Seen>>,
}

#[derive(Default)]
struct Seen {
    /// The faults that found a target, with their times.
    injected: BTreeSet<(u64, Fault)>,
    /// The faults that then met nothing to act on.
    unused: Vec<Fault>,
    /// The last time of each step for which a fault can wait.
    latest_ns: BTreeMap<Step, u64>,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    Packet { from: String, to: String },
    Point { host: String, name: String },
    Message { from: String, to: String, kind: String },
}

impl Injections {
    pub(super) fn attach(&self, world: &mut World) {
        self.capture.attach(world);
        let injections = self.clone();
        let kinds = [Struck, Leaves, Point, Syncs, Sends, Shown];
        world.watch_only(Watches::of(&kinds), move |sight| {
            let (at_ns, step) = match *sight {
                Sight::Struck { at_ns, fault } => {
                    injections.seen().injected.insert((at_ns, fault.clone()));
                    return;
                }
                Sight::Shown { what, .. } => {
                    if let Some(UnusedFault(fault)) = what.downcast_ref() {
                        injections.seen().unused.push(fault.clone());
                    }
                    return;
                }
                Sight::Leaves { at_ns, host, to, .. } => {
                    (at_ns, Step::Packet { from: host.into(), to: to.into() })
                }
                Sight::Point { at_ns, host, name } => {
                    (at_ns, Step::Point { host: host.into(), name: name.into() })
                }
                Sight::Syncs { at_ns, host } => {
                    (at_ns, Step::Point { host: host.into(), name: SYNC.into() })
                }
                Sight::Sends { at_ns, host, to, kind } => {
                    (at_ns, Step::Message { from: host.into(), to: to.into(), kind: kind.into() })
                }
                _ => return,
            };
            injections.seen().latest_ns.insert(step, at_ns);
        });
    }

    fn seen(&self) -> MutexGuard<'_, Seen> {
        self.seen.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Describes each fault of the plan that had no effect, and why, by its index.
    pub(super) fn missed(&self, plan: &Plan, run: &Run) -> BTreeMap<usize, String> {
        if matches!(run.finding, Some(Finding::Hang { .. })) {
            // Such a run has no record of its faults.
            return BTreeMap::new();
        }
        let missed = |(index, planned): (usize, &PlannedFault)| {
            let reason = match run.faults_fired.iter().find(|one| one.plan_index == Some(index)) {
                Some(fired) => format!("had no effect, because {}", self.futility(fired, run)?),
                None if run.finding.is_some() => "did not occur before the failure".into(),
                None => format!("was never injected, because {}", self.absence(planned, plan, run)),
            };
            Some((index, format!("fault {} ({}) {reason}", index + 1, planned.fault)))
        };
        plan.faults.iter().enumerate().filter_map(missed).collect()
    }

    /// The reason why a fault whose trigger occurred did nothing, if so.
    fn futility(&self, fired: &FiredFault, run: &Run) -> Option<String> {
        let FiredFault { at_ns, fault, .. } = fired;
        let seen = self.seen();
        if !seen.injected.contains(&(*at_ns, fault.clone())) {
            return Some(format!("its target was not running at {}", Microseconds(at_ns / 1_000)));
        }
        if let Some(step) = awaited_step(fault)
            && seen.latest_ns.get(&step) < Some(at_ns)
        {
            return Some(match step {
                Step::Packet { from, to } => format!("{from} sent nothing more to {to}"),
                Step::Point { host, name } => {
                    format!("{host} did not reach the point {name} after it")
                }
                Step::Message { from, to, kind } => format!("{from} sent no more {kind} to {to}"),
            });
        }
        // Equal faults are used in order, so the last ones are left.
        let later =
            run.faults_fired.iter().rev().take_while(|other| other.plan_index != fired.plan_index);
        let later_count = later.filter(|other| other.fault == *fault).count();
        let unused_count = seen.unused.iter().filter(|unused| *unused == fault).count();
        (later_count < unused_count).then(|| lack(fault))
    }

    /// The reason why a trigger did not occur.
    fn absence(
        &self,
        PlannedFault { trigger, .. }: &PlannedFault,
        plan: &Plan,
        run: &Run,
    ) -> String {
        let (heal_at, end) = (Microseconds(plan.heal_at_us), run.simulated.as_secs_f64());
        let too_late = format!(
            "faults had ended before it; they end with the workload, or at {heal_at} at the latest"
        );
        if let Some((site, nth)) = Site::of(trigger) {
            let known = KnownSites::of(&self.capture);
            return match known.occurrences(&site) {
                0 => format!("{site} did not occur; {}", known.list(&site.request)),
                count if count < nth || nth == 0 => {
                    format!("{site} has no occurrence {nth}; the run has {count}")
                }
                _ => too_late,
            };
        }
        let known = |what: &str, names: BTreeSet<String>| match Vec::from_iter(names).join(", ") {
            names if names.is_empty() => {
                format!("its moment ({trigger}) never came, nor any {what}")
            }
            names => format!("its moment ({trigger}) never came; the known {what}s are {names}"),
        };
        match trigger {
            Trigger::At { .. } | Trigger::After { .. } => {
                format!("{too_late}, and the run ended at {end:.3} s")
            }
            Trigger::Event { .. } | Trigger::BlockingEvent { .. } => {
                let name = |record: &Record| format!("{} of {}", record.event.kind(), record.host);
                known("event", run.records.iter().map(name).collect())
            }
            Trigger::Point { .. } => {
                let name = |step: &Step| match step {
                    Step::Point { host, name } => Some(format!("{name} of {host}")),
                    _ => None,
                };
                known("point", self.seen().latest_ns.keys().filter_map(name).collect())
            }
            Trigger::BeforePacket { .. } | Trigger::Site { .. } | Trigger::Written { .. } => {
                format!(
                    "its moment ({trigger}) never came; {}",
                    KnownSites::of(&self.capture).list("")
                )
            }
        }
    }
}

/// What an unused fault has not met.
fn lack(fault: &Fault) -> String {
    if let Some(ProxyFault { from, to, kind, .. }) = fault.as_proxy().cloned() {
        return match kind.request_fault() {
            _ if kind == ProxyFaultKind::ForgetConnection => {
                format!("{from} had no connection to {to}")
            }
            Some(RequestFault::Refuse(_)) => format!(
                "no later request from {from} to {to} could have had this error from a real server"
            ),
            _ => format!("no later request from {from} to {to} could take it"),
        };
    }
    match fault {
        Fault::Reset { a, b } => format!("{a} had no connection to {b}"),
        Fault::DnsFailure { host, .. } | Fault::DnsDelay { host, .. } => {
            format!("{host} looked up no name while it lasted")
        }
        Fault::Disk(fault) => format!("{} did not use its disk while it lasted", fault.host()),
        _ if awaited_step(fault).is_some() => "it was still waiting when faults ended".into(),
        _ => "no traffic met it while it lasted".into(),
    }
}

/// The step for which a fault waits once it has been injected, if any.
fn awaited_step(fault: &Fault) -> Option<Step> {
    if let Some(proxy) = fault.as_proxy().cloned() {
        let step = Step::Packet { from: proxy.from, to: proxy.to };
        return proxy.kind.request_fault().map(|_| step);
    }
    match fault.clone() {
        Fault::LoseRequest { from, to }
        | Fault::LoseResponse { from: to, to: from }
        | Fault::Late { from, to, .. } => Some(Step::Packet { from, to }),
        Fault::Stall { host, point, .. } | Fault::Gone(GoneFault::Stall { host, point }) => {
            Some(Step::Point { host, name: point })
        }
        Fault::LoseMessage { from, to, kind, .. } | Fault::Redeliver { from, to, kind, .. } => {
            Some(Step::Message { from, to, kind })
        }
        _ => None,
    }
}
