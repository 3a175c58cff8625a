//! The verdict of a sweep: whether it passed, and which rules it checked.
//!
//! A sweep without a failure passes only if it could have failed. [`Outcome`] and [`Results`] share
//! this one definition.

use std::path::Path;

use holdover_events::event::EventKind;
use holdover_events::invariant::Need;
use holdover_history::outcome;
use serde::Serialize;

use super::results::{Ending, Results};
use super::{Outcome, PlanStatus, cut_off};
use crate::count::counted;
use crate::interface::Setting;
use crate::rule::witness::Gap;
use crate::rule::{AS_DESIGNED, Closest, Subscription};
use crate::run::Finding;
use crate::run::Reach;
use crate::search::BlindSpot;
use crate::stand_in::facts::Fact;
use crate::stand_in::{DefaultRule, Role};

/// The rule of three bounds nothing with fewer seeds.
const BOUND_SEEDS_MIN: u64 = 4;

pub(crate) const INACTIVE: &str =
    "no host sent a packet, emitted an event or evaluated an assertion";

pub(crate) const ONLY_FALLIBLE_CLIENTS: &str =
    "the clients may fail under faults, and no rule or assertion decides instead. Add a rule";

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Verdict {
    Holds,
    Partial,
    Undecided,
    Stopped,
    Fails,
}

impl Verdict {
    /// The word that starts its line in a summary.
    pub(crate) fn word(self) -> &'static str {
        match self {
            Self::Holds => "HOLDS",
            Self::Partial => "PARTIAL",
            Self::Undecided => "UNDECIDED",
            Self::Stopped => "STOPPED",
            Self::Fails => "FAILS",
        }
    }
}

/// A receipt for lack of which a rule could not judge some runs.
pub(crate) struct MissingReceipt<'a> {
    pub(crate) rule: &'a str,
    pub(crate) kind: EventKind,
    /// Those runs, in words.
    pub(crate) runs: String,
}

impl Outcome {
    /// Whether the sweep passed: no run failed, each outcome is accepted, every required situation was reached, and the sweep
    /// was not [idle](Self::is_idle), [silent](Self::is_silent) or [stopped](Self::was_stopped). A
    /// [strict](super::Sweep::strict) sweep must also leave nothing open.
    pub fn holds(&self) -> bool {
        self.found_nothing() && Results::without_caveats(self).holds()
    }

    /// Whether no run injected a fault although the environment allows some. The workload ends too
    /// early, bypasses the simulation, or has nothing to which the allowed faults apply.
    pub fn is_idle(&self) -> bool {
        Results::without_caveats(self).is_idle()
    }

    /// Whether the runs gave too little evidence: a rule received none of its events, evidently
    /// misspells one or lacks a receipt that it needs, or no host emitted an event, sent a packet or evaluated an assertion.
    pub fn is_silent(&self) -> bool {
        let results = Results::without_caveats(self);
        results.is_inactive() || !results.unchecked_required_rules().is_empty()
    }

    /// The names of the required situations that no run reached.
    pub fn missing(&self) -> Vec<&str> {
        self.tally.missing(&self.sweep.required, true)
    }
}

impl Results {
    /// Whether the sweep passed. One shard of several passes without regard to coverage.
    pub fn holds(&self) -> bool {
        self.found_nothing() && self.shortfall().is_none()
    }

    /// The reason why a sweep without failures still does not pass, if any.
    pub(crate) fn shortfall(&self) -> Option<String> {
        let depth = self.definition.scope.depth.filter(|_| self.misses_depth());
        let unfinished = depth.map(|depth| format!("the depth `{depth}` is unfinished"));
        self.missing_evidence()
            .or_else(|| self.undecided_part())
            .or_else(|| self.strict_shortfall())
            .or(unfinished)
    }

    /// Whether a sweep without failures could not have failed.
    #[doc(hidden)]
    pub fn lacks_evidence(&self) -> bool {
        self.missing_evidence().is_some()
    }

    /// What only the user can decide, if anything.
    pub(crate) fn undecided_part(&self) -> Option<String> {
        self.deciding_review()?.open_count().or_else(|| self.cut_off_check())
    }

