//! Stuck and permanently failed workers.

use std::collections::{BTreeMap, BTreeSet};

use super::tenure::Tenures;
use holdover_engine::fault::{Fault, GoneFault};
use holdover_engine::world::{Sight, SightKind};
use holdover_harness::situation::{Detector, Situation};

/// The point that a worker passes whenever it answers its supervisor.
const HEARTBEAT: &str = "heartbeat";

/// After how many heartbeats the work counts as stuck: as many as the supervisor would have to
/// miss for a suspicion.
const BEATS: u32 = 3;

pub(super) fn situations() -> [Situation; 3] {
    let liveness = [SightKind::Point, SightKind::Held, SightKind::Ended, SightKind::Down];
    [
        Situation::new(
            "heartbeat-alive-while-stuck",
            "A worker responds to three heartbeats while its working task is stalled.",
            Stuck::default,
        )
        .from("OptimalBits/bull#308; langchain-ai/langgraph#7213: \"distinguish runner liveness from work progress\"")
        .watching(&liveness),
        Situation::new(
            "job-stuck-while-heartbeat-lives",
            "A worker responds to three heartbeats while its working task is permanently stuck.",
            StuckForGood::default,
        )
        .from("ablative-io/aion#221; NousResearch/hermes-agent#100971; atlanhq/application-sdk#2746")
        .watching(&[&liveness[..], &[SightKind::Struck]].concat()),
        Situation::new(
            "worker-gone-for-good",
            "A lease holder crashes, pauses or is isolated permanently.",
            Gone::default,
        )
        .from("other hosts cannot tell a dead worker from a slow one")
        .watching(&[&Tenures::KINDS[..], &[SightKind::Struck]].concat()),
    ]
}

#[derive(Default)]
struct StuckForGood {
    /// The hosts and points at which the next task is stuck for good.
    ends: BTreeSet<(String, String)>,
    stuck: Stuck,
}

impl Detector for StuckForGood {
    fn sees(&mut self, sight: &Sight<'_>) -> bool {
        match *sight {
            Sight::Struck { fault, .. } => {
                if let Fault::Gone(GoneFault::Stall { host, point }) = fault {
                    self.ends.insert((host.clone(), point.clone()));
                }
                false
            }
            Sight::Held { host, point, .. }
                if !self.ends.remove(&(host.to_owned(), point.to_owned())) =>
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
                !matches!(fault, GoneFault::Stall { .. }) && self.0.has_one(fault.host())
            }
            _ => false,
        }
    }
}

#[derive(Default)]
struct Stuck {
    /// Stalled workers, and how often each has answered since.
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
