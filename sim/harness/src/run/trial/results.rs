//! What a run reports of its checks.

use std::collections::BTreeMap;

use holdover_history::check::{DefaultRule, Evidence, NotJudged, Remark, RuleId};

use super::Trial;
use crate::check::wording::{Doubted, Wording, remarks};
use crate::rule::Subscription;
use crate::rule::witness::Witnesses;
use crate::run::execution::Execution;
use crate::run::takeovers::Takeover;
use crate::run::{Activity, Finding, Run};
use crate::stand_in::facts::Facts;
use crate::stand_in::rules::evidence;

impl Trial<'_> {
    /// The run up to now.
    pub(in crate::run) fn result(&self, finding: Option<Finding>) -> Run {
        let mut run = self.execution.result(finding);
        let mut subscriptions = Vec::new();
        for rule in self.driver.checked_rules() {
            subscriptions.push(match rule {
                RuleId::Default(rule) => Subscription::Writes(*rule),
                RuleId::Named(rule) => Subscription::output(rule),
            });
        }
        subscriptions.sort();
        for subscription in subscriptions {
            match run.heard.iter_mut().find(|(declared, _)| *declared == subscription) {
                Some((_, was_received)) => *was_received = true,
                None => run.heard.push((subscription, true)),
            }
        }
        run
    }

    /// The activity until the final checks began, or else until now.
    pub(in crate::run) fn take_activity(&mut self) -> Activity {
        let Execution { world, runner, .. } = &self.execution;
        self.activity.take().unwrap_or_else(|| Activity::of(world, &runner.rules.borrow()))
    }

    /// What the receipts until now have given the rules to compare.
    pub(in crate::run) fn witnesses(&self) -> Witnesses {
        let Execution { world, runner, .. } = &self.execution;
        let claims = runner.rules.borrow().claims();
        Witnesses::of(claims, &world.records(), &world.receipt_sites(), &world.secrets())
    }

    pub(in crate::run) fn add_results(&mut self, run: &Run, activity: &mut Activity) {
        let Execution { system, plan, settings, triage, .. } = &self.execution;
        if !settings.is_empty() || self.takeover.is_some() {
            activity.stand_ins.extend(self.facts(run));
        }
        activity.doubts = self.doubts(run);
        let class = run.finding.as_ref().map(Finding::class);
        activity.diagnosis =
            self.diagnosis.take_if(|diagnosis| class == Some(diagnosis.rule.name()));
        activity.failure_site = match &activity.diagnosis {
            Some(diagnosis) => Some(diagnosis.site.clone()),
            None => triage.failure_site(run, system, &plan.work),
        };
        if let Some(class) = class {
            let key = (class.into(), activity.failure_site.clone());
            activity.impact = triage.impacts.borrow().get(&key).cloned();
        }
        if !run.faults_fired.is_empty() {
            for (rule, is_judged) in self.driver.judged_rules() {
                activity.judged_runs.insert(rule.name().into(), is_judged.into());
            }
            activity.unjudged_rules = self.unjudged_rules();
            for rule in activity.unjudged_rules.keys() {
                if run.finding.is_none() && !activity.judged_runs.contains_key(rule) {
                    activity.skipped_runs.insert(rule.clone(), 1);
                }
            }
        }
        activity.unstaged = self.unstaged();
        activity.remarks = self.remarks().collect();
        activity.known_sites = triage.matched.borrow().clone();
        activity.known_runs = activity.known_sites.keys().map(|index| (*index, 1)).collect();
    }

    fn unjudged_rules(&self) -> BTreeMap<String, NotJudged> {
        let Execution { system, plan, interludes, .. } = &self.execution;
        let mut rules = interludes.unjudged_rules.clone();
        if self.race.is_some() {
            let own = system.rules(&plan.work).unwrap_or_default().into_final_rules();
            let all = own.into_iter().chain(self.result_rules());
            rules.extend(all.map(|rule| (rule, NotJudged::CutWorkload)));
        }
        // The user has accepted what a known failure hides.
        let automatic =
            self.driver.unjudged_rules().filter(|(_, reason)| *reason != NotJudged::KnownFailure);
        rules.extend(automatic.map(|(rule, reason)| (rule.name().into(), reason)));
        rules
    }

    fn unstaged(&self) -> Option<NotJudged> {
        let obstacle = self.takeover.as_ref().and_then(Takeover::obstacle);
        match obstacle.as_ref().or(self.race_remark.as_ref())? {
            Remark::UnjudgedTakeover { reason, .. } => Some(*reason),
            Remark::UnjudgedRace { reason, .. } if self.race.is_none() => Some(*reason),
            _ => None,
        }
    }

    fn remarks(&self) -> impl Iterator<Item = Remark> {
        let obstacle = self.takeover.as_ref().and_then(Takeover::obstacle);
        self.driver.remarks().chain(&self.race_remark).cloned().chain(obstacle)
    }

    fn wording(&self) -> Wording<'_> {
        let Execution { system, settings, world, .. } = &self.execution;
        let contenders = self.race.as_ref().map(|race| &race.contenders);
        Wording { settings, world, interface: system.interface(), contenders }
    }

    /// Only a run that passes has shown how its work ends. Without faults it is compared with nothing, so only its ids can
    /// be wrong.
    fn doubts(&self, run: &Run) -> Vec<Doubted> {
        let (has_passed, has_faults) = (run.finding.is_none(), !run.faults_fired.is_empty());
        let anomalies = self.driver.doubts().filter(|anomaly| {
            has_passed && (has_faults || matches!(anomaly.evidence, Evidence::Ids(_)))
        });
        anomalies
            .filter_map(|anomaly| Some(self.wording().doubt(anomaly, anomaly.doubt?)))
            .collect()
    }

    fn facts(&self, run: &Run) -> Facts {
        let Execution { settings, world, facts: watch, .. } = &self.execution;
        // A late write was not harmless if a later check has failed.
        let remarks = self
            .remarks()
            .filter(|remark| run.finding.is_none() || !matches!(remark, Remark::LateWrite { .. }));
        let mut facts: Facts = remarks.flat_map(|remark| self.facts_of(&remark)).collect();
        facts.extend(self.execution.unread_facts.iter().cloned());
        // Without any rows, there may be no reference that names the other stores.
        if settings.databases.is_some() && !settings.has_rows() {
            facts.extend(remarks::of_unread_stores(settings, &self.execution.history()));
        }
        let mut watch = watch.borrow_mut();
        let mut repeated_ns = 0..0;
        let records = world.records();
        if let Some(Finding::Broken(broken)) = &run.finding
            && let Some(&[first, second]) = evidence(broken, &records).as_deref()
        {
            if broken.rule == DefaultRule::EffectOnce.name() {
                repeated_ns = records[first].at_ns..records[second].at_ns;
            }
        } else if let Some(finding) = &run.finding {
            // No program has failed if a rule rejects what it did.
            let is_of_program = finding.host().is_some() || finding.is_stuck();
            if is_of_program && run.faults_fired.is_empty() {
                watch.blame_latest_guess(finding.host(), world);
            }
        } else if !run.faults_fired.is_empty() {
            watch.excuse_effects();
        }
        for (host, subject, fact) in facts {
            watch.add(&host, &subject, fact);
        }
        watch.finish(world, &repeated_ns)
    }

    fn facts_of(&self, remark: &Remark) -> Facts {
        let secrets = &self.execution.world.secrets();
        if !matches!(remark, Remark::Tables | Remark::State) {
            return remarks::facts(remark.clone(), secrets);
        }
        let references = self.execution.references();
        let baseline = &references.baseline();
        let mut facts = references.observe(&references.timed(0)).store_facts.clone();
        if let Some(run) = baseline.runs.first() {
            facts.extend(remarks::of_unread_stores(&self.execution.settings, run));
        }
        facts.extend(if *remark == Remark::Tables {
            remarks::of_tables(baseline)
        } else {
            remarks::of_state(baseline, secrets)
        });
        facts
    }
}
