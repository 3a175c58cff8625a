//! Candidate faults for each step of a counterexample.

use std::collections::BTreeMap;

use holdover_model::check::{Counterexample, Happening, Post};
use holdover_model::design::Design;
use holdover_model::event::EventKind;
use holdover_model::role::worker::Stage;
use holdover_model::role::{Actor, Signal};

use holdover_engine::fault::{Cut, DiskFault, Fault, GoneFault, PlannedFault, Trigger};

/// Longer than a lease and the agent timeout.
const LONG_US: u64 = 1_000_000;

/// Longer than the suspicion timeout and shorter than a lease: ownership moves before the agent retries.
const MEDIUM_US: u64 = 600_000;

/// Longer than the attempt timeout and shorter than the suspicion timeout.
const SHORT_US: u64 = 300_000;

/// Downtimes after a crash.
const DOWN_US: [u64; 2] = [10_000, 500_000];

/// Backup ages: from before the last grant, or before all grants.
const BACKUP_AGE_US: [u64; 2] = [10_000, 1_000_000];

/// The number of visits to a failpoint to try, where the counterexample does not identify one.
const POINTS_MAX: u64 = 4;

/// Returns the candidate faults for a counterexample, most likely first.
pub(super) fn of(design: &Design, counterexample: &Counterexample) -> Vec<PlannedFault> {
    let late = late(counterexample);
    let direct =
        counterexample.steps.iter().enumerate().flat_map(|(index, step)| match &step.happening {
            Happening::Loss(post) => lost(design, post),
            Happening::Delivery { post, is_doubled: true } => duplicated(design, post),
            Happening::Crash => crashes(counterexample, index, &step.actor),
            Happening::Restore => restores(counterexample, index, &step.actor),
            Happening::Signal(Signal::Suspect(worker)) => suspected(worker.as_str(), &late, design),
            Happening::Signal(Signal::Vanish) => gone(&step.actor),
            Happening::Signal(Signal::Hang(_)) => stuck(&step.actor),
            Happening::Signal(Signal::SetClock { forward }) => set_clock(&step.actor, *forward),
            _ => vec![],
        });
    let mut faults: Vec<PlannedFault> = direct.collect();
    // Try each kind of delay on every message before the next kind.
    let delays = late.iter().map(|post| delay_faults(design, post)).collect::<Vec<_>>();
    let most = delays.iter().map(Vec::len).max().unwrap_or(0);
    faults.extend(
        (0..most)
            .flat_map(|rank| delays.iter().filter_map(move |delays| delays.get(rank).cloned())),
    );
    let mut unique = Vec::new();
    for fault in faults {
        if !unique.contains(&fault) {
            unique.push(fault);
        }
    }
    unique
}

/// Faults that crash a worker permanently.
fn gone(worker: &str) -> Vec<PlannedFault> {
    let names =
        ["before-acquire", "before-read", "before-claim", "before-dispatch", "before-apply"];
    let at = |name: &str| PlannedFault {
        trigger: Trigger::Point { host: worker.into(), name: name.into(), nth: 1 },
        fault: Fault::Gone(GoneFault::Crash { host: worker.into() }),
    };
    names.map(at).into()
}

/// Faults that stall a worker's job permanently, while the worker stays alive.
fn stuck(worker: &str) -> Vec<PlannedFault> {
    let stall = |point: &str| PlannedFault {
        trigger: Trigger::Point { host: worker.into(), name: point.into(), nth: 1 },
        fault: Fault::Gone(GoneFault::Stall { host: worker.into(), point: point.into() }),
    };
    ["before-apply", "before-read", "before-claim", "before-dispatch", "before-settle"]
        .map(stall)
        .into()
}

/// Steps a host's clock at the start of the run.
fn set_clock(host: &str, forward: bool) -> Vec<PlannedFault> {
    let by_us = i64::try_from(LONG_US).unwrap_or(i64::MAX) * if forward { 1 } else { -1 };
    let fault = Fault::ClockStep { host: host.into(), by_us };
    vec![PlannedFault { trigger: Trigger::At { at_us: 0 }, fault }]
}

