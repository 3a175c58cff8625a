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

/// A file of JSON lines.
#[derive(Clone, Default)]
struct File {
    lines: Vec<String>,
    read: usize,
}

impl Source for File {
    fn next(&mut self) -> Next<'_> {
        let Some(line) = self.lines.get(self.read) else { return Next::End };
        self.read += 1;
        Next::Line(
            self.read as u64,
            serde_json::from_str(line).expect("each line is a JSON object"),
        )
    }
}

/// The distribution of lines over files. Each host's lines stay in order.
#[derive(Clone, Copy, Debug)]
enum Layout {
    /// One file per host.
    ByHost,
    /// One file, in the order of emission.
    Together,
    /// Two files, each with its hosts' logs concatenated.
    Concatenated,
}

/// The field that relates the lines of different hosts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Stamp {
    Order,
    Time,
    None,
}

/// The logs of a run.
fn log(run: &Run, stamp: Stamp, layout: Layout) -> Vec<File> {
    let mut hosts: BTreeMap<&str, File> = BTreeMap::new();
    let mut all = File::default();
    for (number, record) in run.records.iter().enumerate() {
        let event: &Event = record.event.get().expect("the reference system has no other events");
        let mut fields = Fields::from(event);
        fields.set(Field::Host, &*record.host);
        fields.set(Field::Number, number as u64);
        match stamp {
            Stamp::Order => fields.set(Field::Order, number as u64),
            Stamp::Time => fields.set(Field::AtNs, record.at_ns),
            Stamp::None => {}
        }
        let line = serde_json::to_string(&fields).expect("fields can be written");
        all.lines.push(line.clone());
        hosts.entry(&record.host).or_default().lines.push(line);
    }
    match layout {
        Layout::ByHost => hosts.into_values().collect(),
        Layout::Together => vec![all],
        Layout::Concatenated => {
            let mut two = vec![File::default(); 2];
            for (index, host) in hosts.into_values().rev().enumerate() {
                two[index % 2].lines.extend(host.lines);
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

/// A run's actual finding, which an audit must report, and all violations that it may report.
struct Truth {
    design: Design,
    finding: String,
    broken: BTreeSet<InvariantId>,
}

/// Runs the saved failing plans.
fn broken_runs() -> impl Iterator<Item = (Truth, Run)> {
    broken_plans().into_iter().map(|(_, saved)| {
        let run = run(&Reference::of(&saved).unwrap(), &saved.plan).unwrap();
        let design = saved.plan.of::<Work>().unwrap().work.design;
        let mut monitor = Monitor::new(design.guarantee);
        let events = run.records.iter().filter_map(|record| record.event.get());
        let broken = events.flat_map(|event| monitor.observe_each(event));
        // No single event violates liveness.
        let unsettled = (saved.expected.finding == InvariantId::EveryOperationSettles.as_str())
            .then_some(InvariantId::EveryOperationSettles);
        let broken = broken.map(|violation| violation.invariant).chain(unsettled).collect();
        (Truth { design, finding: saved.expected.finding, broken }, run)
    })
}

/// The audit's result for a run's finding.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Detection {
    Broken,
    Undetermined,
    /// The log ends before any line of the required kind.
    NotLogged,
}

fn detection(truth: &Truth, report: &Report) -> Detection {
    let Truth { design, finding, broken } = truth;
    let reported: BTreeSet<_> = report.broken.keys().copied().collect();
    assert!(reported.is_subset(broken), "{}: {reported:?} and not {broken:?}", design.name);
    let is_finding = |invariant: &InvariantId| invariant.as_str() == finding;
    if report.broken.keys().any(is_finding) {
        Detection::Broken
    } else if report.undetermined.keys().any(is_finding) {
        Detection::Undetermined
    } else if report.unjudged.iter().any(|unjudged| is_finding(&unjudged.invariant)) {
        Detection::NotLogged
    } else {
        panic!("{}: {finding} is not in {report:?}", design.name)
    }
}

#[test]
fn a_violation_in_a_run_is_found_in_its_log() {
    let mut counts: BTreeMap<_, usize> = BTreeMap::new();
    let mut undetermined = Vec::new();
    for (truth, run) in broken_runs() {
        let design = &truth.design;
        // A run that breaks another rule ends there.
        let is_at_rest = truth.finding == InvariantId::EveryOperationSettles.as_str();
        let mut verdict = |stamp, layout, has_waits: bool| {
            let audited = Audit::new(design, log(&run, stamp, layout));
            let audited = if is_at_rest { audited.ending_at_rest() } else { audited };
            let audited = if has_waits { audited.waiting_as_in(design) } else { audited };
            let report = audit(audited);
            let detection = detection(&truth, &report);
            *counts.entry((stamp, has_waits, detection)).or_default() += 1;
            (detection, report.broken, report.undetermined)
        };
        let (ordered, ..) = verdict(Stamp::Order, Layout::ByHost, false);
        if ordered == Detection::Undetermined {
            undetermined.push(design.name.clone());
        }
        let unordered = verdict(Stamp::None, Layout::ByHost, false);
        for layout in [Layout::Together, Layout::Concatenated] {
            assert_eq!(
                verdict(Stamp::None, layout, false),
                unordered,
                "{}: {layout:?}",
                design.name
            );
        }
        verdict(Stamp::None, Layout::ByHost, true);
    }
    println!("by (stamp, has waits, result): {counts:#?}");
    // These runs end before any event of the kind that could clear them, so their logs look like
    // those of a safe system that does not log that kind.
    assert_eq!(undetermined, ["renewal-thread", "timeout-means-done"]);
    let count = |key| counts.get(&key).copied().unwrap_or_default();
    assert_eq!(
        count((Stamp::Order, false, Detection::NotLogged)),
        2,
        "key-after-effect, before its first claim, and orphan-without-heartbeat, before its first answer"
    );
    let certain = count((Stamp::None, true, Detection::Broken));
    assert!(
        certain > 2 * count((Stamp::None, true, Detection::Undetermined)),
        "most are certain: {counts:?}"
    );
}

#[test]
fn the_log_of_a_safe_run_has_no_violation() {
    let seeds = if std::env::var_os("HOLDOVER_LONG").is_some() { 40 } else { 2 };
    let designs = NAMED.iter().map(|(name, _)| Design::named(name).unwrap());
    for design in designs.filter(|design| design.expect.is_empty()) {
        let sweep = sweep(design.clone());
        for seed in 0..seeds {
            let run = sweep.run_seed(Seed(seed));
            assert_eq!(run.finding, None, "{}, seed {seed}", design.name);
            let files = |stamp| log(&run, stamp, Layout::ByHost);
            let about = format!("{}, seed {seed}", design.name);
            let ordered = audit(Audit::new(&design, files(Stamp::Order)).ending_at_rest());
            assert!(ordered.is_clean(), "{about}: {ordered:?}");
            let unordered = audit(Audit::new(&design, files(Stamp::None)));
            assert!(unordered.broken.is_empty(), "{about}: {unordered:?}");
            let waiting = |stamp| audit(Audit::new(&design, files(stamp)).waiting_as_in(&design));
            let (timed, untimed) = (waiting(Stamp::Time), waiting(Stamp::None));
            assert!(timed.is_clean(), "{about}: {timed:?}");
            // Files without times are read one after another, so a write may leave its resource's
            // window before the fence that orders it is read.
            assert!(untimed.broken.is_empty(), "{about}: {untimed:?}");
            assert!(
                untimed.undetermined.keys().all(|rule| *rule == InvariantId::NoStaleEffect),
                "{about}: {untimed:?}"
            );
        }
    }
}
