//! The default fault matrix, built from fault-free runs and runs that recover from one fault.

use std::cell::{Cell, OnceCell};
use std::collections::BTreeSet;
use std::time::Duration;

use super::{Candidate, Matrix, Use, operating_system, unmodified};
use crate::fault::{DiskFault, Fault, PlannedFault, Trigger};
use crate::plan::Plan;
use crate::random::Seed;
use crate::run::watchdog::HungPlan;
use crate::search::census::{self, Census, Moment};
use crate::search::survey::Survey;
use crate::search::targets::Observed;
use crate::search::ways::Ways;
use crate::search::{sites, upgrades};
use crate::system::Environment;

/// The number of random workloads in addition to the simplest.
const DRAWN: u64 = 2;

/// The pace of the random workloads.
const DRAWN_PACE: usize = 4;

/// The number of recovery scenarios. Recovery code rarely runs, and only a second fault tests it
/// (Gunawi et al., *FATE and DESTINI*, NSDI 2011).
const RECOVERIES: usize = 4;

/// The pace of the recovery scenarios.
const RECOVERY_PACE: usize = 3;

/// The pace of the scenarios with upgraded hosts.
const ROLLOUT_PACE: usize = 2;

/// With programs, the number of single faults per pair. Their sweeps are too short for most singles.
const PROGRAM_SINGLES_PER_PAIR: u64 = 9;

/// The number of syncs at which a failure is followed by a crash, and the rank of those cells.
const FAILED_SYNCS: usize = 4;
const FAILED_SYNC_RANK: usize = 4;

impl Observed {
    /// Combines every observed moment with every applicable fault.
    pub(in crate::search) fn every_moment(
        &self,
        survey: Option<&Survey>,
        hang_after: Duration,
    ) -> (Matrix, Option<HungPlan>) {
        let make = Maker {
            observed: self,
            survey,
            hang_after,
            hung: OnceCell::new(),
            probes: Cell::new(0),
            environment: self.environment(),
            ways: survey.map_or_else(|| self.ways(), Survey::ways),
            // Any two faults can be paired and one host must survive, so always fail the same one.
            losable: self.system.environment().losable().next().map(str::to_owned),
        };
        let heal_at_us = survey.map_or(self.profile().heal_at_us(), |survey| {
            survey.profile().heal_at_us() + survey.backoff_us()
        });
        let quiet = |work| {
            let mut plan = Plan::new(work, heal_at_us);
            self.system.set_quiet_us(&mut plan, survey.and_then(|survey| survey.quiet_us));
            plan
        };
        let simplest = quiet(self.system.simplest());
        let census = make
            .programs()
            .map_or_else(|| make.census(&simplest), |survey| survey.baseline.clone());
        let mut first = make.used(simplest.clone(), &census, &BTreeSet::new(), 1);
        let recoveries = make.recoveries(&simplest, &census.moments, &first);
        first.faults.extend(make.at_startup(&simplest, &census));
        let rollouts = make.rollouts(&simplest, &census);
        let stages = rollouts.iter().map(|used| (1, used.plan.clone())).collect();
        let failed_syncs = make.failed_syncs(&simplest, &census);
        let drawn = (0..DRAWN).map(|seed| self.system.draw(Seed(seed)));
        let different = drawn.filter(|work| *work != self.system.simplest());
        let drawn = different.map(|work| {
            let known = survey.and_then(|survey| survey.drawn.iter().find(|(one, _)| *one == work));
            let plan = quiet(work);
            let census = known
                .map_or_else(|| make.census(&plan), |(_, census)| make.specific(census.clone()));
            make.used(plan, &census, &BTreeSet::new(), DRAWN_PACE)
        });
        let drawn: Vec<_> = drawn.collect();
        let mut matrix = Matrix::new(
            std::iter::once(first)
                .chain(drawn)
                .chain(recoveries)
                .chain(failed_syncs)
                .chain(rollouts)
                .collect(),
            stages,
        );
        if make.programs().is_some() {
            matrix.singles_per_pair = PROGRAM_SINGLES_PER_PAIR;
        }
        matrix.probes = make.probes.get();
        (matrix, make.hung.into_inner())
    }
}

