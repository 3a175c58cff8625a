//! The last phase of a run with [`same_result`](crate::rule::Rule::same_result) rules, and the
//! fault-free runs with which it compares.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use serde_json::Value;

use super::finding::Finding;
use super::{Course, Run, execute, watchdog};
use crate::fault::{ClockRange, Fault, PlannedFault, Trigger};
use crate::plan::Plan;
use crate::random::Seed;
use crate::rule::{Broken, Reference, ResultCommand, comparable_output};
use crate::stand_in::log::Log;
use crate::system::AnySystem;
use crate::system::calibrations::{Calibration, gap};
use crate::wire::site_role;
use crate::world::guest::OutputLine;
use crate::world::{HostFacts, LinkProfile, Order, Pulse, Sight, SightKind, Watches, World};

/// The time that a fault-free run gives jobs which outlast their clients.
pub(super) const WAIT: Duration = Duration::from_secs(60);

/// The longer time for systems whose output still changes after that. The settle timeout limits both.
const LONG_WAIT: Duration = Duration::from_secs(300);

/// Fewer runs do not show what varies.
const RUNS_MIN: usize = 3;

/// The difference between a fault-free run and the others, apart from its seeds.
#[derive(Clone, Copy)]
enum Timing {
    /// The largest latency.
    Latency(u64),
    /// The clients start late, one after another.
    LateClients { is_reversed: bool },
    /// All clocks are set, as far as a long fault, a clock step or skipped time would move a timestamp.
    Clocks { by_us: i64 },
}

const TIMINGS: [Timing; 9] = [
    Timing::Latency(2_000),
    Timing::Latency(1_000),
    Timing::Latency(10_000),
    Timing::Latency(20_000),
    Timing::LateClients { is_reversed: false },
    Timing::LateClients { is_reversed: true },
    Timing::Clocks { by_us: 4_033_300_000 },
    Timing::Clocks { by_us: -67_700_000 },
    Timing::Clocks { by_us: 93_722_900_000 },
];

/// The standard output of each rule's command.
pub(super) type Outputs = BTreeMap<String, String>;

/// Whether a run compares the outputs or collects them.
pub(super) enum Purpose<'a> {
    Compare,
    /// Waits, and then collects them for a calibration.
    Collect {
        wait: Duration,
        outputs: &'a mut Outputs,
    },
    /// Collects the writes to stand-ins instead, at least until this time.
    CollectWrites {
        until: Duration,
        log: &'a mut Option<Log>,
    },
}

impl Course {
    pub(super) fn check_results(
        &mut self,
        commands: &[(String, ResultCommand)],
        (system, plan): (&AnySystem, &Plan),
        purpose: Purpose<'_>,
        settles_within: Duration,
    ) -> Result<(), Finding> {
        if commands.is_empty() || system.skips_verdict() {
            return Ok(());
        }
        // Only a part of the workload was submitted, so a correct system has another result.
        if self.world.has_failed_client() {
            return match purpose {
                Purpose::Compare | Purpose::CollectWrites { .. } => Ok(()),
                Purpose::Collect { .. } => Err(Finding::Broken(Broken {
                    rule: crate::world::CLIENT_SUCCEEDS.into(),
                    host: None,
                    explanation: "a client failed".into(),
                    subject: Box::default(),
                })),
            };
        }
        if let Purpose::Collect { wait, outputs } = purpose {
            self.part(|world| world.wait_for(wait))?;
            for (rule, command) in commands {
                outputs.insert(rule.clone(), self.output(rule, command, settles_within)?);
            }
            return Ok(());
        }
        // A job may still wait for a lease to expire, so a difference has to last.
        let waits = [settles_within / 5, settles_within * 4 / 5];
        (0..commands.len()).try_for_each(|index| {
            self.compare_result(commands, index, (system, plan), settles_within, &waits)
        })
    }