    /// The [shortfall](Self::shortfall), unless it is only undecided, or is an unfinished depth or a strict sweep's open point.
    pub(crate) fn missing_evidence(&self) -> Option<String> {
        Some(if !self.found_nothing() {
            return None;
        } else if let Some(obstacle) = self.obstacle() {
            obstacle
        } else if let Some(rule) = self.rule_in_verdict() {
            let mut sentences = vec![self.unchecked_reason(rule).unwrap_or_default()];
            let misspelt = self.misspelling(rule).map(|(term, _)| term);
            for (_, term, closest) in self.absent_terms().filter(|(of, ..)| *of == rule) {
                if misspelt != Some(term) {
                    sentences.push(format!("`{term}` never occurred{}", nearest(closest)));
                }
            }
            format!("the rule {rule} was not checked, because {}", sentences.join(". "))
        } else if self.is_inactive() {
            format!("not checked, because {INACTIVE}")
        } else if self.is_idle() {
            format!("not checked, because no fault was injected in any run. {}", self.idle_advice())
        } else if self.checks_nothing() {
            format!("not checked, because {ONLY_FALLIBLE_CLIENTS}")
        } else if self.awaits_assertions() {
            "not checked, because the system has no rule, and its assertions never arrived".into()
        } else if let Some(rule) =
            self.missing().into_iter().find(|name| self.own_rules().contains(name))
        {
            // A situation with a rule's name says that the rule has something to check.
            format!(
                "the rule {rule} was not checked, because a required situation was never reached"
            )
        } else if !self.missing().is_empty() {
            "a required situation was never reached".into()
        } else {
            return None;
        })
    }

    /// The check of the test that may have passed in vain, because it cannot see the statics of the hosts.
    pub(crate) fn cut_off_check(&self) -> Option<String> {
        let has_assertion =
            self.counts.observations.activity().is_some_and(|all| all.has_assertion);
        self.definition.cut_off.as_ref()?.reason(has_assertion).filter(|_| self.decides_coverage())
    }

    /// What prevents a pass regardless of the evidence.
    fn obstacle(&self) -> Option<String> {
        if !self.shard_problems.is_empty() {
            Some("the shards do not form one complete sweep".into())
        } else if self.was_interrupted() {
            Some(self.panic().unwrap_or("the sweep was interrupted before its last run").into())
        } else {
            self.source_change()
                .or_else(|| self.design_problems())
                .or_else(|| self.has_failed_replay().then(|| "a saved plan still fails".into()))
                .or_else(|| self.deciding_review()?.bug_count())
                .or_else(|| self.unchecked_plans())
        }
    }

    /// The saved plans that were replayed and have tested nothing, each with the reason.
    pub(crate) fn stale_plans(&self) -> impl Iterator<Item = (&Path, &str)> {
        self.corpus.iter().filter_map(|replay| {
            let stale =
                replay.examination.as_ref().filter(|one| one.status == PlanStatus::Stale)?;
            Some((&*replay.file, &*stale.reason))
        })
    }

    fn unchecked_plans(&self) -> Option<String> {
        match self.stale_plans().count() + self.renamed_plans.len() {
            0 => None,
            1 => Some("a saved plan no longer applies. Mend or retire it, as shown above".into()),
            count => Some(format!(
                "{count} saved plans no longer apply. Mend or retire them, as shown above"
            )),
        }
    }

    pub(crate) fn design_problems(&self) -> Option<String> {
        let problems = &self.definition.design.as_ref()?.problems;
        (!problems.is_empty()).then(|| problems.join(" "))
    }

    /// Whether experiments have checked this rule, which then needs no event.
    fn is_checked_by_experiment(&self, rule: &str) -> bool {
        rule == AS_DESIGNED
            && self.definition.design.as_ref().is_some_and(|design| design.has_witness)
    }

    pub(crate) fn has_failed_replay(&self) -> bool {
        self.corpus.iter().any(|replay| replay.has_failed)
    }

