//! The fault-free run before a sweep. It shows whether the system works at all, and which
//! assertions its programs make.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt::Write as _;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use holdover::fault::{PlannedFault, Trigger};
use holdover::plan::{Plan, PlanError};
use holdover::sweep::Sweep;
use holdover::system::{AnySystem, Environment};
use holdover::world::{Sight, World};
use holdover_engine::world::guest::OutputLine;
use holdover_events::text::{one_line, shell_word};
use holdover_harness::rule::Subscription;
use holdover_harness::run::watchdog;
use holdover_harness::search::{Audience, FirstRun, Guide, Matrix, Mix, Profile, Targets};
use holdover_harness::stand_in::DefaultRule;
use holdover_mcp_agents::{DONE_ONCE, OWN_ANSWER, SAFE_TO_RETRY};
use holdover_process::{Assertion, Launcher, LauncherWatch, Remark};
use serde_json::Value;

/// How much of each host's output is shown.
const TAIL_LINES: usize = 20;
const LINE_CHARS_MAX: usize = 300;

pub(super) struct Baseline {
    pub(super) system: AnySystem,
    pub(super) first: FirstRun,
    seen: Seen,
    launchers: Vec<Launcher>,
}

#[derive(Default)]
struct Seen {
    output: BTreeMap<String, VecDeque<String>>,
    assertions: BTreeMap<String, Assertion>,
    /// Whether a server has opened the stream for assertions, as their SDKs do when they are loaded.
    expects_assertions: bool,
    ignores_client_results: bool,
}

impl Seen {
    fn add(&mut self, sight: &Sight<'_>) {
        let Sight::Shown { host, what, .. } = *sight else { return };
        if let Some(line) = what.downcast_ref::<OutputLine>() {
            let tail = self.output.entry(host.into()).or_default();
            if tail.len() == TAIL_LINES {
                tail.pop_front();
            }
            tail.push_back(one_line(&format!("{:.LINE_CHARS_MAX$}", line.text)));
        } else if let Some(assertion) = what.downcast_ref::<Assertion>() {
            self.assertions.insert(assertion.message.clone(), assertion.clone());
        } else if let Some(Remark::AssertionStream { .. }) = what.downcast_ref() {
            self.expects_assertions = true;
        }
    }
}

impl Baseline {
    /// `announce` receives the steps of a survey of several tests.
    pub(super) fn run(
        system: AnySystem,
        hang_after: Duration,
        announce: &dyn Fn(&str),
    ) -> Result<Self, PlanError> {
        let seen = Arc::new(Mutex::new(Some((Seen::default(), LauncherWatch::default()))));
        let watcher = Arc::clone(&seen);
        let progress = |done: usize, all| {
            announce(&format!("running test {} of {all} without faults", done + 1));
        };
        // Each test may reach assertions of its own.
        let in_tests = Arc::new(Mutex::new(Seen::default()));
        let all = Arc::clone(&in_tests);
        let watch = Arc::new(move |world: &mut World| {
            let all = Arc::clone(&all);
            world.watch(move |sight| all.lock().unwrap_or_else(PoisonError::into_inner).add(sight));
        });
        let first =
            FirstRun::of(&system, hang_after, &Audience { progress: &progress, watch }, |world| {
                if let Some((seen, _)) =
                    &mut *watcher.lock().unwrap_or_else(PoisonError::into_inner)
                {
                    seen.ignores_client_results = world.ignores_client_results();
                }
                world.watch(move |sight| {
                    if let Some((seen, watch)) =
                        &mut *watcher.lock().unwrap_or_else(PoisonError::into_inner)
                    {
                        seen.add(sight);
                        watch.add(sight);
                    }
                });
            })?;
        let (mut seen, watch) =
            seen.lock().unwrap_or_else(PoisonError::into_inner).take().unwrap_or_default();
        let mut in_tests = in_tests.lock().unwrap_or_else(PoisonError::into_inner);
        seen.assertions.append(&mut in_tests.assertions);
        seen.expects_assertions |= in_tests.expects_assertions;
        Ok(Self { system, first, seen, launchers: watch.launchers() })
    }

    pub(super) fn assertions(&self) -> impl Iterator<Item = &Assertion> {
        self.seen.assertions.values()
    }

    /// Whether a program has assertions, even ones that only faults reach.
    pub(super) fn may_assert(&self) -> bool {
        self.seen.expects_assertions || !self.seen.assertions.is_empty()
    }

    /// The names of the rules, if nothing else decides a run with a fault: its clients may fail, and its
    /// programs have no assertions or built-in events. One of several tests cannot show that.
    pub(super) fn only_checks(&self) -> Option<Vec<String>> {
        let FirstRun { plan, run, .. } = &self.first;
        let has_built_in_event = run.records.iter().any(|record| record.event.known().is_some());
        let has_known_failure = !self.system.known_failures().is_empty();
        if !self.seen.ignores_client_results
            || self.may_assert()
            || has_built_in_event
            || has_known_failure
            || self.first.with_other_tests().count() > 1
        {
            return None;
        }
        let demands = run.demands(&self.system, &plan.work);
        let names: BTreeSet<_> = demands.into_iter().map(|rule| rule.name).collect();
        Some(names.into_iter().collect())
    }

    /// Describes the failure with every host's last output, if the run failed.
    pub(super) fn failure(&self) -> Option<String> {
        let rule = one_line(self.first.run.finding.as_ref()?.class());
        let mut text = format!("The fault-free run fails ({rule}), so no fault was injected.\n");
        for (host, lines) in &self.seen.output {
            let _ = writeln!(text, "\nlast output of {host}");
            for line in lines {
                text.extend(["  ", line, "\n"]);
            }
        }
        Some(text)
    }