    /// Compares the output of `commands[index]`. While it differs, runs the command again after each
    /// of `waits`.
    pub(super) fn compare_result(
        &mut self,
        commands: &[(String, ResultCommand)],
        index: usize,
        (system, plan): (&AnySystem, &Plan),
        settles_within: Duration,
        waits: &[Duration],
    ) -> Result<(), Finding> {
        let (rule, command) = &commands[index];
        let mut output = self.output(rule, command, settles_within)?;
        let calibration = system.calibration(&plan.work, &self.world.pulse(), |pulse| {
            let rules: Vec<_> = commands.iter().map(|(rule, _)| rule.clone()).collect();
            let hosts = self.world.hosts();
            calibrate(
                &Runs { system: system.uncached(), plan, hosts: &hosts, pulse },
                &rules,
                settles_within,
            )
        });
        let Some(reference) = calibration.get(rule) else { return Ok(()) };
        if gap(reference).is_none() {
            self.compared.push(comparable_output(rule));
        }
        let Ok(reference) = reference else { return Ok(()) };
        let mut result = reference.compare(&output, self.world.clock_range());
        for &wait in waits {
            if result.is_ok() {
                break;
            }
            match self.part(|world| world.wait_for(wait)) {
                Err(Finding::OutOfSteps { .. } | Finding::OutOfMemory { .. }) => break,
                other => other?,
            }
            let later = self.output(rule, command, settles_within)?;
            // The wait itself must not excuse a wrong time.
            if later != output {
                result = reference.compare(&later, self.world.clock_range());
                output = later;
            }
        }
        let result = result.map_err(|difference| {
            Finding::Broken(Broken {
                rule: rule.clone(),
                host: None,
                explanation: format!("the output {difference}"),
                subject: Box::default(),
            })
        });
        self.triage.sift(rule, result)
    }

    /// Runs a command on a new host. Its secrets are already masked when a watcher sees a line.
    fn output(
        &mut self,
        rule: &str,
        add: &ResultCommand,
        within: Duration,
    ) -> Result<String, Finding> {
        let (name, output) = (self.next_rule_host(), Rc::new(RefCell::new(String::new())));
        add(&mut self.world, &name);
        let lines = Rc::clone(&output);
        self.world.watch_only(Watches::of(&[SightKind::Shown]), move |sight| {
            if let Sight::Shown { host, what, .. } = *sight
                && host == name
                && let Some(OutputLine { exact: text, is_error: false, .. }) = what.downcast_ref()
            {
                lines.borrow_mut().extend([text, "\n"]);
            }
        });
        self.finish_command(rule, within)?;
        Ok(output.take())
    }
}

/// The fault-free runs of one workload. Of the plan and its hosts, they use only what the workload
/// determines.
pub(super) struct Runs<'a> {
    pub(super) system: AnySystem,
    pub(super) plan: &'a Plan,
    pub(super) hosts: &'a [HostFacts],
    pub(super) pulse: &'a Pulse,
}

fn calibrate(runs: &Runs<'_>, rules: &[String], settles_within: Duration) -> Calibration {
    let [wait, long_wait] = [WAIT, LONG_WAIT].map(|wait| wait.min(settles_within));
    let calibration = runs.learn(rules, wait);
    // Hosts with plain timers can use up the step limit in a long wait, which then shows nothing.
    let late = (long_wait > wait).then(|| runs.run(0, long_wait).ok()).flatten();
    let is_final = late.is_none_or(|(late, clocks)| {
        calibration.iter().all(|(rule, reference)| {
            reference.as_ref().is_ok_and(|reference| reference.compare(&late[rule], clocks).is_ok())
        })
    });
    if is_final { calibration } else { runs.learn(rules, long_wait) }
}

