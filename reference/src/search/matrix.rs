//! The scenarios of the fault matrix.

use std::collections::BTreeSet;

use holdover_engine::fault::{Fault, PlannedFault};
use holdover_harness::search::census::{self, Moment};
use holdover_harness::search::{self, Candidate, Matrix};
use holdover_harness::system::AnySystem;
use holdover_model::design::Design;
use holdover_model::design::fence::Misconfigured;
use holdover_model::design::identity::Retention;
use holdover_model::design::request::Replies;

use super::faults::{SHORT_US, TAKEN_OVER_US, faults_at, rank};
use super::scenario::{Opportunity, Scenario};
use crate::Reference;
use crate::stack::{AGENTS, Change, Effect, Forgery, Intervention, Misuse};
use crate::work::{Plan, PlannedIntervention, PlannedTask, Work};

/// The latency of every packet in a quiet plan.
const LATENCY_US: u64 = 2_000;

/// The number of [misuse plans](misuse_plans) per turn.
const MISUSES_PER_TURN: usize = 3;

/// The turn of the [intervention plans](intervention_plans).
const INTERVENTION_TURN: usize = 3;

/// The time by which the lease of a task that starts at zero has been released.
const RELEASED_US: u64 = 58_000;

/// A time after the agent has read the resource and before the write.
const RECREATED_US: u64 = 20_000;

/// A retention period shorter than the attempt timeout, so that reconciliation finds no record.
const SHORT_RETENTION_US: u64 = 100_000;

/// Builds a design's matrix. It runs each scenario to find its injection sites.
pub(super) fn matrix(design: &Design) -> Matrix {
    let misuse_plans = misuse_plans(design).into_iter().enumerate();
    let misuse_plans = misuse_plans.map(|(index, plan)| (1 + index / MISUSES_PER_TURN, plan.any()));
    let intervention_plans =
        intervention_plans(design).into_iter().map(|plan| (INTERVENTION_TURN, plan.any()));
    let scenarios = scenarios(design).into_iter().map(Scenario::ranked).collect();
    Matrix::new(scenarios, misuse_plans.chain(intervention_plans).collect())
}

impl Scenario {
    fn new(plan: Plan, pace: usize) -> Self {
        let sites = sites(&plan, &BTreeSet::new());
        Self { plan, pace, focus: ["apply", "applied"], sites, covered: BTreeSet::new() }
    }

    /// A scenario that recovers from `fault`. It has only the sites that recovery adds: the other combinations are
    /// already pairs of `from`.
    fn recovery(from: &Self, fault: PlannedFault, pace: usize) -> Self {
        let plan = Plan { faults: vec![fault], ..from.plan.clone() };
        let quiet = from.sites.iter().map(|site| site.moment.clone()).collect();
        let (focus, covered) = (from.focus, from.faults().collect());
        Self { sites: sites(&plan, &quiet), plan, pace, focus, covered }
    }

    fn faults(&self) -> impl Iterator<Item = PlannedFault> {
        self.sites.iter().flat_map(|site| {
            let planned = |fault| PlannedFault { trigger: site.moment.trigger(), fault };
            faults_at(self, site).into_iter().map(planned)
        })
    }

    /// Ranks the scenario's faults, without those that other scenarios cover.
    fn ranked(self) -> search::Use {
        let mut faults = Vec::new();
        for (number, site) in self.sites.iter().enumerate() {
            let first = rank(&self, site);
            for (offset, fault) in faults_at(&self, site).into_iter().enumerate() {
                let fault = PlannedFault { trigger: site.moment.trigger(), fault };
                if !self.covered.contains(&fault) {
                    faults.push(Candidate { scene: number, rank: first + offset, fault });
                }
            }
        }
        search::Use { plan: self.plan.any(), pace: self.pace, faults }
    }
}

/// The sites of a plan's run, without the moments in `others`.
fn sites(plan: &Plan, others: &BTreeSet<Moment>) -> Vec<Opportunity> {
    let system = AnySystem::from(Reference::new(plan.work.design.clone()));
    let (_, census) = census::of(&system, &plan.any()).expect("scenarios name only existing hosts");
    let mut moments = census.moments;
    // Messages and the `before-sync` failpoint already cover every sync, and every packet except heartbeats.
    moments.retain(|moment| !matches!(moment, Moment::Packet { .. } | Moment::Sync { .. }));
    let is_new = |moment: &&Moment| !others.contains(moment);
    let site = |(index, moment): (usize, &Moment)| {
        let before = &moments[..index];
        let alike = before.iter().filter(is_new).filter(|earlier| earlier.is_like(moment));
        let (occurrence, opens) = (alike.count(), moment.opens(before));
        is_new(&moment).then(|| Opportunity { moment: moment.clone(), occurrence, opens })
    };
    moments.iter().enumerate().filter_map(site).collect()
}

fn task(agent: usize, begin_at_us: u64, effect: Effect) -> PlannedTask {
    PlannedTask { agent: AGENTS[agent].into(), begin_at_us, effect, misuse: None }
}