/// The messages that were delivered late or never, or whose effect or response was late, longest delay first.
fn late(counterexample: &Counterexample) -> Vec<&Post> {
    let end = counterexample.steps.len();
    let since = |post: &Post, index: usize| index - post.sent_at.map_or(0, |sent_at| sent_at + 1);
    let steps = || counterexample.steps.iter().enumerate();
    let delivered = steps().filter_map(|(index, step)| match &step.happening {
        Happening::Delivery { post, .. } => Some((since(post, index), post)),
        _ => None,
    });
    let never = counterexample.under_way.iter().map(|post| (since(post, end), post));
    let unanswered = steps().filter_map(|(index, step)| {
        let Happening::Signal(signal) = &step.happening else { return None };
        let kind = awaited(signal)?;
        let is_awaited = |post: &&Post| {
            let is_from = post.from.name() == step.actor || matches!(signal, Signal::Effect(..));
            post.kind == kind && is_from && post.sent_at < Some(index)
        };
        let post = counterexample.posts().filter(is_awaited).max_by_key(|post| post.sent_at)?;
        Some((since(post, index), post))
    });
    let mut late: Vec<_> = delivered.chain(never).chain(unanswered).collect();
    late.retain(|(steps, _)| *steps > 0);
    late.sort_by_key(|(steps, _)| std::cmp::Reverse(*steps));
    let mut posts: Vec<&Post> = Vec::new();
    for (_, post) in late {
        if !posts.contains(&post) {
            posts.push(post);
        }
    }
    posts
}

/// The kind of message whose effect or response a timer waits for.
fn awaited(signal: &Signal) -> Option<&'static str> {
    Some(match signal {
        Signal::Effect(..) => "apply",
        Signal::TaskTimeout(_, 1..) => "perform",
        Signal::JobTimeout(_, stage) => match stage {
            Stage::Acquiring => "acquire",
            Stage::Reading => "read",
            Stage::LookingUp => "look-up",
            Stage::Claiming => "claim",
            Stage::Marking(_) => "dispatch",
            Stage::Confirming(_) => "confirm",
            Stage::InFlight(_) => "apply",
            Stage::Reconciling(_) => "reconcile",
            Stage::Closing(_) => "close",
            Stage::Settling(..) => "settle",
            Stage::Stuck => return None,
        },
        _ => return None,
    })
}

/// The host on which an actor runs.
fn host(design: &Design, actor: &Actor) -> String {
    match actor {
        Actor::Destination if design.fence.asked().is_co_located() => "authority".into(),
        actor => actor.name().into(),
    }
}

/// Triggers immediately before a message is sent.
fn before(design: &Design, post: &Post) -> Trigger {
    let name = format!("before-{}", post.kind);
    Trigger::Point { host: host(design, &post.from), name, nth: post.nth }
}

fn delay_faults(design: &Design, post: &Post) -> Vec<PlannedFault> {
    let (from, to) = (host(design, &post.from), host(design, &post.to));
    let (f, t) = (|| from.clone(), || to.clone());
    let mut delays = vec![
        Fault::Freeze { host: f(), for_us: MEDIUM_US },
        Fault::Freeze { host: f(), for_us: LONG_US },
        Fault::PartitionOneWay { from: f(), to: t(), for_us: LONG_US, cut: Cut::Ahead },
        Fault::LoseMessage { from: f(), to: t(), kind: post.kind.into(), times: 1 },
        Fault::LoseResponse { from: f(), to: t() },
        Fault::Freeze { host: t(), for_us: LONG_US },
        Fault::PartitionOneWay { from: f(), to: t(), for_us: SHORT_US, cut: Cut::Ahead },
        Fault::Redeliver { from: f(), to: t(), kind: post.kind.into(), after_us: SHORT_US },
        Fault::Stall { host: f(), point: format!("before-{}", post.kind), for_us: LONG_US },
        Fault::Late { from: f(), to: t(), extra_us: SHORT_US },
        Fault::Freeze { host: f(), for_us: SHORT_US },
    ];
    delays.extend(DOWN_US.map(|restart_after_us| Fault::Crash { host: t(), restart_after_us }));
    delays.extend(DOWN_US.map(|restart_after_us| Fault::Crash { host: f(), restart_after_us }));
    let delays =
        delays.into_iter().map(|fault| PlannedFault { trigger: before(design, post), fault });
    // The mutation arrives, but its sender then freezes.
    let silent = (post.kind == "apply").then(|| PlannedFault {
        trigger: Trigger::Point { host: f(), name: "before-settle".into(), nth: post.nth },
        fault: Fault::Freeze { host: f(), for_us: LONG_US },
    });
    // The message arrives, but its result is not synced for a while.
    let unsynced = (1..=POINTS_MAX).map(|nth| PlannedFault {
        trigger: Trigger::Point { host: t(), name: "before-sync".into(), nth },
        fault: Fault::Freeze { host: t(), for_us: LONG_US },
    });
    delays.chain(silent).chain(unsynced).collect()
}

