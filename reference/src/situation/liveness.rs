//! Stuck and permanently failed workers.

use std::collections::{BTreeMap, BTreeSet};

use super::tenure::Tenures;
use holdover_engine::fault::{Fault, GoneFault};
use holdover_engine::world::{Sight, SightKind};
use holdover_harness::situation::{Detector, Situation};

/// The failpoint that a worker passes before each heartbeat response.
const HEARTBEAT: &str = "heartbeat";

/// The number of heartbeats after which work counts as stuck. Missing as many would raise a suspicion.
const BEATS: u32 = 3;

pub(super) fn situations() -> [Situation; 3] {
    let liveness = [SightKind::Point, SightKind::Held, SightKind::Ended, SightKind::Down];
    [
        Situation::new(
            "heartbeat-alive-while-stuck",
            "A worker responds to three heartbeats while its working task is stalled.",
            Stuck::default,
        )
        .from("a heartbeat shows that a worker is alive, not that its job makes progress")
        .watching(&liveness),
        Situation::new(
            "job-stuck-while-heartbeat-lives",
            "A worker responds to three heartbeats while its working task is permanently stuck.",
            PermanentlyStuck::default,
        )
        .from("a background thread can renew a stuck job's lease forever, preventing a takeover")
        .watching(&[&liveness[..], &[SightKind::Struck]].concat()),
        Situation::new(
            "worker-gone-for-good",
            "A lease holder crashes, freezes or is isolated permanently.",
            Gone::default,
        )
        .from("other hosts cannot tell a dead worker from a slow one")
        .watching(&[&Tenures::KINDS[..], &[SightKind::Struck]].concat()),
    ]
}

#[derive(Default)]
struct PermanentlyStuck {
    /// The hosts and failpoints at which the next task stalls permanently.
    permanent_stalls: BTreeSet<(String, String)>,
    stuck: Stuck,
}

impl Detector for PermanentlyStuck {
    fn sees(&mut self, sight: &Sight<'_>) -> bool {
        match *sight {
            Sight::Struck { fault, .. } => {
                if let Fault::Gone(GoneFault::Stall { host, point }) = fault {
                    self.permanent_stalls.insert((host.clone(), point.clone()));
                }
                false
            }
            Sight::Held { host, point, .. }
                if !self.permanent_stalls.remove(&(host.to_owned(), point.to_owned())) =>
            {
                false
            }
            _ => self.stuck.sees(sight),
        }
    }
}

#[derive(Default)]
struct Gone(Tenures);

impl Detector for Gone {
    fn sees(&mut self, sight: &Sight<'_>) -> bool {
        match *sight {
            Sight::Event(record) => {
                if let Some(event) = record.event.known() {
                    self.0.sees(event);
                }
                false
            }
            Sight::Struck { fault: Fault::Gone(fault), .. } => {
                !matches!(fault, GoneFault::Stall { .. }) && self.0.has_lease(fault.host())
            }
            _ => false,
        }
    }
}

#[derive(Default)]
struct Stuck {
    /// Stalled workers, with their heartbeats since the stall.
    beats: BTreeMap<String, u32>,
}

impl Detector for Stuck {
    fn sees(&mut self, sight: &Sight<'_>) -> bool {
        match *sight {
            Sight::Held { host, point, is_alone: true, .. } if point != HEARTBEAT => {
                self.beats.insert(host.to_owned(), 0);
            }
            Sight::Ended { fault: Fault::Stall { host, .. }, .. } => {
                self.beats.remove(host);
            }
            Sight::Down { host, .. } => {
                self.beats.remove(host);
            }
            Sight::Point { host, name: HEARTBEAT, .. } => {
                if let Some(beats) = self.beats.get_mut(host) {
                    *beats += 1;
                    return *beats >= BEATS;
                }
            }
            _ => {}
        }
        false
    }
}