fn quiet(design: &Design, tasks: Vec<PlannedTask>) -> Plan {
    search::quiet(().into()).with_work(Work::new(design, tasks))
}

fn at(at_us: u64, intervention: Intervention) -> PlannedIntervention {
    PlannedIntervention { at_us, intervention }
}

/// The scenarios, all of which use the system correctly.
pub(super) fn scenarios(design: &Design) -> Vec<Scenario> {
    let quiet = |tasks| quiet(design, tasks);
    let many = quiet(vec![
        // The billing and webhook tasks start in the same millisecond.
        task(0, 0, Effect::BillingLimit),
        task(1, 0, Effect::WebhookDestination),
        // Two agents change the same resource.
        task(0, 50_000, Effect::RoutingRule),
        task(1, 60_000, Effect::RoutingRule),
        // More tasks follow after the leases have ended.
        task(1, 700_000, Effect::BillingLimit),
        task(0, 750_000, Effect::Invoice),
    ]);
    let one = Scenario::new(quiet(vec![task(0, 0, Effect::RoutingRule)]), 1);
    let two = |effect| quiet(vec![task(0, 0, effect), task(1, 0, effect)]);
    // The agent retries with the next worker while the first is still working.
    let mut retrying = one.plan.clone();
    retrying.work.timing.agent_timeout_us = SHORT_US / 2;
    // A mutation is still pending in the destination when its worker is replaced.
    let mut slow = one.plan.clone();
    slow.work.timing.effect_us = TAKEN_OVER_US;
    slow.work.timing.attempt_timeout_us = TAKEN_OVER_US + SHORT_US / 6;
    // If workers never learn that a lease is lost, two of them abort each other's slow mutations forever.
    let allows_slow_writes =
        design.fence.asked().is_pushed() || design.fence.asked().is_consulted();
    // A worker has just released its lease when both it and another worker need it.
    let contested = quiet(vec![
        task(0, 0, Effect::RoutingRule),
        task(0, RELEASED_US, Effect::RoutingRule),
        task(1, RELEASED_US + LATENCY_US, Effect::RoutingRule),
    ]);
    let contested = Scenario { focus: ["release", "acquire"], ..Scenario::new(contested, 2) };
    let recoveries = recoveries(&one);
    // The stores forget an operation before its last retry.
    let mut short_retention = one.plan.clone();
    short_retention.work.timing.retention_us = SHORT_RETENTION_US;
    let forgets = design.identity.retention != Retention::LongerThanRetries;
    // The fence is silently disabled.
    let mut open = one.plan.clone();
    open.work.interventions.push(at(0, Intervention::Misconfigure));
    let is_silent = design.fence.misconfigured == Misconfigured::SilentlyOff;

    let mut scenarios = vec![Scenario::new(many, 4), one];
    scenarios.push(Scenario::new(quiet(vec![task(0, 0, Effect::Invoice)]), 4));
    scenarios
        .extend([Effect::Invoice, Effect::RoutingRule].map(|effect| Scenario::new(two(effect), 4)));
    scenarios.push(Scenario::new(retrying, 4));
    scenarios.extend(allows_slow_writes.then(|| Scenario::new(slow, 2)));
    scenarios.push(contested);
    scenarios.extend(forgets.then(|| Scenario::new(short_retention, 2)));
    scenarios.extend(is_silent.then(|| Scenario::new(open, 2)));
    if design.request.replies == Replies::InOrderReused {
        // Two requests share one worker's connection.
        let pooled = vec![task(0, 0, Effect::BillingLimit), task(0, 0, Effect::RoutingRule)];
        scenarios.push(Scenario::new(quiet(pooled), 1));
    }
    scenarios.extend(recoveries);
    scenarios
}

/// Scenarios that start with one fault, so that a second one hits the rarely run recovery code (Gunawi et al., *FATE
/// and DESTINI*, NSDI 2011).
fn recoveries(from: &Scenario) -> Vec<Scenario> {
    let first = |wanted: &str, fault: fn(&str, &str, &str) -> Fault| {
        from.sites.iter().find_map(|site| match &site.moment {
            Moment::Message { from, to, kind, .. } if kind == wanted => {
                let (trigger, fault) = (site.moment.trigger(), fault(from, to, kind));
                Some(PlannedFault { trigger, fault })
            }
            _ => None,
        })
    };
    let lose = |from: &str, to: &str, kind: &str| Fault::LoseMessage {
        from: from.into(),
        to: to.into(),
        kind: kind.into(),
        times: 1,
    };
    let freeze =
        |host: &str, _: &str, _: &str| Fault::Freeze { host: host.into(), for_us: TAKEN_OVER_US };
    let faults = [
        // The write has no effect and is retried.
        (first("apply", lose), 2),
        // The write commits and must be reconciled.
        (first("applied", lose), 2),
        // The worker is replaced.
        (first("apply", freeze), 4),
    ];
    let recovery = |(fault, pace): (Option<_>, _)| Some(Scenario::recovery(from, fault?, pace));
    faults.into_iter().filter_map(recovery).collect()
}