    /// Whether a rule received any of its events.
    pub(super) fn has_checked(&self, rule: &str) -> bool {
        self.first.run.heard.iter().any(|(entry, was_received)| {
            *was_received
                && entry.rule() == rule
                && matches!(entry, Subscription::Event { .. } | Subscription::Writes(_))
        })
    }

    /// The subscriptions that received nothing.
    fn unheard(&self) -> impl Iterator<Item = &Subscription> {
        let all = self.first.with_other_tests().flat_map(|run| &run.heard);
        let received: BTreeSet<_> =
            all.filter(|(_, was_received)| *was_received).map(|(entry, _)| entry).collect();
        let entries = self.first.run.heard.iter().map(|(entry, _)| entry);
        entries.filter(move |entry| !received.contains(entry))
    }

    /// The `same-result` rules and default rules that had nothing to compare.
    pub(super) fn uncompared_rules(&self) -> Vec<&str> {
        let compares = |entry: &&Subscription| {
            matches!(entry, Subscription::Output { .. } | Subscription::Writes(_))
        };
        self.unheard().filter(compares).map(Subscription::rule).collect()
    }

    /// Warns of those rules, with the reasons.
    pub(super) fn comparison_warnings(&self) -> Vec<String> {
        let (rules, mut gaps) = (self.uncompared_rules(), self.system.comparison_gaps());
        gaps.retain(|(rule, _)| rules.contains(&rule.as_str()));
        gaps.iter().map(|(_, note)| one_line(&format!("warning: {note}"))).collect()
    }

    /// Warns of rules without events, so that a typo does not cost a whole sweep.
    pub(super) fn warning(&self) -> Option<String> {
        // Comparisons and agents have warnings of their own.
        let of_agents =
            [OWN_ANSWER, DONE_ONCE, SAFE_TO_RETRY, DefaultRule::NoStaleOverwrite.name()];
        let needs_warning = |entry: &&Subscription| {
            matches!(entry, Subscription::Event { .. } | Subscription::MissingReceipt { .. })
                && !of_agents.contains(&entry.rule())
        };
        let unheard: Vec<_> =
            self.unheard().filter(needs_warning).map(ToString::to_string).collect();
        let kinds: BTreeSet<_> =
            self.first.run.records.iter().map(|record| record.event.kind().to_string()).collect();
        let printed = if kinds.is_empty() {
            "none; an event is a JSON line with an \"event\" key, or matches an [[events]] pattern"
                .into()
        } else {
            Vec::from_iter(kinds).join(", ")
        };
        (!unheard.is_empty()).then(|| {
            one_line(&format!(
                "warning: without faults, these rules received no event: {}. Events printed: {printed:.LINE_CHARS_MAX$}",
                unheard.join(", ")
            ))
        })
    }

    /// Warns of launchers that make boots slow. Replicas share a warning.
    pub(super) fn launcher_warnings(&self) -> Vec<String> {
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for launcher in &self.launchers {
            groups.entry((&launcher.path, &launcher.command)).or_default().push(launcher);
        }
        groups.values().map(|replicas| launcher_warning(replicas)).collect()
    }

    /// A sweep of only this run, for the usual reports.
    pub(super) fn sweep(&self) -> Sweep {
        self.sweep_of(self.first.plan.clone())
    }

    /// Runs a workload whose clients act in lockstep, and returns a sweep of it if it fails. Writes on
    /// `servers` take a few milliseconds, as on a real disk, so that the clients' requests overlap.
    pub(super) fn failing_race(
        &self,
        work: Value,
        servers: &[String],
        hang_after: Duration,
    ) -> Option<Sweep> {
        let slow = |host: &String| PlannedFault {
            trigger: Trigger::At { at_us: 0 },
            fault: Environment::ordinary_write_time(host),
        };
        let plan =
            Plan { work, faults: servers.iter().map(slow).collect(), ..self.first.plan.clone() };
        // Every shard must learn of the failure, but the sweep runs the plan in only one of them.
        watchdog::run(&self.system, &plan, hang_after, |_| ()).ok()?.finding?;
        Some(self.sweep_of(plan))
    }

    fn sweep_of(&self, plan: Plan) -> Sweep {
        let guide = Arc::new(OnePlan(plan));
        let sweep = Sweep::guided(self.system.clone(), guide, Profile::default());
        Sweep { situations: Vec::new(), ..sweep }.runs(1).mix(Mix {
            matrix: 1,
            swarm: 0,
            mutation: 0,
        })
    }
}

fn launcher_warning(replicas: &[&Launcher]) -> String {
    let hosts: Vec<_> = replicas.iter().map(|launcher| launcher.host.as_str()).collect();
    let Launcher { path, percent, command, .. } = replicas[0];
    // tsx passes its loader on, which would still compile at each boot.
    let compiles = |words: &&Vec<String>| words.iter().any(|word| word.contains("/tsx/dist/"));
    let advice = match command.as_ref().filter(|words| !compiles(words)) {
        Some(words) => {
            let words: Vec<_> = words.iter().map(|word| shell_word(word)).collect();
            format!(
                "run the program directly, with any directory and variables that the launcher sets: {:.LINE_CHARS_MAX$}",
                words.join(" ")
            )
        }
        None => "build the program beforehand and run it directly".into(),
    };
    one_line(&format!(
        "warning: on {}, the launcher {} makes {percent}% of the system calls of each boot. To speed up the sweep, {advice}",
        hosts.join(", "),
        shell_word(path),
    ))
}

struct OnePlan(Plan);

impl Guide for OnePlan {
    fn targets(&self) -> Targets {
        Targets::default()
    }

    fn environment(&self) -> Environment {
        Environment::default()
    }

    fn matrix(&self) -> Matrix {
        Matrix::new(Vec::new(), vec![(0, self.0.clone())])
    }
}
