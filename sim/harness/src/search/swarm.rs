//! Generation of plans from random seeds.
//!
//! This is swarm testing (Groce et al., *Swarm testing*, ISSTA 2012): each kind of fault is enabled
//! in half of the plans, so that one kind cannot mask the others. Durations are log-uniform,
//! because a millisecond and a second are equally interesting. One seed in eight is a fault-free
//! control.

use rand_chacha::ChaCha8Rng;

use super::census::Census;
use super::{Profile, Style, Targets};
use crate::fault::{FaultKind, PlannedFault, ProxyFaultKind};
use crate::plan::Plan;
use crate::random::{Seed, between, choose};
use crate::system::{AnySystem, Environment};
use crate::world::{LinkProfile, Order};

/// Kinds that replace faults of a finished plan, which keeps the rest of each seed's plan stable.
const SUBSTITUTES: [FaultKind; 12] = [
    FaultKind::Kill,
    FaultKind::Terminate,
    FaultKind::FreezeOne,
    FaultKind::Suspend,
    FaultKind::ShortReads,
    FaultKind::ShortWrites,
    FaultKind::DnsFailure,
    FaultKind::DnsDelay,
    FaultKind::PowerLoss,
    FaultKind::FailSync,
    FaultKind::FailMetadata,
    FaultKind::Latency,
];

/// A generator of random plans for a system.
#[derive(Clone, Debug)]
pub struct Swarm {
    /// The system.
    pub system: AnySystem,
    /// The hosts, links and triggers available to faults.
    pub targets: Targets,
    /// The fault model.
    pub environment: Environment,
}

impl Swarm {
    /// Generates the plan of a seed.
    pub fn plan(&self, seed: Seed, profile: &Profile) -> Plan {
        self.plan_near(None, seed, profile)
    }

    /// Like [`plan`](Self::plan), with HTTP faults at the requests of a fault-free run.
    pub(super) fn plan_near(
        &self,
        baseline: Option<&Census>,
        seed: Seed,
        profile: &Profile,
    ) -> Plan {
        let kinds = self.targets.kinds(&self.environment);
        let (for_good, passing): (Vec<_>, Vec<_>) =
            kinds.into_iter().partition(|kind| kind.is_for_good());
        let (substitutes, passing): (Vec<_>, Vec<_>) =
            passing.into_iter().partition(|kind| SUBSTITUTES.contains(kind));
        let (later, first): (Vec<_>, Vec<_>) =
            passing.iter().partition(|kind| **kind == FaultKind::Throttle);
        let kinds =
            [&first, &later].into_iter().find(|kinds| !kinds.is_empty()).unwrap_or(&substitutes);
        let mut faults = self.draw(seed, "faults", profile).faults(kinds);
        self.draw(seed, "later kinds", profile).exchange_one(&later, &mut faults);
        self.draw(seed, "substitutes", profile).substitute(
            &substitutes,
            passing.len(),
            &mut faults,
        );
        // No seed draws a hold or a takeover, which most fault models allow.
        let mut proxy_kinds = ProxyFaultKind::ALL.iter().filter(|kind| {
            !matches!(kind, ProxyFaultKind::HoldRequest(_) | ProxyFaultKind::Takeover(_))
        });
        if proxy_kinds.any(|kind| self.environment.has_proxy_fault(*kind)) {
            let others = passing.len() + substitutes.len();
            self.draw(seed, "proxies", profile).add_proxy_faults(baseline, others, &mut faults);
        }
        self.draw(seed, "losses", profile).add_permanent_failure(&for_good, &mut faults);
        let mut plan = Plan {
            seed,
            order: self.draw(seed, "order", profile).order(),
            link: self.draw(seed, "plan", profile).link(),
            faults,
            ..Plan::new(self.system.draw(seed), profile.heal_at_us())
        };
        self.spare_the_absent(&mut plan);
        plan
    }

    /// Generates one fault of `kind`, which must be among [`Targets::kinds`]. Returns `None` if it
    /// finds none that the environment allows.
    #[doc(hidden)]
    pub fn fault(&self, kind: FaultKind, seed: Seed, profile: &Profile) -> Option<PlannedFault> {
        self.draw(seed, "fault", profile).fault_that_fits(kind)
    }

    /// Removes faults on hosts that this workload does not create.
    pub(super) fn spare_the_absent(&self, plan: &mut Plan) {
        // The check costs as much as starting a run.
        if !self.targets.sometimes.is_empty() {
            self.system.spare_the_absent(plan);
        }
    }