/// Plans with a client mistake: one of each kind first, then their variants.
pub(super) fn misuse_plans(design: &Design) -> Vec<Plan> {
    let tasks = [task(0, 0, Effect::BillingLimit), task(1, 400_000, Effect::RoutingRule)];
    let misused = |which: usize, misuse| {
        let mut plan = quiet(design, tasks.to_vec());
        plan.work.tasks[which].misuse = Some(misuse);
        plan
    };
    let replayed = vec![
        // The approval is reused after its own task has used it, and before.
        misused(1, Misuse::ApprovalReplayed { of_task: 0 }),
        misused(0, Misuse::ApprovalReplayed { of_task: 1 }),
    ];
    let reused =
        Change::ALL.iter().map(|changed| misused(1, Misuse::IdReused { changed: *changed }));
    let claimed = vec![misused(1, Misuse::ClaimedAtOnce { times: 8 })];
    let mut kinds = vec![replayed, reused.collect(), claimed];
    if design.guarantee.rejects_invented_epochs {
        let forged = Forgery::ALL.iter().map(|lease| misused(1, Misuse::Forged { lease: *lease }));
        kinds.push(forged.collect());
    }
    if design.guarantee.revocation {
        let mut revoked = quiet(design, vec![task(0, 0, Effect::RoutingRule)]);
        revoked.work.interventions.push(at(14_000, Intervention::Revoke(Effect::RoutingRule)));
        kinds.push(vec![revoked]);
    }
    let rounds = kinds.iter().map(Vec::len).max().unwrap_or(0);
    let in_round = |round| kinds.iter().filter_map(move |plans| plans.get(round).cloned());
    (0..rounds).flat_map(in_round).collect()
}

/// Plans in which an operator changes the running system, or agents request the same change to two resources.
pub(super) fn intervention_plans(design: &Design) -> Vec<Plan> {
    let rule = Effect::RoutingRule;
    let mut recreated = quiet(design, vec![task(0, 0, rule)]);
    // The agent reads the second incarnation of the resource, and its worker writes to the third.
    let recreate = Intervention::Recreate(rule);
    recreated.work.interventions.extend([at(0, recreate), at(RECREATED_US, recreate)]);
    let mut misconfigured = quiet(design, vec![task(0, 0, rule)]);
    misconfigured.work.interventions.push(at(0, Intervention::Misconfigure));
    let mut alike = quiet(design, vec![task(0, 0, Effect::BillingLimit), task(1, 400_000, rule)]);
    alike.work.tasks[1].misuse = Some(Misuse::SameChange { of_task: 0 });
    vec![recreated, misconfigured, alike]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::stack::WORKERS;

    /// A fault on the first lease can then affect the second, while another worker waits.
    #[test]
    fn a_contested_lease_is_first_reacquired_by_its_holder() {
        let scenarios = scenarios(&Design::default());
        let contested =
            scenarios.iter().find(|scenario| scenario.focus.contains(&"release")).unwrap();
        let messages = contested.sites.iter().filter_map(|site| match &site.moment {
            Moment::Message { from, kind, .. } if contested.focus.contains(&kind.as_str()) => {
                Some((kind.as_str(), from.as_str()))
            }
            _ => None,
        });
        let messages: Vec<_> = messages.take(4).collect();
        let [first, next] = [WORKERS[0], WORKERS[1]];
        assert_eq!(
            messages,
            [("acquire", first), ("release", first), ("acquire", first), ("acquire", next)]
        );
    }

    /// The base scenario covers the other moments.
    #[test]
    fn a_recovery_has_only_the_sites_that_it_adds() {
        let scenarios = scenarios(&Design::default());
        let moments = |scenario: &Scenario| {
            scenario.sites.iter().map(|site| site.moment.clone()).collect::<Vec<_>>()
        };
        let quiet = scenarios.iter().find(|scenario| scenario.pace == 1).unwrap();
        let recoveries: Vec<_> = scenarios.iter().filter(|scenario| scenario.recovers()).collect();
        assert_eq!(recoveries.len(), 3);
        let sends = |scenario: &Scenario, wanted: &str| {
            let is_wanted =
                |moment: &Moment| matches!(moment, Moment::Message { kind, .. } if kind == wanted);
            moments(scenario).iter().any(is_wanted)
        };
        for recovery in &recoveries {
            assert!(moments(recovery).iter().all(|moment| !moments(quiet).contains(moment)));
            assert_eq!(recovery.plan.work.tasks, quiet.plan.work.tasks);
        }
        // The first retries, the second only reconciles, and the third fails over.
        let senders =
            |wanted| recoveries.iter().map(|scenario| sends(scenario, wanted)).collect::<Vec<_>>();
        assert_eq!(senders("reconcile"), [true, true, true]);
        assert_eq!(senders("apply"), [true, false, true]);
        assert_eq!(senders("take-over"), [false, false, true]);
    }
}