struct Maker<'a> {
    observed: &'a Observed,
    survey: Option<&'a Survey>,
    hang_after: Duration,
    hung: OnceCell<HungPlan>,
    probes: Cell<u64>,
    environment: Environment,
    ways: Ways,
    losable: Option<String>,
}

impl Maker<'_> {
    /// The survey, if the system has programs.
    fn programs(&self) -> Option<&Survey> {
        self.survey.filter(|survey| survey.policy().centres_on_core_faults)
    }

    /// The moments of a run, each with its most specific trigger.
    fn census(&self, plan: &Plan) -> Census {
        if self.hung.get().is_some() {
            return Census::default();
        }
        self.probes.set(self.probes.get() + u64::from(!plan.faults.is_empty()));
        // An invalid plan has no moments; the sweep reports the error.
        let system = self.observed.system.without_verdict();
        let Ok((run, census)) = census::within(&system, plan, self.hang_after) else {
            return Census::default();
        };
        if let Some(hung) = HungPlan::of(plan, &run, self.hang_after) {
            self.hung.get_or_init(|| hung);
        }
        self.specific(census)
    }

    /// Removes the packets that are also named messages.
    fn specific(&self, mut census: Census) -> Census {
        let named = &self.observed.targets.messages;
        let has_name = |a: &str, b: &str| {
            named.iter().any(|one| [(a, b), (b, a)].contains(&(&*one.from, &*one.to)))
        };
        census.moments.retain(
            |moment| !matches!(moment, Moment::Packet { from, to, .. } if has_name(from, to)),
        );
        census
    }

    fn used(&self, plan: Plan, census: &Census, others: &BTreeSet<Moment>, pace: usize) -> Use {
        let mut sites = sites::of(census);
        sites.retain(|site| !others.contains(site.moment));
        let general_rank = self.programs().map_or(0, |_| unmodified::GENERAL_RANK);
        let mut faults = Vec::new();
        for site in &sites {
            let (moment, opens) = (site.moment, site.is_request);
            let mut stops = operating_system::stops(&self.ways, moment, opens);
            // Without a handler, a termination would repeat the kill.
            stops.retain(|(_, fault)| match fault {
                Fault::Terminate { host, .. } => census.sigterm_handlers.contains(host),
                _ => true,
            });
            let disk =
                operating_system::disk_faults(&self.ways, moment, &self.observed.targets.disks);
            let ways = self.ways(moment, opens).into_iter().enumerate().chain(stops).chain(disk);
            let ways = ways.map(|(way, fault)| (general_rank + way, fault));
            let ways = ways.chain(
                self.survey.into_iter().flat_map(|survey| unmodified::faults(survey, site, census)),
            );
            let deployments = upgrades::at(moment, &census.upgradable, &plan);
            let ways = deployments.into_iter().map(|fault| (0, fault)).chain(ways);
            let fits = ways.filter_map(|(way, fault)| {
                let fault =
                    self.environment.fit(PlannedFault { trigger: moment.trigger(), fault })?;
                Some(Candidate { scene: site.scene, rank: site.rank + way, fault })
            });
            faults.extend(fits);
        }
        if self.programs().is_some() {
            unmodified::diversify(&mut faults, &sites);
        }
        Use { plan, pace, faults }
    }

    /// Scenarios that start with some hosts on their next version.
    fn rollouts(&self, simplest: &Plan, census: &Census) -> Vec<Use> {
        let scenario = |faults| {
            let plan = Plan { faults, ..simplest.clone() };
            let census = self.census(&plan);
            self.used(plan, &census, &BTreeSet::new(), ROLLOUT_PACE)
        };
        let stages = upgrades::stages(&census.upgradable).into_iter();
        stages.filter(|faults| self.environment.admits(faults).is_ok()).map(scenario).collect()
    }

    fn at_startup(&self, plan: &Plan, census: &Census) -> Vec<Candidate> {
        // The targets include the links of other workloads, whose hosts may not exist in this one.
        let hosts: BTreeSet<_> = census.moments.iter().flat_map(Moment::hosts).collect();
        let mut faults =
            operating_system::at_startup(&self.ways, &self.observed.targets, plan.heal_at_us);
        faults.retain(|(_, fault)| fault.hosts().iter().all(|host| hosts.contains(host)));
        let candidate = |(rank, fault)| {
            let fault = self
                .environment
                .fit(PlannedFault { trigger: Trigger::After { at_us: None }, fault })?;
            Some(Candidate { scene: census.moments.len(), rank, fault })
        };
        faults.into_iter().filter_map(candidate).collect()
    }

    /// Scenarios in which a crash follows a failed sync. The dropped pages stay readable until then.
    fn failed_syncs(&self, plan: &Plan, census: &Census) -> Vec<Use> {
        let Ways { boot_us, short_us, .. } = self.ways;
        let scenario = |moment: &Moment| {
            let Moment::Sync { host, .. } = moment else { return None };
            let fault = Fault::Disk(DiskFault::FailSync { host: host.clone(), for_us: short_us });
            let failure =
                self.environment.fit(PlannedFault { trigger: moment.trigger(), fault })?;
            let trigger = Trigger::At { at_us: census.time_us(moment)? + boot_us };
            let fault = Fault::Crash { host: host.clone(), restart_after_us: boot_us };
            let fault = self.environment.fit(PlannedFault { trigger, fault })?;
            let faults = vec![Candidate { scene: 0, rank: FAILED_SYNC_RANK, fault }];
            Some(Use { plan: Plan { faults: vec![failure], ..plan.clone() }, pace: 1, faults })
        };
        census
            .moments
            .iter()
            .filter(|moment| !census.is_booting(moment))
            .filter_map(scenario)
            .take(FAILED_SYNCS)
            .collect()
    }

    fn ways(&self, moment: &Moment, opens: bool) -> Vec<Fault> {
        let targets = &self.observed.targets;
        let (host, point, mut ways) = match moment {
            Moment::Message { from, to, kind, .. } => {
                let others = targets.hosts.iter().filter(|host| *host != from).cloned().collect();
                let (first, rest) = self.ways.about_a_message((from, to, kind), opens, others);
                (from, Some(format!("before-{kind}")), [first, rest].concat())
            }
            Moment::Packet { from, to, .. } => {
                (from, None, self.ways.about_a_packet((from, to), opens))
            }
            Moment::Point { host, name, .. } => {
                (host, Some(name.clone()), self.ways.at_a_point(host, name, false))
            }
            Moment::Sync { host, .. } => (host, None, self.ways.before_a_sync(host)),
            Moment::Event { host, .. } => {
                let can_be_restored = self.environment.restorable().any(|one| one == host);
                (host, None, self.ways.after_an_event(host, can_be_restored))
            }
        };
        if Some(host) == self.losable.as_ref() {
            ways.extend(self.ways.for_good(host, point.as_deref()));
        }
        ways
    }

    /// Scenarios that start with a high-priority fault, one per kind. They contribute only moments
    /// that fault-free runs lack, because pairs cover the rest.
    fn recoveries(&self, simplest: &Plan, quiet: &[Moment], first: &Use) -> Vec<Use> {
        // Each scenario costs a run before the sweep starts. Follow-ups find these moments for free.
        if self.programs().is_some() {
            return Vec::new();
        }
        let known: BTreeSet<_> = quiet.iter().cloned().collect();
        let mut ranked: Vec<_> = first.faults.iter().collect();
        ranked.sort_by_key(|candidate| candidate.rank);
        let mut kinds = BTreeSet::new();
        ranked.retain(|candidate| kinds.insert(candidate.fault.fault.kind()));
        let recovery = |candidate: &Candidate| {
            let plan = Plan { faults: vec![candidate.fault.clone()], ..simplest.clone() };
            let census = self.census(&plan);
            self.used(plan, &census, &known, RECOVERY_PACE)
        };
        ranked.into_iter().take(RECOVERIES).map(recovery).collect()
    }
}
