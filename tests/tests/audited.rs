//! Audits of the logs of simulated runs: every violation is found, and no safe run is broken.
//!
//! `HOLDOVER_LONG=1` takes twenty times as many runs of safe designs.

mod degraded;

use std::collections::{BTreeMap, BTreeSet};

use holdover::random::Seed;
use holdover::run::{Run, run};
use holdover_audit::{Audit, Next, Report, Source, Step};
use holdover_model::design::{Design, NAMED};
use holdover_model::event::Event;
use holdover_model::event::line::{Field, Fields};
use holdover_model::invariant::{InvariantId, Monitor};
use holdover_reference::{Reference, Work, sweep};
use holdover_tests::broken_plans;

/// A file with lines of JSON.
#[derive(Clone, Default)]
struct File {
    lines: Vec<String>,
    read: usize,
}

impl Source for File {
    fn next(&mut self) -> Next<'_> {
        let Some(line) = self.lines.get(self.read) else { return Next::End };
        self.read += 1;
        Next::Line(self.read as u64, serde_json::from_str(line).expect("it is an object"))
    }
}

/// How lines are dealt out to files, each of which keeps the order of its hosts.
#[derive(Clone, Copy, Debug)]
enum Dealt {
    /// To each host its own.
    ByHost,
    /// All to one, in the order in which they were written.
    Together,
    /// To two, in each of which one host comes after the other.
    HostAfterHost,
}

/// What the hosts of a run would have logged, with or without the one order in which it happened.
fn log(run: &Run, has_order: bool, dealt: Dealt) -> Vec<File> {
    let mut hosts: BTreeMap<&str, File> = BTreeMap::new();
    let mut all = File::default();
    for (number, record) in run.records.iter().enumerate() {
        let event: &Event = record.event.get().expect("the reference system has no other events");
        let mut fields = Fields::from(event);
        fields.set(Field::Host, &*record.host);
        fields.set(Field::Number, number as u64);
        if has_order {
            fields.set(Field::Order, number as u64);
        }
        let line = serde_json::to_string(&fields).expect("fields can be written");
        all.lines.push(line.clone());
        hosts.entry(&record.host).or_default().lines.push(line);
    }
    match dealt {
        Dealt::ByHost => hosts.into_values().collect(),
        Dealt::Together => vec![all],
        Dealt::HostAfterHost => {
            let mut two = vec![File::default(); 2];
            for (place, host) in hosts.into_values().rev().enumerate() {
                two[place % 2].lines.extend(host.lines);
            }
            two
        }
    }
}

fn audit(mut audit: Audit<File>) -> Report {
    loop {
        match audit.step() {
            Step::Refused(place, error) => panic!("{place}: {error}"),
            Step::Done => return audit.finish(),
            _ => {}
        }
    }
}

/// What has to be found in the log of a run, and what may be.
struct Truth {
    design: Design,
    finding: String,
    broken: BTreeSet<InvariantId>,
}

/// The saved plans that show a broken design, as runs.
fn broken_runs() -> impl Iterator<Item = (Truth, Run)> {
    broken_plans().into_iter().map(|(_, saved)| {
        let run = run(&Reference::of(&saved).unwrap(), &saved.plan).unwrap();
        let design = saved.plan.of::<Work>().unwrap().work.design;
        let mut monitor = Monitor::new(design.guarantee);
        let events = run.records.iter().filter_map(|record| record.event.get());
        let broken = events.flat_map(|event| monitor.observe_each(event));
        // What never settles is broken by no event.
        let unsettled = (saved.expected.finding == InvariantId::EveryOperationSettles.as_str())
            .then_some(InvariantId::EveryOperationSettles);
        let broken = broken.map(|violation| violation.invariant).chain(unsettled).collect();
        (Truth { design, finding: saved.expected.finding, broken }, run)
    })
}

/// How a log shows what is wrong with its run.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Shown {
    Broken,
    Undetermined,
    /// The log ends before there is any line of the kind that is missing.
    NotLogged,
}