    /// The result in one word, which also starts the summary's verdict.
    pub(crate) fn verdict(&self) -> Verdict {
        if self.holds() {
            if self.part().is_some() || self.has_gap() { Verdict::Partial } else { Verdict::Holds }
        } else if !self.found_nothing() {
            Verdict::Fails
        } else if self.missing_evidence().is_none() {
            // Otherwise the requested depth is unfinished, or a strict sweep has left something open.
            if self.undecided_part().is_some() { Verdict::Undecided } else { Verdict::Partial }
        } else if self.was_interrupted() {
            Verdict::Stopped
        } else {
            Verdict::Fails
        }
    }

    /// The unchecked rule that the verdict explains.
    pub(crate) fn rule_in_verdict(&self) -> Option<&str> {
        self.unchecked_required_rules().first().copied().filter(|_| self.obstacle().is_none())
    }

    /// Describes the files that changed after a program had read them, if any.
    pub(crate) fn source_change(&self) -> Option<String> {
        self.counts.observations.remarks.source_change()
    }

    fn idle_advice(&self) -> &'static str {
        if self.ending == Ending::OutOfTime {
            "The time ran out first; give the sweep a longer --duration"
        } else if self.definition.interface.is_file() {
            "The sweep is too short, or nothing that `[faults]` allows applies to this system"
        } else {
            "The sweep is too short, the `Environment` allows no fault that applies, or the workload \
             ends too early or does not use the simulated network, clock or disk"
        }
    }

    /// Whether the absence of evidence counts. A failure ends its run early, that of a saved plan may end the
    /// sweep, and another shard may have the evidence.
    pub(crate) fn decides_coverage(&self) -> bool {
        self.found_nothing() && !self.has_failed_replay() && self.part().is_none()
    }

    /// Whether no fault was injected although the fault model allows some.
    pub(crate) fn is_idle(&self) -> bool {
        self.decides_coverage()
            && self.counts.runs_with_faults == 0
            && !self.definition.allowed_faults.is_empty()
    }

    /// Whether no run had an event, traffic or an assertion.
    pub(crate) fn is_inactive(&self) -> bool {
        let has_acted =
            self.counts.observations.activity().is_none_or(|activity| activity.has_acted);
        self.decides_coverage() && self.counts.events == 0 && !has_acted
    }

    /// Whether the clients may fail, and nothing else could have.
    pub(crate) fn checks_nothing(&self) -> bool {
        let activity = self.counts.observations.activity();
        self.decides_coverage()
            && self.counts.runs_with_faults > 0
            && activity.is_some_and(|activity| activity.relies_on_rules && !activity.has_assertion)
            && self.own_rules().iter().all(|rule| self.unchecked_reason(rule).is_some())
    }

    /// The stand-ins that never got a request. They keep the exit code, because some APIs are rarely called.
    pub(crate) fn unreached_stand_ins(&self) -> Vec<&str> {
        if !self.decides_coverage() || self.was_interrupted() {
            return Vec::new();
        }
        self.counts.observations.remarks.unreached_stand_ins()
    }

    /// The clients that do the application's work themselves. They keep the exit code, because other faults do
    /// meet that work.
    pub(crate) fn in_process_clients(&self) -> Vec<&str> {
        let clients = self.definition.blind_spots.iter().filter_map(|spot| {
            let BlindSpot::InProcess { client, .. } = spot else { return None };
            Some(client.as_str())
        });
        clients.collect()
    }

    /// The tests that were left out because they fail alone, if any.
    pub(crate) fn failing_tests(&self) -> Option<&[String]> {
        self.definition.blind_spots.iter().find_map(|spot| {
            let BlindSpot::FailingTests { tests } = spot else { return None };
            Some(&tests[..])
        })
    }

    /// The blind spot of state that outlives a run, if there is one. It keeps the exit code, because such state may be
    /// harmless.
    pub(crate) fn surviving_state(&self) -> Option<&BlindSpot> {
        let mut spots = self.definition.blind_spots.iter();
        spots.find(|spot| matches!(spot, BlindSpot::SurvivingState(_) | BlindSpot::EarlierStatics))
    }

    /// The blind spots that only the whole sweep shows.
    pub(crate) fn late_blind_spots(&self) -> Vec<BlindSpot> {
        let stand_ins = self.unreached_stand_ins().into_iter();
        let unreached = stand_ins.map(|name| BlindSpot::Unreached { stand_in: name.into() });
        let shortfalls = self.counts.observations.remarks.shortfalls.iter().cloned();
        let shortfalls =
            shortfalls.map(|(stand_in, needs)| BlindSpot::NeedsServer { stand_in, needs });
        shortfalls.chain(unreached).collect()
    }

    /// Whether the only checks are assertions that may have stayed in a buffer.
    fn awaits_assertions(&self) -> bool {
        let observations = &self.counts.observations;
        self.decides_coverage()
            && observations.remarks.lacks_assertions()
            && observations.activity().is_some_and(|activity| !activity.has_assertion)
            && self.own_rules().is_empty()
    }

    /// The numbers of runs in which a client's failure was tolerated, and which such a failure ended.
    pub(crate) fn client_failures(&self) -> (u64, u64) {
        let activity = self.counts.observations.activity();
        activity.map_or((0, 0), |activity| (activity.tolerated_runs, activity.aborted_runs))
    }

    /// Whether a rule compares a command's output with that of a fault-free run.
    pub(crate) fn compares_results(&self, rule: &str) -> bool {
        self.counts.subscriptions.contains_key(&Subscription::output(rule))
    }

    /// The required situations that no run reached.
    pub(crate) fn missing(&self) -> Vec<&str> {
        self.counts.situations.missing(&self.definition.required, self.part().is_none())
    }

    /// The rules that were not checked, and that prevent a pass.
    pub(crate) fn unchecked_required_rules(&self) -> Vec<&str> {
        if !self.decides_coverage() {
            return Vec::new();
        }
        // A single run is not expected to have a takeover, or whatever else a witness needs.
        let is_sweep = self.planned_runs > 0;
        let is_silent = |rule: &str| {
            // The user has required the invariant. Unjudged takeovers share its name, but only withhold `HOLDS`.
            let judged_runs = self.judged_runs(rule).filter(|_| !self.reads_receipts(rule));
            self.silence_after(rule, judged_runs).is_some()
        };
        let is_unchecked =
            |rule: &String| is_silent(rule) || is_sweep && self.witness_gap(rule).is_some();
        let groups = self.definition.required_rules.iter();
        let unchecked = groups.filter(|group| group.iter().all(is_unchecked)).flatten();
        let mut rules = if is_sweep { self.blind_rules() } else { Vec::new() };
        for rule in unchecked.map(String::as_str) {
            let is_waived =
                self.witness_gap(rule).is_some_and(Gap::is_tolerated) && !is_silent(rule);
            if !is_waived && !rules.contains(&rule) {
                rules.push(rule);
            }
        }
        // The default rules of stand-ins are optional only if something else could have failed.
        let has_assertion =
            self.counts.observations.activity().is_some_and(|all| all.has_assertion);
        if !has_assertion
            && !self.has_settled_routes()
            && !self.counts.observations.outcomes.outcomes().any(outcome::Outcome::is_in_doubt)
            && self.own_rules().iter().all(|rule| self.unchecked_reason(rule).is_some())
        {
            rules.extend(self.inapplicable_rules().map(DefaultRule::name).collect::<Vec<_>>());
        }
        // A rule that holds because its event is absent has no other requirement.
        for (rule, ..) in self.terms() {
            if self.misspelling(rule).is_some() && !rules.contains(&rule) {
                rules.push(rule);
            }
        }
        rules
    }

    pub(crate) fn stand_in_facts(&self) -> impl Iterator<Item = &(String, String, Fact)> {
        self.counts.observations.activity().into_iter().flat_map(|activity| &activity.stand_ins)
    }

    /// Whether the stand-ins have received only what may be repeated, and the user has said so of some route. The
    /// clients' results then decide, as they do without a stand-in.
    fn has_settled_routes(&self) -> bool {
        self.stand_in_facts().any(|(.., fact)| *fact == Fact::DeclaredHarmless)
            && self.stand_in_facts().all(|(.., fact)| *fact != Fact::Received(Role::Effect))
    }

    /// Whether a sweep without failures has left something open, so that it must not say that its rules hold.
    fn has_gap(&self) -> bool {
        self.untried() > 0 || !self.reservations().is_empty()
    }

    /// The absent receipts on whose loss the pass of some run rests.
    pub(crate) fn missing_receipts(&self) -> impl Iterator<Item = MissingReceipt<'_>> {
        self.counts.subscriptions.keys().filter_map(|entry| {
            let Subscription::MissingReceipt { rule, kind } = entry else { return None };
            // No run has a conditional write, so the lost receipt was not that of one either.
            if let Some(Gap::Unmet(Need::ConditionalEffect, _)) = self.witness_gap(rule) {
                return None;
            }
            let activity = self.counts.observations.activity();
            let runs = match activity.and_then(|activity| activity.unknown_runs.get(entry)) {
                Some(runs) => format!("{runs} of {}", counted(self.counts.runs, "run")),
                None if self.counts.runs == 1 => "the run".into(),
                None => "some runs".into(),
            };
            Some(MissingReceipt { rule, kind: *kind, runs })
        })
    }

    /// Whether a Rust system has stated nothing that must hold. In a system file, the clients are the user's tests.
    pub(crate) fn lacks_rule(&self) -> bool {
        let has_assertion =
            self.counts.observations.activity().is_some_and(|all| all.has_assertion);
        !self.definition.interface.is_file() && !has_assertion && self.own_rules().is_empty()
    }

    /// The number of runs with faults that a rule could judge, if it compares them with references.
    pub(crate) fn judged_runs(&self, rule: &str) -> Option<u64> {
        // An unjudged takeover is then only noted, as it is beside one that was judged.
        if self.is_witnessed_invariant(rule) {
            return None;
        }
        self.counts.observations.activity()?.judged_runs.get(rule).copied()
    }

    /// The default rules of stand-ins that had nothing to compare.
    pub(crate) fn inapplicable_rules(&self) -> impl Iterator<Item = DefaultRule> {
        DefaultRule::ALL.into_iter().filter(|rule| {
            self.counts.subscriptions.get(&Subscription::Writes(*rule)) == Some(&false)
        })
    }

    /// The reason why one of the [inapplicable rules](Self::inapplicable_rules) had nothing to compare.
    pub(crate) fn inapplicable_reason(&self, rule: DefaultRule) -> &'static str {
        let has_effect =
            self.stand_in_facts().any(|(.., fact)| *fact == Fact::Received(Role::Effect));
        if rule == DefaultRule::EffectOnce && has_effect {
            return "the stand-ins received effects, but no run could be compared with a fixed number of them";
        }
        rule.unchecked_reason()
    }

    /// The events that other rules never received.
    pub(crate) fn unheard_events(&self) -> Vec<Subscription> {
        let mut events = self.counts.unheard();
        events.retain(|event| event.default_rule().is_none());
        if self.is_checked_by_experiment(AS_DESIGNED) {
            events.retain(|event| event.rule() != AS_DESIGNED || event.is_missing_receipt());
        }
        events
    }

    /// Whether the verdict or a warning says why the rule of this subscription was not checked.
    pub(crate) fn explains_absence(&self, subscription: &Subscription) -> bool {
        if subscription.is_missing_receipt() {
            return self.decides_coverage() && self.missing_evidence().is_none();
        }
        self.decides_coverage()
            && self.absent_terms().any(|(rule, ..)| {
                subscription.decides(rule) && self.unchecked_reason(rule).is_some()
            })
    }

    /// The reason why a rule could not have failed, if so.
    pub(crate) fn unchecked_reason(&self, rule: &str) -> Option<String> {
        let describe = |gap: Gap<'_>| gap.reason(self.definition.interface);
        match self.witness_gap(rule) {
            Some(gap) if gap.is_defect() => Some(describe(gap)),
            gap => self.silence(rule).or_else(|| gap.map(describe)),
        }
    }

    /// The reason why a rule that no run broke cannot be said to hold.
    pub(crate) fn withheld_reason(&self, rule: &str) -> Option<String> {
        match self.missing_receipts().find(|missing| missing.rule == rule) {
            Some(MissingReceipt { kind, runs, .. })
                if !self.witness_gap(rule).is_some_and(Gap::is_defect) =>
            {
                Some(format!("a receipt `{kind}` is missing in {runs}"))
            }
            _ if self.definition.cut_off.as_ref().is_some_and(|cut_off| cut_off.has_rule(rule)) => {
                Some(cut_off::REASON.into())
            }
            _ => self.unchecked_reason(rule),
        }
    }

    /// The reason why a rule has received nothing that it could judge, if so.
    pub(crate) fn silence(&self, rule: &str) -> Option<String> {
        self.silence_after(rule, self.judged_runs(rule))
    }

    fn silence_after(&self, rule: &str, judged_runs: Option<u64>) -> Option<String> {
        if let Some((term, printed)) = self.misspelling(rule) {
            let allow = self.definition.interface.name_of(Setting::AllowAbsent);
            return Some(format!(
                "`{term}` never occurred but `{printed}` did. Correct the spelling, or use {allow}"
            ));
        }
        let subscriptions = self.counts.subscriptions.iter();
        let own = subscriptions.filter(|(event, _)| event.decides(rule));
        let has_event = own.map(|(_, was_received)| *was_received).max();
        let (tolerated, aborted) = self.client_failures();
        let judged = judged_runs.unwrap_or(0);
        let covers_every_fault = |runs: u64| runs >= self.counts.runs_with_faults.max(1);
        if covers_every_fault(aborted) {
            Some("a client's failure ended its runs early".into())
        } else if self.compares_results(rule)
            && judged == 0
            && covers_every_fault(tolerated + aborted)
        {
            Some("a client failed in every run with a fault, so no result was comparable".into())
        } else if self.counts.subscriptions.get(&Subscription::output(rule)) == Some(&false) {
            Some("its command had no stable output to compare".into())
        } else if judged_runs == Some(0) {
            Some("no run with a fault could be compared with a reference".into())
        } else if let Some(default) = self.inapplicable_rules().find(|one| one.name() == rule) {
            Some(self.inapplicable_reason(default).into())
        } else if has_event == Some(false) && !self.is_checked_by_experiment(rule) {
            Some("it never received its event".into())
        } else if self.counts.runs == 0 {
            Some("no run was completed".into())
        } else {
            self.is_inactive().then(|| INACTIVE.into())
        }
    }

    /// The system's rules, with the built-in invariants that its events activated, and those for its rows.
    pub(crate) fn own_rules(&self) -> Vec<&str> {
        let built_in = Finding::always_demanded();
        let declared = self.definition.rules.iter().map(|(name, _)| name.as_str());
        let mut rules: Vec<_> =
            declared.filter(|name| built_in.iter().all(|check| check.name != *name)).collect();
        for entry in self.counts.subscriptions.keys() {
            if let Subscription::Invariant { rule } = entry {
                rules.push(rule);
            } else if let Some(rule) = entry.default_rule()
                && !rules.contains(&rule.name())
            {
                rules.push(rule.name());
            }
        }
        rules
    }

    /// The system's rules that were checked, and that no run broke.
    pub(crate) fn held_rules(&self) -> Vec<&str> {
        let mut rules = self.own_rules();
        rules.retain(|rule| !self.is_broken(rule) && self.withheld_reason(rule).is_none());
        rules
    }

    /// Whether a run or a saved plan broke the rule.
    pub(crate) fn is_broken(&self, rule: &str) -> bool {
        self.failures_of(rule) > 0
            || rule == AS_DESIGNED && self.design_problems().is_some()
            || self.known_of(rule).is_some()
            || self.corpus.iter().any(|replay| replay.found == rule)
    }

    /// Each rule, with a name or value that it selects and the closest one that occurred.
    fn terms(&self) -> impl Iterator<Item = (&str, &str, &Closest)> {
        let rules = self.counts.observations.activity().into_iter().flat_map(|all| &all.terms);
        rules.flat_map(|(rule, terms)| {
            terms.iter().map(move |(term, closest)| (rule.as_str(), term.as_str(), closest))
        })
    }

    /// A rule's misspelt term and its correct spelling. If some rule selects that too, both are meant.
    fn misspelling(&self, rule: &str) -> Option<(&str, &str)> {
        let is_selected = |text: &str| self.terms().any(|(_, term, _)| term == text);
        self.terms().filter(|(of, ..)| *of == rule).find_map(|(_, term, closest)| match closest {
            Closest::Misspelling(printed) if !is_selected(printed) => Some((term, &**printed)),
            _ => None,
        })
    }

    /// Describes the evidence that is missing.
    pub(crate) fn warnings(&self) -> Vec<String> {
        // Without a failure, the change is the verdict.
        let mut warnings = Vec::from_iter(self.source_change().filter(|_| !self.found_nothing()));
        // A near miss can also cause a failure, or hide a second one.
        warnings.extend(self.near_miss_warnings(self.rule_in_verdict()));
        if self.decides_coverage() {
            warnings.extend(self.term_warnings());
            warnings.extend(self.silent_hosts());
            warnings.extend(self.counts.observations.remarks.warnings());
            warnings.extend(
                self.late_blind_spots().iter().map(|spot| spot.note(self.definition.interface)),
            );
        }
        warnings.extend(self.reach().into_iter().flat_map(Reach::warnings));
        warnings.extend(self.broad_known_warnings());
        // Another shard may meet it, and a single run is not expected to.
        let is_whole_sweep = self.part().is_none() && self.planned_runs > 0;
        warnings.extend(self.known().filter(|(_, runs)| *runs == 0 && is_whole_sweep).map(|(one, _)| {
            format!(
                "the known failure {one} matched nothing. It is fixed or misspelt, or the sweep was \
                 too short to meet it"
            )
        }));
        warnings
    }

    fn absent_terms(&self) -> impl Iterator<Item = (&str, &str, &Closest)> {
        self.terms().filter(|(.., closest)| !matches!(closest, Closest::Same))
    }

    /// Describes the names and values that never occurred, unless the verdict does.
    fn term_warnings(&self) -> impl Iterator<Item = String> {
        let in_verdict = self.rule_in_verdict();
        let others = self.absent_terms().filter(move |(rule, ..)| in_verdict != Some(rule));
        others.map(|(rule, term, closest)| {
            let result = self.unchecked_reason(rule).map_or("", |_| ". The rule was not checked");
            format!("`{term}` of the rule {rule} never occurred{}{result}", nearest(closest))
        })
    }

    fn silent_hosts(&self) -> Option<String> {
        // The default rules of stand-ins need no output.
        let mut entries = self.counts.subscriptions.keys();
        if entries.len() > 0 && entries.all(|entry| entry.default_rule().is_some()) {
            return None;
        }
        let hosts = self.counts.observations.activity()?.has_printed.iter();
        let silent: Vec<_> = hosts
            .filter(|(_, has_printed)| !**has_printed)
            .filter(|(host, _)| !self.counts.observations.remarks.exit_loops.contains(*host))
            .map(|(host, _)| host.as_str())
            .collect();
        (!silent.is_empty()).then(|| {
            format!(
                "{} never printed a line. If events are expected, the output may be buffered or go to \
                 a log file; print them to standard output and flush each line",
                silent.join(", ")
            )
        })
    }

    /// The bound for reports, which omit one that says nothing.
    pub(crate) fn meaningful_failure_rate(&self) -> Option<f64> {
        self.failure_rate_below().filter(|_| self.independent_runs() >= BOUND_SEEDS_MIN)
    }
}

fn nearest(closest: &Closest) -> String {
    match closest {
        Closest::Misspelling(text) | Closest::Other { text, .. } => {
            format!("; the nearest that did is `{text}`")
        }
        Closest::Same | Closest::Nothing => String::new(),
    }
}