fn lost(design: &Design, post: &Post) -> Vec<PlannedFault> {
    let (from, to, kind) = (host(design, &post.from), host(design, &post.to), post.kind.to_owned());
    let fault = Fault::LoseMessage { from, to, kind, times: 1 };
    vec![PlannedFault { trigger: before(design, post), fault }]
}

fn duplicated(design: &Design, post: &Post) -> Vec<PlannedFault> {
    let again = |after_us| PlannedFault {
        trigger: before(design, post),
        fault: Fault::Redeliver {
            from: host(design, &post.from),
            to: host(design, &post.to),
            kind: post.kind.into(),
            after_us,
        },
    };
    [50_000, SHORT_US, LONG_US].map(again).into()
}

/// Faults that drop a worker's heartbeats, starting when a late message is sent or at the start of the run.
fn suspected(worker: &str, late: &[&Post], design: &Design) -> Vec<PlannedFault> {
    let triggers = late.iter().map(|post| before(design, post)).take(3);
    let drop_heartbeats = |trigger| PlannedFault {
        trigger,
        fault: Fault::LoseDatagrams {
            from: worker.into(),
            to: "supervisor".into(),
            percent: 100,
            for_us: LONG_US,
        },
    };
    triggers.chain([Trigger::At { at_us: 0 }]).map(drop_heartbeats).collect()
}

/// Triggers at an actor's last step before step `before`, and around its syncs.
fn triggers_near(counterexample: &Counterexample, before: usize, actor: &str) -> Vec<Trigger> {
    let mut triggers = Vec::new();
    let last = (0..before).rev().find(|index| counterexample.steps[*index].actor == actor);
    if let Some(last) = last {
        let mut seen: BTreeMap<EventKind, u64> = BTreeMap::new();
        for (index, step) in counterexample.steps[..=last].iter().enumerate() {
            for event in step.events.iter().filter(|_| step.actor == actor) {
                let nth = seen.entry(event.kind()).or_default();
                *nth += 1;
                if index == last {
                    let host = Some(actor.to_owned());
                    triggers.push(Trigger::Event { kind: event.kind().into(), nth: *nth, host });
                }
            }
        }
        for post in counterexample.posts() {
            if post.sent_at == Some(last) && post.from.name() == actor {
                triggers.push(Trigger::BeforePacket {
                    from: actor.into(),
                    to: post.to.name().into(),
                    nth: post.nth,
                });
                let name = format!("before-{}", post.kind);
                triggers.push(Trigger::Point { host: actor.into(), name, nth: post.nth });
            }
        }
    }
    for name in ["before-late-records", "after-sync"] {
        for nth in 1..=POINTS_MAX {
            triggers.push(Trigger::Point { host: actor.into(), name: name.into(), nth });
        }
    }
    triggers
}

fn crashes(counterexample: &Counterexample, index: usize, actor: &str) -> Vec<PlannedFault> {
    let crash = |trigger: Trigger| {
        DOWN_US.map(|restart_after_us| PlannedFault {
            trigger: trigger.clone(),
            fault: Fault::Crash { host: actor.into(), restart_after_us },
        })
    };
    triggers_near(counterexample, index, actor).into_iter().flat_map(crash).collect()
}

fn restores(counterexample: &Counterexample, index: usize, actor: &str) -> Vec<PlannedFault> {
    let restore = |trigger: Trigger| {
        BACKUP_AGE_US.map(|age_us| PlannedFault {
            trigger: trigger.clone(),
            fault: Fault::Disk(DiskFault::Restore {
                host: actor.into(),
                age_us,
                restart_after_us: DOWN_US[0],
            }),
        })
    };
    triggers_near(counterexample, index, actor).into_iter().flat_map(restore).collect()
}