impl Runs<'_> {
    fn learn(&self, rules: &[String], wait: Duration) -> Calibration {
        // Different waits reveal values that keep changing, such as a heartbeat.
        let run = |&(index, timing): &(u8, Timing), pulse: &Pulse| {
            let runs = Runs { system: self.system.clone(), pulse, ..*self };
            (timing, runs.run(index, wait + Duration::from_millis(1_300) * index.into()))
        };
        let timings: Vec<_> = (0..).zip(TIMINGS).collect();
        let runs =
            watchdog::side_by_side(&timings, self.system.preparation_jobs(), self.pulse, run);
        let replicas = replicas(self.hosts);
        let learn = |rule: &String| {
            let outputs = |is_shifted: bool| {
                let runs = runs
                    .iter()
                    .filter(|(timing, _)| matches!(timing, Timing::Clocks { .. }) == is_shifted);
                let passed = runs.filter_map(|(_, run)| run.as_ref().ok());
                passed.map(|(outputs, clocks)| (&*outputs[rule], *clocks)).collect::<Vec<_>>()
            };
            if let Some(failure) = runs.iter().find_map(|(_, run)| run.as_ref().err())
                && outputs(false).len() < RUNS_MIN
            {
                return Err(format!("most fault-free runs fail, the first with {failure}."));
            }
            Reference::learn(&outputs(false), &outputs(true), &replicas).map_err(|diff| {
                let diff: Vec<_> = diff
                    .lines()
                    .map(str::trim)
                    .filter(|line| line.starts_with(['+', '-']))
                    .take(4)
                    .collect();
                format!(
                    "fault-free runs print different rows, such as `{}`. That is a race, or the \
                     command should leave those rows out.",
                    diff.join("` and `")
                )
            })
        };
        rules.iter().map(|rule| (rule.clone(), learn(rule))).collect()
    }

    /// Returns the outputs and the clocks, or the rule that the run broke.
    fn run(&self, index: u8, wait: Duration) -> Result<(Outputs, ClockRange), String> {
        let mut outputs = Outputs::new();
        let run =
            self.execute(&self.plan(index), Purpose::Collect { wait, outputs: &mut outputs })?;
        let by_us =
            if let Timing::Clocks { by_us } = TIMINGS[usize::from(index)] { by_us } else { 0 };
        Ok((outputs, ClockRange::shifted(by_us, run.simulated)))
    }

    /// The plan for the timing with this index.
    pub(super) fn plan(&self, index: u8) -> Plan {
        // Seeds this far apart share no boot seed.
        let (seed, timing) = (Seed(u64::from(index) * 1_000), TIMINGS[usize::from(index)]);
        let mut work: Value = self.plan.work.clone();
        self.system.set_boot_seed(&mut work, None);
        self.system.set_boot_seed(&mut work, Some(seed));
        let latency_us_max = if let Timing::Latency(us) = timing { us } else { 5_000 };
        let faults = self.shifts(timing);
        Plan {
            seed,
            // Healing would end a delay early.
            heal_at_us: faults.iter().map(delay_us).max().unwrap_or(0) + 1,
            order: if index.is_multiple_of(2) { Order::Uniform } else { Order::Race },
            link: LinkProfile { latency_us_min: latency_us_max / 10, latency_us_max },
            work,
            faults,
        }
    }

    /// Fails with the rule that the run broke. The faults of a timing need not be in the fault model.
    pub(super) fn execute(&self, plan: &Plan, purpose: Purpose<'_>) -> Result<Run, String> {
        let mut plan = plan.clone();
        let faults = std::mem::take(&mut plan.faults);
        // A thread has one world at a time, and the caller's is still alive.
        watchdog::on_another_thread(|| {
            let prepare = |world: &mut World| {
                self.pulse.follow(Some(world.pulse()));
                for fault in faults {
                    // An unknown host is one that the caller's run has added for itself.
                    let _ = world.plan(fault);
                }
            };
            let (run, _) = execute(&self.system, &plan, prepare, purpose, |_, _| ())
                .map_err(|error| error.to_string())?;
            match &run.finding {
                Some(finding) => Err(format!("`{}`", finding.class())),
                None => Ok(run),
            }
        })
    }

    /// The pauses and clock steps that produce a timing.
    fn shifts(&self, timing: Timing) -> Vec<PlannedFault> {
        let hosts = self.hosts.iter().filter(|host| !super::is_inspector(&host.name));
        let at_start = |fault| PlannedFault { trigger: Trigger::After { at_us: None }, fault };
        match timing {
            Timing::Latency(_) => Vec::new(),
            Timing::LateClients { is_reversed } => {
                let mut clients: Vec<_> = hosts.filter(|host| host.is_client).collect();
                if is_reversed {
                    clients.reverse();
                }
                let first_us = if is_reversed { 3_400_000 } else { 61_200_000 };
                let freeze = |(place, host): (u64, &HostFacts)| {
                    at_start(Fault::Freeze {
                        host: host.name.clone(),
                        for_us: first_us + place * 1_100_000,
                    })
                };
                (0..).zip(clients).map(freeze).collect()
            }
            Timing::Clocks { by_us } => {
                let steps =
                    hosts.map(|host| at_start(Fault::ClockStep { host: host.name.clone(), by_us }));
                // Only a clock step moves a timestamp back, and the fault model may exclude it.
                let environment = self.system.environment();
                steps
                    .filter_map(|step| if by_us > 0 { Some(step) } else { environment.fit(step) })
                    .collect()
            }
        }
    }
}

/// The servers with names such as `worker-1` and `worker-2`. Clients are not interchangeable.
pub(super) fn replicas(hosts: &[HostFacts]) -> Vec<String> {
    let servers = || hosts.iter().filter(|host| !host.is_client).map(|host| &host.name);
    let numbered = || servers().filter(|name| name[site_role(name).len()..].starts_with('-'));
    let has_twin = |name: &&String| {
        numbered().any(|other| other != *name && site_role(other) == site_role(name))
    };
    numbered().filter(has_twin).cloned().collect()
}

fn delay_us(planned: &PlannedFault) -> u64 {
    if let Fault::Freeze { for_us, .. } = planned.fault { for_us } else { 0 }
}