    fn draw<'a>(&'a self, seed: Seed, label: &str, profile: &'a Profile) -> Draw<'a> {
        let Self { targets, environment, .. } = self;
        Draw { rng: seed.stream(label), profile, targets, environment }
    }
}

/// Samples the parts of a plan from one random stream.
pub(super) struct Draw<'a> {
    rng: ChaCha8Rng,
    pub(super) profile: &'a Profile,
    pub(super) targets: &'a Targets,
    pub(super) environment: &'a Environment,
}

impl Draw<'_> {
    pub(super) fn between(&mut self, min: u64, max: u64) -> u64 {
        between(&mut self.rng, min, max)
    }

    pub(super) fn pick<T: Clone>(&mut self, items: &[T]) -> T {
        choose(&mut self.rng, items).clone()
    }

    pub(super) fn is_uniform(&self) -> bool {
        self.profile.style == Style::Uniform
    }

    pub(super) fn is_heads(&mut self) -> bool {
        self.between(0, 1) == 1
    }

    /// Log-uniform: every doubling is equally likely.
    pub(super) fn between_log(&mut self, min: u64, max: u64) -> u64 {
        if self.is_uniform() {
            return self.between(min, max);
        }
        let doublings = (max / min.max(1)).max(1).ilog2();
        let low = min << self.between(0, u64::from(doublings));
        self.between(low, (low * 2).min(max).max(low))
    }

    fn link(&mut self) -> LinkProfile {
        let Profile { latency_us_min, latency_us_max, .. } = *self.profile;
        let max = self.between_log(latency_us_min * 2, latency_us_max);
        LinkProfile { latency_us_min: self.between(latency_us_min, max / 2), latency_us_max: max }
    }

    /// Half of the plans sample each latency independently.
    fn order(&mut self) -> Order {
        match self.between(0, 3) {
            _ if self.is_uniform() => Order::Uniform,
            0 => Order::Race,
            1 => {
                let depth = u32::try_from(self.between(1, 4)).unwrap_or(u32::MAX);
                Order::Priority { depth }
            }
            _ => Order::Uniform,
        }
    }
}

/// Test plans that cover every kind of fault.
#[cfg(test)]
pub(crate) fn a_swarm() -> Swarm {
    use super::Messages;

    let of = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>();
    let pair = |one: &str, other: &str| (one.to_owned(), other.to_owned());
    let targets = Targets {
        hosts: of(&["worker-1", "worker-2", "store"]),
        sometimes: Vec::new(),
        replaceable: of(&["worker-1", "worker-2"]),
        others: of(&["store"]),
        conversations: vec![pair("worker-1", "store"), pair("worker-2", "store")],
        datagrams: vec![pair("store", "worker-1")],
        points: vec![pair("worker-1", "before-write"), pair("store", "before-sync")],
        events: vec!["Written".into()],
        messages: vec![Messages {
            from: "worker-1".into(),
            to: "store".into(),
            there: of(&["write"]),
            back: of(&["written"]),
        }],
        disks: of(&["store"]),
        sync_point: Some("before-sync".into()),
    };
    let environment =
        Environment::default().one_may_be_gone(["worker-1", "worker-2"]).may_be_restored("store");
    Swarm { system: crate::system("any", |_| ()).into(), targets, environment }
}

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn every_kind_with_a_target_is_generated() {
        let swarm = a_swarm();
        let faults = (0..500).flat_map(|seed| swarm.plan(Seed(seed), &Profile::default()).faults);
        let generated: std::collections::BTreeSet<_> = faults.map(|one| one.fault.kind()).collect();
        let mut expected = swarm.targets.kinds(&swarm.environment);
        // The other proxy faults need a request of a fault-free run.
        expected.push(FaultKind::ForgetConnection);
        assert_eq!(Vec::from_iter(generated), expected);
    }

    #[test]
    fn a_seed_determines_its_plan() {
        let swarm = Swarm {
            system: crate::system("shop", |world| world.client("buyer", || async {})).into(),
            targets: Targets { others: vec!["till".into()], ..Targets::default() },
            environment: Environment::default(),
        };
        let plan = |seed| swarm.plan(Seed(seed), &Profile::default());
        assert_eq!(plan(5), plan(5));
        assert_ne!(plan(5), plan(6));
    }
}