fn shown(truth: &Truth, report: &Report) -> Shown {
    let Truth { design, finding, broken } = truth;
    let accused: BTreeSet<_> = report.broken.keys().copied().collect();
    assert!(accused.is_subset(broken), "{}: {accused:?} and not {broken:?}", design.name);
    let is_it = |invariant: &InvariantId| invariant.as_str() == finding;
    if report.broken.keys().any(is_it) {
        Shown::Broken
    } else if report.undetermined.keys().any(is_it) {
        Shown::Undetermined
    } else if report.unjudged.iter().any(|unjudged| is_it(&unjudged.invariant)) {
        Shown::NotLogged
    } else {
        panic!("{}: {finding} is not in {report:?}", design.name)
    }
}

#[test]
fn what_breaks_in_a_run_is_found_in_its_log() {
    let mut counts: BTreeMap<_, usize> = BTreeMap::new();
    let mut undetermined = Vec::new();
    for (truth, run) in broken_runs() {
        let design = &truth.design;
        // A run that breaks another rule ends there.
        let is_at_rest = truth.finding == InvariantId::EveryOperationSettles.as_str();
        let mut verdict = |has_order, dealt, has_waits: bool| {
            let audited = Audit::new(design, log(&run, has_order, dealt));
            let audited = if is_at_rest { audited.ending_at_rest() } else { audited };
            let audited = if has_waits { audited.waiting_as_in(design) } else { audited };
            let report = audit(audited);
            let shown = shown(&truth, &report);
            *counts.entry((has_order, has_waits, shown)).or_default() += 1;
            (shown, report.broken, report.undetermined)
        };
        let (ordered, ..) = verdict(true, Dealt::ByHost, false);
        if ordered == Shown::Undetermined {
            undetermined.push(design.name.clone());
        }
        let apart = verdict(false, Dealt::ByHost, false);
        for dealt in [Dealt::Together, Dealt::HostAfterHost] {
            assert_eq!(verdict(false, dealt, false), apart, "{}: {dealt:?}", design.name);
        }
        verdict(false, Dealt::ByHost, true);
    }
    println!("with an order, with who waits for whom: {counts:#?}");
    // These runs end before any event of the kind that could clear them, so their logs look like
    // those of a safe system that does not log that kind.
    assert_eq!(undetermined, ["renewal-thread", "timeout-means-done"]);
    let count = |key| counts.get(&key).copied().unwrap_or_default();
    assert_eq!(
        count((true, false, Shown::NotLogged)),
        2,
        "key-after-effect, before its first claim, and orphan-without-heartbeat, before its first answer"
    );
    let certain = count((false, true, Shown::Broken));
    assert!(
        certain > 2 * count((false, true, Shown::Undetermined)),
        "most are certain: {counts:?}"
    );
}

#[test]
fn nobody_is_accused_by_the_log_of_a_safe_run() {
    let seeds = if std::env::var_os("HOLDOVER_LONG").is_some() { 40 } else { 2 };
    let designs = NAMED.iter().map(|(name, _)| Design::named(name).unwrap());
    for design in designs.filter(|design| design.expect.is_empty()) {
        let sweep = sweep(design.clone());
        for seed in 0..seeds {
            let run = sweep.run_seed(Seed(seed));
            assert_eq!(run.finding, None, "{}, seed {seed}", design.name);
            let files = |has_order| log(&run, has_order, Dealt::ByHost);
            let about = format!("{}, seed {seed}", design.name);
            let ordered = audit(Audit::new(&design, files(true)).ending_at_rest());
            assert!(ordered.is_clean(), "{about}: {ordered:?}");
            let apart = audit(Audit::new(&design, files(false)));
            assert!(apart.broken.is_empty(), "{about}: {apart:?}");
            let waiting = audit(Audit::new(&design, files(false)).waiting_as_in(&design));
            assert!(waiting.is_clean(), "{about}: {waiting:?}");
        }
    }
}
